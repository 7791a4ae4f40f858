import { stat } from 'node:fs/promises';
import { badInput } from '../../base/exit.ts';
import { ok } from '../../base/result.ts';
import type { RecordedStacks } from '../../controller/stacks/stacks.ts';
import { isInFileSet } from '../../controller/store/release-files.ts';
import { lostManagersIn } from '../../model/hosts/lost.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Observed } from '../../model/observed.ts';
import { describeProblem } from '../../model/problem.ts';
import { readRecord } from '../../model/read-record.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { hasHiddenValue } from '../../model/spec-secrets.ts';
import type { ObservedStack } from '../../model/stack.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { fromStoredInfrastructure, type StoredInfrastructure } from '../../model/status/stored-infrastructure.ts';
import { readSwarmView } from '../../model/swarm/read-swarm-view.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import { readStatusFile } from '../../report/status-files.ts';
import type { PreviewDeps } from './deps.ts';

/**
 * Observes a cluster through its provider. Read-only. Null if there is neither a spec nor a record, and so nothing to
 * plan.
 * @param document the cluster spec, or null to use the one in the record
 */
export async function observeForCommand(
  cluster: ClusterName,
  document: Pick<ClusterRef, 'spec' | 'path'> | null,
  provider: Provider,
  { clock, signal }: PreviewDeps,
  options: Pick<ClusterRef, 'asksNodes'> = {},
): Promise<Observed | null> {
  const { observe } = await import('../../controller/observe.ts');
  if (document) provider.registerSpec?.(document);
  const record = await provider.records.read(cluster, signal);
  // A record that cannot be read may well exist.
  if (!record.ok && !document) return { cluster, now: clock.now(), record, infrastructure: record, swarm: record };
  const stored = record.ok ? record.value : null;
  const specRef = document ?? (stored && { spec: stored.spec, path: stored.source.path });
  const { images = {}, resized, swarmId: swarm = null } = stored ?? {};
  return (
    specRef &&
    observe(
      { cluster, ...specRef, ...options, images, resized, swarm, lost: stored ? lostManagersIn(stored) : [] },
      record,
      provider,
      clock,
      signal,
    )
  );
}

/** Observes the unmanaged swarm that a cluster spec describes. Null if there is none. */
export async function observeUnmanagedSwarm(
  cluster: ClusterName,
  document: Pick<ClusterRef, 'spec' | 'path'>,
  { infrastructure }: Observed,
  provider: Provider,
  { clock, signal }: PreviewDeps,
): Promise<Observed | null> {
  const refused = infrastructure.ok ? (infrastructure.value.refused ?? []) : [];
  const swarm = refused.find(({ unkept }) => unkept)?.unkept;
  if (swarm === undefined) return null;
  const { observe } = await import('../../controller/observe.ts');
  return observe({ cluster, ...document, swarm }, ok(null), provider, clock, signal);
}

/**
 * Reads what the compose files of a cluster spec declare. `recorded` has the stacks in the record, which the spec may no
 * longer list.
 * @param state the state directory, for the releases of a controller that runs on this host
 */
export async function readDeclaredStacks(
  ref: Pick<ClusterRef, 'cluster' | 'spec' | 'path'>,
  recorded: RecordedStacks,
  specs: string,
  { env, signal }: Pick<PreviewDeps, 'env' | 'signal'>,
  state?: string,
): Promise<readonly ObservedStack[]> {
  if (!ref.spec.spec.stacks && Object.keys(recorded).length === 0) return [];
  const [{ createStacks }, { runProgram }] = await Promise.all([
    import('../../controller/stacks/stacks.ts'),
    import('../../base/run-program.ts'),
  ]);
  const hasReleases = !ref.spec.spec.controller || isInFileSet(specs);
  return createStacks({ specs, state: hasReleases ? state : undefined, env, run: runProgram }).observe(
    ref,
    recorded,
    signal,
  );
}

/** Describes the parts of the observation that failed. */
export function observationErrors({ record, infrastructure, swarm }: Observed): readonly string[] {
  const errors = [record, infrastructure, swarm].flatMap((result) =>
    result.ok ? [] : [describeProblem(result.problem)],
  );
  return [...new Set(errors)];
}

export const recordOf = ({ record }: Observed): ClusterRecord | null => (record.ok ? record.value : null);

/** Reads the observation saved in a status file, for planning without a controller or credentials. */
export async function readObserved(path: string): Promise<{ readonly file: StatusFile; readonly observed: Observed }> {
  const file = await readStatusFile(path);
  if ('why' in file) throw badInput(`${path}: ${file.why}`);
  const saved = file.status.observation as Partial<Observed> | null | undefined;
  if (!saved || ![saved.record, saved.infrastructure, saved.swarm].every(isResult)) {
    throw badInput(
      `${path} contains no observation: use a status file that a controller wrote after observing the cluster`,
    );
  }
  const now = typeof saved.now === 'number' ? saved.now : (await stat(path)).mtimeMs;
  const { infrastructure: storedInfrastructure, ...rest } = saved as Observed;
  const infrastructure = storedInfrastructure.ok
    ? ok(fromStoredInfrastructure(storedInfrastructure.value as unknown as StoredInfrastructure))
    : storedInfrastructure;
  const cluster = file.metadata.name as ClusterName;
  const record =
    rest.record.ok && rest.record.value !== null ? readSavedRecord(cluster, rest.record.value) : rest.record;
  const swarm = rest.swarm.ok && rest.swarm.value ? ok(readSwarmView(rest.swarm.value)) : rest.swarm;
  return { file, observed: { cluster, now, record, infrastructure, swarm } };
}

/** Retains the saved hashes of a spec that the status has redacted, because they cannot be computed from it. */
function readSavedRecord(cluster: ClusterName, saved: ClusterRecord): Observed['record'] {
  const record = readRecord(cluster, saved);
  if (!record.ok || !hasHiddenValue(JSON.stringify(record.value.spec.spec))) return record;
  return ok({ ...record.value, specHash: saved.specHash, applied: saved.applied ?? record.value.applied });
}

function isResult(value: unknown): boolean {
  return typeof value === 'object' && value !== null && typeof (value as { ok?: unknown }).ok === 'boolean';
}
