import { spawn } from 'node:child_process';
import { chmod, mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import { type AddressInfo, connect, createServer as createPort } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import { CARRY } from '../../../src/cli/tasks/dial-inside.ts';
import { SKEP } from '../../../src/model/commands.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { Services } from '../../../src/web/services.tsx';
import { obey } from '../../support/obey.ts';
import { createBench } from '../support/cli-context.ts';
import { aNode, aStatus, putStatus } from '../support/status-builder.ts';

interface Task {
  readonly name: string;
  readonly ended?: true;
  readonly created?: number;
}

/** What was said to it, and at which of the engines. It ends with 7. */
const CLIENT = `#!/bin/sh
echo "$@" >>"$NOTES/calls"
exit 7
`;

const idOf = ({ name }: Task): string => `id-of-${name}`;

/** The engine of a node, with these containers. */
async function anEngine(at: string, tasks: readonly Task[]): Promise<void> {
  const server = createServer((asked, answer) => {
    const { pathname, searchParams } = new URL(asked.url ?? '', 'http://engine');
    const say = (body: unknown): void =>
      void answer.setHeader('content-type', 'application/json').end(JSON.stringify(body));
    if (pathname.endsWith('/_ping')) return void answer.setHeader('Api-Version', '1.51').end('OK');
    if (pathname.endsWith('/networks/docker_gwbridge'))
      return say({ Containers: Object.fromEntries(tasks.map((t) => [idOf(t), { IPv4Address: '172.18.0.3/16' }])) });
    const [, name] = /\/containers\/(.+)\/json$/.exec(pathname) ?? [];
    const found = tasks.find((task) => task.name === name);
    if (found)
      return say({
        Id: idOf(found),
        State: { Running: !found.ended },
        HostConfig: { NetworkMode: 'appnet' },
        NetworkSettings: { Networks: {} },
      });
    const [label = ''] = (JSON.parse(searchParams.get('filters') ?? '{}') as { label?: string[] }).label ?? [];
    const service = label.replace('com.docker.swarm.service.name=', '');
    const own = tasks.filter((task) => task.name.startsWith(`${service}.`));
    return say(
      own.map(({ name: is, ended, created = 0 }) => ({
        Names: [`/${is}`],
        State: ended ? 'exited' : 'running',
        Created: created,
      })),
    );
  });
  await new Promise<void>((resolve) => server.listen(at, resolve));
  onTestFinished(() => void server.close());
}

/** Nodes with their tasks. Null: its engine does not answer. The status says where `shop_web` runs. */
async function aCluster(
  nodes: Readonly<Record<string, readonly Task[] | null>>,
  runsOn: readonly string[] = [],
  down: readonly string[] = [],
) {
  const bench = await createBench();
  const bin = join(bench.dir, 'bin');
  await mkdir(bin);
  await writeFile(join(bin, 'docker'), CLIENT);
  await chmod(join(bin, 'docker'), 0o755);
  for (const [name, tasks] of Object.entries(nodes)) if (tasks) await anEngine(join(bench.dir, name), tasks);
  const seen = Object.keys(nodes).map((name) =>
    aNode(name, {
      ...(runsOn.includes(name) && { services: { shop_web: 1 } }),
      ...(down.includes(name) && { state: 'down' }),
    }),
  );
  const services = [{ name: 'shop_web', running: 1, declared: 1 }];
  await putStatus(bench.dir, aStatus('demo', { nodes: seen, services }));
  const reached: string[] = [];
  const provider = async () =>
    ({
      async reach(_, machine, port) {
        reached.push(port ? `${machine} ${port.address}:${port.port}` : machine);
        if (nodes[machine] === null) return fail({ kind: 'unreachable', what: machine, detail: 'Connection refused' });
        const stream = connect(port ? { host: '127.0.0.1', port: port.port } : { path: join(bench.dir, machine) });
        return new Promise((resolve) => stream.once('connect', () => resolve(ok(stream))));
      },
      close: async () => {},
    }) as Partial<Provider> as Provider;
  Object.assign(bench.context, { provider, env: { PATH: `${bin}:${process.env.PATH}`, NOTES: bench.dir } });
  return { ...bench, reached, calls: () => readFile(join(bench.dir, 'calls'), 'utf8') };
}

describe('skep exec', () => {
  it("runs docker's own exec at the node that has the task, and exits with its code", async () => {
    const bench = await aCluster({ m1: [], w1: [], w2: [{ name: 'shop_web.1.abc' }] }, ['w2']);
    expect(await bench.run('exec', '-u', 'root', '-e', 'A=1', '-e', 'B', 'demo', 'shop_web', '--', 'ls', '-l')).toBe(7);
    expect(await bench.calls()).toBe('exec --interactive --env=A=1 --env=B --user=root shop_web.1.abc ls -l\n');
    expect(new Set(bench.reached)).toEqual(new Set(['w2']));
  });

  it('is taken as the web page prints it, and so is skep logs', async () => {
    const bench = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] }, ['w1']);
    const nodes = [aNode('w1', { services: { shop_web: 1 } })];
    const file = aStatus('demo', { nodes, services: [{ name: 'shop_web', running: 1, declared: 1 }] });
    const page = String(Services({ file })).replaceAll(/<[^>]+>/g, '');
    const type = (line: string) => bench.run(...line.split(' ').slice(1));
    expect(await obey(page, SKEP.exec('demo', 'shop_web', 'sh', 'w1'), type)).toBe(7);
    expect(await obey(page, SKEP.logs('demo', 'shop_web', 'w1'), type)).toBe(7);
    expect(await bench.calls()).toMatch(/^exec .*shop_web\.1\.abc sh\nlogs .*shop_web\.1\.abc\n$/);
  });

  it('gives a terminal where a person types, unless told how', async () => {
    const bench = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] });
    Object.assign(bench.context, { isTyped: true, stdout: { ...bench.stdout, isTTY: true } });
    for (const how of [[], ['-i'], ['-d'], ['-it']]) await bench.run('exec', ...how, 'demo', 'shop_web', '--', 'sh');
    const flags = ['--interactive --tty', '--interactive', '--detach', '--interactive --tty'];
    expect(await bench.calls()).toBe(flags.map((each) => `exec ${each} shop_web.1.abc sh\n`).join(''));
  });

  it('finds a task that has moved since the last look, by its number too', async () => {
    const moved = {
      w1: [{ name: 'shop_web.1.old', ended: true }],
      w2: [{ name: 'shop_web.12.x' }, { name: 'shop_web.1.new' }],
    } as const;
    const bench = await aCluster(moved, ['w1']);
    expect(await bench.run('exec', 'demo', 'shop_web.1', '--', 'sh')).toBe(7);
    expect(await bench.calls()).toContain('shop_web.1.new sh');
  });

  it('says what is wrong with what was typed, with 2, and which nodes are silent, with 1', async () => {
    const bench = await aCluster({ w1: [], w2: null });
    expect(await bench.run('exec', 'demo', 'shop_web')).toBe(2);
    expect(await bench.run('exec', 'demo', 'shop_wbe', '--', 'ls')).toBe(2);
    expect(await bench.run('exec', '--node', 'w9', 'demo', 'shop_web', '--', 'ls')).toBe(2);
    expect(await bench.run('exec', 'demo', 'shop_web', '--', 'ls')).toBe(1);
    const said = bench.stderr.text();
    expect(said).toContain('did you mean shop_web?');
    expect(said).toContain('demo has no node w9: w1, w2');
    expect(said).toContain('No task of shop_web runs. w2 does not answer: Connection refused.');
  });
});

