import { CliError } from '../../base/exit.ts';
import { isNewerMinor } from '../../base/versions.ts';
import { planCluster } from '../../controller/plan/plan-cluster.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { expand } from '../../model/desired.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Observed } from '../../model/observed.ts';
import type { Paths } from '../../model/paths.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { readStatus } from '../../report/status-files.ts';
import { readSpecDirectory, specsNamed } from '../../spec-files/spec-files.ts';
import type { PreviewDeps } from './deps.ts';
import { observationErrors, observeForCommand, readDeclaredStacks, recordOf } from './observe-cluster.ts';

/**
 * Does what a leader does, except for executing the plan, and throws if this version of skep cannot. A spec that the
 * current leader rejects as well is not this version's fault.
 */
export async function checkInstalled(name: string, paths: Paths, deps: PreviewDeps): Promise<void> {
  const status = await readStatus(paths.status, name);
  if (!status?.status.provider) throw new CliError(`This copy has no status of ${name} yet.`);
  const [found] = specsNamed(await readSpecDirectory(paths.specs), name);
  const spec = found?.document.spec ?? null;
  if (spec === null && !status.status.holds.some(({ reason }) => reason === 'SpecInvalid'))
    throw new CliError(`This version cannot read the spec of ${name}, which the leader accepts.`);
  const owner = await ownerOf(status, paths, deps);
  const provider = await deps.provider(status.status.provider, owner, paths);
  try {
    const path = status.status.source?.path ?? '';
    const observed = await observeForCommand(name as ClusterName, spec && { spec, path }, provider, deps);
    const errors = observed ? observationErrors(observed) : [];
    const record = observed && recordOf(observed);
    if (errors.length > 0 || !observed || !record)
      throw new CliError(`${name} cannot be observed from here: ${errors.join('; ') || 'it has no cluster record'}`);
    if (isNewerMinor(record.writer, deps.version))
      throw new CliError(`The cluster record was written for skep ${record.writer}, and this is ${deps.version}.`);
    await planWithoutExecuting({ spec, record, observed, owner }, paths, deps);
  } finally {
    await provider.close();
  }
}

interface PlanInputs {
  /** Null selects the spec in the record. */
  readonly spec: ClusterSpec | null;
  readonly record: ClusterRecord;
  readonly observed: Observed;
  readonly owner: string;
}

/** Renders the stacks and runs the planner, so that a bug in either throws before this version of skep leads. */
export async function planWithoutExecuting(
  { spec, record, observed, owner }: PlanInputs,
  { specs, state }: Paths,
  deps: Pick<PreviewDeps, 'env' | 'signal'>,
): Promise<void> {
  const desired = expand(spec ?? record.spec, record.source, record.sizes);
  const ref = { cluster: record.cluster, spec: desired.spec, path: record.source.path };
  const stacks = await readDeclaredStacks(ref, record.deployments ?? {}, specs, deps, state);
  const { term, writer } = record;
  const limits = { listedAt: observed.now, deletionsLastHour: 0, maxDeletions: 0, unreachableSince: null };
  planCluster({ kind: 'document', desired }, { ...observed, stacks }, { owner, term, writer, ...limits });
}
