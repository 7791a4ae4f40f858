import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { IMAGES, NODE_IMAGES, type RealEngine, SERVICE_IMAGE, startEngine } from '../support/engine/real-engine.ts';
import { type Hosts, startHosts } from '../support/hosts/hosts.ts';
import { createWorkspace, launcher, startSkep, type Workspace } from '../support/real-cluster/controller-process.ts';

const NAMES = ['alpha', 'bravo'];
const HALF = ['sh', '-c', 'echo half; sleep 600; echo rest'];

/** skep exec, logs and docker with the real docker client, over real ssh sessions. */
let engine: RealEngine;
let workspace: Workspace;
let hosts: Hosts;

/** Starts skep as the leader of a process group, like a job of an interactive shell. */
function skep(...args: string[]) {
  const env = {
    ...process.env,
    SKEP_SPECS: workspace.specs,
    SKEP_STATUS: workspace.status,
    SKEP_STATE: workspace.state,
  };
  const child = spawn(process.execPath, [launcher, ...args], { env, detached: true });
  workspace.host(child);
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].on('data', (chunk) => {
      output[name] += chunk;
    });
  return {
    child,
    printed: (text: string) => expect.poll(() => output.stdout).toContain(text),
    result: once(child, 'close').then(([code]) => ({ code, ...output })),
  };
}

/** Signals the sshd processes that serve sessions on a test host. The listening sshd keeps running. */
const signalSessions = (host: string, signal: string) =>
  hosts.on(
    host,
    'sh',
    '-c',
    `for p in /proc/[0-9]*; do if grep -qs '^sshd: deploy@' $p/cmdline; then kill -${signal} \${p#/proc/}; fi; done`,
  );

beforeAll(async () => {
  workspace = await createWorkspace();
  engine = await startEngine('streams', ['--images', IMAGES]);
  hosts = await startHosts(engine, NAMES, { image: NODE_IMAGES.newest, subnet: 1 });
  await hosts.makeSwarm(1);
  await engine.docker('save', '-o', '/tmp/skep-streams-service.tar', SERVICE_IMAGE);
  for (const name of NAMES) {
    await engine.docker('cp', '/tmp/skep-streams-service.tar', `${name}:/service.tar`);
    await hosts.docker(name, 'load', '-qi', '/service.tar');
  }
  const create = (name: string, options: readonly string[], script: string) => {
    const common = ['--detach', '--no-resolve-image', '--name', name, '--env', 'SLOT={{.Task.Slot}}'];
    return hosts.docker('alpha', 'service', 'create', ...common, ...options, SERVICE_IMAGE, 'sh', '-c', script);
  };
  await create('web', ['--replicas', '2', '--replicas-max-per-node', '1'], 'echo "slot $SLOT"; exec sleep 100000');
  await create('crash', ['--restart-delay', '1h', '--constraint', 'node.hostname==bravo'], 'echo FATAL; exit 1');
  await eventually('both replicas run', 60_000, async () =>
    (await hosts.docker('alpha', 'service', 'ls', '--format', '{{.Replicas}}')).includes('2/2'),
  );
  const adopt = ['adopt', hosts.addressOf('alpha'), '-F', hosts.sshConfig, '--name', 'prod', '--yes-i-know', 'prod'];
  for (const args of [adopt, ['run', '--once']]) {
    const program = startSkep(workspace, args);
    expect(await program.ended, program.log()).toBe(0);
  }
});

afterAll(async () => {
  await workspace?.remove();
  await hosts?.remove();
  await engine?.down();
});

describe('skep exec', () => {
  it("passes on the command's options and exits with its code", async () => {
    const { result } = skep('exec', 'prod', 'web', 'sh', '-c', 'echo "$@"; exit 3', 'sh', '-d', '-h', '--version');
    expect(await result).toEqual({ code: 3, stdout: '-d -h --version\n', stderr: '' });
    expect(await skep('exec', 'prod', 'web', 'echo', 'done').result).toEqual({ code: 0, stdout: 'done\n', stderr: '' });
  });

  it('fails when the ssh session breaks', async () => {
    const { printed, result } = skep('exec', 'prod', 'web', '--node', 'bravo', '--', ...HALF);
    await printed('half');
    await signalSessions('bravo', 'KILL');
    expect(await result).toMatchObject({ code: 1, stderr: expect.stringContaining('Lost the connection to bravo') });
  });

  it('fails when the command succeeded but its last output was lost with the session', async () => {
    const container = await hosts.docker('bravo', 'ps', '--quiet', '--filter', 'name=web');
    const execs = () => hosts.docker('bravo', 'inspect', '--format', '{{len .ExecIDs}}', container);
    const before = await execs();
    const script = 'echo half; until [ -e /go ]; do sleep 0.1; done; echo rest';
    const { printed, result } = skep('exec', 'prod', 'web', '--node', 'bravo', '--', 'sh', '-c', script);
    await printed('half');
    await signalSessions('bravo', 'STOP');
    await hosts.docker('bravo', 'exec', container, 'sh', '-c', ': >/go');
    await expect.poll(execs).toBe(before);
    await signalSessions('bravo', 'KILL');
    expect(await result).toMatchObject({ code: 1, stdout: 'half\n', stderr: expect.stringContaining('incomplete') });
  });

  it.each([
    ['SIGTERM', 'skep', 143],
    ['SIGINT', 'the process group', 130],
  ] as const)('fails when %s is sent to %s', async (signal, whom, code) => {
    const { child, printed, result } = skep('exec', 'prod', 'web', '--', ...HALF);
    await printed('half');
    process.kill(Number(child.pid) * (whom === 'skep' ? 1 : -1), signal);
    expect(await result).toMatchObject({ code, stderr: expect.stringContaining(`Interrupted by ${signal}`) });
  });
});

describe('skep docker', () => {
  it('fails when the ssh session breaks during docker run', async () => {
    const { printed, result } = skep('docker', 'prod', '--', 'run', '--network=none', SERVICE_IMAGE, ...HALF);
    await printed('half');
    await signalSessions('alpha', 'TERM');
    const { code, stderr } = await result;
    expect(stderr).toContain('Lost the connection to prod');
    expect(code).not.toBe(0);
  });
});

describe('skep logs', () => {
  it('shows every replica with its task and node', async () => {
    const { code, stdout } = await skep('logs', 'prod', 'web').result;
    expect(stdout).toMatch(/^web\.1\.\w{12}@\w+ \| slot 1\nweb\.2\.\w{12}@\w+ \| slot 2\n$/);
    expect(code).toBe(0);
  });

  it('shows the failed task while its replacement waits for the restart delay', async () => {
    const states = () => hosts.docker('bravo', 'ps', '--all', '--filter', 'name=crash', '--format', '{{.State}}');
    await expect.poll(states).toBe('created\nexited');
    expect(await skep('logs', 'prod', 'crash').result).toEqual({ code: 0, stdout: 'FATAL\n', stderr: '' });
  });

  it('fails when the ssh sessions break while it follows', async () => {
    const { printed, result } = skep('logs', 'prod', 'web', '--follow');
    for (const line of ['slot 1', 'slot 2']) await printed(line);
    for (const name of NAMES) await signalSessions(name, 'KILL');
    const { code, stderr } = await result;
    for (const name of NAMES) expect(stderr).toContain(`@${name} | Lost the connection to ${name}`);
    expect(code).toBe(1);
  });
});
