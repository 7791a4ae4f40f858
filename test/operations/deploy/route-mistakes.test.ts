import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { resolveHost } from '../../../src/base/resolve-host.ts';
import { assertRealAddress, describeStrayDomains } from '../../../src/operations/deploy/route-mistakes.ts';
import { aSpec } from '../../support/planner/builders.ts';

const [SERVFAIL, NXDOMAIN] = [2, 3];

/** A DNS server on loopback that gives every query this address or error code. */
async function aNameserver(reply: string | number): Promise<string> {
  const socket = createSocket('udp4', (query, { port, address }) => {
    const question = query.subarray(12, query.indexOf(0, 12) + 5);
    const isError = typeof reply === 'number';
    const header = [...query.subarray(0, 2), 0x81, 0x80 + (isError ? reply : 0), 0, 1, 0, isError ? 0 : 1, 0, 0, 0, 0];
    const record = isError ? [] : [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...reply.split('.').map(Number)];
    socket.send(Buffer.from([...header, ...question, ...record]), port, address);
  });
  onTestFinished(() => void socket.close());
  await once(socket.bind(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${socket.address().port}`;
}

const routedSpec = (acme: object) =>
  aSpec({
    managers: 1,
    workers: {},
    spec: {
      provider: 'hosts',
      hosts: { machines: [{ name: 's1', ssh: 'root@203.0.113.11', address: '10.0.0.1', pool: 'managers' }] },
      https: { acme: { email: 'ops@shop.test', ...acme } },
      stacks: [{ name: 'shop', compose: ['shop.yaml'], routes: [{ host: 'shop.test', service: 'web', port: 80 }] }],
    },
  });

it.each([
  ['203.0.113.11', /^$/],
  ['203.0.113.99', /leads to 203.0.113.99, .*\(203.0.113.11, 10.0.0.1\)/],
  [NXDOMAIN, /no A record/],
  [SERVFAIL, /is unknown/],
])('only a new route whose lookup returns %s is described as %s', async (reply, expected) => {
  const spec = routedSpec({ nameserver: await aNameserver(reply) });
  expect((await describeStrayDomains({ spec, current: aSpec() }, resolveHost)).join()).toMatch(expected);
  expect(await describeStrayDomains({ spec, current: spec }, resolveHost)).toEqual([]);
});

it("an example address is refused only for Let's Encrypt", () => {
  expect(() => assertRealAddress('you@Example.org', routedSpec({}))).toThrow('example address');
  expect(() => assertRealAddress('you@example.org', routedSpec({ directory: 'https://ca.test/dir' }))).not.toThrow();
});
