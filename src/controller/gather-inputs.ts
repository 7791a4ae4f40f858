import { ok, type Result } from '../base/result.ts';
import { needsRepository, type ObservedData } from '../model/data/data-work.ts';
import type { Declared } from '../model/declared.ts';
import type { Desired } from '../model/desired.ts';
import { lostManagersIn } from '../model/hosts/lost.ts';
import type { ClusterName } from '../model/ids.ts';
import type { Observed } from '../model/observed.ts';
import type { Problem } from '../model/problem.ts';
import type { ClusterRecord } from '../model/record.ts';
import type { StatusFile } from '../model/status/status.ts';
import type { ClusterRef, Provider } from '../providers/provider.ts';
import { withLastKnownState } from './last-known-state.ts';
import { findRecord, observe } from './observe.ts';
import { persistIntents } from './persist-intents.ts';
import { effectiveSpec } from './plan/lifecycle/effective-spec.ts';
import type { Reconciliation } from './reconcile-context.ts';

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

export async function look(
  cluster: ClusterName,
  before: StatusFile | null,
  pass: Reconciliation,
): Promise<ReconcileInputs> {
  const { signal } = pass;
  const wanted = await pass.declared(null);
  const named = providersNamed(wanted, before, pass);
  const document =
    wanted.kind === 'document' ? { spec: wanted.desired.spec, path: wanted.desired.source.path } : undefined;
  const found = await findRecord(cluster, named, Object.values(pass.providers), signal, document);
  const { provider } = found;
  if (found.record.ok) pass.noteFound?.(found.record.value);
  const mayBeBorn = wanted.kind !== 'absent' || wanted.absence.suspicion !== null;
  const record = await persistIntents(cluster, provider, found.record, pass, mayBeBorn);
  const known = record.ok ? record.value : null;
  const declared = await pass.declared(known);
  const desired = desiredNow(declared, known);
  const ref = desired && {
    cluster,
    spec: desired.spec,
    path: desired.source.path,
    term: pass.term,
    images: known?.images ?? {},
    swarm: known?.swarmId ?? null,
    isGoing: known?.deletion != null,
    lost: known ? lostManagersIn(known) : [],
  };
  const noted = known?.deployments ?? {};
  const retriedAt = known?.intents.findLast(({ kind }) => kind === 'retry')?.at;
  const hasStacks = Object.keys(noted).length > 0 || (ref?.spec.spec.stacks?.length ?? 0) > 0;
  // Observe stacks before the swarm, so that a deployment reported as finished had finished before its services were
  // read.
  const stacks = ref && hasStacks && (await pass.stacks?.look({ ...ref, retriedAt }, noted, signal));
  const observed =
    provider && ref
      ? await observe(ref, record, provider, pass.clock, signal)
      : emptyObservation(cluster, record, pass.clock.now());
  const data = provider && ref ? await observeDataWork(ref, known, provider, pass) : undefined;
  const whole = { ...observed, ...(stacks && { stacks }), ...(data && { data }) };
  return { provider, record, declared, desired, observed: withLastKnownState(whole, before) };
}

/** Costs one request, and only while the record has data work in progress. */
async function observeDataWork(
  ref: ClusterRef,
  record: ClusterRecord | null,
  { data }: Provider,
  { stores, listings, signal }: Reconciliation,
): Promise<ObservedData | undefined> {
  if (!data || !stores || !(ref.spec.spec.backups || record?.backups)) return undefined;
  const listing = listings?.observe(ref);
  const idle = { helper: ok(null), trouble: null, ...(listing && { listing }) };
  const work = record?.backups?.work;
  if (!work || work.isOver) return idle;
  const helper = await data.look(ref, work.machine, signal);
  if (!helper.ok || helper.value?.id === work.id || !needsRepository(work.act)) return { ...idle, helper };
  const store = await stores.read(ref, signal);
  return { ...idle, helper, trouble: store.ok ? null : store.problem };
}

function providersNamed(
  declared: Declared,
  before: StatusFile | null,
  { providers }: Reconciliation,
): readonly Provider[] {
  const wanted = declared.kind === 'document' ? declared.desired.spec.spec.provider : null;
  return [wanted, before?.status.provider ?? null].flatMap((kind) => (kind ? [providers[kind]] : []));
}

function desiredNow(declared: Declared, record: ClusterRecord | null): Desired | null {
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
    infrastructure: { ok: true, value: { machines: [], shared, strangers: [] } },
    swarm: { ok: true, value: null },
  };
}
