import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { RestoreTestCounts } from '../../../model/data/data-work.ts';
import { isCheckingUpgrade, type RestoreOperation } from '../../../model/data/operation.ts';
import type { RecordedAction } from '../../../model/data/recorded-work.ts';
import { replacedSourcesOf } from '../../../model/data/sources.ts';
import { canonicalJson, sha256 } from '../../../model/hash.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import { workErrorOf } from '../data-work.ts';
import type { LiveSituation } from '../situation.ts';
import { backupTagsOf, startBackup } from './backup.ts';
import { afterBackup } from './backup-result.ts';
import { dataNodeOf, reachableNode, runningNode } from './data-nodes.ts';
import { backupMethodOf } from './method.ts';
import { timestampSuffixOf } from './requests.ts';
import { advanceRestore, enter, MAX_DOWNTIME_MS } from './restore.ts';
import { servicesToStop } from './restore-group.ts';
import { BACKUPS_REMOVED, hasStopped, type PhaseInput, serviceNamed, type Transition } from './transition.ts';
import { checkOf, reasonToRefuse, withUpgradeCheck } from './upgrade-check.ts';
import { type PendingChange, pendingChangesIn } from './version-changes.ts';

/**
 * A major upgrade of PostgreSQL is a restore that stops the service first and takes its own backup: stop, dump, stage,
 * swap, start, check, finish. The dump comes from an isolated copy of the old version on the live data, so it has every
 * write that a client saw succeed. The service gets its new image only when it starts on the new data. Before all that,
 * a first `stage` phase runs the check of `upgrade-check.ts`.
 */

type Upgrade = NonNullable<RestoreOperation['upgrade']>;

/** restic retries an unreachable repository for many minutes, while the database is down. */
const MAX_RETRYING_MS = 60_000;
/** The pause before skep tries again to remove the isolated server. */
const ABORT_RETRY_MS = 5_000;

/**
 * Starts an upgrade that an operator has confirmed. Null if there is none, or it cannot start yet. For MySQL and
 * MariaDB, which convert their own files, it is a backup.
 */
export function nextUpgrade(
  entries: Readonly<Record<string, ServiceBackupRecord>>,
  situation: LiveSituation,
): Transition | null {
  const pending = situation.stacks
    .flatMap((stack) => pendingChangesIn(stack, situation))
    .find(({ change }) => change.decision?.action === 'upgrade');
  const entry = pending && entries[pending.service.name];
  const method = pending && backupMethodOf(pending.service);
  if (!pending || !entry || !method) return null;
  if (method.way === 'postgres') return startUpgrade(pending, entry, situation);
  const dataNode = runningNode(pending.service, entry, situation);
  return dataNode && startBackup({ service: pending.service, method, dataNode, entry, isScheduled: false }, situation);
}

/**
 * Creates the operation that upgrades PostgreSQL. It begins with the check of the new version, or with `stop` if the
 * database is not running. Null if the data's node is unreachable, the services cannot be stopped, or the database's
 * image and mounts are unknown.
 */
function startUpgrade(
  { service, setup, change: { hash, from, to } }: PendingChange,
  entry: ServiceBackupRecord,
  situation: LiveSituation,
): Transition | null {
  const { now, swarm } = situation;
  const dataNode = reachableNode(dataNodeOf(service, entry, situation) ?? '', situation);
  const sources = replacedSourcesOf(service, swarm.services);
  const toStop = dataNode && servicesToStop(service, sources, dataNode.node, situation);
  if (!dataNode || !toStop?.ok || !setup || !service.database) return null;
  const mark = timestampSuffixOf(now);
  const marks = backupTagsOf(service, dataNode, entry, false, situation);
  const dump: RecordedAction = { kind: 'backup', way: 'postgres', marks, isolated: true, countRows: true };
  const operation: RestoreOperation = {
    kind: 'restore',
    phase: 'stage',
    service: service.name,
    ...dataNode,
    startedAt: now,
    since: now,
    from: now,
    mark,
    sources,
    swap: { kind: 'swap', sources, mark },
    failures: 0,
    stopped: {},
    data: 'old',
    upgrade: { before: service.database, after: setup, dump, change: { hash, from, to } },
  };
  // A database that is down cannot be asked, and has no uptime to lose.
  return runningNode(service, entry, situation)?.node === dataNode.node
    ? { next: operation, work: checkOf(setup, entry) }
    : { next: withDowntime({ ...operation, phase: 'stop', stopped: toStop.value }, operation, now), work: null };
}

