import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, inject, it, vi } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { systemRandom } from '../../src/base/random.ts';
import { type ManagerSocket, openManagerSocket } from '../../src/docker/manager-socket.ts';
import { specHashOf } from '../../src/model/desired.ts';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import type { Member } from '../../src/model/swarm/swarm-view.ts';
import { createAwsProvider } from '../../src/providers/aws/provider.ts';
import { writeView } from '../../src/providers/aws/table/view.ts';
import type { Provider } from '../../src/providers/provider.ts';
import { must } from '../conformance/subject.ts';
import { anAwsSpec } from '../support/aws/an-aws-spec.ts';
import { PORT, type SshHost, startEngine, startSshHost } from '../support/hosts/ssh-host.ts';
import { makeSshClient } from '../support/hosts/sshd.ts';
import { aMember, aRecord, aSwarm, asManager } from '../support/planner/builders.ts';
import { makeTable, type TestTable } from './tables.ts';

/** What `skep connect` and `skep docker` reach a cluster on AWS by: ssh and its server, and Docker's client, as they are. */
const { signal } = new AbortController();
const cluster = 'one' as ClusterName;
const ADDRESS = '127.0.0.77';
const LEADER = 'i-0000000000000000a';
const OTHER = 'i-0000000000000000b';
let server: SshHost;
let folder = '';
let made: TestTable;
let provider: Provider;
let socket: ManagerSocket;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skep-ssh-'));
  makeSshClient(join(folder, 'bin'), join(folder, 'known_hosts'));
  server = await startSshHost({ address: ADDRESS });
  vi.stubEnv('PATH', `${join(folder, 'bin')}:${process.env.PATH}`);
  vi.stubEnv('AWS_ENDPOINT_URL', inject('endpoints').MiniStack);
  vi.stubEnv('AWS_REGION', 'eu-west-3');
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'test');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'test');
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await server?.end();
  rmSync(folder, { recursive: true });
});
beforeEach(async () => {
  made = await makeTable('MiniStack');
  const means = {
    ...{ owner: 'me', table: made.name, writer: '0.3', specs: '/', variable: () => undefined },
    ...{ clock: systemClock, random: systemRandom },
  };
  provider = createAwsProvider(means);
  socket = await openManagerSocket((stop) => provider.dial(cluster, stop), signal);
});
afterEach(async () => {
  await socket.close();
  await provider.close();
  made.close();
});

/** To the port that the server here has, by way of a command as a bastion or Session Manager is used. */
const proxied = (to = '%n') => `${process.execPath} -e ${quoted(PIPE)} ${to} ${PORT} %h`;
const PIPE =
  'const s=require("net").connect(process.argv[2],process.argv[1]);s.on("error",()=>{console.error("no way to "+process.argv[3]);process.exit(1)});process.stdin.pipe(s).pipe(process.stdout)';
const quoted = (text: string) => `'${text}'`;
const knownHosts = () => readFileSync(join(folder, 'known_hosts'), 'utf8');
const logins = () => server.log().split('Accepted publickey').length - 1;
const manager = (hostname: string, address: string, isLeader = false): Member =>
  aMember(hostname, { hostname, address, ...asManager(isLeader) });

async function keep(ssh: object, members: readonly Member[]): Promise<void> {
  const spec = anAwsSpec({ access: { ssh } });
  const record = aRecord({ cluster, spec, specHash: specHashOf(spec), writer: '0.3' });
  must(await provider.records.swap(cluster, null, record, signal));
  const by = { look: 1, through: LEADER as MachineId, ring: null, parts: 'p1', now: Date.now() };
  must(await writeView(made.table, cluster, null, by, { ok: true, value: aSwarm({ members }) }, signal));
}
/** What Docker's client says of the engine that it reaches. */
const ask = async () => {
  const env = { ...process.env, DOCKER_HOST: `unix://${socket.path}` };
  const { stdout } = await promisify(execFile)('docker', ['version', '--format', '{{.Server.APIVersion}}'], { env });
  return stdout.trim();
};

