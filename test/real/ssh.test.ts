import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { probeThrough } from '../../src/controller/sites/probe.ts';
import { createEngine } from '../../src/docker/engine.ts';
import type { NotReached } from '../../src/docker/not-reached.ts';
import type { HostsBlock } from '../../src/model/cluster-spec/hosts-schema.ts';
import { createTunnels } from '../../src/providers/remote/ssh/tunnels.ts';
import { type SshHostOptions, startSshHost } from '../support/hosts/ssh-host.ts';
import { removeFolder } from '../support/remove-folder.ts';

/** ssh and its server as people configure them. */
const { signal } = new AbortController();

async function aHost(overrides: SshHostOptions) {
  const host = await startSshHost(overrides);
  onTestFinished(() => host.end());
  return host;
}

/** The version of the engine, by a new login. */
async function ask(address: string, options: HostsBlock['ssh']): Promise<string> {
  const tunnels = createTunnels(systemClock);
  const way = { ssh: address, hostKey: null, options, name: 'w1' };
  const engine = createEngine({ clock: systemClock, poolSize: 2, connect: (inner) => tunnels.connect(way, inner) });
  try {
    await tunnels.addressOf(way, signal);
    const { Version } = await engine.call<{ Version: string }>({ method: 'GET', path: '/version' }, signal);
    return Version;
  } finally {
    engine.close();
    await tunnels.close();
  }
}

it.each([
  ['nothing', []],
  [
    'a port that another ssh already forwards',
    ['LocalForward 127.0.0.78:22079 127.0.0.1:1', 'ExitOnForwardFailure yes'],
  ],
  ['a command', ['RemoteCommand tmux attach', 'RequestTTY yes']],
  ['a local command', ['PermitLocalCommand yes', 'LocalCommand echo skep no 1 1']],
  ['no session', ['SessionType none']],
  ['no stdin and background mode', ['StdinNull yes', 'ForkAfterAuthentication yes']],
  ['silence', ['LogLevel QUIET']],
])('an SSH configuration with %s for interactive use does not block skep', async (_, lines) => {
  const taken = createServer().listen(22_079, '127.0.0.78');
  onTestFinished(() => void taken.close());
  const host = await aHost({ address: '127.0.0.78' });
  expect(await ask('127.0.0.78', host.client(...lines))).toBe('28.5.2');
});

it.each([{ sshd: ['DisableForwarding yes'] }, { sshd: ['AllowStreamLocalForwarding no'] }, { key: 'restrict ' }])(
  'a server that forbids forwarding is reached through its docker client: %o',
  async (overrides) => {
    const host = await aHost({ address: '127.0.0.79', ...overrides });
    expect(await ask('127.0.0.79', host.client())).toBe('28.5.2');
  },
);

it('skep names the setting that forbids forwarding if there is no docker client either', async () => {
  const bin = mkdtempSync(join(tmpdir(), 'skep-bin-'));
  onTestFinished(() => removeFolder(bin));
  for (const tool of ['sh', 'grep']) symlinkSync(`/bin/${tool}`, join(bin, tool));
  const host = await aHost({ address: '127.0.0.79', sshd: ['DisableForwarding yes', `SetEnv PATH=${bin}`] });
  await expect(ask('127.0.0.79', host.client())).rejects.toThrow(/AllowStreamLocalForwarding.*docker.*not found/);
});

it('a port is forwarded through the server, with all data in both directions', async () => {
  const host = await aHost({ address: '127.0.0.79' });
  const there = createServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket));
  await new Promise<void>((resolve) => there.listen(0, '127.0.0.78', resolve));
  onTestFinished(() => void there.close());
  const tunnels = createTunnels(systemClock);
  onTestFinished(() => tunnels.close());
  const way = { ssh: '127.0.0.79', hostKey: null, options: host.client(), name: 'w1' };
  const { port } = there.address() as AddressInfo;
  const stream = await tunnels.connectTo(way, { address: '127.0.0.78', port }, signal);
  stream.end(Buffer.alloc(3_000_000));
  expect((await buffer(stream)).length).toBe(3_000_000);
  const closed = await tunnels.connectTo(way, { address: '127.0.0.78', port: 1 }, signal);
  await expect(buffer(closed)).rejects.toThrow('nothing responds at 127.0.0.78:1, or');
});

