import { lostManagersIn, withLost } from '../../../model/hosts/lost.ts';
import type { MachineId } from '../../../model/ids.ts';
import type { ReturnedMachine } from '../../../model/observed.ts';
import type { ClusterRecord, Intent } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { recordStep, stamp } from '../record.ts';
import type { Situation } from '../situation.ts';
import type { OverridePlan } from './override-plan.ts';

/**
 * Handles managers that return after being declared lost (`model/hosts/lost.ts`). Two of them can form a second swarm
 * with the same ID. If the recovered swarm responds, they leave the old one and rejoin like any machine. If it is
 * unreachable, skep only stops their engines, because the old swarm may be the only one left. If no new swarm has been
 * initialized, skep reinstates the old one. Null if there is nothing to do.
 */
export function planReturned(situation: Situation): OverridePlan | null {
  const { record, infrastructure, swarm, facts } = situation;
  const { returned = [] } = infrastructure;
  const isUninitialized = swarm === null && record.swarmId === null;
  const reinstatement = isUninitialized && !mayNewSwarmExist(situation) ? reinstateOldSwarm(situation, returned) : null;
  if (reinstatement) return reinstatement;
  const clearedIds = returned.filter(({ as }) => as === 'free').map(({ id }) => id);
  const next = withoutClearedManagers(record, clearedIds, isUninitialized);
  const recordSteps = next === record ? [] : [recordStep(stamp(next, facts), `${clearedIds.join(', ')} returned`)];
  const isLive = swarm !== null && (record.swarmId ?? swarm.id) === swarm.id;
  const steps = isUninitialized ? [] : returned.flatMap((machine) => stepsForReturnedManager(machine, isLive));
  return recordSteps.length + steps.length === 0 ? null : planWithBatch([...recordSteps, ...steps]);
}

/**
 * The record without the lost managers in `clearedIds`, which have returned and hold no old swarm state. Returns the
 * same object if nothing changes. Before a new swarm exists, they are also dropped from the recovery intent, because
 * skep may need them to initialize it.
 */
function withoutClearedManagers(
  record: ClusterRecord,
  clearedIds: readonly MachineId[],
  isUninitialized: boolean,
): ClusterRecord {
  const lost = (record.lost ?? []).filter(({ machine }) => !clearedIds.includes(machine));
  const namesClearedManager = ({ recovery }: Intent): boolean =>
    isUninitialized && recovery?.removes.some((id) => clearedIds.includes(id)) === true;
  if (lost.length === (record.lost ?? []).length && !record.intents.some(namesClearedManager)) return record;
  const intents = record.intents.map((intent) => {
    if (!intent.recovery || !namesClearedManager(intent)) return intent;
    const removes = intent.recovery.removes.filter((id) => !clearedIds.includes(id));
    return { ...intent, recovery: { ...intent.recovery, removes } };
  });
  return withLost({ ...record, intents }, lost);
}

const planWithBatch = (batch: readonly Step[]): OverridePlan => ({
  batch,
  holds: [],
  waits: [],
  asDeclared: false,
  drift: [],
});

/**
 * Whether a new swarm may exist that skep cannot currently see. It would start on the founder, the first manager that
 * the record names, which is never a lost manager. Workers that missed the end of the old swarm are still members of
 * that one.
 */
function mayNewSwarmExist({ record, infrastructure, swarmProblem }: Situation): boolean {
  const founder = infrastructure.machines.find(({ id }) => id === record.founder);
  if (founder) return founder.engine?.swarm !== 'inactive';
  return swarmProblem !== null && lostManagersIn(record).every(({ machine }) => machine !== record.founder);
}

/**
 * Reinstates an abandoned swarm on the record when one of its managers returns with its state, so that nothing is lost.
 * Null if none has returned.
 */
function reinstateOldSwarm({ record, facts }: Situation, returned: readonly ReturnedMachine[]): OverridePlan | null {
  const returnedIds = returned.filter(({ as }) => as !== 'free').map(({ id }) => id);
  const oldSwarmId = lostManagersIn(record).find(({ machine }) => returnedIds.includes(machine))?.swarm;
  if (oldSwarmId === undefined) return null;
  const { givenUp: _, ...rest } = record;
  const lost = (record.lost ?? []).filter(({ swarm }) => swarm !== oldSwarmId);
  const intents = record.intents.filter(({ kind }) => kind !== 'recover');
  const next = stamp(withLost({ ...rest, swarmId: oldSwarmId, intents }, lost), facts);
  return planWithBatch([
    recordStep(
      next,
      `${returnedIds.join(', ')} came back with swarm ${oldSwarmId}, and no new swarm has been initialized`,
    ),
  ]);
}

/**
 * Makes a returned manager leave its old swarm if the recovered one responds (`isLive`), and otherwise stops it. Empty
 * if it has no old swarm state (`free`), or is already stopped and must stay so.
 */
function stepsForReturnedManager({ id, as }: ReturnedMachine, isLive: boolean): readonly Step[] {
  if (as === 'free' || (as === 'stopped' && !isLive)) return [];
  const reason = 'it was declared lost, and returned with outdated swarm state';
  return isLive
    ? [{ kind: 'leave', machine: id, why: `${reason}; it then rejoins as a new node` }]
    : [{ kind: 'stop-machine', machine: id, why: `${reason}, which would cause a split brain` }];
}
