import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { eventually } from '../engine/docker-oracle.ts';

const ENV = new URL('../../env/', import.meta.url).pathname;

/** The address from which this machine connects to a node. Sends nothing. */
export async function ownAddressFor(node: string): Promise<string> {
  const socket = createSocket('udp4');
  socket.connect(80, node);
  await once(socket, 'connect');
  const { address } = socket.address();
  socket.close();
  return address;
}

/**
 * Pebble, a DNS server that knows only the names that a test gives it, and HAProxy in front of several nodes. All listen on one
 * address of loopback, so that ports 80 and 443 are free.
 * @param address for a controller that runs on a node: this machine's address on the nodes' network
 */
export async function startAcmeLab(
  nodes: readonly string[],
  address = `127.77.${randomInt(256)}.${randomInt(1, 200)}`,
) {
  const tools = execFileSync(join(ENV, 'https-tools.sh'), { encoding: 'utf8' }).trim();
  const folder = mkdtempSync(join(tmpdir(), 'skep-acme-'));
  const children: ChildProcess[] = [];
  const logs = { pebble: '', dns: '', haproxy: '' };
  function start(name: keyof typeof logs, program: string, args: readonly string[], env = {}): ChildProcess {
    const child = spawn(program, args, { env: { ...process.env, ...env } });
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (logs[name] += chunk));
    children.push(child);
    return child;
  }
  /** Returns the paths of a self-signed certificate and its key. */
  function selfSigned(name: string, altName: string) {
    const [certificate, key] = [join(folder, `${name}.crt`), join(folder, `${name}.key`)];
    const args = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj /CN=${name}`.split(' ');
    execFileSync('openssl', [...args, '-addext', `subjectAltName=${altName}`, '-out', certificate, '-keyout', key], {
      stdio: 'ignore',
    });
    return { certificate, key };
  }
  const identity = selfSigned('pebble', `IP:${address}`);
  /** What a client trusts. Pebble has another root after each start. */
  const roots: string[] = [];

  const unused = ['-http01', '', '-https01', '', '-tlsalpn01', '', '-defaultIPv4', '', '-defaultIPv6', ''];
  const listeners = ['-dns01', `${address}:8053`, '-management', `${address}:8055`];
  start('dns', join(tools, 'usr/bin/pebble-challtestsrv'), [...unused, ...listeners]);

  // Without retries, so that every refused connection reaches the client.
  const backend = (port: number) => [
    `listen port${port}`,
    `bind ${address}:${port}`,
    'option httpchk GET /.skep/health',
    ...nodes.map((node, index) => `server node${index} ${node}:${port} check port 80 inter 1s fall 2 rise 2`),
  ];
  const defaults = ['defaults', 'mode tcp', 'log stdout format raw daemon', 'log-format "%b %s"', 'retries 0'];
  const timeouts = ['timeout connect 3s', 'timeout client 30s', 'timeout server 30s', 'timeout check 3s'];
  const config = ['global', 'maxconn 200', ...defaults, ...timeouts, ...backend(80), ...backend(443), ''];
  writeFileSync(join(folder, 'haproxy.cfg'), config.join('\n'));
  if (nodes.length > 1) start('haproxy', join(ENV, 'haproxy.sh'), ['-db', '-f', join(folder, 'haproxy.cfg')]);

  let pebble: ChildProcess | undefined;
  /** Where clients connect. */
  const entrance = (nodes.length === 1 && nodes[0]) || address;
  return {
    address,
    entrance,
    logs,
    roots,
    caddy: join(tools, 'bin/caddy'),
    proxyTar: join(tools, 'proxy.tar'),
    acme: { email: 'ops@shop.test', directory: `https://${address}:14000/dir`, nameserver: `${address}:8053` },
    controllerEnv: { NODE_EXTRA_CA_CERTS: identity.certificate },
    /** Starts or restarts the authority, whose certificates are valid for this long. */
    async startPebble(validityS: number): Promise<void> {
      if (pebble?.kill()) await once(pebble, 'exit');
      const settings = {
        listenAddress: `${address}:14000`,
        managementListenAddress: `${address}:15000`,
        certificate: identity.certificate,
        privateKey: identity.key,
        httpPort: 80,
        tlsPort: 443,
        certificateValidityPeriod: validityS,
      };
      writeFileSync(join(folder, 'pebble.json'), JSON.stringify({ pebble: settings }));
      const args = ['-config', join(folder, 'pebble.json'), '-dnsserver', `${address}:8053`];
      pebble = start('pebble', join(tools, 'usr/bin/pebble'), args, { PEBBLE_VA_NOSLEEP: '1', PEBBLE_AUTHZREUSE: '0' });
      const readRoot = async () => {
        const request = get(`https://${address}:15000/roots/0`, {
          ca: readFileSync(identity.certificate),
          agent: false,
        });
        return text((await once(request, 'response'))[0]);
      };
      roots.push(await eventually('Pebble listens', 60_000, readRoot));
    },
    /** Replaces the host's earlier records. */
    async addRecord(host: string, addresses = [entrance]): Promise<void> {
      const body = JSON.stringify({ host: `${host}.`, addresses });
      for (const action of ['clear-a', 'add-a'])
        await eventually('the DNS server listens', 30_000, () =>
          fetch(`http://${address}:8055/${action}`, { method: 'POST', body }),
        );
    },
    /** A PEM file with a certificate that clients trust, and its key. */
    ownCertificate(host: string): string {
      const [certificate = '', key] = Object.values(selfSigned(host, `DNS:${host}`)).map((path) =>
        readFileSync(path, 'utf8'),
      );
      roots.push(certificate);
      return certificate + key;
    },
    stop(): void {
      for (const child of children) child.kill();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
