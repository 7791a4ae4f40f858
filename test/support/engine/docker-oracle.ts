import { setTimeout as sleep } from 'node:timers/promises';
import { BUSY } from '../real-cluster/busy.ts';
import type { RealEngine } from './real-engine.ts';

/** What Docker itself says there is. Tests go by this, not by what skep says. */

export interface SeenMember {
  readonly hostname: string;
  readonly status: string;
  readonly availability: string;
  /** Leader, Reachable, Unreachable or empty. */
  readonly manager: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly address: string;
}

export interface SeenContainer {
  readonly name: string;
  /** running, paused, exited, … */
  readonly state: string;
  readonly volumes: readonly string[];
}

/** Containers of a cluster by name, the forwarder among them; `all`: also those that do not run. */
export async function seenContainers(
  engine: RealEngine,
  cluster: string,
  all = false,
): Promise<readonly SeenContainer[]> {
  const found = await engine.ask<readonly { Names: string[]; State: string; Mounts: { Name?: string }[] }[]>(
    `/containers/json?all=${all}`,
    { label: [`skep.cluster=${cluster}`] },
  );
  const seen = found.map(({ Names, State, Mounts }) => ({
    name: Names[0]?.slice(1) ?? '',
    state: State,
    volumes: Mounts.flatMap(({ Name }) => Name ?? []),
  }));
  return seen.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Running node containers of a cluster, sorted. */
export async function containersOf(engine: RealEngine, cluster: string): Promise<readonly string[]> {
  return (await seenContainers(engine, cluster)).map(({ name }) => name).filter((name) => /-[a-z0-9]{4}$/.test(name));
}

/** `docker node ls` and `docker node inspect` asked of a manager, in one command: each that is started there costs 0.1 s of CPU. */
export async function membersOf(engine: RealEngine, manager: string): Promise<readonly SeenMember[]> {
  const inspect = 'ids=$(docker node ls -q) && docker node inspect $ids';
  const told = await engine.docker('exec', manager, 'sh', '-c', inspect).catch((error) => {
    // It went between the two commands.
    if (/node \w+ not found/.test(String(error))) return null;
    throw error;
  });
  if (told === null) return membersOf(engine, manager);
  const nodes = JSON.parse(told) as readonly {
    Description: { Hostname: string };
    Status: { State: string; Addr: string };
    Spec: { Availability: string; Labels?: Record<string, string> };
    ManagerStatus?: { Leader?: boolean; Reachability: string };
  }[];
  return nodes
    .map((n) => ({
      hostname: n.Description.Hostname,
      status: n.Status.State,
      availability: n.Spec.Availability,
      manager: n.ManagerStatus ? (n.ManagerStatus.Leader ? 'leader' : n.ManagerStatus.Reachability) : '',
      labels: n.Spec.Labels ?? {},
      address: n.Status.Addr,
    }))
    .sort((a, b) => (a.hostname < b.hostname ? -1 : 1));
}

/** Nodes of running tasks of a service, one entry a task. */
export async function runningTasks(engine: RealEngine, manager: string, service: string): Promise<readonly string[]> {
  const format = '{{.Node}} {{.CurrentState}}';
  const text = await engine.inNode(
    manager,
    'service',
    'ps',
    service,
    '--filter',
    'desired-state=running',
    '--format',
    format,
  );
  return text.split('\n').flatMap((line) => (/ Running /.test(`${line} `) ? [line.split(' ')[0] ?? ''] : []));
}

export async function eventually<T>(what: string, limitMs: number, look: () => Promise<T | false | null>): Promise<T> {
  const end = Date.now() + BUSY * limitMs;
  let lastError: unknown = null;
  while (Date.now() < end) {
    const began = Date.now();
    try {
      const seen = await look();
      if (seen !== false && seen !== null) return seen;
    } catch (error) {
      lastError = error;
    }
    // A question takes CPU time that the system under test needs too: a second for the command `aws`.
    await sleep(Math.max(300, 3 * (Date.now() - began)));
  }
  throw new Error(`not within ${BUSY * limitMs} ms: ${what}${lastError ? ` (${String(lastError)})` : ''}`);
}
