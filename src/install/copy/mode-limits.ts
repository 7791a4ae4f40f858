import type { SpecSource } from '../../controller/loop/source.ts';
import type { Planner } from '../../controller/reconcile.ts';
import type { Declared } from '../../model/declared.ts';
import { expand } from '../../model/desired.ts';
import type { ClusterName } from '../../model/ids.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { ControllerRun } from './copy-options.ts';

/** How an installed copy restricts the controller. */

/** Lists only this cluster's spec. The shared state has already ordered the files, so any commit counts as newer. */
export function ownClusterOnly(source: SpecSource, cluster: ClusterName): SpecSource {
  const only = <T>(all: ReadonlyMap<ClusterName, T>) => new Map([...all].filter(([name]) => name === cluster));
  return {
    ...source,
    async list() {
      const view = await source.list();
      const { documents, brokenNames, conflicts } = view;
      return { ...view, documents: only(documents), brokenNames: only(brokenNames), conflicts: only(conflicts) };
    },
    ancestryOf: async () => ({ kind: 'newer' }),
  };
}

/**
 * A copy that does not manage the cluster may have outdated files, so it uses the accepted spec. A missing spec counts
 * as an invalid one, because skep must never delete the swarm that it runs on.
 */
export function declaredFor(
  run: Pick<ControllerRun, 'mode' | 'record'>,
  listed: Declared,
  read: ClusterRecord | null,
): Declared {
  const record = read ?? run.record();
  if (record && run.mode() !== 'manage')
    return { kind: 'document', desired: expand(record.spec, record.source, record.sizes) };
  const invalid = (message: string): Declared => ({
    kind: 'broken',
    errors: [{ path: record?.source.path ?? '.', line: 1, column: 1, message }],
  });
  if (listed.kind === 'absent')
    return invalid('the cluster spec is missing, and skep never deletes the swarm that it is installed on');
  if (listed.kind === 'document' && !usesExistingMachines(listed.desired.spec.spec.provider))
    return invalid('spec.provider cannot be changed on a running cluster');
  return listed;
}

/**
 * Removes the steps that the run's mode does not allow. The copy on `machine` also never demotes its own manager: it
 * hands the lease over, so that the demotion is done by a successor that has shown that it can lead.
 */
export function limitedPlanner(
  planner: Planner,
  run: Pick<ControllerRun, 'mode' | 'markRecovered' | 'handOver'>,
  machine: string,
): Planner {
  return {
    plan(declared, observed, facts) {
      const mode = run.mode();
      const record = observed.record.ok ? observed.record.value : null;
      const term = mode === 'observe' ? Math.max(facts.term, record?.term ?? 0) : facts.term;
      const plan = planner.plan(declared, observed, { ...facts, term });
      const isRecovering = record?.intents.some(({ kind }) => kind === 'recover') === true;
      if (mode === 'recover' && record && !isRecovering && observed.swarm.ok && observed.swarm.value)
        run.markRecovered();
      // Without a record the cluster was released, and the plan would create it again.
      const mayAct = record !== null && (mode === 'manage' || (mode === 'recover' && isRecovering));
      const demotesItself = plan.batch.some((step) => step.kind === 'demote' && step.hostname === machine);
      const mustHandOver = mayAct && demotesItself && facts.succession?.successors.some((name) => name !== machine);
      if (mustHandOver) run.handOver();
      return mayAct && !mustHandOver
        ? plan
        : { ...plan, batch: [], ...(plan.mayChangeRoutes && { mayChangeRoutes: false }) };
    },
    forecast: (...args) => (run.mode() === 'manage' ? planner.forecast(...args) : null),
  };
}
