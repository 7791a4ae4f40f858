import { CliError, EXIT } from '../../base/exit.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import { headlineProblemOf } from '../../model/status/health.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { evaluateStability, INITIAL_STABILITY } from '../../operations/wait/evaluate-stability.ts';
import {
  evaluateWait,
  otherReleasesOf,
  type WaitResult,
  type WaitTarget,
  waiting,
  withDeliveryProblem,
} from '../../operations/wait/evaluate-wait.ts';
import { assertFleetComplete } from '../../report/complete-fleet.ts';
import { headlineOf } from '../../report/headline.ts';
import { printable } from '../../report/printable.ts';
import { startControllerAdvice } from '../../report/start-controller.ts';
import { isAlive, readController, readFleet, readStatus } from '../../report/status-files.ts';
import { dayAndTime, timeOfDay } from '../../report/time.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { createProgressFilter } from './progress-filter.ts';

export interface WaitOptions {
  readonly name: string;
  readonly target: WaitTarget;
  readonly statusDir: string;
  /** The timeout. Time during which the cluster is healthy does not count. */
  readonly timeoutMs: number;
  /** How long the target must then hold. If undefined, one observation is enough. */
  readonly wellForMs?: number;
  /** A line of progress is printed only once it has lasted this long. */
  readonly quietMs?: number;
  /** Asked while the controller has not seen the target. Returns why it never will, or null. */
  readonly findReplacement?: (() => Promise<string | null>) | undefined;
}

/** Status files change at most a few times a second. */
const POLL_MS = 250;
/** Used once the target has been met, since it may have to hold for a day. */
const STABLE_POLL_MS = 5_000;
/** Each search for a replacement downloads the controller's files. */
const REPLACEMENT_POLL_MS = 10_000;

/**
 * Waits until a cluster has met the target for `wellForMs`. Prints its progress to stderr, and returns the exit
 * code.
 */
export async function waitFor(
  { name, target, statusDir, timeoutMs, wellForMs = 0, quietMs = 0, findReplacement }: WaitOptions,
  context: CliContext,
): Promise<number> {
  const { clock, signal } = context;
  let remainingMs = timeoutMs;
  let stability = INITIAL_STABILITY;
  const shouldPrint = createProgressFilter(quietMs);
  let askedAt = clock.monotonic();
  const report = (text: string): void =>
    printStderr(context, `${timeOfDay(clock.now())} ${target.only?.stack ?? name}  ${printable(text)}`);
  for (let polls = 0; ; polls++) {
    const file = await readStatus(statusDir, name);
    const polledAt = clock.monotonic();
    const controller = await readController(statusDir);
    let result: WaitResult;
    if (wellForMs === 0) result = evaluateWait(file, target);
    else {
      const hasController = isAlive(controller, clock.now());
      ({ stability, result } = evaluateStability(
        stability,
        { file, hasController, monotonic: polledAt },
        target,
        wellForMs,
      ));
    }
    result = withDeliveryProblem(result, file, controller?.git, target);
    if (findReplacement && result.kind === 'waiting' && result.isUnseen && polledAt - askedAt >= REPLACEMENT_POLL_MS) {
      askedAt = polledAt;
      const replacement = await findReplacement();
      if (replacement !== null) result = { kind: 'failed', reason: replacement };
    }
    if (
      result.kind === 'done' &&
      target.needsController &&
      target.for !== 'Deleted' &&
      !isAlive(controller, clock.now())
    )
      result = waiting('no controller is running, so this state cannot be verified');
    if (result.kind === 'done') {
      await (file === null ? assertAbsent(name, statusDir) : warnIfOutdated(statusDir, context));
      for (const line of otherReleasesOf(file, target)) printStderr(context, printable(line));
      report(wellForMs === 0 ? `is ${target.for}` : `stayed ${target.for} for ${describeDuration(wellForMs)}`);
      return EXIT.success;
    }
    if (result.kind === 'failed') {
      const outcome = stability.wasHealthy ? `did not stay ${target.for}` : describeFailure(file?.status, target);
      report(`${outcome}: ${result.reason}`);
      return EXIT.failure;
    }
    const isHealthy = stability.healthySince !== null;
    const goal = isHealthy ? ` for the next ${describeDuration(wellForMs)}` : '';
    const progress = `${file ? labelOf(file.status, result.reason, target) : 'waiting'}  ${result.reason}${goal}`;
    if (shouldPrint(progress, polledAt) || (quietMs > 0 && signal.aborted)) report(progress);
    if (polls === 0) await warnIfNoController(statusDir, context);
    if (signal.aborted) return EXIT.failure;
    if (!isHealthy && remainingMs <= 0) {
      if (result.isUnseen)
        printStderr(
          context,
          `A controller on another machine gets your files only when you send them: commit and push them if it follows git, and run ${SKEP.push(name)} for all others.`,
        );
      report(`not ${target.for} after ${describeDuration(timeoutMs)}: ${result.reason}`);
      return EXIT.failure;
    }
    const pollMs = stability.wasHealthy ? STABLE_POLL_MS : POLL_MS;
    const sleepMs = Math.min(pollMs, isHealthy ? wellForMs : remainingMs);
    await clock.sleep(sleepMs, signal).catch(() => {}); // if interrupted, poll once more
    if (!isHealthy) remainingMs -= clock.monotonic() - polledAt;
  }
}

/** For `skep deploy`, a hold can be a planned stop, as in a takeover, and a later release needs no intervention. */
function describeFailure(status: ClusterStatus | undefined, { for: goal, only }: WaitTarget): string {
  if (!only) return `will not be ${goal} without intervention`;
  const isHeld = status?.stacks?.some(({ name, state }) => name === only.stack && state === 'Held');
  return isHeld ? 'is held' : `is not ${goal}`;
}

/** A missing status means that the cluster is deleted only if a controller has written to this directory, and the directory is readable. */
async function assertAbsent(name: string, statusDir: string): Promise<void> {
  const fleet = await readFleet(statusDir);
  assertFleetComplete(fleet, statusDir);
  if (fleet.controller === null && fleet.clusters.length === 0)
    throw new CliError(
      `Cannot verify that ${name} is deleted: no controller has written to ${statusDir}. Check --status.`,
    );
}

async function warnIfOutdated(statusDir: string, context: CliContext): Promise<void> {
  const controller = await readController(statusDir);
  if (controller === null || isAlive(controller, context.clock.now())) return;
  printStderr(
    context,
    `No controller is running. This result is the state as of ${dayAndTime(Date.parse(controller.beatAt))}.`,
  );
}

/** Warns if no controller is running. Commands still edit files and queue intents, but nothing acts on them yet. */
export async function warnIfNoController(statusDir: string, context: CliContext): Promise<void> {
  const controller = await readController(statusDir);
  if (isAlive(controller, context.clock.now())) return;
  printStderr(context, `No controller is running here, so nothing happens yet. ${startControllerAdvice(controller)}`);
}

/** The headline may be about another service than the one that the wait is for, so it then names that service. */
function labelOf(status: ClusterStatus, reason: string, { only }: WaitTarget): string {
  if (only) {
    // A healthy stack is still the previous version, or its routes and checks do not pass yet.
    const { state } = status.stacks?.find(({ name }) => name === only.stack) ?? {};
    return state === undefined || state === 'Healthy' ? 'Waiting' : state;
  }
  const { label } = headlineOf(status);
  const { subject } = headlineProblemOf(status) ?? {};
  return subject?.kind === 'Service' && !reason.includes(subject.name) ? `${label} (${subject.name})` : label;
}
