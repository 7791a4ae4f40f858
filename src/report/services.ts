import { shortCommit } from '../model/image-names.ts';
import { normalizeImage, withoutDigest } from '../model/image-reference.ts';
import { isSameJson } from '../model/same-json.ts';
import { formatMemory } from '../model/service/diagnosis.ts';
import { SERVICE_HEALTHS, type ServiceHealth, serviceHealthOf } from '../model/service/health.ts';
import type { TaskDetail, UpdateState } from '../model/service/inspection.ts';
import type { ServiceChange, ServiceStatus } from '../model/status/service-status.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import type { Tone } from './paint.ts';

/** One line of the list of services, in the terminal and in the web UI. */
export interface ServiceRow {
  readonly name: string;
  readonly stack: string | null;
  readonly health: ServiceHealth;
  /** True: it is a one-shot job that has completed. */
  readonly isCompleted?: true;
  readonly running: number;
  /** Null for one task per node, and for a missing service. */
  readonly desired: number | null;
  /** The image that its tasks run, or a list during an update. */
  readonly image: string | null;
  /** Null if skep does not manage the service's stack. */
  readonly declaredImage: string | null;
  readonly change: ServiceChange | null;
  readonly cause: NonNullable<ServiceStatus['cause']> | null;
}

/** The running and the declared services of a status file, worst first and then by name. */
export function serviceRowsOf(status: ClusterStatus): readonly ServiceRow[] {
  const { services = [], stacks = [], staleSince } = status;
  const declared = new Map(
    stacks.flatMap((stack) => (stack.services ?? []).map((service) => [service.name, { ...service, stack }] as const)),
  );
  const live = services.map((service): ServiceRow => {
    const { name, stack = null, running, cause = null } = service;
    const image = service.runningImages?.join(', ') ?? service.image ?? null;
    const { image: declaredImage = null, change = null } = declared.get(name) ?? {};
    const health = serviceHealthOf(service, status);
    const result = health === 'Job' && service.isCompleted && { isCompleted: service.isCompleted };
    return { name, stack, health, ...result, running, desired: service.declared, image, declaredImage, change, cause };
  });
  const names = new Set(services.map(({ name }) => name));
  const missing = [...declared.values()]
    .filter(({ name }) => !names.has(name))
    .map(({ name, stack, image = null, change = null }): ServiceRow => {
      const isExpected = stack.state === 'Deploying' || stack.state === 'Waiting';
      const health = staleSince ? 'Unknown' : isExpected ? 'Updating' : 'Missing';
      const empty = { running: 0, desired: null, image: null, cause: null };
      return { name, stack: stack.name, health, declaredImage: image, change, ...empty };
    });
  const rank = ({ health }: ServiceRow): number =>
    Math.min(SERVICE_HEALTHS.indexOf(health), SERVICE_HEALTHS.indexOf('Healthy'));
  return [...live, ...missing].sort(
    (a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, 'en', { numeric: true }),
  );
}

/** The status and the task count of a row. */
export function serviceCellsOf({ health, isCompleted, running, desired }: ServiceRow) {
  if (isCompleted) return { ...SERVICE_STYLE.Healthy, label: 'Completed', tasks: '-' };
  const tasks = desired === null || health === 'Job' ? String(running) : `${running}/${desired}`;
  return { ...SERVICE_STYLE[health], label: health, tasks };
}

export const SERVICE_STYLE: Readonly<Record<ServiceHealth, { readonly sign: string; readonly tone: Tone }>> = {
  Missing: { sign: '✗', tone: 'bad' },
  Down: { sign: '✗', tone: 'bad' },
  Degraded: { sign: '!', tone: 'warn' },
  Failing: { sign: '!', tone: 'warn' },
  Unknown: { sign: '?', tone: 'warn' },
  Updating: { sign: '◐', tone: 'busy' },
  Healthy: { sign: '✓', tone: 'good' },
  Job: { sign: '·', tone: 'dim' },
  Stopped: { sign: '·', tone: 'dim' },
};

export const UPDATE_NOTES: Partial<Record<UpdateState, string>> = {
  paused: 'Docker paused its update',
  'rolling-back': 'Docker is rolling its update back',
  'rolled-back': 'Docker rolled its update back',
};

/** Docker reports the image without its digest. */
export const isSameImage = (running: string, declared: string): boolean =>
  isSameJson(normalizeImage(running), normalizeImage(withoutDigest(declared)));

/** Docker's error, preceded by what only the node knows. Empty if the task has no error. */
export function describeTaskError({ error, oomKilled, unhealthy, memoryLimitBytes }: TaskDetail): string {
  const limit = memoryLimitBytes === null ? '' : ` (limit ${formatMemory(memoryLimitBytes)})`;
  return [oomKilled && `out of memory${limit}`, unhealthy && 'health check failed', error].filter(Boolean).join('; ');
}

/** E.g. `3f2a9c1d by Ada: Raise the cache size`. */
export function describeCommit({ commit, author, subject, isDirty }: ServiceChange): string {
  if (commit === null) return 'not from a commit';
  return `${shortCommit({ commit, isDirty })}${author ? ` by ${author}` : ''}${subject ? `: ${subject}` : ''}`;
}
