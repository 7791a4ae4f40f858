import { spawn } from 'node:child_process';
import { symlink } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import { type AddressInfo, createServer as createPort } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type Clock, systemClock } from '../../../src/base/clock.ts';
import { Interrupted } from '../../../src/base/exit.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { RELAY_SCRIPT } from '../../../src/operations/containers/dial-inside.ts';
import { TerminalCommands } from '../../../src/web/service/service-page.tsx';
import { runAdvice } from '../../support/run-advice.ts';
import { createCliHarness } from '../support/cli-context.ts';

import { aCluster } from './a-cluster.ts';

/** A client that attaches to an exec instance, and exits with 0. */
function attachAndExit(id: string): string {
  const attach = `require('http').request({ socketPath: process.env.DOCKER_HOST.slice(7), method: 'POST',
    path: '/v1.51/exec/${id}/start', headers: { Upgrade: 'tcp' } }, () => process.exit(0)).end()`;
  return `exec "${process.execPath}" -e "${attach}"`;
}

describe('skep exec', () => {
  it("runs docker exec on the task's node, and exits with its code", async () => {
    const harness = await aCluster({ m1: [], w1: [], w2: [{ name: 'shop_web.1.abc' }] }, ['w2']);
    expect(await harness.run('exec', '-u', 'root', '-e', 'A=1', '-e', 'B', 'demo', 'shop_web', '--', 'ls', '-l')).toBe(
      7,
    );
    expect(await harness.calls()).toBe('exec --interactive --env=A=1 --env=B --user=root shop_web.1.abc ls -l\n');
    expect(new Set(harness.reached)).toEqual(new Set(['w2']));
  });

  it('runs exactly as printed in the web UI, as does skep logs', async () => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] }, ['w1']);
    const page = String(TerminalCommands({ cluster: 'demo', service: 'shop_web' })).replaceAll(/<[^>]+>/g, '');
    const type = (line: string) => harness.run(...line.split(' ').slice(1));
    expect(await runAdvice(page, SKEP.exec('demo', 'shop_web', 'sh'), type)).toBe(7);
    expect(await runAdvice(page, SKEP.logs('demo', 'shop_web'), type)).toBe(7);
    expect(await harness.calls()).toMatch(/^exec .*shop_web\.1\.abc sh\nlogs .*shop_web\.1\.abc\n$/);
  });

  it("accepts a service's Compose name, as does skep logs", async () => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] }, ['w1']);
    await harness.run('exec', 'demo', 'web', '--', 'sh');
    await harness.run('logs', 'demo', 'web.1');
    expect(await harness.calls()).toMatch(/^exec .*shop_web\.1\.abc sh\nlogs .*shop_web\.1\.abc\n$/);
  });

  it('allocates a TTY in an interactive session, unless flags override that', async () => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] });
    Object.assign(harness.context, { isStdinTTY: true, stdout: { ...harness.stdout, isTTY: true } });
    for (const how of [[], ['-i'], ['-d'], ['-it']]) await harness.run('exec', ...how, 'demo', 'shop_web', '--', 'sh');
    const flags = ['--interactive --tty', '--interactive', '--detach', '--interactive --tty'];
    expect(await harness.calls()).toBe(flags.map((each) => `exec ${each} shop_web.1.abc sh\n`).join(''));
  });

  it('finds a task that has moved since the last observation, also by slot number', async () => {
    const moved = {
      w1: [{ name: 'shop_web.1.old', state: 'exited' }],
      w2: [{ name: 'shop_web.12.x' }, { name: 'shop_web.1.new' }],
    } as const;
    const harness = await aCluster(moved, ['w1']);
    expect(await harness.run('exec', 'demo', 'shop_web.1', '--', 'sh')).toBe(7);
    expect(await harness.calls()).toContain('shop_web.1.new sh');
  });

  it('exits 2 on invalid arguments, and exits 1 listing the unreachable nodes', async () => {
    const harness = await aCluster({ w1: [], w2: null });
    expect(await harness.run('exec', 'demo', 'shop_web')).toBe(2);
    expect(await harness.run('exec', 'demo', 'shop_wbe', '--', 'ls')).toBe(2);
    expect(await harness.run('exec', '--node', 'w9', 'demo', 'shop_web', '--', 'ls')).toBe(2);
    expect(await harness.run('exec', 'demo', 'shop_web', '--', 'ls')).toBe(1);
    const said = harness.stderr.text();
    expect(said).toContain('did you mean shop_web?');
    expect(said).toContain('demo has no node w9: w1, w2');
    expect(said).toContain('1 node could not be queried.\nw2 is unreachable: Connection refused');
  });

  it('reports that no task runs only if every node responded', async () => {
    const empty = await aCluster({ w1: [], w2: [{ name: 'shop_web.1.a', state: 'exited' }] });
    expect(await empty.run('exec', 'demo', 'shop_web', '--', 'ls')).toBe(1);
    expect(empty.stderr.text()).toContain('shop_web has no running task.');
    const slow = await aCluster({ w1: 'hangs', w2: 'hangs' });
    const running = slow.run('exec', 'demo', 'shop_web', '--', 'ls');
    await expect.poll(() => slow.reached).toHaveLength(2);
    await slow.clock.step(20_000);
    expect(await running).toBe(1);
    expect(slow.stderr.text()).toMatch(/^Cannot determine where shop_web runs: 2 nodes could not be queried/);
  });

  it('reports which of several replicas it chose in an interactive session', async () => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.a' }], w2: [{ name: 'shop_web.2.b' }] }, ['w1', 'w2']);
    await harness.run('exec', 'demo', 'shop_web', 'ls');
    expect(harness.stderr.text()).toBe('');
    Object.assign(harness.stderr, { isTTY: true });
    await harness.run('exec', 'demo', 'shop_web', 'ls');
    expect(harness.stderr.text()).toBe('Using task shop_web.1.a on w1.\n');
  });

  it.each([
    ['demo shop_web psql -d shop', '--interactive', 'psql -d shop'],
    ['demo shop_web sed -i s/a/b/ f', '--interactive', 'sed -i s/a/b/ f'],
    ['demo shop_web df -h', '--interactive', 'df -h'],
    ['demo shop_web psql --version', '--interactive', 'psql --version'],
    ['demo shop_web git log -- file', '--interactive', 'git log -- file'],
    ['-iu root demo --node w1 shop_web -w /srv ls -t', '--interactive --user=root --workdir=/srv', 'ls -t'],
    ['-uroot --node=w1 -d demo shop_web ls -i', '--detach --user=root', 'ls -i'],
    ['demo shop_web -- app --node w9 --state x', '--interactive', 'app --node w9 --state x'],
  ])('stops parsing options at the name of the command: %s', async (line, options, command) => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] });
    expect(await harness.run('exec', ...line.split(' '))).toBe(7);
    expect(await harness.calls()).toBe(`exec ${options} shop_web.1.abc ${command}\n`);
  });

  it.each(['--node w1', '--node=w1', '--specs x', '--status x', '--state x'])(
    'refuses a trailing %s without --, and contacts no node',
    async (option) => {
      const harness = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] });
      expect(await harness.run('exec', 'demo', 'shop_web', 'psql', ...option.split(' '))).toBe(2);
      expect(harness.stderr.text()).toContain('is ambiguous after "psql"');
      expect(harness.stderr.text()).toContain('skep exec [options] [name] <task> -- [command...]');
      expect(harness.reached).toEqual([]);
    },
  );

  it('fails when it is interrupted, although the client exits with 0', async () => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] });
    await harness.clientRuns('trap "exit 0" TERM; echo waiting >>"$NOTES/calls"; while :; do sleep 0.05; done');
    const running = harness.run('exec', 'demo', 'shop_web', 'sh');
    await expect.poll(() => harness.calls().catch(() => '')).toContain('waiting');
    harness.stop.abort(new Interrupted('SIGTERM'));
    expect(await running).toBe(143);
    expect(harness.stderr.text()).toBe('Interrupted by SIGTERM. The output may be incomplete.\n');
  });

  it.each([
    ['running', 1, 'The stream from w1 closed before the command exited'],
    ['unknown', 1, 'Cannot verify that the command finished'],
    ['finished', 0, ''],
  ])('checks the exec instance after the client exits with 0: %s', async (id, code, message) => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] });
    Object.assign(harness.context, { clock: systemClock });
    await harness.clientRuns(attachAndExit(id));
    expect(await harness.run('exec', 'demo', 'shop_web', 'sh')).toBe(code);
    expect(harness.stderr.text()).toContain(message);
  });

  it('opens the connection for that check before the client starts', async () => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] });
    let connections = 0;
    function countAndSpawn(...args: Parameters<typeof spawn>) {
      connections = harness.reached.length;
      return spawn(...args);
    }
    Object.assign(harness.context, { spawn: countAndSpawn });
    await harness.run('exec', 'demo', 'shop_web', 'sh');
    // One finds the task, and the client takes two.
    expect(connections).toBe(4);
  });

  it('reports the interruption when Ctrl-C ends the client before the signal reaches skep', async () => {
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] });
    await harness.clientRuns(attachAndExit('running'));
    const sleep: Clock['sleep'] = (ms, signal) => {
      // The other sleeps are time limits of requests, which have signals of their own.
      if (signal === harness.stop.signal) harness.stop.abort(new Interrupted('SIGINT'));
      return harness.clock.sleep(ms, signal);
    };
    Object.assign(harness.context, { clock: { ...systemClock, sleep } });
    expect(await harness.run('exec', 'demo', 'shop_web', 'sh')).toBe(130);
    expect(harness.stderr.text()).toBe('Interrupted by SIGINT. The output may be incomplete.\n');
  });
});

