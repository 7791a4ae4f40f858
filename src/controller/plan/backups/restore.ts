import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import { lastingServicesOf } from '../../../model/data/lasting-services.ts';
import { isReturn, isUpgrade, type RestoreOperation } from '../../../model/data/operation.ts';
import { replacedSourcesOf, sourcesOf, without } from '../../../model/data/sources.ts';
import { AWAITING_RESTORE, isAwaitingRestore, pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import { describeProblem } from '../../../model/problem.ts';
import { describeLaterUpgrade } from '../../../model/problems/recovery-steps.ts';
import type { Step } from '../../../model/step.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import type { LiveSituation } from '../situation.ts';
import { afterSwap, mayBeUndone } from './after-swap.ts';
import { reachableNode } from './data-nodes.ts';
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
 * The phases of a restore. The live data changes only in the `swap` phase, while every service that uses it is scaled
 * to zero and pinned to no node. They start again only once the data is known to be all old or all new. To stage is to
 * restore a backup next to the live data, and to swap is to exchange the two.
 */

/** Retry policy for an interrupted `stage`, with exponential backoff. */
const STAGE_RETRY = { attempts: 3, firstPauseMs: 30_000 };
/** How long a return waits for its node to accept data work. */
const PROBE_TIMEOUT_MS = 2 * 60_000;
/** How long the services may take to stop, and how long a failing swap is repeated. */
export const MAX_DOWNTIME_MS = 10 * 60_000;
/** The minimum pause before a swap is repeated. It grows with the downtime. */
const SWAP_RETRY_MS = 1_000;
/** How long the services may take to start on the restored data. */
const START_TIMEOUT_MS = 5 * 60_000;
/** A task that crashes on the restored data is briefly reported as running. This is Docker's default update monitor. */
const STABLE_MS = 5_000;

/**
 * Evaluates the current phase of a restore. An empty transition means wait. `dump` and `abort` belong to major
 * upgrades.
 */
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

/**
 * The `stage` phase: waits until the backup is restored next to the live data, and retries if that was interrupted.
 * Then it determines the services to stop. Any other error, or a change to the service's volumes, fails the restore. An
 * undo has nothing to stage, and continues at once. A return first waits for a response from its node, because a swap
 * that skep cannot observe keeps the services stopped.
 */
function stage(operation: RestoreOperation, input: PhaseInput): Transition {
  const { situation, declared } = input;
  const { retryAt, ...withoutRetry } = operation;
  if (!declared) return fail(operation, BACKUPS_REMOVED, input);
  const isOfMove = isReturn(operation.swap);
  const helper = situation.data?.helper;
  if (isOfMove && helper?.ok === false)
    return situation.now - operation.since < PROBE_TIMEOUT_MS
      ? {}
      : fail(operation, describeProblem(helper.problem), input);
  const result = isOfMove ? null : input.result;
  if (retryAt !== undefined)
    return situation.now < retryAt ? {} : { next: withoutRetry, work: operation.stage ?? null };
  if (result === null && operation.stage) return {};
  if (result && result.problem !== null) {
    const failures = operation.failures + 1;
    if (result.loadErrors?.count && operation.stage?.kind === 'stage' && !operation.stage.ignoreErrors) {
      const advice = operation.upgrade ? '' : '. To load the rest and list the errors, add --ignore-errors';
      const entry = withDumpErrors(input.entry, operation.stage.backup, result, situation.now);
      return { ...fail(operation, `${result.problem}${advice}`, input), ...(!operation.upgrade && { entry }) };
    }
    // Unobserved work has already had ten minutes.
    if (!result.isCut || result.isUnobserved || failures >= STAGE_RETRY.attempts)
      return fail(operation, result.problem, input);
    const pauseMs = STAGE_RETRY.firstPauseMs * 2 ** operation.failures;
    return { next: { ...operation, failures, retryAt: situation.now + pauseMs }, work: null };
  }
  const service = serviceNamed(operation.service, situation.swarm);
  if (!service) return fail(operation, `${operation.service} was removed`, input);
  const currentSourceLists = [replacedSourcesOf(service, situation.swarm.services), sourcesOf(service)];
  const excluded = (operation.stage?.kind === 'stage' && operation.stage.exclude) || [];
  // A return has the volumes of all services that moved together.
  if (
    !isOfMove &&
    !currentSourceLists.some((sources) => without(sources, excluded).join() === operation.sources.join())
  )
    return fail(operation, `the volumes of ${service.name} changed during the restore`, input);
  // skep 0.6 restored databases by renaming them in the running server, and its restores are undone the same way.
  if (!('sources' in operation.swap)) return { next: enter(operation, 'swap', input), work: operation.swap };
  const toStop = servicesToStop(service, operation.sources, operation.node, situation, isOfMove);
  if (!toStop.ok) return fail(operation, toStop.problem, input);
  const warnings = isOfMove
    ? [describeWaiting(toStop.value), ...describeUpgraded(operation, Object.keys(toStop.value), situation)]
    : [result?.caveat, result && describeSkippedErrors(result)];
  const caveat = warnings.filter(Boolean).join(' ');
  return {
    next: { ...enter(operation, 'stop', input), stopped: toStop.value, ...(caveat && { caveat }) },
    work: null,
  };
}

/** A warning about the services that a return does not start, or undefined. */
function describeWaiting(stopped: RestoreOperation['stopped']): string | undefined {
  const names = Object.keys(stopped).filter((name) => stopped[name]?.next === AWAITING_RESTORE);
  return names.length > 0
    ? `These files lack a volume of ${names.join(', ')}, which may stay stopped until that volume is restored too. A volume without backups starts empty instead, and its files stay where they are.`
    : undefined;
}

/**
 * A warning for each database that a return may leave on a later major version than its files. An operation changes the
 * image of only its own service, and the record has only the last upgrade, even a failed one, and its old version.
 */
const describeUpgraded = (
  { from }: RestoreOperation,
  stopped: readonly string[],
  { record }: LiveSituation,
): readonly string[] =>
  stopped.flatMap((name) =>
    (record.backups?.services[name]?.upgraded?.at ?? 0) > from ? `${describeLaterUpgrade(name)}.` : [],
  );

/**
 * The `stop` phase: stops every service that uses the data, and starts the swap once all have stopped. Fails the
 * restore if they take longer than `MAX_DOWNTIME_MS`, or `spec.backups` was removed.
 */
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

/**
 * The updates that scale the restore's services to zero and pin them to no node. Empty once all of them are in that
 * state.
 */
const stopSteps = (operation: RestoreOperation, swarm: SwarmView): readonly Step[] =>
  Object.entries(operation.stopped).flatMap(([name, { replicas }]) => {
    const service = serviceNamed(name, swarm);
    if (!service || (isAwaitingRestore(service) && !service.replicas)) return [];
    const placement = { home: AWAITING_RESTORE, ...(replicas !== null && { replicas: 0 }) };
    return [placeStep(service, placement, reasonsOf(operation).stop)];
  });

/**
 * The `swap` phase: waits for the staged data to replace the live data. A swap that found more users of the data
 * returns to `stop`. One that was blocked or may have changed data is repeated until the downtime limit. Any other
 * failure ends the restore at once. If the data may still be mixed at the limit, `halfSwappedOn` is recorded, and the
 * services stay stopped.
 */
function swap(operation: RestoreOperation, input: PhaseInput): Transition {
  const { situation, entry } = input;
  const result = input.result ?? unobservedReturnOf(operation, input);
  const { retryAt, ...withoutRetry } = operation;
  // Someone may have started a service by hand.
  const steps = stopSteps(operation, situation.swarm);
  if (retryAt !== undefined)
    return situation.now < retryAt ? { steps } : { next: withoutRetry, work: operation.swap, steps };
  if (result === null) return { steps };
  if (result.problem === null) {
    const { replaced = [] } = result;
    const hasUndo = replaced.length === 0 || mayBeUndone(operation, situation);
    const noUndo =
      !hasUndo &&
      `--undo cannot reverse this, because skep cannot tell that every service would get all its data back. The replaced data is in ${replaced.join(', ')}.`;
    const caveat = [operation.caveat, result.caveat, noUndo || describeLostUndo(entry, operation)]
      .filter(Boolean)
      .join(' ');
    const next = { ...enter(operation, 'start', input), data: 'new', ...(caveat && { caveat }) } as const;
    return { next, work: null, entry: afterSwap(entry, operation, hasUndo ? replaced : [], situation.now) };
  }
  const sharers = sharersToStop(result.sharedWith ?? [], operation.stopped, situation.swarm);
  if (Object.keys(sharers).length > 0)
    return { next: { ...enter(operation, 'stop', input), stopped: { ...operation.stopped, ...sharers } }, work: null };
  const isNodeGone = situation.nodes.every(({ machine }) => machine.id !== operation.machine);
  if (isNodeGone && isReturnFromElsewhere(operation)) return fail({ ...operation, data: 'old' }, result.problem, input);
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
  const canResume = Object.values(operation.stopped).every(({ home }) => reachableNode(home ?? '', situation));
  // Without an entry, nothing records the mixed data, and `releaseSteps` would start the service on it.
  if ((canResume || !situation.record.backups?.services[operation.service]) && isReturnFromElsewhere(operation))
    return fail({ ...operation, data: 'old' }, result.problem, input);
  const isHalfSwapped = data === 'unknown' && Object.keys(operation.stopped).length > 0;
  const failed = fail({ ...operation, data }, result.problem, input);
  return isHalfSwapped ? { ...failed, entry: { ...entry, halfSwappedOn: operation.node } } : failed;
}

/** The failure of a return's swap that skep cannot observe at the downtime limit, unless it works on the current data. */
function unobservedReturnOf(operation: RestoreOperation, { situation }: PhaseInput): DataResult | null {
  const helper = situation.data?.helper;
  return helper?.ok === false && isReturnFromElsewhere(operation) && situation.now - operation.since > MAX_DOWNTIME_MS
    ? { problem: describeProblem(helper.problem), isCut: true }
    : null;
}

/** Whether the operation is a return whose services have their current data on other nodes, out of the swap's reach. */
const isReturnFromElsewhere = ({ swap, node, stopped }: RestoreOperation): boolean =>
  isReturn(swap) &&
  Object.values(stopped).every(({ home }) => home !== null && home !== node && home !== AWAITING_RESTORE);

/**
 * A warning that the earlier major upgrade can no longer be undone, or undefined. The record has one undo for each
 * service, so a restore ends the undo of an earlier upgrade.
 */
function describeLostUndo({ aside }: ServiceBackupRecord, { upgrade }: RestoreOperation): string | undefined {
  if (!aside?.setup || upgrade) return undefined;
  const files = aside.replaced?.length ? ` Its files remain in ${aside.replaced.join(', ')} on ${aside.node}.` : '';
  return `--undo now undoes this restore, and no longer returns to ${aside.setup.image}.${files}`;
}

/**
 * The `start` phase: gives the stopped services their replicas back, pinned according to whether the data is old or
 * new. If its state is unknown, they stay pinned to no node. Then new data is checked, and unused staged data is
 * discarded.
 */
function start(operation: RestoreOperation, input: PhaseInput): Transition {
  const { data, stopped, sources, mark } = operation;
  const steps = Object.entries(stopped).flatMap(([name, saved]) => {
    const service = serviceNamed(name, input.situation.swarm);
    const pinnedNode = { old: saved.home, new: saved.next, unknown: AWAITING_RESTORE }[data];
    if (!service) return [];
    const isPinned =
      pinnedNode === null ? !isAwaitingRestore(service) : pinnedNodeFromConstraints(service) === pinnedNode;
    const setup = name === operation.service && data === 'new' ? operation.upgrade?.after : undefined;
    const changedSetup = setup?.image === service.database?.image ? undefined : setup;
    if (isPinned && !changedSetup && (service.replicas ?? 0) >= (saved.replicas ?? 0)) return [];
    const placement = {
      home: pinnedNode,
      ...(saved.replicas !== null && { replicas: saved.replicas }),
      ...(changedSetup && { database: changedSetup }),
    };
    return [placeStep(service, placement, reasonsOf(operation)[data])];
  });
  if (steps.length > 0) return { steps };
  if (data === 'new') return { next: enter(operation, 'check', input) };
  // After an interrupted swap, the staged data may be needed to complete it.
  if (data === 'unknown' || !operation.stage) return { next: enter(operation, 'finish', input) };
  return { next: enter(operation, 'discard', input), work: { kind: 'discard', sources, mark } };
}

/**
 * The `check` phase: waits until the same tasks have run for `STABLE_MS`, or reports a problem after the timeout. A
 * restore succeeds only once its services are seen to keep running on the restored data.
 */
function check(operation: RestoreOperation, input: PhaseInput): Transition {
  const { now, swarm } = input.situation;
  const node = swarm.members.find(({ hostname, state }) => hostname === operation.node && state !== 'down');
  const services = lastingServicesOf(
    Object.entries(operation.stopped)
      .filter(([, { replicas, next }]) => replicas !== 0 && next !== AWAITING_RESTORE)
      .flatMap(([name]) => serviceNamed(name, swarm) ?? []),
  );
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
  const notRunning = services.filter((_, index) => tasks[index] === undefined);
  const taskIds = tasks.map((task) => task?.id).join();
  const stableSince = operation.running?.tasks === taskIds ? operation.running.since : now;
  if (notRunning.length === 0 && (services.length === 0 || now - stableSince >= STABLE_MS))
    return { next: enter(operation, 'finish', input) };
  if (now - operation.since <= START_TIMEOUT_MS)
    return { next: { ...operation, running: { tasks: taskIds, since: stableSince } } };
  const [service = services[0]] = notRunning;
  const detail = service?.deployment?.error?.why ?? swarm.tasks.find((task) => task.serviceId === service?.id)?.detail;
  const problem = `${service?.name} did not keep running on ${operation.node} within 5 minutes${detail ? ` (${detail})` : ''}`;
  return { next: { ...enter(operation, 'finish', input), problem } };
}

/**
 * Records the problem, and continues with the `start` phase, so that a failed restore also releases the services that
 * it stopped.
 */
const fail = (operation: RestoreOperation, problem: string, input: PhaseInput): Transition => ({
  next: { ...enter(operation, 'start', input), problem },
  work: null,
});

/** The operation at the start of another phase, without the retry state and observed tasks of the previous one. */
export function enter(
  operation: RestoreOperation,
  phase: RestoreOperation['phase'],
  { situation }: PhaseInput,
): RestoreOperation {
  const { retryAt, running, ...rest } = operation;
  return { ...rest, phase, since: situation.now, failures: 0 };
}