/**
 * Evaluates the current phase of a major upgrade or its undo, and records the times from which its downtime is
 * reported.
 */
export function advanceUpgrade(operation: RestoreOperation, upgrade: Upgrade, input: PhaseInput): Transition {
  const transition = transitionOf(operation, upgrade, input);
  const { next } = transition;
  return next?.kind === 'restore'
    ? { ...transition, next: withDowntime(next, operation, input.situation.now) }
    : transition;
}

/**
 * Adds the times from which an upgrade's downtime is reported, when the operation changes its phase. `stoppedAt` is its
 * first entry into `stop`. `resumedAt` is when it leaves `start` or `check`, or when the task began to run if that was
 * observed.
 */
function withDowntime(next: RestoreOperation, previous: RestoreOperation, now: number): RestoreOperation {
  const { upgrade } = next;
  if (!upgrade || next.phase === previous.phase) return next;
  if (next.phase === 'stop') return { ...next, upgrade: { stoppedAt: now, ...upgrade } };
  if (previous.phase !== 'start' && previous.phase !== 'check') return next;
  return { ...next, upgrade: { ...upgrade, resumedAt: previous.running?.since ?? now } };
}

/**
 * Evaluates the phases that an upgrade adds to a restore, and leaves the others to `advanceRestore`. An undo of an
 * upgrade has no dump, and needs only the phases of a restore. The upgrade is aborted if the service is started during
 * the dump or its load, and reverted if the new version does not keep running.
 */
function transitionOf(operation: RestoreOperation, upgrade: Upgrade, input: PhaseInput): Transition {
  if (!upgrade.dump) return advanceRestore(operation, input);
  if (isCheckingUpgrade(operation)) return checkNewVersion(operation, upgrade, input);
  if (operation.phase === 'abort') return awaitAbort(operation, input);
  if (operation.phase === 'dump' || operation.phase === 'stage') {
    const service = serviceNamed(operation.service, input.situation.swarm);
    // Writes after the dump would be lost.
    if (!service || !isAwaitingRestore(service) || !hasStopped(service, input.situation.swarm))
      return abort(operation, `${operation.service} was started or removed during the upgrade`, input);
    return operation.phase === 'dump' ? dump(operation, upgrade, input) : loadDump(operation, upgrade, input);
  }
  const transition = advanceRestore(operation, input);
  const { phase, problem } = transition.next ?? operation;
  if (operation.phase === 'stop' && phase === 'swap')
    return { next: enter(operation, 'dump', input), work: upgrade.dump };
  return operation.phase === 'check' && problem !== undefined ? revert(operation, upgrade, problem, input) : transition;
}

/**
 * Waits for the check of the new version, then either refuses the upgrade or enters `stop`. The database still runs
 * meanwhile.
 */
function checkNewVersion(operation: RestoreOperation, { change }: Upgrade, input: PhaseInput): Transition {
  const { situation, declared, result } = input;
  const refuse = (problem: string): Transition => ({
    next: { ...enter(operation, 'finish', input), problem },
    work: null,
  });
  const service = serviceNamed(operation.service, situation.swarm);
  if (!declared) return refuse(BACKUPS_REMOVED);
  // skep 0.7 does not store `change`.
  if (!service || !change) return refuse(`${operation.service} or skep was replaced during the check`);
  if (result === null) return {};
  const entry = withUpgradeCheck(input.entry, change.hash, result);
  const refusal = reasonToRefuse(input.entry, change.hash, result);
  if (refusal !== null) return { ...refuse(refusal), entry };
  const stopped = servicesToStop(service, operation.sources, operation.node, situation);
  if (!stopped.ok) return { ...refuse(stopped.problem), entry };
  return { next: { ...enter(operation, 'stop', input), stopped: stopped.value }, work: null, entry };
}

/**
 * The `dump` phase: waits for the dump of the stopped database, then stages it with the new version. A failed or
 * stalled dump aborts the upgrade.
 */