describe('skep forward', () => {
  it('forwards a loopback port to the task until interrupted', async () => {
    const there = createServer((_, answer) => void answer.end('hello'));
    await new Promise<void>((resolve) => there.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void there.close());
    const { port } = there.address() as AddressInfo;
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] });
    const running = harness.run('forward', 'demo', 'shop_web', `0:${port}`);
    await expect.poll(() => harness.stderr.text()).toContain('Open until');
    const [, here = ''] = /^127\.0\.0\.1:(\d+) -> shop_web\.1\.abc:\d+ on w1$/m.exec(harness.stdout.text()) ?? [];
    const answer = await new Promise<string>((resolve, reject) => {
      request({ host: '127.0.0.1', port: here, agent: false }, (got) => text(got).then(resolve, reject))
        .on('error', reject)
        .end();
    });
    expect(answer).toBe('hello');
    expect(harness.reached).toContain(`w1 172.18.0.3:${port}`);
    harness.stop.abort();
    expect(await running).toBe(0);
  });

  it('falls back to bash when the image has no nc, and closes when either side does', async () => {
    const { dir } = await createCliHarness();
    for (const tool of ['sh', 'bash', 'cat']) await symlink(`/bin/${tool}`, join(dir, tool));
    let ended = 0;
    const there = createPort((socket) => {
      socket.on('data', (said) => (String(said) === 'bye' ? socket.end('bye') : socket.write(said)));
      socket.on('close', () => {
        ended += 1;
      });
    });
    await new Promise<void>((resolve) => there.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void there.close());
    const { port } = there.address() as AddressInfo;
    for (const word of ['hello', 'bye']) {
      const relay = spawn('sh', ['-c', RELAY_SCRIPT, String(port)], { env: { PATH: dir } });
      relay.stdin.write(word);
      relay.stdout.once('data', () => word === 'hello' && relay.stdin.end());
      expect(await text(relay.stdout)).toBe(word);
    }
    await expect.poll(() => ended).toBe(2);
  });

  it('suggests another port when the local one is in use', async () => {
    const taken = createPort();
    await new Promise<void>((resolve) => taken.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void taken.close());
    const { port } = taken.address() as AddressInfo;
    const harness = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] });
    expect(await harness.run('forward', 'demo', 'shop_web', String(port))).toBe(1);
    const typed = await runAdvice(
      harness.stderr.text(),
      SKEP.forward('demo', 'shop_web', `0:${port}`),
      async (line) => {
        const running = harness.run(...line.split(' ').slice(1));
        await expect.poll(() => harness.stderr.text()).toContain('Open until');
        harness.stop.abort();
        return running;
      },
    );
    expect(typed).toBe(0);
    for (const wrong of ['x', '0', '1:70000']) expect(await harness.run('forward', 'demo', 'shop_web', wrong)).toBe(2);
  });
});
