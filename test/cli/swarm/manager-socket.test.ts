import { mkdir, readdir, stat, writeFile } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { dirname, join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import { type Dial, openManagerSocket } from '../../../src/docker/manager-socket.ts';
import { SKEP } from '../../../src/model/commands.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { createCliHarness, createOutput } from '../support/cli-context.ts';
import { aStatus, putStatus } from '../support/status-builder.ts';

const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

/** An engine that answers in capitals and closes when the caller has said all. */
async function shouting(dir: string, prefix = ''): Promise<Dial> {
  const path = join(dir, `engine${servers.length}.sock`);
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    let heard = '';
    socket.setEncoding('utf8').on('data', (text) => {
      heard += text;
    });
    socket.on('end', () => socket.end(prefix + heard.toUpperCase()));
  });
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(path, resolve));
  return () =>
    new Promise((resolve) => {
      const stream = connect({ path, allowHalfOpen: true }, () => resolve(ok(stream)));
    });
}

const ask = (path: string, text: string): Promise<string> =>
  new Promise((resolve, reject) => {
    let heard = '';
    const socket = connect({ path, allowHalfOpen: true }, () => socket.end(text));
    socket.setEncoding('utf8').on('data', (more) => {
      heard += more;
    });
    socket.on('error', reject);
    socket.on('close', () => resolve(heard));
  });

describe('the proxy socket for a cluster', () => {
  it('is accessible only to its owner, and is removed on close', async () => {
    const { dir, stop } = await createCliHarness();
    const socket = await openManagerSocket(await shouting(dir), stop.signal);
    expect((await stat(socket.path)).mode & 0o777).toBe(0o600);
    expect((await stat(dirname(socket.path))).mode & 0o777).toBe(0o700);
    await socket.close();
    await socket.close();
    await expect(stat(dirname(socket.path))).rejects.toThrow('ENOENT');
  });

  it('forwards any amount of data in both directions, even after the client half-closes', async () => {
    const { dir, stop } = await createCliHarness();
    const socket = await openManagerSocket(await shouting(dir), stop.signal);
    const much = 'abc'.repeat(500_000);
    expect(await Promise.all([ask(socket.path, 'hello'), ask(socket.path, much)])).toEqual([
      'HELLO',
      much.toUpperCase(),
    ]);
    await socket.close();
  });

  it('dials again for every connection, so that it fails over', async () => {
    const { dir, stop } = await createCliHarness();
    const managers = [await shouting(dir, '1'), await shouting(dir, '2')];
    let dialled = 0;
    const socket = await openManagerSocket(
      (signal) => managers[dialled++ % 2]?.(signal) ?? Promise.reject(),
      stop.signal,
    );
    expect([await ask(socket.path, 'a'), await ask(socket.path, 'a')]).toEqual(['1A', '2A']);
    await socket.close();
  });

  it('returns the reason to the docker client when no manager is reachable', async () => {
    const { stop } = await createCliHarness();
    const socket = await openManagerSocket(
      async () => fail({ kind: 'unreachable', what: 'demo', detail: 'all down' }),
      stop.signal,
    );
    const answer = await ask(socket.path, 'GET /_ping HTTP/1.1\r\n\r\n');
    expect(answer).toMatch(/^HTTP\/1\.1 503 /);
    expect(answer).toContain('{"message":"skep: no manager is reachable: demo is unreachable: all down"}');
    await socket.close();
  });
});

/** A docker client of sh: notes what it was asked, keeps contexts as files. */
const CLIENT = `#!/bin/sh
echo "$@ host=\${DOCKER_HOST:-none} context=\${DOCKER_CONTEXT:-none}" >> "$NOTES/calls"
case "$1 $2" in
  "context inspect") cat "$NOTES/$3" 2>/dev/null || exit 1 ;;
  "context create") printf '[{"Metadata":{"Description":"%s"},"Endpoints":{"docker":{"Host":"%s"}}}]' "$5" "\${7#host=}" > "$NOTES/$3" ;;
  "context rm") rm -f "$NOTES/$4" ;;
  "exit 7") exit 7 ;;
esac
`;

async function harnessWithDocker(dial: Dial) {
  const harness = await createCliHarness();
  const bin = join(harness.dir, 'bin');
  await mkdir(bin);
  await writeFile(join(bin, 'docker'), CLIENT, { mode: 0o755 });
  await putStatus(harness.dir, aStatus());
  const closed: string[] = [];
  const provider = async (kind: string, owner: string) =>
    ({
      dial: (_: string, signal: AbortSignal) => dial(signal),
      close: async () => void closed.push(`${kind} ${owner}`),
    }) as unknown as Provider;
  const env = { PATH: `${bin}:${process.env.PATH}`, NOTES: harness.dir, DOCKER_CONTEXT: 'elsewhere' };
  Object.assign(harness.context, { provider, env });
  const { readFile } = await import('node:fs/promises');
  return { ...harness, closed, calls: () => readFile(join(harness.dir, 'calls'), 'utf8') };
}

