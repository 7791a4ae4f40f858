import { ok, type Result } from '../base/result.ts';
import { needsRepository, type ObservedData } from '../model/data/data-work.ts';
import type { Declared } from '../model/declared.ts';
import type { Desired } from '../model/desired.ts';
import { lostManagersIn } from '../model/hosts/lost.ts';
import type { ClusterName } from '../model/ids.ts';
import type { Observed } from '../model/observed.ts';
import type { Problem } from '../model/problem.ts';
import type { ClusterRecord } from '../model/record.ts';
import { retriedAt } from '../model/retry.ts';
import type { StatusFile } from '../model/status/status.ts';
import type { Provider } from '../providers/provider.ts';
import type { ClusterRef } from '../providers/refs.ts';
import { lastNetworkIn, withLastKnownState } from './last-known-state.ts';
import { findRecord, observe } from './observe.ts';
import { persistIntents } from './persist-intents.ts';
import { effectiveSpec } from './plan/lifecycle/effective-spec.ts';
import type { Reconciliation } from './reconcile-context.ts';
import { observeSites } from './sites/observe-sites.ts';
import { withOneVersion } from './stacks/one-version.ts';

/** The inputs of a reconciliation: the record, the declared spec and the observed state. */
export interface ReconcileInputs {
  /** The provider that manages the cluster. Null if there is none, and neither the spec nor the status names one. */
  readonly provider: Provider | null;
  /** The record, including the intents that operators queued since the last reconciliation. */
  readonly record: Result<ClusterRecord | null, Problem>;
  readonly declared: Declared;
  /** The effective spec, or null if there is none. */
  readonly desired: Desired | null;
  readonly observed: Observed;
}

export async function gatherInputs(
  cluster: ClusterName,
  previousStatus: StatusFile | null,
  reconciliation: Reconciliation,
): Promise<ReconcileInputs> {
  const { signal } = reconciliation;
  const initialDeclared = await reconciliation.declared(null);
  const candidates = providersNamed(initialDeclared, previousStatus, reconciliation);
  const document =
    initialDeclared.kind === 'document'
      ? { spec: initialDeclared.desired.spec, path: initialDeclared.desired.source.path }
      : undefined;
  const lookup = await findRecord(cluster, candidates, Object.values(reconciliation.providers), signal, document);
  const { provider } = lookup;
  if (lookup.record.ok) reconciliation.onRecordRead?.(lookup.record.value);
  const mayBeCreated = initialDeclared.kind !== 'absent' || initialDeclared.absence.suspicion !== null;
  const record = await persistIntents(
    cluster,
    provider,
    lookup.record,
    reconciliation,
    mayBeCreated,
    previousStatus?.status.stacks,
  );
  const currentRecord = record.ok ? record.value : null;
  const declared = await reconciliation.declared(currentRecord);
  const desired = currentDesired(declared, currentRecord);
  const ref = desired && {
    cluster,
    spec: desired.spec,
    path: desired.source.path,
    term: reconciliation.term,
    images: currentRecord?.images ?? {},
    resized: currentRecord?.resized,
    swarm: currentRecord?.swarmId ?? null,
    isGoing: currentRecord?.deletion != null,
    lost: currentRecord ? lostManagersIn(currentRecord) : [],
  };
  const recordedStacks = currentRecord?.deployments ?? {};
  const intents = currentRecord?.intents ?? [];
  const hasStacks = Object.keys(recordedStacks).length > 0 || (ref?.spec.spec.stacks?.length ?? 0) > 0;
  // Observe stacks before the swarm, so that a deployment reported as finished had finished before its services were
  // read.
  const rendered =
    ref && hasStacks && (await reconciliation.stacks?.observe({ ...ref, intents, provider }, recordedStacks, signal));
  const { isListingCurrent } = reconciliation;
  const stacks =
    rendered && desired && isListingCurrent
      ? await withOneVersion(rendered, { declared, desired, record: currentRecord, previousStatus, isListingCurrent })
      : rendered;
  const observed =
    provider && ref
      ? await observe(
          { ...ref, lastNetwork: lastNetworkIn(previousStatus), retriedAt: retriedAt(intents, 'rollout') },
          record,
          provider,
          reconciliation.clock,
          signal,
        )
      : emptyObservation(cluster, record, reconciliation.clock.now());
  const data = provider && ref ? await observeDataWork(ref, currentRecord, provider, reconciliation) : undefined;
  const sites = observeSites(observed, ref, provider, previousStatus, reconciliation);
  const access = provider && { provider, clock: reconciliation.clock, signal };
  const images = access && (await reconciliation.stacks?.images.observe({ ...observed, stacks: stacks || [] }, access));
  const combined = {
    ...observed,
    ...sites,
    ...(images && { images }),
    ...(stacks && { stacks }),
    ...(data && { data }),
  };
  return { provider, record, declared, desired, observed: withLastKnownState(combined, previousStatus) };
}

/** Costs one request, and only while the record has data work in progress. */
async function observeDataWork(
  ref: ClusterRef,
  record: ClusterRecord | null,
  { data }: Provider,
  { stores, listings, stacks, signal }: Reconciliation,
): Promise<ObservedData | undefined> {
  if (!data || !stores || !(ref.spec.spec.backups || record?.backups)) return undefined;
  const listing = listings?.observe(ref);
  const idle = {
    helper: ok(null),
    repositoryError: null,
    ...(listing && { listing }),
    ...(stacks && { imageCheck: stacks.imageChecks.observe(ref.cluster) }),
  };
  const work = record?.backups?.work;
  if (!work || work.isOver) return idle;
  const helper = await data.observe({ ...ref, work: work.id }, work.machine, signal);
  if (!helper.ok || helper.value?.id === work.id || !needsRepository(work.act)) return { ...idle, helper };
  const repository = await stores.read(ref, signal);
  return { ...idle, helper, repositoryError: repository.ok ? null : repository.problem };
}

function providersNamed(
  declared: Declared,
  previousStatus: StatusFile | null,
  { providers }: Reconciliation,
): readonly Provider[] {
  const declaredKind = declared.kind === 'document' ? declared.desired.spec.spec.provider : null;
  return [declaredKind, previousStatus?.status.provider ?? null].flatMap((kind) => (kind && providers[kind]) ?? []);
}

function currentDesired(declared: Declared, record: ClusterRecord | null): Desired | null {
  if (record) return effectiveSpec(declared, record).desired;
  return declared.kind === 'document' ? declared.desired : null;
}

/** The observed state when there is nothing to observe: no valid spec and no readable record. */
function emptyObservation(cluster: ClusterName, record: Observed['record'], now: number): Observed {
  if (!record.ok) return { cluster, now, record, infrastructure: record, swarm: record };
  const shared = { state: 'absent', differences: [], forwardTo: null, leftovers: 0, images: {} } as const;
  return {
    cluster,
    now,
    record,
    infrastructure: { ok: true, value: { machines: [], shared, unmanaged: [] } },
    swarm: { ok: true, value: null },
  };
}