describe('skep logs', () => {
  it('shows the last task when none runs, and one that runs before any that ended', async () => {
    const ended = { name: 'shop_web.1.a', ended: true, created: 1 } as const;
    const later = { name: 'shop_web.1.b', ended: true, created: 2 } as const;
    const bench = await aCluster({ w1: [ended], w2: [later], w3: [{ name: 'shop_web.2.c' }] }, ['w1']);
    await bench.run('logs', 'demo', 'shop_web.1', '--follow', '-n', '5', '--since', '42m');
    await bench.run('logs', 'demo', 'shop_web');
    await bench.run('logs', 'demo', 'shop_web', '--node', 'w1');
    expect(await bench.calls()).toBe(
      'logs --follow --since=42m --tail=5 shop_web.1.b\nlogs shop_web.2.c\nlogs shop_web.1.a\n',
    );
  });

  it('reads from a node that the swarm calls down, unless its task has a successor', async () => {
    const alone = await aCluster({ w1: [{ name: 'shop_web.1.old' }], w2: [] }, ['w1'], ['w1']);
    await alone.run('logs', 'demo', 'shop_web');
    expect(await alone.calls()).toBe('logs shop_web.1.old\n');
    const both = { w1: [{ name: 'shop_web.1.old' }], w2: [{ name: 'shop_web.1.new' }] };
    const bench = await aCluster(both, ['w1', 'w2'], ['w1']);
    await bench.run('logs', 'demo', 'shop_web');
    await bench.run('logs', 'demo', 'shop_web', '--node', 'w1');
    expect(await bench.calls()).toBe('logs shop_web.1.new\nlogs shop_web.1.old\n');
  });
});

