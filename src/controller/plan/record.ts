import type { BackupsRecord } from '../../model/data/backups.ts';
import { legacyFieldsOf, needsLegacyFields } from '../../model/data/legacy-volumes.ts';
import { addressDigestOf, lastRequestOf } from '../../model/data/move.ts';
import { pendingRequests } from '../../model/data/requests.ts';
import { packCopies, type VolumeCopy } from '../../model/data/volumes.ts';
import type { Desired } from '../../model/desired.ts';
import type { HealthMarker } from '../../model/health-marker.ts';
import { MANAGERS, type MachineId } from '../../model/ids.ts';
import { imageParameterAfter } from '../../model/image-parameter.ts';
import { deletionDigestOf } from '../../model/instance.ts';
import { resizedAfter } from '../../model/machine-hash.ts';
import type { InfrastructureView } from '../../model/observed.ts';
import { type DurationSample, durationsAfter } from '../../model/policy/durations.ts';
import type { PoolSizes } from '../../model/policy/pool-size.ts';
import { labelKeys } from '../../model/read-record.ts';
import type { Applied, ClusterRecord, Intent, Rebalance, Rollout, ServiceRestart } from '../../model/record.ts';
import { isRecoveryStarted } from '../../model/recovery.ts';
import type { Restart } from '../../model/restart-record.ts';
import { isRetryCurrent } from '../../model/retry.ts';
import { isSameJson } from '../../model/same-json.ts';
import { OBSERVATION_ONLY_REASON, type Step } from '../../model/step.ts';
import type { SwarmView } from '../../model/swarm/swarm-view.ts';
import { correctionsAfter } from './drift-correction.ts';
import { activePauses } from './lifecycle/deletion-due.ts';
import { founderName } from './pools/machines.ts';
import { isRolloutIntentDone } from './rollout/pace.ts';
import type { PlanFacts, Situation } from './situation.ts';

/**
 * The record is the cluster's persisted state. An intent is an operator's request, such as a pause, a retry or a
 * confirmation, and stays on the record until it is handled or expires.
 */

/** The latest intent of a kind, which supersedes earlier ones, or null. */
export const latestIntent = ({ intents }: ClusterRecord, kind: Intent['kind']): Intent | null =>
  intents.filter((intent) => intent.kind === kind).at(-1) ?? null;

/**
 * The `skep recover` requests that must stay on the record: the latest one, and all that have already forced a new
 * cluster on a manager, because they name the old managers that must be removed.
 */
export const recoveriesIn = (record: ClusterRecord): readonly Intent[] =>
  record.intents.filter((intent) => intent === latestIntent(record, 'recover') || isRecoveryStarted(intent.recovery));

/** Whether this request for a minimum pool size still applies: it has not expired, and is the latest for its pool. */
export const isScaling = (intent: Intent, { intents }: ClusterRecord, now: number): boolean =>
  intent.until !== null &&
  intent.until > now &&
  intent === intents.findLast(({ kind, size }) => kind === 'scale' && size?.pool === intent.size?.pool);

/**
 * Whether a reboot request still applies: it has not expired, no later `skep abort` has cancelled it, and one of its
 * servers has yet to reboot.
 */
function isRebootPending({ at, until, machines = [] }: Intent, { restarts = [], intents }: ClusterRecord, now: number) {
  const isDone = (id: MachineId): boolean =>
    restarts.some((restart) => restart.machine === id && restart.state === 'over' && restart.at >= at);
  const isCanceled = intents.some((intent) => intent.kind === 'abort' && intent.at > at);
  return !isCanceled && (until === null || now < until) && !machines.every(isDone);
}

/**
 * Whether a backup or restore request is still unhandled and less than two days old. The backup planner fails an
 * expired request itself, but does not run while the cluster is paused, hence this second time limit.
 */
const isDataRequestPending = (intent: Intent, record: ClusterRecord, now: number): boolean =>
  now - intent.at < 2 * DAY_MS && pendingRequests(record).some((request) => request.intent === intent);

const DAY_MS = 86_400_000;
/** A rollback is urgent or not wanted: one that was requested during a pause must not start days later. */
const ROLLBACK_REQUEST_MS = 3_600_000;

/** Whether a rollback request is recent, and newer than the last one that its stack has handled. */
function isRollbackPending(intent: Intent, { deployments, intents }: ClusterRecord, now: number): boolean {
  // The request's `change` starts with the name of the stack.
  const lastHandledId = deployments?.[intent.change?.split('.')[0] ?? '']?.rollbackRequest?.id;
  return (
    now - intent.at < ROLLBACK_REQUEST_MS &&
    intents.indexOf(intent) > intents.findIndex(({ id }) => id === lastHandledId)
  );
}

