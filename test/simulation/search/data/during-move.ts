import { enqueueIntent } from '../../../../src/controller/store/inbox.ts';
import type { Move } from '../../../../src/model/data/move.ts';
import type { ClusterName, MachineId } from '../../../../src/model/ids.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { snapshotsIn } from '../../../../src/providers/simulated/data-work.ts';
import { sourceOn } from '../../../../src/providers/simulated/disk-contents.ts';
import type { World } from '../../../../src/providers/simulated/world.ts';
import type { EventOutcome } from '../../../../src/simulation/machine-failures.ts';
import type { ScenarioContext } from '../../../../src/simulation/run-schedule.ts';
import type { ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import { PATHS } from '../../../../src/simulation/simulation.ts';
import type { Violation } from '../../../../src/simulation/trace.ts';
import { performOnSwarm } from '../operators/swarm.ts';

const [SERVICE, VOLUME] = ['shop_db', 'shop_rows'];
const PATIENCE_MS = 10 * 60_000;
/** Shorter than any phase of a move. */
const STEP_MS = 1_000;

/** Injects a fault at the worst moment of the database's move. See `during-move`. */
export async function performDuringMove(
  { sim, actions }: ScenarioContext,
  cluster: ClusterName,
  { how, ms }: Extract<ScenarioEvent, { kind: 'during-move' }>,
  violations: Violation[],
): Promise<EventOutcome> {
  const { clock } = sim;
  async function until(check: (world: World) => unknown): Promise<World | null> {
    for (const end = clock.monotonic() + PATIENCE_MS; clock.monotonic() < end; await clock.step(STEP_MS)) {
      const world = sim.worlds.read(cluster);
      if (world && check(world)) return world;
    }
    return null;
  }
  async function untilPhase(phase: Move['phase']): Promise<Move | undefined> {
    const world = await until(({ record }) => {
      const move = record?.backups?.move;
      return move?.service === SERVICE && move.phase === phase && move.why === undefined;
    });
    return world?.record?.backups?.move;
  }
  async function request(kind: Intent['kind'], more: Partial<Intent>): Promise<string> {
    const intent = { id: sim.random.id(12), kind, by: 'ops', at: clock.now(), reason: null, until: null, ...more };
    await enqueueIntent(PATHS.state, { cluster, intent }, sim.tree.disk);
    for (const hint of [...sim.watchers]) hint();
    return intent.id;
  }

  function endTasks(): Promise<EventOutcome> {
    const services = sim.worlds.read(cluster)?.swarms[0]?.services ?? [];
    const roll = (services.findIndex(({ name }) => name === SERVICE) + 0.5) / services.length;
    return performOnSwarm(sim, actions, cluster, { cluster: 0, kind: 'end-tasks', roll });
  }

  if (how === 'exit') {
    await until(({ swarms }) => swarms[0]?.members.filter((m) => m.availability === 'active').length === 2);
    const outcome = await endTasks();
    await clock.step(10_000);
    const created = sim.worlds.read(cluster)?.machines.filter((machine) => {
      const volume = sourceOn(machine, VOLUME);
      return volume?.openedAt !== undefined && !volume.writes;
    });
    if ((created?.length ?? 0) > 1)
      violations.push({
        invariant: 'D3',
        at: clock.monotonic(),
        why: `${cluster}: ${SERVICE} starts on an empty volume`,
      });
    return outcome;
  }

  const move = await untilPhase(how === 'lose-source' ? 'last-bring' : 'over');
  if (!move) return { what: `${cluster}: ${SERVICE} does not move` };
  if (how === 'lose-source') {
    await actions.removeMachine(cluster, move.from as MachineId);
    return { what: `${move.from} is destroyed after the final copy` };
  }
  await clock.step(ms);
  if (how === 'prune') {
    await endTasks();
    const removed = await actions.removeVolume(cluster, move.to as MachineId, VOLUME);
    if (!removed.ok) return { what: `${VOLUME} cannot be deleted on ${move.to}` };
  } else await actions.removeMachine(cluster, move.to as MachineId);
  await clock.step(how === 'prune' ? PATIENCE_MS : 30_000);
  const world = sim.worlds.read(cluster);
  const snapshot = world && snapshotsIn(world).findLast(({ service }) => service === SERVICE);
  const id = await request('restore', {
    service: SERVICE,
    to: move.from,
    ...(how === 'restore' && snapshot && { snapshot }),
  });
  await until(({ record }) => record?.backups?.results?.some((result) => result.id === id));
  await request('retry', { subject: 'rollout' });
  return {
    what: `${move.to} lost the data after the move (${how}), and an operator has recovered it on ${move.from} and run skep retry`,
  };
}