describe('the SSH connection to a cluster on AWS', () => {
  it('uses a proxy command, which receives the instance and its address', async () => {
    await keep({ identityFile: server.key, proxyCommand: proxied() }, [manager(LEADER, ADDRESS, true)]);
    expect(await ask()).toBe('1.41');
    expect(knownHosts()).toContain(LEADER);
    expect(knownHosts()).not.toContain(ADDRESS);
  });

  it('falls back to another manager if the leader refuses the login', async () => {
    await keep({ identityFile: server.key, proxyCommand: proxied() }, [
      manager(OTHER, ADDRESS),
      manager(LEADER, '127.0.0.78', true),
    ]);
    expect(await ask()).toBe('1.41');
  });

  it('reaches each node that the swarm last reported, including workers', async () => {
    const worker = aMember(OTHER, { hostname: OTHER, address: ADDRESS });
    await keep({ identityFile: server.key, proxyCommand: proxied() }, [manager(LEADER, '127.0.0.78', true), worker]);
    must(await provider.reach(cluster, OTHER as MachineId, null, signal)).destroy();
    expect(await provider.reach(cluster, 'i-0000000000000000c' as MachineId, null, signal)).toMatchObject({
      ok: false,
      problem: { kind: 'unreachable', detail: 'the node was not in the last observed swarm state' },
    });
  });

  it('is used for backups, and a failed login names spec.aws.access.ssh', async () => {
    const worker = aMember(OTHER, { hostname: OTHER, address: '127.0.0.78' });
    await keep({ identityFile: server.key, proxyCommand: proxied() }, [manager(LEADER, ADDRESS, true), worker]);
    expect(await provider.data?.observe({ cluster }, OTHER as MachineId, signal)).toMatchObject({
      ok: false,
      problem: {
        kind: 'unreachable',
        detail: expect.stringMatching(/^cannot connect over SSH \(spec.aws.access.ssh\)/),
      },
    });
  });

  it('reports why each manager is unreachable', async () => {
    await keep({ identityFile: server.key, proxyCommand: proxied('127.0.0.78') }, [manager(LEADER, ADDRESS, true)]);
    await expect(ask()).rejects.toThrow('no manager is reachable');
    const answer = await provider.dial(cluster, signal);
    expect(answer).toMatchObject({ ok: false, problem: { kind: 'unreachable' } });
    expect(JSON.stringify(answer)).toContain(LEADER);
    const stranger = join(folder, 'stranger');
    writeFileSync(stranger, 'no key', { mode: 0o600 });
    await made.table.remove({ pk: 'record', sk: cluster }, null, signal);
    const before = logins();
    await keepAgain({ identityFile: stranger, proxyCommand: proxied() });
    expect(JSON.stringify(await provider.dial(cluster, signal))).toContain('Permission denied');
    expect(logins()).toBe(before);
  });

  it('rejects a node-reported name that ssh would parse as an option', async () => {
    const before = logins();
    await keep({ identityFile: server.key, proxyCommand: proxied() }, [
      manager('-oProxyCommand=true', ADDRESS, true),
      manager(LEADER, '-oProxyCommand=true'),
    ]);
    expect(await provider.dial(cluster, signal)).toMatchObject({
      ok: false,
      problem: { kind: 'unreachable', detail: 'no manager is known' },
    });
    expect(logins()).toBe(before);
  });

  it('fails if no manager exists or was ever reported', async () => {
    expect(await provider.dial(cluster, signal)).toMatchObject({ ok: false, problem: { kind: 'gone' } });
  });

  it('shares one login for all connections, which ends when skep exits', async () => {
    await keep({ identityFile: server.key, proxyCommand: proxied() }, [manager(LEADER, ADDRESS, true)]);
    const before = logins();
    for (const _ of [1, 2]) must(await provider.dial(cluster, signal)).destroy();
    expect(await ask()).toBe('1.41');
    expect(logins()).toBe(before + 1);
    const running = async () => {
      const { stdout } = await promisify(execFile)('ps', ['-eo', 'args']);
      return stdout.split('\n').filter((line) => line.includes(server.key) && line.includes('ServerAliveInterval'))
        .length;
    };
    expect(await running()).toBeGreaterThan(0);
    await provider.close();
    await vi.waitFor(async () => expect(await running()).toBe(0), { timeout: 30_000 });
  });

  it('uses the remote docker client if the user has no access to the socket', async () => {
    const socket = join(folder, 'docker.sock');
    const engine = await startEngine(socket, '1.43');
    const sshd = [`SetEnv DOCKER_HOST=unix://${socket} PATH=${process.env.PATH}`];
    const closed = await startSshHost({ address: '127.0.0.79', api: null, sshd });
    try {
      await keep({ identityFile: closed.key, proxyCommand: proxied() }, [
        manager('i-0000000000000000c', '127.0.0.79', true),
      ]);
      expect(await ask()).toBe('1.43');
    } finally {
      await provider.close(); // its login keeps the server
      await closed.end();
      engine.close();
    }
  });

  async function keepAgain(ssh: object): Promise<void> {
    const spec = anAwsSpec({ access: { ssh } });
    const record = aRecord({ cluster, spec, specHash: specHashOf(spec), writer: '0.3' });
    must(await provider.records.swap(cluster, null, record, signal));
  }
});

it('a manager whose engine does not respond counts as unreachable', async () => {
  const silent = await startSshHost({ address: '127.0.0.79', api: null });
  try {
    await keep({ identityFile: silent.key, proxyCommand: proxied() }, [
      manager('i-0000000000000000d', '127.0.0.79', true),
    ]);
    const answer = await provider.dial(cluster, signal);
    expect(answer).toMatchObject({
      ok: false,
      problem: { kind: 'unreachable', detail: expect.stringMatching(/daemon|sudo/i) },
    });
  } finally {
    await provider.close();
    await silent.end();
  }
});
