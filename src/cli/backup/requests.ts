import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import type { Paths } from '../../model/paths.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { printable } from '../../report/printable.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import { timeOfDay } from '../../report/time.ts';
import { print, say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { badInput, EXIT, Refusal } from '../exit.ts';
import { expectKnown, type IntentRequest, queueIntent } from '../intents/submit-intent.ts';
import { type BackupRequest, isActive } from './service-backup.ts';
import type { WaitFlags } from './wait-flags.ts';

/** Submits backup and restore requests to the controller, and follows them in `status.backupRequests`. */

export type DataRequest = Omit<IntentRequest, 'reason' | 'until'> & {
  readonly kind: 'save' | 'restore';
  readonly service: string;
};

const POLL_MS = 250;
/** How long the controller may be down before the command fails: enough for a restart or a failover. */
const CONTROLLER_GRACE_MS = 20_000;
/** How long `--no-wait` waits for the status to list the request, so that a following `skep wait` sees it. */
const ACKNOWLEDGE_MS = 30_000;
/** The planner drops a request without a deadline that has not started after this long. */
const QUEUE_LIMIT_MS = 86_400_000;

/** Returns the status of a cluster with backups. Refuses, before anything is queued, to wait without a controller. */
export async function statusForRequest(
  name: string,
  { wait }: WaitFlags,
  paths: Paths,
  context: CliContext,
): Promise<StatusFile> {
  await expectKnown(name, paths);
  if (wait && !(await hasController(paths, context)))
    throw new Refusal(`No controller is running, so the request was not queued. Start one: ${SKEP.run()}`);
  const file = await readStatus(paths.status, name);
  if (!file?.status.backups)
    throw badInput(
      `${name} backs up no services: it has no spec.backups, or the controller has not seen any service with data yet`,
    );
  return file;
}

/** Queues the requests and reports their outcomes. Returns the exit code: 0 only if all of them succeeded. */
export async function submitRequests(
  name: string,
  asks: readonly DataRequest[],
  { wait, timeout }: WaitFlags,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { clock, signal } = context;
  const until = timeout === undefined ? null : clock.now() + timeout;
  const expiry = formatUtcTime(until ?? clock.now() + QUEUE_LIMIT_MS);
  const deadline = clock.monotonic() + (wait ? (timeout ?? Number.POSITIVE_INFINITY) : ACKNOWLEDGE_MS);
  const open = new Map<string, TrackedRequest>();
  for (const ask of asks) {
    const id = await queueIntent(name, { ...ask, reason: null, until }, paths, context);
    open.set(id, { what: describeRequest(ask), request: null, progress: '' });
  }
  const detach = (why: string, queued = `stays queued, and expires if it has not started by ${expiry}`): number => {
    say(context, why);
    for (const { what, request } of open.values())
      say(context, `The ${what} ${request?.state === 'Running' ? 'has started and is not canceled' : queued}.`);
    say(context, `To follow the progress, run: ${SKEP.status(name)}`);
    return EXIT.trouble;
  };
  let hasFailed = false;
  let controllerSeenAt = wait ? clock.monotonic() : Number.NEGATIVE_INFINITY;
  for (;;) {
    const file = await readStatus(paths.status, name);
    for (const [id, followed] of open) {
      const outcome = follow(followed, id, file, context);
      if (outcome !== null) open.delete(id);
      hasFailed ||= outcome === 'Failed';
    }
    if (open.size === 0) return hasFailed ? EXIT.trouble : EXIT.asWanted;
    if (signal.aborted) return detach('Interrupted. Only this command has stopped.');
    if (await hasController(paths, context)) controllerSeenAt = clock.monotonic();
    else if (clock.monotonic() - controllerSeenAt >= CONTROLLER_GRACE_MS)
      return detach(`No controller is running, so nothing proceeds. Start one: ${SKEP.run()}`);
    const isLate = clock.monotonic() >= deadline;
    if (!wait && (isLate || [...open.values()].every(({ request }) => request !== null))) {
      for (const { what } of open.values())
        print(context, `${name}: ${what} requested. To follow the progress, run: ${SKEP.status(name)}`);
      return hasFailed ? EXIT.trouble : EXIT.asWanted;
    }
    if (isLate)
      return detach(`Timed out after ${describeDuration(timeout ?? 0)}.`, 'was not seen to start, and has now expired');
    await clock.sleep(POLL_MS, signal).catch(() => {}); // Interrupted: read the status once more.
  }
}

interface TrackedRequest {
  /** For example `restore of shop_db`. */
  readonly what: string;
  /** The last observed state. Null until the status lists the request. */
  request: BackupRequest | null;
  /** The last progress line that was printed. */
  progress: string;
}

/** Prints new progress of one request. Returns its outcome, or null if it has not finished. */
function follow(
  followed: TrackedRequest,
  id: string,
  file: StatusFile | null,
  context: CliContext,
): 'Succeeded' | 'Failed' | null {
  if (file === null) return null;
  const { metadata, status } = file;
  const { what } = followed;
  const request = status.backupRequests?.find((one) => one.id === id) ?? followed.request;
  followed.request = request;
  if (request?.state === 'Succeeded') {
    print(context, printable(`${metadata.name}: ${what} succeeded: ${request.message}`));
    return 'Succeeded';
  }
  const isGone = status.phase === 'Deleted' || status.phase === 'Deleting';
  if (isGone || (request && !isActive(request))) {
    const why = request?.state === 'Failed' ? request.message : 'the cluster is deleted or being deleted';
    say(context, printable(`${metadata.name}: ${what} failed: ${why}`));
    return 'Failed';
  }
  const state = status.phase === 'Ready' ? '' : ` (${metadata.name} is ${status.phase}: ${status.because})`;
  const progress = request ? `${request.state}: ${request.message}` : `waiting for the controller${state}`;
  if (progress !== followed.progress)
    say(context, `${timeOfDay(context.clock.now())} ${printable(`${what}  ${progress}`)}`);
  followed.progress = progress;
  return null;
}

function describeRequest({ kind, service, snapshot, empty }: DataRequest): string {
  if (kind === 'save') return `backup of ${service}`;
  if (empty) return `empty start of ${service}`;
  return snapshot ? `restore of ${service}` : `undo of the restore of ${service}`;
}

const hasController = async ({ status }: Paths, { clock }: CliContext): Promise<boolean> =>
  isAlive(await readController(status), clock.now());
