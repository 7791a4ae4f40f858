import { describeError } from '../../base/events.ts';
import { withTimeout } from '../../base/limit.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import type { TaskDetail, TaskUsage } from '../../model/service/inspection.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { ServiceAccess } from '../../operations/services/access.ts';
import {
  lastKnownDetails,
  readServiceDetails,
  readUsage,
  type ServiceDetails,
  serviceNamesOf,
} from '../../operations/services/details.ts';
import { type FailureOutput, readFailureOutput } from '../../operations/services/logs.ts';
import { readStatus } from '../../report/status-files.ts';
import { CLUSTER_NAME } from '../api-schema.ts';
import type { WebDependencies } from '../dependencies.ts';
import { createRecentValues, type ReadOptions } from './recent-values.ts';
import { createRestarts, type ServiceRestarts } from './restarts.ts';

/** A service that a cluster's status lists. */
export interface KnownService {
  /** Unique among all clusters. */
  readonly key: string;
  readonly name: string;
  readonly file: StatusFile;
  /** A failure says why the swarm cannot be queried. */
  readonly access: Result<ServiceAccess, string>;
}

export type UsageByTask = Readonly<Record<string, TaskUsage>>;

/** The services of all clusters, as the pages and the API read them. Every read has a time limit, and never rejects. */
export interface LiveServices {
  /** Null unless the status lists the service, so that no request for an arbitrary name reaches Docker. */
  find(cluster: string, name: string): Promise<KnownService | null>;
  /** All clients share recent results and running queries. Undefined if the swarm has not responded yet. */
  details(service: KnownService, options?: ReadOptions): Promise<ServiceDetails | undefined>;
  /** Shared like `details`. */
  usage(service: KnownService, tasks: readonly TaskDetail[], options?: ReadOptions): Promise<UsageByTask | undefined>;
  /** Discards the shared details, after a change to the service. */
  invalidate(service: KnownService): void;
  /** Contains log text. Null if it cannot be read. */
  failureOutput(service: KnownService, task: TaskDetail): Promise<FailureOutput | null>;
  readonly restarts: ServiceRestarts;
  /** Aborts when the server closes. */
  readonly closed: AbortSignal;
}

/** Enough for an SSH login on a busy server. */
export const READ_TIMEOUT_MS = 25_000;

export function createLiveServices(dependencies: WebDependencies, closed: AbortSignal): LiveServices {
  const { clock, paths, services } = dependencies;
  const recentDetails = createRecentValues<ServiceDetails>(clock, { reuseMs: 1_000, waitMs: 1_500, maxAgeMs: 15_000 });
  // Docker needs a second or two for a sample, so the page's next refresh shows it.
  const recentUsage = createRecentValues<UsageByTask>(clock, { reuseMs: 4_000, waitMs: 0, maxAgeMs: 30_000 });

  async function accessTo(file: StatusFile): Promise<KnownService['access']> {
    const { provider, phase } = file.status;
    if (!services || provider === null) return fail('this controller has no connection to the swarm');
    if (phase === 'Deleted') return fail('skep no longer manages this cluster');
    try {
      return ok({ services: await services(provider), file, clock });
    } catch (error) {
      return fail(describeError(error));
    }
  }

  async function read<T>(
    { access }: KnownService,
    query: (access: ServiceAccess, signal: AbortSignal) => Promise<T>,
    fallback: (reason: string) => T,
  ): Promise<T> {
    if (!access.ok) return fallback(access.problem);
    const result = withTimeout(clock, READ_TIMEOUT_MS, closed, (signal) => query(access.value, signal));
    return result.catch((error) => fallback(describeError(error)));
  }

  return {
    async find(cluster, name) {
      const stored = CLUSTER_NAME.test(cluster) ? await readStatus(paths.status, cluster) : null;
      if (stored === null || !serviceNamesOf(stored.status).includes(name)) return null;
      // The observation is most of the file, and only the queries need its record.
      const file = { ...stored, status: { ...stored.status, observation: null } };
      const { record } = (stored.status.observation ?? {}) as { readonly record?: unknown };
      const access = await accessTo({ ...file, status: { ...file.status, observation: { record } } });
      return { key: `${cluster}/${name}`, name, file, access };
    },
    details(service, options) {
      const lastKnown = (reason: string) => lastKnownDetails(service.name, service.file.status, reason);
      const query = async (access: ServiceAccess, signal: AbortSignal) =>
        (await readServiceDetails(access, service.name, signal)) ?? lastKnown('the service has been removed');
      return recentDetails(service.key, () => read(service, query, lastKnown), options);
    },
    async usage(service, tasks, options) {
      if (tasks.length === 0) return {};
      const query = (access: ServiceAccess, signal: AbortSignal) => readUsage(access, tasks, signal);
      return recentUsage(service.key, () => read<UsageByTask>(service, query, () => ({})), options);
    },
    invalidate: ({ key }) => recentDetails.forget(key),
    failureOutput: (service, task) =>
      read<FailureOutput | null>(
        service,
        (access, signal) => readFailureOutput(access, task, signal),
        () => null,
      ),
    restarts: createRestarts(dependencies, closed),
    closed,
  };
}