describe('skep forward', () => {
  it('leads a port of loopback to the task, until it is interrupted', async () => {
    const there = createServer((_, answer) => void answer.end('hello'));
    await new Promise<void>((resolve) => there.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void there.close());
    const { port } = there.address() as AddressInfo;
    const bench = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] });
    const running = bench.run('forward', 'demo', 'shop_web', `0:${port}`);
    await expect.poll(() => bench.stderr.text()).toContain('Open until');
    const [, here = ''] = /^127\.0\.0\.1:(\d+) -> shop_web\.1\.abc:\d+ on w1$/m.exec(bench.stdout.text()) ?? [];
    const answer = await new Promise<string>((resolve, reject) => {
      request({ host: '127.0.0.1', port: here, agent: false }, (got) => text(got).then(resolve, reject))
        .on('error', reject)
        .end();
    });
    expect(answer).toBe('hello');
    expect(bench.reached).toContain(`w1 172.18.0.3:${port}`);
    bench.stop.abort();
    expect(await running).toBe(0);
  });

  it('is carried by bash where the image has no nc, and ends when either side does', async () => {
    const { dir } = await createBench();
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
      const carrier = spawn('sh', ['-c', CARRY, String(port)], { env: { PATH: dir } });
      carrier.stdin.write(word);
      carrier.stdout.once('data', () => word === 'hello' && carrier.stdin.end());
      expect(await text(carrier.stdout)).toBe(word);
    }
    await expect.poll(() => ended).toBe(2);
  });

  it('names another port when the one here is in use', async () => {
    const taken = createPort();
    await new Promise<void>((resolve) => taken.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void taken.close());
    const { port } = taken.address() as AddressInfo;
    const bench = await aCluster({ w1: [{ name: 'shop_web.1.abc' }] });
    expect(await bench.run('forward', 'demo', 'shop_web', String(port))).toBe(1);
    const typed = await obey(bench.stderr.text(), SKEP.forward('demo', 'shop_web', `0:${port}`), async (line) => {
      const running = bench.run(...line.split(' ').slice(1));
      await expect.poll(() => bench.stderr.text()).toContain('Open until');
      bench.stop.abort();
      return running;
    });
    expect(typed).toBe(0);
    for (const wrong of ['x', '0', '1:70000']) expect(await bench.run('forward', 'demo', 'shop_web', wrong)).toBe(2);
  });
});
