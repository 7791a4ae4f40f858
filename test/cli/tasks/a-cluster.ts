import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { fail, ok } from '../../../src/base/result.ts';
import { SEARCH_INTERVAL_MS } from '../../../src/cli/tasks/follow-new-tasks.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { aNode, aStatus, putStatus } from '../support/status-builder.ts';

interface Task {
  readonly name: string;
  /** Docker's word. Default: running. */
  readonly state?: 'exited' | 'created';
  readonly created?: number;
  /** Seconds since the epoch, like `created`. */
  readonly exited?: number;
}

/** A stand-in for the docker client. It records its arguments, then runs the script of the test, or exits with 7. */
const CLIENT = `#!/bin/sh
echo "$@" >>"$NOTES/calls"
[ ! -e "$NOTES/script" ] || . "$NOTES/script"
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
    if (pathname.endsWith('/exec/running/json')) return say({ Running: true, ExitCode: null });
    if (pathname.endsWith('/exec/finished/json')) return say({ Running: false, ExitCode: 0 });
    if (pathname.includes('/exec/')) return void answer.writeHead(404).end();
    if (pathname.endsWith('/networks/docker_gwbridge'))
      return say({ Containers: Object.fromEntries(tasks.map((t) => [idOf(t), { IPv4Address: '172.18.0.3/16' }])) });
    const [, name] = /\/containers\/(.+)\/json$/.exec(pathname) ?? [];
    const found = tasks.find((task) => task.name === name);
    if (found)
      return say({
        Id: idOf(found),
        State: { Running: !found.state, FinishedAt: new Date((found.exited ?? -1) * 1_000).toISOString() },
        HostConfig: { NetworkMode: 'appnet' },
        NetworkSettings: { Networks: {} },
      });
    const [label = ''] = (JSON.parse(searchParams.get('filters') ?? '{}') as { label?: string[] }).label ?? [];
    const service = label.replace('com.docker.swarm.service.name=', '');
    const own = tasks.filter((task) => task.name.startsWith(`${service}.`));
    return say(
      own.map(({ name: is, state = 'running', created = 0 }) => ({
        Names: [`/${is}`],
        State: state,
        Created: created,
      })),
    );
  });
  await new Promise<void>((resolve) => server.listen(at, resolve));
  onTestFinished(() => void server.close());
}

/** Nodes with their tasks. Null: the node refuses connections. The status says that `shop_web` has one replica on each of `runsOn`. */
export async function aCluster(
  nodes: Readonly<Record<string, readonly Task[] | null | 'hangs'>>,
  runsOn: readonly string[] = [],
  down: readonly string[] = [],
) {
  const harness = await createCliHarness();
  const bin = join(harness.dir, 'bin');
  await mkdir(bin);
  await writeFile(join(bin, 'docker'), CLIENT);
  await chmod(join(bin, 'docker'), 0o755);
  for (const [name, tasks] of Object.entries(nodes))
    if (tasks && tasks !== 'hangs') await anEngine(join(harness.dir, name), tasks);
  const seen = Object.keys(nodes).map((name) =>
    aNode(name, {
      ...(runsOn.includes(name) && { services: { shop_web: 1 } }),
      ...(down.includes(name) && { state: 'down' }),
    }),
  );
  const replicas = Math.max(1, runsOn.filter((name) => !down.includes(name)).length);
  const services = [{ name: 'shop_web', stack: 'shop', running: replicas, declared: replicas }];
  await putStatus(harness.dir, aStatus('demo', { nodes: seen, services }));
  const reached: string[] = [];
  const provider = async () =>
    ({
      async reach(_, machine, port) {
        reached.push(port ? `${machine} ${port.address}:${port.port}` : machine);
        if (nodes[machine] === null) return fail({ kind: 'unreachable', what: machine, detail: 'Connection refused' });
        if (nodes[machine] === 'hangs') return new Promise(() => {});
        const stream = connect(port ? { host: '127.0.0.1', port: port.port } : { path: join(harness.dir, machine) });
        return new Promise((resolve) => stream.once('connect', () => resolve(ok(stream))));
      },
      close: async () => {},
    }) as Partial<Provider> as Provider;
  Object.assign(harness.context, { provider, env: { PATH: `${bin}:${process.env.PATH}`, NOTES: harness.dir } });
  const { clock } = harness.context;
  const sleep: typeof clock.sleep = (ms, signal) =>
    ms === SEARCH_INTERVAL_MS ? systemClock.sleep(10, signal) : clock.sleep(ms, signal);
  Object.assign(harness.context, { clock: { ...clock, sleep } });
  const clientRuns = (script: string) => writeFile(join(harness.dir, 'script'), script);
  return { ...harness, reached, clientRuns, calls: () => readFile(join(harness.dir, 'calls'), 'utf8') };
}
