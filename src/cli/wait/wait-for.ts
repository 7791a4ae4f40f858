import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import { headlineOf } from '../../report/headline.ts';
import { printable } from '../../report/printable.ts';
import { isAlive, readController, readFleet, readStatus } from '../../report/status-files.ts';
import { dayAndTime, timeOfDay } from '../../report/time.ts';
import { say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { EXIT, Refusal } from '../exit.ts';
import { expectComplete } from '../files/complete-fleet.ts';
import { evaluateStability, INITIAL_STABILITY } from './evaluate-stability.ts';
import { evaluateWait, type WaitResult, type WaitTarget } from './evaluate-wait.ts';

export interface WaitOptions {
  readonly name: string;
  readonly target: WaitTarget;
  readonly statusDir: string;
  /** The timeout. Time during which the cluster is healthy does not count. */
  readonly timeoutMs: number;
  /** How long the target must then hold. If undefined, one observation is enough. */
  readonly wellForMs?: number;
}

/** Status files change at most a few times a second. */
const POLL_MS = 250;
/** Used once the target has been met, since it may have to hold for a day. */
const STABLE_POLL_MS = 5_000;

/**
 * Waits until a cluster has met the target for `wellForMs`. Prints one line per change to stderr, and returns the exit
 * code.
 */
export async function waitFor(
  { name, target, statusDir, timeoutMs, wellForMs = 0 }: WaitOptions,
  context: CliContext,
): Promise<number> {
  const { clock, signal } = context;
  let leftMs = timeoutMs;
  let stay = INITIAL_STABILITY;
  let last = '';
  const tell = (text: string): void => {
    const line = `${name}  ${printable(text)}`;
    if (line !== last) say(context, `${timeOfDay(clock.now())} ${line}`);
    last = line;
  };
  for (let looks = 0; ; looks++) {
    const file = await readStatus(statusDir, name);
    const began = clock.monotonic();
    let judgement: WaitResult;
    if (wellForMs === 0) judgement = evaluateWait(file, target);
    else {
      const isKept = isAlive(await readController(statusDir), clock.now());
      ({ stay, judgement } = evaluateStability(stay, { file, isKept, monotonic: began }, target, wellForMs));
    }
    if (judgement.kind === 'done') {
      await (file === null ? expectAbsent(name, statusDir) : warnIfOutdated(statusDir, context));
      return EXIT.asWanted;
    }
    if (judgement.kind === 'failed') {
      const what = stay.wasWell ? `did not stay ${target.for}` : `will not be ${target.for} without intervention`;
      tell(`${what}: ${judgement.because}`);
      return EXIT.trouble;
    }
    const isWell = stay.wellSince !== null;
    const goal = isWell ? ` for the next ${describeDuration(wellForMs)}` : '';
    tell(`${file ? headlineOf(file.status).label : 'waiting'}  ${judgement.because}${goal}`);
    if (looks === 0) await warnIfNoController(statusDir, context);
    if (signal.aborted) return EXIT.trouble;
    if (!isWell && leftMs <= 0) {
      tell(`not ${target.for} after ${describeDuration(timeoutMs)}: ${judgement.because}`);
      return EXIT.trouble;
    }
    const pollMs = stay.wasWell ? STABLE_POLL_MS : POLL_MS;
    const restMs = Math.min(pollMs, isWell ? wellForMs : leftMs);
    await clock.sleep(restMs, signal).catch(() => {}); // if interrupted, poll once more
    if (!isWell) leftMs -= clock.monotonic() - began;
  }
}

/** A missing status means that the cluster is deleted only if a controller has written to this directory, and the directory is readable. */
async function expectAbsent(name: string, statusDir: string): Promise<void> {
  const fleet = await readFleet(statusDir);
  expectComplete(fleet, statusDir);
  if (fleet.controller === null && fleet.clusters.length === 0)
    throw new Refusal(
      `Cannot verify that ${name} is deleted: no controller has written to ${statusDir}. Check --status.`,
    );
}

async function warnIfOutdated(statusDir: string, context: CliContext): Promise<void> {
  const controller = await readController(statusDir);
  if (controller === null || isAlive(controller, context.clock.now())) return;
  say(
    context,
    `No controller is running. This result is the state as of ${dayAndTime(Date.parse(controller.beatAt))}.`,
  );
}

/** Warns if no controller is running. Commands still edit files and queue intents, but nothing acts on them yet. */
export async function warnIfNoController(statusDir: string, context: CliContext): Promise<void> {
  if (isAlive(await readController(statusDir), context.clock.now())) return;
  say(context, `No controller is running here, so nothing happens yet. Start one: ${SKEP.run()}`);
}