describe('skep docker', () => {
  const nobody: Dial = async () => fail({ kind: 'gone', what: 'demo' });

  it("runs the client against the cluster's socket and exits with its code", async () => {
    const harness = await harnessWithDocker(nobody);
    expect(await harness.run('docker', 'demo', '--', 'exit', '7', '--format', 'x')).toBe(7);
    expect(await harness.calls()).toMatch(/^exit 7 --format x host=unix:\/\/\/.*docker\.sock context=none\n$/);
    expect(harness.closed).toEqual(['local owner']);
  });

  it("passes on docker's options without --, and still accepts trailing path options", async () => {
    const harness = await harnessWithDocker(nobody);
    expect(await harness.run('docker', 'demo', 'run', 'img', 'df', '-h')).toBe(0);
    expect(await harness.run('docker', 'demo', 'node', 'ls', '--status', 'status')).toBe(0);
    expect(await harness.run('docker', 'demo', 'run', 'img', 'df', '-h', '--status', 'status')).toBe(2);
    expect(await harness.calls()).toMatch(/^run img df -h host=.*\nnode ls host=.*\n$/);
  });

  it('refuses a simulated or unknown cluster', async () => {
    const harness = await harnessWithDocker(nobody);
    await putStatus(harness.dir, aStatus('sim', { provider: 'simulated', simulated: true }));
    expect(await harness.run('docker', 'sim', '--', 'ps')).toBe(1);
    expect(await harness.run('docker', 'nobody', '--', 'ps')).toBe(2);
    expect(harness.stderr.text()).toContain('sim is simulated: there is no engine to connect to.');
  });

  it('reports a missing docker client', async () => {
    const harness = await harnessWithDocker(nobody);
    Object.assign(harness.context, { env: { PATH: harness.dir } });
    expect(await harness.run('docker', 'demo', '--', 'ps')).toBe(1);
    expect(harness.stderr.text()).toContain('The docker client is not in PATH');
  });
});

describe('skep connect', () => {
  const nobody: Dial = async () => fail({ kind: 'gone', what: 'demo' });
  const isOpen = (harness: { stderr: { text(): string } }) =>
    expect.poll(() => harness.stderr.text()).toContain('Open until');

  it('creates a Docker context, replacing a leftover one, and removes it on exit', async () => {
    const harness = await harnessWithDocker(nobody);
    const left =
      '[{"Metadata":{"Description":"Made by skep connect; gone when it ends"},"Endpoints":{"docker":{"Host":"unix:///gone.sock"}}}]';
    await writeFile(join(harness.dir, 'skep-demo'), left);
    const running = harness.run('connect', 'demo');
    await isOpen(harness);
    expect(harness.stdout.text()).toMatch(
      /^docker --context skep-demo node ls\nor: export DOCKER_HOST=unix:\/\/\/.*\n$/,
    );
    expect(await readdir(harness.dir)).toContain('skep-demo');
    const [, socket = ''] = /DOCKER_HOST=unix:\/\/(\S+)/.exec(harness.stdout.text()) ?? [];
    expect(await ask(socket, 'x')).toContain('503');
    harness.stop.abort();
    expect(await running).toBe(0);
    expect(await readdir(harness.dir)).not.toContain('skep-demo');
    await expect(stat(socket)).rejects.toThrow('ENOENT');
  });

  it('exits and removes the context when its cluster is deleted', async () => {
    const harness = await harnessWithDocker(nobody);
    const running = harness.run('connect', 'demo');
    await isOpen(harness);
    await putStatus(harness.dir, aStatus('demo', { phase: 'Deleted' }));
    expect(await running).toBe(0);
    expect(harness.stderr.text()).toContain('demo was deleted or released.');
    expect(await readdir(harness.dir)).not.toContain('skep-demo');
  });

  it('does not change a context that skep did not create, or that is in use', async () => {
    const harness = await harnessWithDocker(nobody);
    await writeFile(join(harness.dir, 'skep-demo'), '[{"Metadata":{"Description":"mine"},"Endpoints":{}}]');
    expect(await harness.run('connect', 'demo')).toBe(1);
    expect(harness.stderr.text()).toContain('already exists and was not created by skep');
    await writeFile(join(harness.dir, 'skep-demo'), '');
    const { rm } = await import('node:fs/promises');
    await rm(join(harness.dir, 'skep-demo'));
    const first = harness.run('connect', 'demo');
    await isOpen(harness);
    expect(await harness.run('connect', 'demo')).toBe(1);
    const refusal = harness.stderr.text();
    expect(refusal).toContain('Another skep connect demo is running');
    harness.stop.abort();
    expect(await first).toBe(0);
    const stop = new AbortController();
    const stderr = createOutput();
    Object.assign(harness.context, { signal: stop.signal, stderr });
    await runAdvice(refusal, SKEP.connect('demo'), async (line) => {
      const again = harness.run(...line.split(' ').slice(1));
      await isOpen({ stderr });
      stop.abort();
      expect(await again).toBe(0);
    });
  });
});
