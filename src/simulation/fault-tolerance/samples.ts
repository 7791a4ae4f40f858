import { MANAGERS } from '../../model/ids.ts';
import { majorityOf, votersByIsland } from '../../providers/simulated/reach.ts';
import type { World, WorldMachine, WorldSwarm } from '../../providers/simulated/world.ts';
import type { Simulation } from '../simulation.ts';

/** The true state of a world at one instant, regardless of what is observable. */
export interface WorldSample {
  /** ms of virtual time. */
  readonly at: number;
  /** Manager fault tolerance: the managers that can vote together, minus the quorum size. Null if there is no swarm. */
  readonly margin: number | null;
  /** The number of serving nodes in each pool. */
  readonly nodes: ReadonlyMap<string, number>;
  /** Running and desired task counts for each replicated service. */
  readonly services: ReadonlyMap<string, { readonly running: number; readonly wanted: number }>;
}

/** Sampling interval. Every change to a world triggers an extra sample. */
const SAMPLE_INTERVAL_MS = 2_000;

/** Takes samples from now on, until the simulation ends. */
export function takeSamples({ clock, worlds }: Simulation): readonly WorldSample[] {
  const samples: WorldSample[] = [];
  const take = (): void => {
    const [name] = worlds.list();
    const world = name === undefined ? null : worlds.read(name);
    if (world) samples.push(sampleOf(world, clock.monotonic()));
  };
  worlds.watch(take);
  void (async () => {
    for (;;) {
      await clock.sleep(SAMPLE_INTERVAL_MS);
      take();
    }
  })();
  return samples;
}

function sampleOf(world: World, at: number): WorldSample {
  const [swarm] = world.swarms;
  const pools = new Set([MANAGERS, ...world.machines.map(({ pool }) => pool)]);
  const serving = world.machines.filter((machine) => swarm !== undefined && serves(machine, swarm));
  const nodes = new Map([...pools].map((pool) => [pool, serving.filter((m) => m.pool === pool).length]));
  const servingNodes = new Set(serving.map(({ membership }) => membership?.node));
  const longRunning = (swarm?.services ?? []).filter(({ mode, stack }) => mode === 'replicated' && !stack?.endsAfterMs);
  const services = longRunning.flatMap(({ id, name, replicas }) => {
    const tasks =
      swarm?.tasks.filter((t) => t.service === id && t.state === 'running' && t.desired === 'running') ?? [];
    const running = tasks.filter((t) => t.node !== null && servingNodes.has(t.node)).length;
    return replicas === null ? [] : [[name, { running, wanted: replicas }] as const];
  });
  return { at, margin: swarm ? marginOf(world, swarm) : null, nodes, services: new Map(services) };
}

function marginOf(world: World, swarm: WorldSwarm): number {
  const voters = Math.max(0, ...[...votersByIsland(world, swarm).values()].map((island) => island.length));
  return voters - majorityOf(swarm.peers.length);
}

/** Whether the machine is running, its member is not Down, and skep is not draining it. */
function serves({ state, frozen, membership }: WorldMachine, { members }: WorldSwarm): boolean {
  const member = members.find(({ id }) => id === membership?.node);
  if (state !== 'running' || frozen || member === undefined || member.state === 'down') return false;
  return member.availability !== 'drain' || member.labels['skep.intent'] === undefined;
}
