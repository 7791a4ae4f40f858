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
export function planReturned(at: Situation): OverridePlan | null {
  const { record, infrastructure, swarm, facts } = at;
  const { returned = [] } = infrastructure;
  const isUnborn = swarm === null && record.swarmId === null;
  const back = isUnborn && !mayNewSwarmExist(at) ? reinstateOldSwarm(at, returned) : null;
  if (back) return back;
  const free = returned.filter(({ as }) => as === 'free').map(({ id }) => id);
  const next = withoutFree(record, free, isUnborn);
  const noted = next === record ? [] : [recordStep(stamp(next, facts), `${free.join(', ')} returned`)];
  const isLive = swarm !== null && (record.swarmId ?? swarm.id) === swarm.id;
  const steps = isUnborn ? [] : returned.flatMap((one) => stepFor(one, isLive));
  return noted.length + steps.length === 0 ? null : planWithBatch([...noted, ...steps]);
}

/**
 * Drops lost managers that no longer hold any old swarm state. Before a new swarm exists, they are also dropped from
 * the recovery intent, because skep may need them to initialize it.
 */
function withoutFree(record: ClusterRecord, free: readonly MachineId[], isUnborn: boolean): ClusterRecord {
  const lost = (record.lost ?? []).filter(({ machine }) => !free.includes(machine));
  const isNamed = ({ recovery }: Intent): boolean =>
    isUnborn && recovery?.removes.some((id) => free.includes(id)) === true;
  if (lost.length === (record.lost ?? []).length && !record.intents.some(isNamed)) return record;
  const intents = record.intents.map((intent) => {
    if (!intent.recovery || !isNamed(intent)) return intent;
    const removes = intent.recovery.removes.filter((id) => !free.includes(id));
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
 * Whether a new swarm may exist that skep cannot currently see. It would start on the founder, which is never a lost
 * manager. Workers that missed the end of the old swarm are still members of that one.
 */
function mayNewSwarmExist({ record, infrastructure, silence }: Situation): boolean {
  const founder = infrastructure.machines.find(({ id }) => id === record.founder);
  if (founder) return founder.engine?.swarm !== 'inactive';
  return silence !== null && lostManagersIn(record).every(({ machine }) => machine !== record.founder);
}

/**
 * Reinstates an abandoned swarm on the record when one of its managers returns with its state, so that nothing is lost.
 * Null if none has returned.
 */
function reinstateOldSwarm({ record, facts }: Situation, returned: readonly ReturnedMachine[]): OverridePlan | null {
  const back = returned.filter(({ as }) => as !== 'free').map(({ id }) => id);
  const old = lostManagersIn(record).find(({ machine }) => back.includes(machine))?.swarm;
  if (old === undefined) return null;
  const { givenUp: _, ...rest } = record;
  const lost = (record.lost ?? []).filter(({ swarm }) => swarm !== old);
  const intents = record.intents.filter(({ kind }) => kind !== 'recover');
  const next = stamp(withLost({ ...rest, swarmId: old, intents }, lost), facts);
  return planWithBatch([
    recordStep(next, `${back.join(', ')} came back with swarm ${old}, and no new swarm has been initialized`),
  ]);
}

function stepFor({ id, as }: ReturnedMachine, isLive: boolean): readonly Step[] {
  if (as === 'free' || (as === 'stopped' && !isLive)) return [];
  const was = 'it was declared lost, and returned with outdated swarm state';
  return isLive
    ? [{ kind: 'leave', machine: id, why: `${was}; it then rejoins as a new node` }]
    : [{ kind: 'stop-machine', machine: id, why: `${was}, which would cause a split brain` }];
}