it('a polled port needs one ssh process for all its connections, which still show that it has closed', async () => {
  const host = await aHost({ address: '127.0.0.79' });
  let connections = 0;
  const there = createServer((socket) => socket.end(String(++connections)));
  await new Promise<void>((resolve) => there.listen(0, '127.0.0.78', resolve));
  onTestFinished(() => void there.close());
  const started: (readonly string[])[] = [];
  const tunnels = createTunnels(systemClock, (program, args, options) => {
    started.push(args);
    return spawn(program, args, options);
  });
  onTestFinished(() => tunnels.close());
  const target = { ssh: '127.0.0.79', hostKey: null, options: host.client(), name: 'w1' };
  const port = { address: '127.0.0.78', port: (there.address() as AddressInfo).port, isPolled: true } as const;
  const connect = () => tunnels.connectTo(target, port, signal);
  const poll = async () => String(await buffer(await connect()));
  await tunnels.addressOf(target, signal);
  started.length = 0;
  expect(new Set(await Promise.all(Array.from({ length: 40 }, poll))).size).toBe(40);
  expect(started).toHaveLength(1);
  // As a cleaner of /tmp would.
  rmSync(started[0]?.find((arg) => arg.endsWith(`:${port.port}`))?.split(':')[0] ?? '');
  expect([await poll(), await poll()]).toEqual(['41', '42']);
  there.close();
  await expect(probeThrough(await connect(), { host: 'shop.example.com' }, signal)).rejects.toThrow(
    'nothing responds at',
  );
  expect(started).toHaveLength(3);
});

describe('a bastion', () => {
  const logins = (log: string): number => log.split('Accepted publickey').length - 1;
  const hosts = ['127.0.0.81', '127.0.0.82', '127.0.0.83'];
  const askAll = async (options: HostsBlock['ssh']): Promise<readonly string[]> => {
    const tunnels = createTunnels(systemClock);
    onTestFinished(() => tunnels.close());
    const ask = (ssh: string) => tunnels.addressOf({ ssh, hostKey: null, options, name: ssh }, signal);
    return Promise.all(hosts.map((ssh) => ask(ssh).catch((error: Error) => error.message)));
  };

  it('needs one login for all hosts behind it, even as the second hop', async () => {
    const outer = await aHost({ address: '127.0.0.84' });
    const others = [outer.userKey];
    const inner = await aHost({ address: '127.0.0.85', others });
    for (const address of hosts) await aHost({ address, others });
    expect(await askAll({ ...outer.client(), jump: '127.0.0.84,127.0.0.85' })).toEqual(hosts);
    expect([logins(outer.log()), logins(inner.log())]).toEqual([1, 1]);
  });

  it('reports the error when a host refuses skep', async () => {
    const outer = await aHost({ address: '127.0.0.84' });
    await aHost({ address: '127.0.0.81' });
    const silence = async (ssh: string, jump: string) => {
      const tunnels = createTunnels(systemClock);
      onTestFinished(() => tunnels.close());
      const way = { ssh, hostKey: null, options: { ...outer.client(), jump }, name: ssh };
      return tunnels.addressOf(way, signal).catch((error: NotReached) => error.unreachableCause.kind);
    };
    expect(await silence('127.0.0.81', '127.0.0.84')).toBe('login-refused');
    expect(await silence('127.0.0.86', '127.0.0.84')).toBe('connection-refused');
    expect(await silence('127.0.0.81', '127.0.0.86')).toBe('no-way');
  });

  it('that refuses the login is tried once for all hosts, and then the next bastion is used', async () => {
    const good = await aHost({ address: '127.0.0.84' });
    const others = [good.userKey];
    const bad = await aHost({ address: '127.0.0.85' });
    for (const address of hosts) await aHost({ address, others });
    const options = { ...good.client(), jump: ['127.0.0.86', '127.0.0.85', '127.0.0.84'] };
    expect(await askAll(options)).toEqual(hosts);
    const [why = ''] = await askAll({ ...options, jump: '127.0.0.85' });
    expect(why).toMatch(/cannot connect through the bastion 127.0.0.85: root@127.0.0.85: Permission denied/);
    const closed = await aHost({ address: '127.0.0.87', others, sshd: ['AllowTcpForwarding no'] });
    expect(await askAll({ ...options, jump: ['127.0.0.87', '127.0.0.84'] })).toEqual(hosts);
    expect(logins(closed.log())).toBeGreaterThan(0);
    expect(bad.log().split('Connection closed by authenticating user').length - 1).toBe(2);
  });
});
