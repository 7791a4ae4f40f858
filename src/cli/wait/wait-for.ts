import { CliError, EXIT } from '../../base/exit.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import { headlineProblemOf } from '../../model/status/health.ts';
import { describeScheduled } from '../../model/status/scheduled-changes.ts';
import { withFirstCause } from '../../model/status/service-causes.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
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
  /** Asked while the status reports another spec than the target. Returns the hash to wait for instead, or null. */
  readonly nextSpecHash?: ((reported: string) => Promise<string | null>) | undefined;
}

/** How a wait has ended. After a timeout or an interrupt, the result is still `waiting`. */
export interface WaitOutcome {
  readonly result: WaitResult;
  /** The status that gave the result. */
  readonly file: StatusFile | null;
  /** With `wellForMs`: the target was met for a while. */
  readonly wasHealthy: boolean;
}

/** Status files change at most a few times a second. */
const POLL_MS = 250;
/** A routine release ends within this time. Until then, each poll fetches a mirrored status, instead of reading one that is up to a second old. */
const EAGER_FETCH_MS = 30_000;
/** A rollout has many steps that end sooner, such as the election after a manager's demotion. They get no line. */
const BRIEF_STEP_MS = 2_000;
/** Used once the target has been met, since it may have to hold for a day. */
const STABLE_POLL_MS = 5_000;
/** Each search for a replacement downloads the controller's files. */
const REPLACEMENT_POLL_MS = 10_000;

/**
 * Waits until a cluster has met the target for `wellForMs`. Prints its progress to stderr, and returns the exit
 * code.
 */
export async function waitFor(options: WaitOptions, context: CliContext): Promise<number> {
  const { name, target, timeoutMs, wellForMs = 0 } = options;
  const { result, file, wasHealthy } = await pollTarget(options, context);
  const report = (text: string): void => printTimed(target.only?.stack ?? name, text, context);
  if (result.kind === 'done') {
    report(wellForMs === 0 ? `is ${target.for}` : `stayed ${target.for} for ${describeDuration(wellForMs)}`);
    if (file?.status.apartFromWindow && target.for === 'Deployed' && !target.only)
      report(describeScheduled(file.status.holds));
    return EXIT.success;
  }
  if (result.kind === 'failed') {
    const outcome = wasHealthy ? `did not stay ${target.for}` : `will not be ${target.for} without intervention`;
    const [reason, ...more] = describeFailure(result, file);
    report(`${outcome}: ${reason}`);
    for (const line of more) printStderr(context, `  ${printable(line)}`);
  } else if (!context.signal.aborted)
    report(`not ${target.for} after ${describeDuration(timeoutMs)}: ${result.reason}`);
  return EXIT.failure;
}

/** For a failed stack: its cause first, and then each fact and each next step in a line of its own. */
function describeFailure({ reason, stack: name }: Extract<WaitResult, { kind: 'failed' }>, file: StatusFile | null) {
  const stack = file?.status.stacks?.find((one) => one.name === name);
  if (!file || !stack?.cause || !['Failed', 'RolledBack', 'Held'].includes(stack.state)) return [reason];
  const { cause, details = [], nextSteps = [] } = stack;
  return [
    `stack ${name}: ${withFirstCause(file.status, { ...stack, because: cause })}`,
    ...details.map((detail) => `Note: ${detail}`),
    ...nextSteps.map(({ text }, index) => `${index === 0 ? 'Next: ' : '      '}${text}`),
  ];
}

export const printTimed = (subject: string, text: string, context: CliContext): void =>
  printStderr(context, `${timeOfDay(context.clock.now())} ${subject}  ${printable(text)}`);

/** Like `waitFor`, for a caller that reports the outcome itself. */
export async function pollTarget(
  { name, target: first, statusDir, timeoutMs, wellForMs = 0, quietMs = 0, findReplacement, nextSpecHash }: WaitOptions,
  context: CliContext,
): Promise<WaitOutcome> {
  const { clock, signal } = context;
  const { showProgress } = context.stderr;
  let target = first;
  let remainingMs = timeoutMs;
  let stability = INITIAL_STABILITY;
  const shouldPrint = quietMs > 0 ? createProgressFilter(quietMs) : createProgressFilter(BRIEF_STEP_MS, true);
  const startedAt = clock.monotonic();
  let askedAt = startedAt;
  for (let polls = 0; ; polls++) {
    const file = await readStatus(statusDir, name);
    if (file && nextSpecHash) target = await withNextSpec(target, file, nextSpecHash);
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
    }
    const outcome = { result, file, wasHealthy: stability.wasHealthy };
    if (result.kind !== 'waiting') return outcome;
    const isHealthy = stability.healthySince !== null;
    const goal = isHealthy ? ` for the next ${describeDuration(wellForMs)}` : '';
    const progress = `${file ? labelOf(file.status, result.reason, target) : 'waiting'}  ${result.reason}${goal}`;
    if (showProgress) showProgress(`${Math.floor((polledAt - startedAt) / 1_000)} s  ${progress}`);
    else if (shouldPrint(progress, polledAt) || (quietMs > 0 && signal.aborted))
      printTimed(target.only?.stack ?? name, progress, context);
    if (polls === 0) await warnIfNoController(statusDir, context);
    if (signal.aborted) return outcome;
    if (!isHealthy && remainingMs <= 0) {
      if (result.isUnseen)
        printStderr(
          context,
          `A controller on another machine gets your files only when you send them: commit and push them if it follows git, and run ${SKEP.push(name)} for all others.`,
        );
      return outcome;
    }
    const pollMs = stability.wasHealthy ? STABLE_POLL_MS : POLL_MS;
    const sleepMs = Math.min(pollMs, isHealthy ? wellForMs : remainingMs);
    await clock.sleep(sleepMs, signal).catch(() => {}); // if interrupted, poll once more
    if (polledAt - startedAt < EAGER_FETCH_MS) await context.mirror?.refresh();
    if (!isHealthy) remainingMs -= clock.monotonic() - polledAt;
  }
}

async function withNextSpec(
  target: WaitTarget,
  file: StatusFile,
  nextSpecHash: NonNullable<WaitOptions['nextSpecHash']>,
): Promise<WaitTarget> {
  const { specHash, observedSpecHash } = file.status;
  if (!specHash || [null, specHash, observedSpecHash].includes(target.specHash)) return target;
  return { ...target, specHash: (await nextSpecHash(specHash)) ?? target.specHash };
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
function labelOf(status: ClusterStatus, reason: string, { only, stacks }: WaitTarget): string {
  if (only) {
    // With another hash, the state is that of the previous version. A healthy stack waits for its routes and checks.
    const { state } = status.stacks?.find(({ name, hash }) => name === only.stack && hash === stacks?.[name]) ?? {};
    return state === undefined || state === 'Healthy' ? 'Waiting' : state;
  }
  const { label } = headlineOf(status);
  const { subject } = headlineProblemOf(status) ?? {};
  return subject?.kind === 'Service' && !reason.includes(subject.name) ? `${label} (${subject.name})` : label;
}