function dump(operation: RestoreOperation, upgrade: Upgrade, input: PhaseInput): Transition {
  const { situation, declared, result } = input;
  if (!declared) return abort(operation, BACKUPS_REMOVED, input);
  if (result === null) {
    const error = input.work ? workErrorOf(input.work, situation) : null;
    const hasStalled = error !== null && situation.now - operation.since > MAX_RETRYING_MS;
    return hasStalled ? abort(operation, `the dump failed: ${error}`, input) : {};
  }
  const { made, proof, problem, replication } = result;
  if (problem !== null || !made || !proof)
    return abort(operation, `the dump failed: ${problem ?? 'its snapshot or its row counts are missing'}`, input);
  const { sources, mark } = operation;
  const stage: RecordedAction = {
    kind: 'stage',
    way: 'postgres',
    backup: made.id,
    bytes: made.bytes,
    sources,
    mark,
    upgrade: upgrade.after,
  };
  const dumped = {
    from: made.at,
    stage,
    upgrade: { ...upgrade, rows: summaryOf(proof), ...(replication && { replication }) },
  };
  return {
    next: { ...enter(operation, 'stage', input), ...dumped },
    work: stage,
    entry: afterBackup(input.entry, { ...operation, isScheduled: false }, result, declared, situation.now),
  };
}

/**
 * The `stage` phase: waits until the new version has loaded the dump. The swap follows only if every table has as many
 * rows as before.
 */
function loadDump(operation: RestoreOperation, { rows }: Upgrade, input: PhaseInput): Transition {
  const transition = advanceRestore(operation, input);
  const { phase, problem } = transition.next ?? operation;
  if (problem !== undefined) return abort(operation, problem, input);
  if (phase === 'stage') return transition;
  const loaded = input.result?.proof && summaryOf(input.result.proof);
  if (loaded === undefined || loaded.digest !== rows?.digest)
    return abort(
      operation,
      `the row counts differ: ${describeRows(rows)} before, and ${describeRows(loaded)} after`,
      input,
    );
  return { next: enter(operation, 'swap', input), work: operation.swap };
}

/**
 * Condenses row counts into their total, the number of tables and a digest. The counts of every table would not fit in
 * the record.
 */
const summaryOf = ({ count, tables = {} }: RestoreTestCounts): NonNullable<Upgrade['rows']> => ({
  count,
  tables: Object.keys(tables).length,
  digest: sha256(canonicalJson(tables)),
});

const describeRows = (rows: Upgrade['rows']): string =>
  rows ? `${rows.count} rows in ${rows.tables} tables` : 'no count';

/**
 * Gives the upgrade up before its swap, and discards the staged data. That work, like any new work, first removes the
 * temporary server that took the dump. The service must not start before then, because two servers on one data
 * directory would corrupt it.
 */
const abort = (operation: RestoreOperation, problem: string, input: PhaseInput): Transition => ({
  next: { ...enter(operation, 'abort', input), problem },
  work: discardOf(operation),
});

const discardOf = ({ sources, mark }: RestoreOperation): RecordedAction => ({ kind: 'discard', sources, mark });

/**
 * The `abort` phase: starts the old version again once the isolated server is known to be removed, and repeats the
 * removal until then. After the downtime limit, the data counts as unknown and the service stays stopped.
 */
function awaitAbort(operation: RestoreOperation, input: PhaseInput): Transition {
  const { situation, result, work, entry } = input;
  const { stage, ...withoutStage } = operation;
  if (result === null) return {};
  // Any other failure comes after the removal, and leaves at most staged data behind.
  if (!result.isCut && !result.isInUse) return { next: enter(withoutStage, 'start', input), work: null };
  if (situation.now - operation.since <= MAX_DOWNTIME_MS)
    return situation.now - (work?.at ?? 0) < ABORT_RETRY_MS ? {} : { work: discardOf(operation) };
  // The isolated server may still be running on a node that skep cannot reach.
  return {
    next: { ...enter(operation, 'start', input), data: 'unknown' },
    work: null,
    entry: { ...entry, halfSwappedOn: operation.node },
  };
}

/**
 * Turns an upgrade whose new version does not keep running into its own undo, so that the old version gets its data
 * back.
 */
function revert(
  operation: RestoreOperation,
  { before, after, dump: _, ...facts }: Upgrade,
  problem: string,
  input: PhaseInput,
): Transition {
  const { stage, ...rest } = operation;
  const mark = timestampSuffixOf(input.situation.now);
  const swap: RecordedAction = { kind: 'swap', sources: operation.sources, mark, undoes: operation.mark };
  const reverted = {
    ...rest,
    mark,
    swap,
    data: 'old',
    problem,
    upgrade: { ...facts, before: after, after: before },
  } as const;
  return { next: enter(reverted, 'stop', input) };
}