/** Maximum number of retained intents. The oldest are dropped first. */
const MAX_INTENTS = 20;

/** The state after this reconciliation. */
interface ReconcileOutcome {
  readonly specHash: string;
  readonly asDeclared: boolean;
  /** The requested rebalance has finished. */
  readonly isSpread: boolean;
}

/**
 * Returns the record's intents without those that are handled, superseded or expired, or the same array if all still
 * apply. For example, a deletion confirmation is dropped once a later listing finds the spec, and only the latest retry
 * of each subject is retained. Whenever it drops any, it also enforces `MAX_INTENTS`.
 */
export function pruneIntents(
  record: ClusterRecord,
  facts: PlanFacts,
  { now, infrastructure }: { readonly now: number; readonly infrastructure: InfrastructureView | null },
  outcome: ReconcileOutcome = { specHash: record.specHash, asDeclared: false, isSpread: false },
): ClusterRecord['intents'] {
  const pauses = activePauses(record, now);
  const confirmableDigests = infrastructure && confirmableDigestsOf(infrastructure, record);
  const retained = record.intents.filter((intent) => {
    if (intent.kind === 'confirm') return intent.at >= facts.listedAt;
    if (intent.takeovers) return now < (intent.until ?? 0);
    if (intent.kind === 'confirm-change')
      return confirmableDigests === null || confirmableDigests.has(intent.change ?? '');
    if (intent.kind === 'retry') return isRetryCurrent(intent, record.intents, now);
    if (intent.kind === 'rebalance') return !outcome.isSpread && intent === latestIntent(record, intent.kind);
    // These are retained until the plan that they trigger completes them.
    if (intent.kind === 'recover') return recoveriesIn(record).includes(intent);
    if (intent.kind === 'backup') return intent === latestIntent(record, intent.kind);
    if (intent.kind === 'abort' || intent.kind === 'rollout') return !isRolloutIntentDone(intent, record, outcome);
    if (intent.kind === 'scale') return isScaling(intent, record, now);
    if (intent.kind === 'save' || intent.kind === 'restore') return isDataRequestPending(intent, record, now);
    if (intent.kind === 'move') return now - intent.at < DAY_MS && intent.at > lastRequestOf(record.backups?.move);
    if (intent.kind === 'rollback') return isRollbackPending(intent, record, now);
    if (intent.kind === 'reboot') return isRebootPending(intent, record, now);
    return pauses.includes(intent);
  });
  if (retained.length === record.intents.length) return record.intents;
  // Restoring a whole cluster queues one request for each service, and each job may have a retry of its own.
  const isCounted = ({ kind, subject }: Intent): boolean => kind !== 'restore' && subject === undefined;
  const others = retained.filter(isCounted).slice(-MAX_INTENTS);
  return retained.filter((intent) => !isCounted(intent) || others.includes(intent));
}

/**
 * Digests of the held changes, kept disks and addresses that an operator can still confirm. Null if unknown, e.g. while a change is in
 * progress.
 */
const confirmableDigestsOf = (
  { shared, keptDisks = [] }: InfrastructureView,
  record: ClusterRecord,
): ReadonlySet<string> | null =>
  shared.underWay
    ? null
    : new Set([
        ...(shared.held ?? []).map(({ digest }) => digest),
        ...keptDisks.map(deletionDigestOf),
        ...(record.rollout?.moves ?? []).map(addressDigestOf),
      ]);

export const ACCEPTED = 'the cluster spec was accepted';
export const REBUILT = 'the cluster has machines, but its record was missing';

/** The initial record, with the owner and the accepted spec. It is the first resource created for a cluster. */
export function firstRecord(desired: Desired, facts: PlanFacts): ClusterRecord {
  return {
    format: 1,
    cluster: desired.cluster,
    owner: facts.owner,
    term: facts.term,
    writer: facts.writer,
    ...(facts.keeper && { keeper: facts.keeper }),
    revision: 1,
    spec: desired.spec,
    specHash: desired.specHash,
    generation: 1,
    source: desired.source,
    founder: founderName(desired, 1, new Set()),
    swarmId: null,
    images: {},
    hashInputs: hashInputsOf(desired),
    intents: [],
    deletion: null,
    firstReadyAt: null,
    applied: { specHash: null, labels: labelKeys(desired.spec) },
    corrections: {},
    health: [],
    rollout: null,
    rebalance: null,
    durations: {},
  };
}

