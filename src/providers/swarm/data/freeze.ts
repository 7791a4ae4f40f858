import type { Engine } from '../../../docker/engine.ts';
import { removeVolume } from '../../../docker/label-volume.ts';
import { isSystemPath } from '../../../model/data/admission.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { asLines, type ContainerMount, type JobContext, type ScriptJob } from './job.ts';
import { inspectVolume } from './journal.ts';
import { startScript, stopAndRemove } from './script-container.ts';
import { usersOf } from './sources.ts';

/** The backup method `freeze`: see programs/data/backup-frozen.sh. */

/** The name of the watchdog container, and of the volume that it shares with the data container. */
const WATCHDOG = 'skep-data-thaw';
const MAX_PAUSE_SECONDS = 30;
/** restic needs about this long to open a repository and save a small change. */
const MIN_PAUSE_SECONDS = 3;
/** Docker's defaults. */
const HEALTH_DEFAULTS = { intervalSeconds: 30, retries: 3 };

const MOUNTS: readonly ContainerMount[] = [
  { Type: 'bind', Source: '/sys/fs/cgroup', Target: '/cgroups' },
  {
    Type: 'volume',
    Source: WATCHDOG,
    Target: '/freeze',
    VolumeOptions: { Labels: { [LABEL.kind]: 'data', [LABEL.data]: 'discard' } },
  },
];

interface Healthcheck {
  readonly Test?: readonly string[] | null;
  /** In nanoseconds. */
  readonly Interval?: number;
  readonly Retries?: number;
}

/**
 * The longest pause after which a container is still healthy. Health checks fail while it is paused, and swarm replaces
 * a task after `Retries` consecutive failures.
 */
export function longestPauseSeconds(check: Healthcheck | null | undefined): number {
  if (!check?.Test?.length || check.Test[0] === 'NONE') return MAX_PAUSE_SECONDS;
  const interval = check.Interval ? check.Interval / 1e9 : HEALTH_DEFAULTS.intervalSeconds;
  const untilUnhealthy = ((check.Retries || HEALTH_DEFAULTS.retries) - 1) * interval;
  return Math.min(MAX_PAUSE_SECONDS, Math.floor(untilUnhealthy) - 1);
}

/** Starts the watchdog. `mounts` are those of the service's task, below /data. */
export async function frozenBackupJob(
  mounts: readonly ContainerMount[],
  tags: string,
  context: JobContext,
): Promise<ScriptJob> {
  const { engine, signal } = context;
  const users = await usersOf(
    engine,
    mounts.flatMap(({ Source }) => Source ?? []),
    signal,
  );
  if (users.length === 0) throw new Error(`the task of ${context.service} stopped before it could be paused`);
  const writers = users.filter(({ isWriter }) => isWriter);
  let seconds = MAX_PAUSE_SECONDS;
  for (const { id, name, service } of writers) {
    const { Config } = await engine.call<{ Config: { Healthcheck?: Healthcheck | null } }>(
      { method: 'GET', path: `/containers/${id}/json` },
      signal,
    );
    seconds = Math.min(seconds, longestPauseSeconds(Config.Healthcheck));
    if (seconds < MIN_PAUSE_SECONDS)
      throw new Error(
        `pausing ${service ?? name} would make its health check fail. Raise the check's retries or interval so that (retries - 1) × interval is at least ${MIN_PAUSE_SECONDS + 1}s, or use skep.backup: stop`,
      );
  }
  const remedy = seconds < MAX_PAUSE_SECONDS ? "Raise the retries of the service's health check, or use" : 'Use';
  const variables = { SKEP_CGROUPS: '/cgroups', SKEP_FREEZE: '/freeze', SKEP_PAUSE_SECONDS: String(seconds) };
  const hostConfig = { CgroupnsMode: 'host', UsernsMode: 'host' };
  await startScript(
    context,
    WATCHDOG,
    {},
    { script: 'thaw.sh', isOffline: true, mounts: MOUNTS, variables, hostConfig },
  );
  // The script updates the ctime of files that restic must read again, except in the node's own directories.
  const data = mounts.map((mount) => ({ ...mount, ReadOnly: isSystemPath(mount.Source ?? '') }));
  return {
    script: 'backup-frozen.sh',
    mounts: [...MOUNTS, ...data],
    hostConfig,
    variables: {
      ...variables,
      SKEP_KEEP_PRIORITY: '1',
      SKEP_TAGS: tags,
      SKEP_WRITABLE: asLines(data.filter(({ ReadOnly }) => !ReadOnly).map(({ Target }) => Target)),
      SKEP_CONTAINERS: asLines(writers.map(({ id }) => id)),
      SKEP_TOO_SLOW: `the latest changes could not be copied within a pause of ${seconds}s, so the service was resumed without a backup. The repository is slow, or the changed files are large. ${remedy} skep.backup: stop`,
    },
  };
}

/** Stops the watchdog gracefully, so that it resumes whatever is still paused. */
export async function removeWatchdog(engine: Engine, signal: AbortSignal): Promise<void> {
  if (!(await inspectVolume(engine, WATCHDOG, signal))) return;
  await stopAndRemove(engine, WATCHDOG, signal);
  await removeVolume(engine, WATCHDOG, signal);
}
