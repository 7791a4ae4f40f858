import { SKEP } from '../../../../model/commands.ts';
import { type BackupsRecord, lastGoodOf } from '../../../../model/data/backups.ts';
import { commandStep, diagnosed } from '../../../../model/diagnosis.ts';
import { isAwaitingRestore } from '../../../../model/policy/pinned-node.ts';
import type { JobBackup, StackRecord } from '../../../../model/stack-record.ts';
import { describePhase } from '../../backups/outcome.ts';
import { isMoveInProgress } from '../../moves/moves.ts';
import { emptyRecord } from '../deployment/progress.ts';
import { REQUEUE_MS, retryRequestedAt, type StackPlan, type StackSituation } from '../stack-plan.ts';

/** A job with `skep.backup-first` is submitted only after a backup of that service. The backup planner reads the request. */

/** A backup that ended longer ago is repeated, whether it failed or the job could not be submitted since. */
const MAX_AGE_MS = 10 * 60_000;
const RECHECK_MS = 1_000;

/**
 * Returns `plan` once every backup that its jobs need has succeeded. Until then, returns a plan that requests the first
 * missing backup, waits for it, or reports its failure.
 */
export function withBackupFirst(stack: StackSituation, previous: StackRecord | undefined, plan: StackPlan): StackPlan {
  const { observed, desired, situation } = stack;
  const submitted = (plan.steps ?? []).flatMap((step) => (step.kind === 'deploy' ? step.services : []));
  const jobs = desired.services.flatMap(({ name, backupFirst: service }) =>
    service && submitted.includes(name) && hasData(service, stack, previous) ? { name, service } : [],
  );
  if (jobs.length === 0) return plan;
  if (situation.facts.isForecast) {
    const services = [...new Set(jobs.map(({ service }) => service))].join(', ');
    return {
      ...plan,
      steps: (plan.steps ?? []).map((step) => ({ ...step, why: `${step.why}; after a backup of ${services}` })),
    };
  }
  const jobBackups = { ...previous?.jobBackups };
  for (const { name, service } of jobs) {
    const known = jobBackups[service];
    // A request for the same stack files stands while it runs, and then until it expires or an operator retries.
    const isRequestCurrent =
      known?.hash === desired.hash &&
      (known.endedAt === undefined ||
        (situation.now - known.endedAt < MAX_AGE_MS && retryRequestedAt(stack) <= known.endedAt));
    const backup: JobBackup = isRequestCurrent
      ? known
      : { id: `${situation.record.revision}-before-${service}`, hash: desired.hash, at: situation.now };
    if (backup.snapshot) continue;
    jobBackups[service] = backup;
    const nextRecord = { ...(previous ?? emptyRecord(situation)), jobBackups };
    if (backup.endedAt === undefined)
      return {
        state: 'Deploying',
        cause: describeWait(name, service, backup, situation.record.backups),
        recheckMs: isRequestCurrent ? RECHECK_MS : REQUEUE_MS,
        nextRecord,
      };
    const cause = `job ${name} has not run, because it needs a backup of ${service} first: ${backup.problem}`;
    const retry = SKEP.retry(situation.record.cluster, `stack/${observed.name}`);
    return {
      state: 'Failed',
      ...diagnosed(cause, commandStep('skep repeats the backup in ten minutes, or after ', retry)),
      isRetryable: true,
      recheckMs: backup.endedAt + MAX_AGE_MS - situation.now,
      nextRecord,
    };
  }
  return plan;
}

/** A cluster runs one operation or move at a time, so the job's backup may not have started. */
function describeWait(job: string, service: string, { id }: JobBackup, backups: BackupsRecord | undefined): string {
  const { operation, move } = backups ?? {};
  const queued = `job ${job} needs a backup of ${service} first, which starts when skep has finished`;
  if (operation && operation.request?.id !== id) return `${queued} ${describePhase(operation)}`;
  if (!operation && move && isMoveInProgress(move)) return `${queued} moving ${move.service}`;
  return `backing up ${service} before job ${job}`;
}

/**
 * Whether the service has data to back up before a job. False for a service that does not exist yet, that waits for a
 * restore, or that the stack's first deployment created.
 */
function hasData(name: string, { desired, liveServices }: StackSituation, record: StackRecord | undefined): boolean {
  const service = liveServices.find((candidate) => candidate.name === name);
  const { deployment, releases } = record ?? {};
  const isNew = !releases?.length && deployment?.hash === desired.hash && deployment.services[name]?.isNew;
  return service !== undefined && !isAwaitingRestore(service) && !isNew;
}

/**
 * Copies the results of the backups that jobs have requested into the stack's record, because the backup planner
 * retains them only for a while. A later successful backup of the service replaces a failed one.
 */
export function withBackupResults({ situation }: StackSituation, record: StackRecord): StackRecord {
  if (!record.jobBackups) return record;
  const { results = [], services = {} } = situation.record.backups ?? {};
  const backups = Object.entries(record.jobBackups).map(([service, backup]): [string, JobBackup] => {
    const entry = services[service];
    const good = entry && lastGoodOf(entry);
    // An operator has corrected the cause, and taken the backup.
    if (backup.problem !== undefined && good && good.at > (backup.endedAt ?? 0)) {
      const { problem: _, ...rest } = backup;
      return [service, { ...rest, endedAt: situation.now, snapshot: { id: good.id, at: good.at } }];
    }
    const result = backup.endedAt === undefined ? results.find(({ id }) => id === backup.id) : undefined;
    if (!result) return [service, backup];
    // A much smaller backup is complete too, and has its own alert. An earlier migration may have dropped tables.
    const taken = result.hasSucceeded ? good : entry?.shrunk && entry.shrunk.at >= backup.at && entry.shrunk;
    const outcome = taken ? { snapshot: { id: taken.id, at: taken.at } } : { problem: result.message };
    return [service, { ...backup, endedAt: result.endedAt, ...outcome }];
  });
  return { ...record, jobBackups: Object.fromEntries(backups) };
}