export interface RecordUpdates {
  readonly ready: boolean;
  /** True if labels, availability and options all match the spec. */
  readonly applied?: boolean;
  /** The subjects that this batch corrects. */
  readonly corrected?: readonly string[];
  /** Unchanged if omitted. */
  readonly health?: readonly HealthMarker[];
  /** Unchanged if omitted. */
  readonly rollout?: Rollout | null;
  /** Unchanged if omitted. */
  readonly rebalance?: Rebalance | null;
  /** The requested rebalance has finished. */
  readonly isSpread?: boolean;
  /** The persisted state of each stack. Unchanged if omitted. */
  readonly stacks?: ClusterRecord['deployments'];
  /** Unchanged if omitted. */
  readonly copies?: readonly VolumeCopy[] | undefined;
  /** Unchanged if omitted. */
  readonly versionChanges?: ClusterRecord['versionChanges'];
  /** Null if the spec has no backups. Unchanged if omitted. */
  readonly backups?: BackupsRecord | null;
  /** Unchanged if omitted. */
  readonly jobs?: ClusterRecord['jobs'] | undefined;
  /** Duration samples that complete with this batch. */
  readonly samples?: readonly DurationSample[];
  /** Unchanged if omitted. */
  readonly restarts?: readonly Restart[];
  /** Unchanged if omitted. */
  readonly renewals?: readonly ServiceRestart[];
  /** Unchanged if omitted. */
  readonly sizes?: PoolSizes | undefined;
}

/**
 * Returns the record with the accepted spec and the updates applied, and finished intents removed. Null if nothing
 * changed.
 */
export function nextRecord(situation: Situation, updates: RecordUpdates): ClusterRecord | null {
  const { record, desired, swarm, now, facts } = situation;
  const { machines, shared } = situation.infrastructure;
  const swarmId = swarm?.id ?? null;
  const isSpecAccepted = record.specHash === desired.specHash;
  const hasSwarm = record.swarmId !== null || swarmId !== null;
  const manager = machines.find((machine) => machine.pool === MANAGERS);
  const isFounderLost =
    !hasSwarm && manager !== undefined && machines.every((machine) => machine.id !== record.founder);
  const imageParameter = imageParameterAfter(record, desired.spec);
  const resized = resizedAfter(record, machines, desired.pools);
  const hashesInUse = new Set([...machines.map((machine) => machine.hash), ...Object.values(resized)]);
  const {
    givenUp: previouslyAbandoned = [],
    security: _,
    imageParameter: __,
    resized: ___,
    sizes: previousSizes,
    restarts: previousRestarts = [],
    renewals: previousRenewals = [],
    backups: previousBackups,
    jobs: previousJobs = {},
    versionChanges: previousVersionChanges = {},
    ...rest
  } = record;
  const backups = updates.backups === undefined ? previousBackups : updates.backups;
  const jobs = updates.jobs ?? previousJobs;
  const versionChanges = updates.versionChanges ?? previousVersionChanges;
  const restarts = updates.restarts ?? previousRestarts;
  const renewals = updates.renewals ?? previousRenewals;
  const sizes = updates.sizes ?? previousSizes;
  const givenUp =
    isFounderLost && record.founder !== null ? [...previouslyAbandoned, record.founder] : previouslyAbandoned;
  const next: ClusterRecord = {
    ...rest,
    ...(!hasSwarm && givenUp.length > 0 && { givenUp }),
    spec: desired.spec,
    specHash: desired.specHash,
    generation: isSpecAccepted ? record.generation : record.generation + 1,
    // A commit that does not change this spec should not cause a record write.
    source: isSpecAccepted && record.source.path === desired.source.path ? record.source : desired.source,
    founder: isFounderLost ? manager.id : record.founder,
    swarmId: record.swarmId ?? swarmId,
    ...securityAfter(record, swarm),
    ...(sizes && desired.pools.some(({ range }) => range) && { sizes }),
    ...(restarts.length > 0 && { restarts }),
    ...(backups && { backups }),
    ...(Object.keys(jobs).length > 0 && { jobs }),
    ...(Object.keys(versionChanges).length > 0 && { versionChanges }),
    ...(renewals.length > 0 && { renewals }),
    images: { ...shared.images, ...record.images },
    ...(imageParameter && { imageParameter }),
    ...(Object.keys(resized).length > 0 && { resized }),
    hashInputs: {
      ...Object.fromEntries(Object.entries(record.hashInputs).filter(([hash]) => hashesInUse.has(hash))),
      ...hashInputsOf(desired),
    },
    intents: situation.hasSpec
      ? pruneIntents(
          record,
          facts,
          { now, infrastructure: situation.infrastructure },
          {
            specHash: desired.specHash,
            asDeclared: updates.ready,
            isSpread: updates.isSpread ?? false,
          },
        )
      : record.intents,
    firstReadyAt: record.firstReadyAt ?? (updates.ready ? now : null),
    // Machines that failed to start under the old spec may start under the new one.
    health: (updates.health ?? record.health).filter((marker) => isSpecAccepted || marker.kind !== 'startup'),
    rollout: updates.rollout === undefined ? record.rollout : updates.rollout,
    rebalance: updates.rebalance === undefined ? record.rebalance : updates.rebalance,
    durations: isSpecAccepted ? durationsAfter(record.durations, updates.samples ?? []) : record.durations,
    applied: appliedAfter(record, desired, updates.applied ?? false),
    // A new spec resets the correction counters, so that drift that kept recurring is corrected immediately. The
    // acceptance itself is written alone.
    corrections: isSpecAccepted ? correctionsAfter(record.corrections, updates.corrected ?? [], now) : {},
  };
  const withStacks = isSpecAccepted && updates.stacks ? { ...next, deployments: updates.stacks } : next;
  const updated = updates.copies ? withCopies(withStacks, updates.copies, situation) : withStacks;
  if (isSameJson(updated, record)) return null;
  return stamp(updated, facts);
}

