import type { World, WorldMachine, WorldSwarm } from '../../../src/providers/simulated/world.ts';
import type { SimulatedController } from './healing.ts';

/** The real state of a kept cluster, frame by frame. An observer may have seen less. */
export type WorldHistory = readonly World[];

/** Shorter than a simulated raft or service takes to recover by itself (`times.ts`). */
const FRAME_MS = 500;

/** Keeps a cluster until it rests, or for `limitMs`. Calls `meanwhile` before each pass, e.g. to break something. */
export async function recordWorlds(
  sim: SimulatedController,
  limitMs: number,
  meanwhile: (world: World, frames: number) => Promise<unknown> = async () => {},
): Promise<WorldHistory> {
  const frames: World[] = [];
  const end = sim.clock.now() + limitMs;
  const shoot = (): World => {
    const world = sim.worlds.read(sim.cluster);
    if (!world) throw new Error('no world');
    frames.push(world);
    return world;
  };
  for (;;) {
    await meanwhile(shoot(), frames.length);
    const outcome = await sim.pass();
    shoot();
    if (outcome.rest && !outcome.failed) return frames;
    if (sim.clock.now() > end) return frames;
    const until = sim.clock.now() + (outcome.nextMs ?? 1_000);
    while (sim.clock.now() < until) {
      await sim.clock.step(Math.min(FRAME_MS, until - sim.clock.now()));
      shoot();
    }
  }
}

export const majority = (n: number): number => Math.floor(n / 2) + 1;

export function swarmIn({ swarms }: World): WorldSwarm {
  const [swarm, second] = swarms;
  if (!swarm || second) throw new Error(`${swarms.length} swarms`);
  return swarm;
}

/** Machines that carry a raft peer; null for a peer whose machine is gone. */
export const machinesOfMembers = (world: World): readonly (WorldMachine | null)[] =>
  swarmIn(world).peers.map(({ node }) => world.machines.find((m) => m.membership?.node === node) ?? null);

/** Peers that really live and reach the others, whatever the swarm shows of them. */
export const votersIn = (world: World): number => swarmIn(world).peers.filter(({ inTouch }) => inTouch).length;

/** How many tasks of a service run on this machine; without a machine: on all. */
export function runningIn(world: World, name: string, machine?: WorldMachine): number {
  const { services, tasks } = swarmIn(world);
  const service = services.find((s) => s.name === name)?.id;
  const runs = tasks.filter((t) => t.service === service && t.state === 'running' && t.desired === 'running');
  return runs.filter((t) => machine === undefined || t.node === machine.membership?.node).length;
}
