import { isNewerMinor } from '../../../base/versions.ts';
import { INSTANCE_LEASE_PLACE, runsOnInstance } from '../../../model/aws-controller.ts';
import { SKEP } from '../../../model/commands.ts';
import type { Declared } from '../../../model/declared.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { isSwarmLeasePlace, runsOnManagers } from '../../../model/installed/layout.ts';
import { describeProblem, type Problem } from '../../../model/problem.ts';
import type { ClusterRecord, ManagingController } from '../../../model/record.ts';
import type { PlanFacts } from '../situation.ts';

/**
 * Keeps two controllers from managing one cluster. A `keeper` is a managing controller, and its `place` is where its
 * leader lease is stored. Controllers with different places do not exclude each other through the lease.
 */

const MANAGED_BY_INSTANCE: Hold = {
  reason: 'ManagedElsewhere',
  what: 'all changes',
  why: 'its controller runs on its own EC2 instance (spec.controller.runsOn: Instance)',
  ...clearedBy('stop this controller, or run it with a specs directory and an owner ID of its own'),
};

/**
 * The hold for a cluster whose record was written by a newer skep, under a later lease term, or by a controller with a
 * different lease from which this one may not take over. skep then only observes the cluster (safety.md 8). Null if
 * this controller may manage it.
 */
export function otherWriter(
  record: ClusterRecord,
  facts: Pick<PlanFacts, 'writer' | 'term' | 'keeper' | 'takesOver'> & { readonly isResumed?: boolean },
): Hold | null {
  const what = 'all changes';
  if (isNewerMinor(record.writer, facts.writer)) {
    const why = `the cluster record was last written by skep ${record.writer}, and this is ${facts.writer}`;
    return { reason: 'NewerWriter', what, why, ...clearedBy('run the newer version of skep') };
  }
  if (isElsewhere(record, facts.keeper) && isSwarmLeasePlace(record.keeper?.place) && !facts.isResumed) {
    const why = 'skep is installed on its managers, and manages it from there';
    const advice = clearedBy(
      'stop this controller',
      commandStep('only if those managers are permanently lost, run here: ', SKEP.resume(record.cluster)),
    );
    return { reason: 'ManagedElsewhere', what, why, ...advice, ask: 'resume' };
  }
  if (isElsewhere(record, facts.keeper) && record.keeper?.place === INSTANCE_LEASE_PLACE) return MANAGED_BY_INSTANCE;
  if (record.term > facts.term || (isElsewhere(record, facts.keeper) && !facts.takesOver)) {
    const why = `another skep controller manages it${record.keeper ? `: ${describeController(record.keeper)}` : ''}`;
    const advice = clearedBy(
      'stop this controller',
      commandStep('or stop the other one, then run here: ', SKEP.resume(record.cluster)),
    );
    return { reason: 'NewerWriter', what, why, ...advice, ask: 'resume' };
  }
  return null;
}

/**
 * The hold for a controller that does not run where the spec assigns the cluster: on the managers or on an instance.
 * Such a controller only observes the cluster. Null if the spec does not exclude this controller.
 */
export function assignedToManagers(declared: Declared, { keeper }: Pick<PlanFacts, 'keeper'>): Hold | null {
  if (declared.kind !== 'document' || keeper === undefined || isSwarmLeasePlace(keeper.place)) return null;
  const { spec } = declared.desired;
  if (runsOnInstance(spec)) return keeper.place === INSTANCE_LEASE_PLACE ? null : MANAGED_BY_INSTANCE;
  if (!runsOnManagers(spec)) return null;
  return {
    reason: 'ManagedElsewhere',
    what: 'all changes',
    why: 'the spec sets spec.controller.runsOn: Managers, and this controller does not run there',
    ...clearedBy(
      commandStep(
        'stop this controller, and finish an interrupted installation with ',
        SKEP.install(spec.metadata.name),
      ),
      'only if all managers are permanently lost, remove spec.controller from the spec',
    ),
  };
}

/** Whether the record was last written by a controller with a different lease location. */
export const isElsewhere = (
  { keeper }: Pick<ClusterRecord, 'keeper'>,
  controller: ManagingController | undefined,
): boolean => keeper !== undefined && controller !== undefined && keeper.place !== controller.place;

/** A controller ID consists of the hostname, the PID and a random suffix. */
const describeController = ({ controller }: ManagingController): string =>
  controller.replace(/^(.+)-(\d+)-\w+$/, 'process $2 on $1');

/** The hold on all changes for a cluster record that skep cannot read, which implies that another version wrote it. */
export function unreadableRecord(problem: Problem): Hold {
  return {
    reason: 'NewerWriter',
    what: 'all changes',
    why: describeProblem(problem),
    ...clearedBy('run the skep version that wrote the record'),
  };
}
