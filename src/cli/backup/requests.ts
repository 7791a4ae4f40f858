import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import { formatUtcTime } from '../../model/iso-time.ts';
import type { Paths } from '../../model/paths.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { IntentRequest } from '../../operations/dialog.ts';
import { printable } from '../../report/printable.ts';
import { awaitedStackOf, type BackupRequest, isActive } from '../../report/service-backup.ts';
import { startControllerAdvice } from '../../report/start-controller.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import { timeOfDay } from '../../report/time.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { assertClusterKnown, queueIntent } from '../intents/submit-intent.ts';
import { CONTROLLER_GRACE_MS, followStatus } from '../wait/follow-status.ts';
import type { WaitFlags } from './wait-flags.ts';

/** Submits backup and restore requests to the controller, and follows them in `status.backupRequests`. */

export type DataIntentRequest = Omit<IntentRequest, 'reason' | 'until'> & {
  readonly kind: 'save' | 'restore';
  readonly service: string;
};

/** How long `--no-wait` waits for the status to list the request, so that a following `skep wait` sees it. */
const ACKNOWLEDGE_MS = 30_000;
/** The planner drops a request without a deadline that has not started after this long. */
const QUEUE_LIMIT_MS = 86_400_000;

/**
 * Returns the status of a cluster with backups. Refuses, before anything is queued, to wait without a controller.
 * @param needsBackups false if the request also applies to a service that is not backed up
 */
export async function statusForRequest(
  name: string,
  { wait }: WaitFlags,
  paths: Paths,
  context: CliContext,
  needsBackups = true,
): Promise<StatusFile> {
  await assertClusterKnown(name, paths);
  if (wait && !(await hasController(paths, context)))
    throw new CliError(
      `No controller is running, so the request was not queued. ${startControllerAdvice(await readController(paths.status))}`,
    );
  const file = await readStatus(paths.status, name);
  if (file && !needsBackups) return file;
  const awaited = file && !file.status.backups ? awaitedStackOf(file.status) : null;
  if (awaited !== null) throw badInput(`${name} has no service to back up or restore yet: ${awaited}`);
  if (!file?.status.backups)
    throw badInput(
      `${name} backs up no services: it has no spec.backups, or the controller has not seen any service with data yet`,
    );
  return file;
}

/** Queues the requests and reports their outcomes. Returns the exit code: 0 only if all of them succeeded. */
export async function submitRequests(
  name: string,
  requests: readonly DataIntentRequest[],
  { wait, timeout }: WaitFlags,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { clock } = context;
  const until = timeout === undefined ? null : clock.now() + timeout;
  const expiry = formatUtcTime(until ?? clock.now() + QUEUE_LIMIT_MS);
  const pending = new Map<string, TrackedRequest>();
  for (const dataRequest of requests) {
    const id = await queueIntent(name, { ...dataRequest, reason: null, until }, paths, context);
    pending.set(id, { description: describeRequest(dataRequest), request: null, progress: '' });
  }
  const detach = (reason: string, queued = `stays queued, and expires if it has not started by ${expiry}`): number => {
    printStderr(context, reason);
    for (const { description, request } of pending.values())
      printStderr(
        context,
        `The ${description} ${request?.state === 'Running' ? 'has started and is not canceled' : queued}.`,
      );
    printStderr(context, `To follow the progress, run: ${SKEP.status(name)}`);
    return EXIT.failure;
  };
  let hasFailed = false;
  const limits = wait
    ? { timeoutMs: timeout, graceMs: CONTROLLER_GRACE_MS }
    : { timeoutMs: ACKNOWLEDGE_MS, graceMs: 0 };
  const { end } = await followStatus({ cluster: name, statusDir: paths.status, ...limits }, context, (file) => {
    for (const [id, tracked] of pending) {
      const outcome = follow(tracked, id, file, context);
      if (outcome !== null) pending.delete(id);
      hasFailed ||= outcome === 'Failed';
    }
    return [...pending.values()].every(({ request }) => !wait && request !== null) || undefined;
  });
  if (end === 'interrupted') return detach('Interrupted. Only this command has stopped.');
  if (end === 'noController')
    return detach(
      `No controller is running, so nothing proceeds. ${startControllerAdvice(await readController(paths.status))}`,
    );
  if (end === 'timeout' && wait)
    return detach(`Timed out after ${describeDuration(timeout ?? 0)}.`, 'was not seen to start, and has now expired');
  for (const { description } of pending.values())
    print(context, `${name}: ${description} requested. To follow the progress, run: ${SKEP.status(name)}`);
  return hasFailed ? EXIT.failure : EXIT.success;
}

interface TrackedRequest {
  /** For example `restore of shop_db`. */
  readonly description: string;
  /** The last observed state. Null until the status lists the request. */
  request: BackupRequest | null;
  /** The last progress line that was printed. */
  progress: string;
}

/** Prints new progress of one request. Returns its outcome, or null if it has not finished. */
function follow(
  tracked: TrackedRequest,
  id: string,
  file: StatusFile | null,
  context: CliContext,
): 'Succeeded' | 'Failed' | null {
  if (file === null) return null;
  const { metadata, status } = file;
  const { description } = tracked;
  const request = status.backupRequests?.find((candidate) => candidate.id === id) ?? tracked.request;
  tracked.request = request;
  if (request?.state === 'Succeeded') {
    print(context, printable(`${metadata.name}: ${description} succeeded: ${request.message}`));
    return 'Succeeded';
  }
  const isDeleted = status.phase === 'Deleted' || status.phase === 'Deleting';
  if (isDeleted || (request && !isActive(request))) {
    const reason = request?.state === 'Failed' ? request.message : 'the cluster is deleted or being deleted';
    printStderr(context, printable(`${metadata.name}: ${description} failed: ${reason}`));
    return 'Failed';
  }
  // The summary of a hold lists all its next steps, and this request may be one of them.
  const cause = (status.phase === 'Held' && status.holds[0]?.why) || status.because;
  const state = status.phase === 'Ready' ? '' : ` (${metadata.name} is ${status.phase}: ${cause})`;
  const progress = request ? `${request.state}: ${request.message}` : `waiting for the controller${state}`;
  if (progress !== tracked.progress)
    printStderr(context, `${timeOfDay(context.clock.now())} ${printable(`${description}  ${progress}`)}`);
  tracked.progress = progress;
  return null;
}

function describeRequest({ kind, service, snapshot, empty, to }: DataIntentRequest): string {
  if (kind === 'save') return `backup of ${service}`;
  if (empty) return `empty start of ${service}`;
  if (snapshot) return `restore of ${service}`;
  return to ? `return of ${service} to ${to}` : `undo of the restore of ${service}`;
}

const hasController = async ({ status }: Paths, { clock }: CliContext): Promise<boolean> =>
  isAlive(await readController(status), clock.now());
