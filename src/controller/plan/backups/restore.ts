import { lastGoodOf, type RecordedSnapshot, type ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import { isUpgrade, type RestoreOperation } from '../../../model/data/operation.ts';
import { replacedSourcesOf, sourcesOf, without } from '../../../model/data/sources.ts';
import { AWAITING_RESTORE, isAwaitingRestore, pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { Step } from '../../../model/step.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { describeSkippedErrors, withDumpErrors } from './dump-errors.ts';
import { servicesToStop, sharersToStop } from './restore-group.ts';
import {
  BACKUPS_REMOVED,
  hasStopped,
  type PhaseInput,
  placeStep,
  serviceNamed,
  type Transition,
} from './transition.ts';

/**
 * The phases of a restore. The live data changes only in the `swap` phase, while every service that uses it is scaled to
 * zero and pinned to no node. They start again only once the data is known to be all old or all new.
 */

/** Retry policy for an interrupted `stage`, with exponential backoff. */
const STAGE_RETRY = { attempts: 3, firstPauseMs: 30_000 };
/** How long the services may take to stop, and how long a failing swap is repeated. */
export const MAX_DOWNTIME_MS = 10 * 60_000;
/** The minimum pause before a swap is repeated. It grows with the downtime. */
const SWAP_RETRY_MS = 1_000;
/** How long the services may take to start on the restored data. */
const START_TIMEOUT_MS = 5 * 60_000;
/** A task that crashes on the restored data is briefly reported as running. This is Docker's default update monitor. */
const STABLE_MS = 5_000;

export function advanceRestore(operation: RestoreOperation, input: PhaseInput): Transition {
  switch (operation.phase) {
    case 'stage':
      return stage(operation, input);
    case 'stop':
      return stop(operation, input);
    case 'swap':
      return swap(operation, input);
    case 'start':
      return start(operation, input);
    case 'check':
      return check(operation, input);
    case 'discard':
      return input.result === null ? {} : { next: enter(operation, 'finish', input), work: null };
    case 'dump':
    case 'abort':
    case 'finish':
      return {};
  }
}

function stage(operation: RestoreOperation, input: PhaseInput): Transition {
  const { situation, declared, result } = input;
  const { retryAt, ...resumed } = operation;
  if (!declared) return fail(operation, BACKUPS_REMOVED, input);
  if (retryAt !== undefined) return situation.now < retryAt ? {} : { next: resumed, work: operation.stage ?? null };
  if (result === null && operation.stage) return {};
  if (result && result.problem !== null) {
    const failures = operation.failures + 1;
    if (result.loadErrors?.count && operation.stage?.kind === 'stage' && !operation.stage.ignoreErrors) {
      const advice = operation.upgrade ? '' : '. To load the rest and list the errors, add --ignore-errors';
      const entry = withDumpErrors(input.entry, operation.stage.backup, result, situation.now);
      return { ...fail(operation, `${result.problem}${advice}`, input), ...(!operation.upgrade && { entry }) };
    }
    if (!result.isCut || failures >= STAGE_RETRY.attempts) return fail(operation, result.problem, input);
    const pauseMs = STAGE_RETRY.firstPauseMs * 2 ** operation.failures;
    return { next: { ...operation, failures, retryAt: situation.now + pauseMs }, work: null };
  }
  const service = serviceNamed(operation.service, situation.swarm);
  if (!service) return fail(operation, `${operation.service} was removed`, input);
  const current = [replacedSourcesOf(service, situation.swarm.services), sourcesOf(service)];
  const excluded = (operation.stage?.kind === 'stage' && operation.stage.exclude) || [];
  if (!current.some((sources) => without(sources, excluded).join() === operation.sources.join()))
    return fail(operation, `the volumes of ${service.name} changed during the restore`, input);
  // skep 0.6 restored databases by renaming them in the running server, and its restores are undone the same way.
  if (!('sources' in operation.swap)) return { next: enter(operation, 'swap', input), work: operation.swap };
  const stopped = servicesToStop(service, operation.sources, operation.node, situation);
  if (!stopped.ok) return fail(operation, stopped.problem, input);
  const caveat = result && [result.caveat, describeSkippedErrors(result)].filter(Boolean).join(' ');
  return {
    next: { ...enter(operation, 'stop', input), stopped: stopped.value, ...(caveat && { caveat }) },
    work: null,
  };
}

function stop(operation: RestoreOperation, input: PhaseInput): Transition {
  const { now, swarm } = input.situation;
  if (!input.declared) return fail(operation, BACKUPS_REMOVED, input);
  const steps = stopSteps(operation, swarm);
  const running = Object.keys(operation.stopped).filter((name) => {
    const service = serviceNamed(name, swarm);
    return service && !hasStopped(service, swarm);
  });
  if (steps.length + running.length === 0) return { next: enter(operation, 'swap', input), work: operation.swap };
  if (now - operation.since <= MAX_DOWNTIME_MS) return { steps };
  return fail(operation, `${running.join(', ') || operation.service} did not stop within 10 minutes`, input);
}

/** The reasons that the events give: for stopping a service, and for starting it on the new or on the old data. */
function reasonsOf(operation: RestoreOperation): Readonly<Record<'stop' | RestoreOperation['data'], string>> {
  const reasons = (stop: string, succeeded: string, old: string) => ({ stop, new: succeeded, old, unknown: old });
  if (!operation.upgrade)
    return reasons('its data is about to be replaced by a restore', 'its data has been restored', 'its restore failed');
  const upgrade = `the major upgrade of ${operation.service}`;
  return isUpgrade(operation) && operation.upgrade.dump
    ? reasons(`${upgrade} is starting`, `${upgrade} has converted the data`, `${upgrade} failed`)
    : reasons(`${upgrade} is being undone`, `${upgrade} was undone`, `${upgrade} could not be undone`);
}

const stopSteps = (operation: RestoreOperation, swarm: SwarmView): readonly Step[] =>
  Object.entries(operation.stopped).flatMap(([name, { replicas }]) => {
    const service = serviceNamed(name, swarm);
    if (!service || (isAwaitingRestore(service) && !service.replicas)) return [];
    const placement = { home: AWAITING_RESTORE, ...(replicas !== null && { replicas: 0 }) };
    return [placeStep(service, placement, reasonsOf(operation).stop)];
  });

function swap(operation: RestoreOperation, input: PhaseInput): Transition {
  const { situation, entry, result } = input;
  const { retryAt, ...resumed } = operation;
  // Someone may have started a service by hand.
  const steps = stopSteps(operation, situation.swarm);
  if (retryAt !== undefined)
    return situation.now < retryAt ? { steps } : { next: resumed, work: operation.swap, steps };
  if (result === null) return { steps };
  if (result.problem === null) {
    const caveat = [operation.caveat, result.caveat, describeLostUndo(entry, operation)].filter(Boolean).join(' ');
    const next = { ...enter(operation, 'start', input), data: 'new', ...(caveat && { caveat }) } as const;
    return { next, work: null, entry: afterSwap(entry, operation, result, situation.now) };
  }
  const sharers = sharersToStop(result.sharedWith ?? [], operation.stopped, situation.swarm);
  if (Object.keys(sharers).length > 0)
    return { next: { ...enter(operation, 'stop', input), stopped: { ...operation.stopped, ...sharers } }, work: null };
  // The scripts of skep 0.6 roll back a failure themselves, unless they are interrupted.
  const isUnchanged = result.isUnchanged || (operation.swap.kind !== 'swap' && !result.isCut && !result.isInUse);
  if (isUnchanged && !result.isInUse) return fail({ ...operation, data: 'old' }, result.problem, input);
  const data = result.isInUse ? operation.data : 'unknown';
  const downtimeMs = situation.now - operation.since;
  if (downtimeMs <= MAX_DOWNTIME_MS) {
    const retry = {
      data,
      // The swarm forgets a task before its container has exited, so waiting for it is normal.
      failures: operation.failures + (result.isInUse ? 0 : 1),
      retryAt: situation.now + Math.max(SWAP_RETRY_MS, downtimeMs / 5),
    };
    return { next: { ...operation, ...retry }, work: null, steps };
  }
  const isHalfSwapped = data === 'unknown' && Object.keys(operation.stopped).length > 0;
  const failed = fail({ ...operation, data }, result.problem, input);
  return isHalfSwapped ? { ...failed, entry: { ...entry, halfSwappedOn: operation.node } } : failed;
}

/** The record has one undo for each service, so a restore ends the undo of an earlier upgrade. */
function describeLostUndo({ aside }: ServiceBackupRecord, { upgrade }: RestoreOperation): string | undefined {
  if (!aside?.setup || upgrade) return undefined;
  const files = aside.replaced?.length ? ` Its files remain in ${aside.replaced.join(', ')} on ${aside.node}.` : '';
  return `--undo now undoes this restore, and no longer returns to ${aside.setup.image}.${files}`;
}

function afterSwap(
  previous: ServiceBackupRecord,
  operation: RestoreOperation,
  result: DataResult,
  now: number,
): ServiceBackupRecord {
  const { failed, shrunk, halfSwappedOn, notRestored, displacedFrom, displacedGood, rowsLost, swappedIn, ...entry } =
    previous;
  const { mark, from, node } = operation;
  const location = operation.swap.kind === 'swap' && { node, replaced: result.replaced ?? [] };
  const replacedBackup = lastGoodOf(previous);
  const incoming = incomingBackupsOf(previous, operation);
  return {
    ...entry,
    // Older data may well have fewer rows, so the next restore test starts a new comparison.
    ...(entry.proof && { proof: { at: entry.proof.at, of: entry.proof.of, count: entry.proof.count } }),
    ...(!entry.good && { since: now }),
    aside: {
      mark,
      from,
      at: now,
      ...location,
      ...(replacedBackup && { good: replacedBackup }),
      ...(notRestored && { notRestored }),
      ...(operation.upgrade && { setup: operation.upgrade.before }),
    },
    swappedAt: now,
    ...(incoming?.good && { swappedIn: { ...incoming.good, node } }),
    ...(incoming?.notRestored && { notRestored: incoming.notRestored }),
    ...(incoming?.shrunk && { shrunk: incoming.shrunk }),
  };
}

/** What the record knows about the backups of the data that a restore, an undo or an upgrade swaps in. */
function incomingBackupsOf(
  previous: ServiceBackupRecord,
  { stage, from, upgrade }: RestoreOperation,
): Partial<Record<'good' | 'notRestored' | 'shrunk', RecordedSnapshot | undefined>> | undefined {
  if (stage?.kind !== 'stage') return previous.aside;
  // An upgrade converts the current data. Confirming it does not accept a loss.
  if (upgrade?.dump) return { good: lastGoodOf(previous), notRestored: previous.notRestored, shrunk: previous.shrunk };
  return { good: { id: stage.backup, at: from, bytes: stage.bytes, way: stage.way } };
}

function start(operation: RestoreOperation, input: PhaseInput): Transition {
  const { data, stopped, sources, mark } = operation;
  const steps = Object.entries(stopped).flatMap(([name, saved]) => {
    const service = serviceNamed(name, input.situation.swarm);
    const pinnedNode = { old: saved.home, new: saved.next, unknown: AWAITING_RESTORE }[data];
    if (!service) return [];
    const isPinned =
      pinnedNode === null ? !isAwaitingRestore(service) : pinnedNodeFromConstraints(service) === pinnedNode;
    const setup = name === operation.service && data === 'new' ? operation.upgrade?.after : undefined;
    const database = setup?.image === service.database?.image ? undefined : setup;
    if (isPinned && !database && (service.replicas ?? 0) >= (saved.replicas ?? 0)) return [];
    const placement = {
      home: pinnedNode,
      ...(saved.replicas !== null && { replicas: saved.replicas }),
      ...(database && { database }),
    };
    return [placeStep(service, placement, reasonsOf(operation)[data])];
  });
  if (steps.length > 0) return { steps };
  if (data === 'new') return { next: enter(operation, 'check', input) };
  // After an interrupted swap, the staged data may be needed to complete it.
  if (data === 'unknown' || !operation.stage) return { next: enter(operation, 'finish', input) };
  return { next: enter(operation, 'discard', input), work: { kind: 'discard', sources, mark } };
}

/** A restore succeeds only once its services are seen to keep running on the restored data. */
function check(operation: RestoreOperation, input: PhaseInput): Transition {
  const { now, swarm } = input.situation;
  const node = swarm.members.find(({ hostname, state }) => hostname === operation.node && state !== 'down');
  const services = Object.entries(operation.stopped)
    .filter(([, { replicas, next }]) => replicas !== 0 && next !== AWAITING_RESTORE)
    .flatMap(([name]) => serviceNamed(name, swarm) ?? []);
  // A service that the restore did not pin may run on any node.
  const isPinned = (name: string): boolean =>
    name === operation.service || operation.stopped[name]?.next === operation.node;
  const tasks = services.map(({ id, name }) =>
    swarm.tasks.find(
      (task) =>
        task.serviceId === id &&
        (task.nodeId === node?.id || !isPinned(name)) &&
        task.desired === 'running' &&
        task.state === 'running',
    ),
  );
  const down = services.filter((_, index) => tasks[index] === undefined);
  const ids = tasks.map((task) => task?.id).join();
  const since = operation.running?.tasks === ids ? operation.running.since : now;
  if (down.length === 0 && (services.length === 0 || now - since >= STABLE_MS))
    return { next: enter(operation, 'finish', input) };
  if (now - operation.since <= START_TIMEOUT_MS) return { next: { ...operation, running: { tasks: ids, since } } };
  const [service = services[0]] = down;
  const detail = service?.deployment?.error?.why ?? swarm.tasks.find((task) => task.serviceId === service?.id)?.detail;
  const problem = `${service?.name} did not keep running on ${operation.node} within 5 minutes${detail ? ` (${detail})` : ''}`;
  return { next: { ...enter(operation, 'finish', input), problem } };
}

const fail = (operation: RestoreOperation, problem: string, input: PhaseInput): Transition => ({
  next: { ...enter(operation, 'start', input), problem },
  work: null,
});

export function enter(
  operation: RestoreOperation,
  phase: RestoreOperation['phase'],
  { situation }: PhaseInput,
): RestoreOperation {
  const { retryAt, running, ...rest } = operation;
  return { ...rest, phase, since: situation.now, failures: 0 };
}