/**
 * Stores in the record which disk has each volume (`copies`). skep 0.7 reads only the older fields `volumes`, `disks`
 * and `backups.outdated`, so those are derived too while that version may still write the record.
 */
function withCopies(record: ClusterRecord, copies: readonly VolumeCopy[], { swarm, facts }: Situation): ClusterRecord {
  const { data: _, volumes: __, disks: ___, backups, ...rest } = record;
  const { outdated: previous, ...otherBackups } = backups ?? { services: {} };
  const { volumes, disks, outdated } = legacyFieldsOf(
    needsLegacyFields(facts.writer) ? copies : [],
    swarm?.services ?? [],
  );
  const hasAny = (field: object): boolean => Object.keys(field).length > 0;
  return {
    ...rest,
    ...(copies.length > 0 && { data: packCopies(copies) }),
    ...(hasAny(volumes) && { volumes }),
    ...(hasAny(disks) && { disks }),
    ...(backups && { backups: { ...otherBackups, ...(hasAny(outdated) && { outdated }) } }),
  };
}

/**
 * The record's `security` field: the swarm's autolock setting and its number of root CA rotations. Retains the last
 * known values if this cluster's swarm does not report them. Empty for Docker's defaults, which are not persisted.
 */
function securityAfter({ swarmId, security }: ClusterRecord, view: SwarmView | null): Pick<ClusterRecord, 'security'> {
  if (!view?.security || view.id !== (swarmId ?? view.id)) return security ? { security } : {};
  const { autolock, rootRotations = security?.rootRotations ?? 0 } = view.security;
  return autolock || rootRotations !== 0 ? { security: { autolock, rootRotations } } : {};
}

/**
 * The record's next `applied` field: the hash of the spec that has been fully applied, and each pool's label keys. A
 * changed spec resets the hash to null, so that differences count as pending changes and not as drift, even if the spec
 * is then reverted. Until it is fully applied, the previous keys are retained, because nodes may still have the labels.
 */
function appliedAfter({ applied, specHash }: ClusterRecord, desired: Desired, isApplied: boolean): Applied {
  const declared = labelKeys(desired.spec);
  if (isApplied) return { specHash: desired.specHash, labels: declared };
  const mergedLabels = (pool: string) =>
    [...new Set([...(applied.labels[pool] ?? []), ...(declared[pool] ?? [])])].sort();
  const pools = new Set([...Object.keys(applied.labels), ...Object.keys(declared)]);
  return {
    specHash: specHash === desired.specHash ? applied.specHash : null,
    labels: Object.fromEntries([...pools].map((pool) => [pool, mergedLabels(pool)])),
  };
}

type Writer = Pick<PlanFacts, 'term' | 'writer' | 'owner' | 'keeper'>;

/** Returns the record as its next revision, written by this lease holder. */
export function stamp(record: ClusterRecord, facts: Writer): ClusterRecord {
  const { term, writer, owner, keeper } = facts;
  return { ...record, revision: record.revision + 1, term, writer, owner, ...(keeper && { keeper }) };
}

/** The user-facing reason for a record write. The first record and every spec change count as accepting a spec. */
export function recordWriteReason(record: ClusterRecord, next: ClusterRecord): string {
  return record.specHash === next.specHash ? OBSERVATION_ONLY_REASON : ACCEPTED;
}

/** The step that writes `next`, provided that the stored record still has the revision before it. */
export function recordStep(next: ClusterRecord, reason: string): Step {
  return { kind: 'write-record', next, seenRevision: next.revision === 1 ? null : next.revision - 1, why: reason };
}

/** Maps each pool's machine hash to the settings from which it was computed. */
function hashInputsOf(desired: Desired): Readonly<Record<string, unknown>> {
  return Object.fromEntries(desired.pools.map((pool) => [pool.machineHash, pool.hashInputs]));
}
