import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:tls';
import { expect, it } from 'vitest';
import { servesHost } from '../../src/base/serves-host.ts';

it('recognizes a server by a self-signed certificate for the host, although it sends no response', async () => {
  const args = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout - -addext'.split(' ');
  const pem = execFileSync('openssl', [...args, 'subjectAltName=DNS:shop.test'], { stdio: 'pipe' });
  const server = createServer({ cert: pem, key: pem }, (socket) => socket.on('error', () => {})).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const serves = (host: string) => servesHost('127.0.0.1', host, new AbortController().signal, port);
  const results = [await serves('shop.test'), await serves('other.test')];
  server.close();
  expect([...results, await serves('shop.test')]).toEqual([true, false, false]);
});
