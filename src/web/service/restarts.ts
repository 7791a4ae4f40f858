import { describeError } from '../../base/events.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import { clusterOf, type ServiceAccess } from '../../operations/services/access.ts';
import {
  awaitRestart,
  type RestartOutcome,
  type StartedRestart,
  startRestart,
  TEMPORARY_SETTINGS_REMAIN,
} from '../../operations/services/restart.ts';
import { plural } from '../../report/words.ts';
import type { WebDependencies } from '../dependencies.ts';

/** A restart that was requested through this process. */
export interface RequestedRestart {
  readonly id: string;
  readonly by: string;
  /** `Succeeded`: all new tasks were observed running. `Unknown`: no result was observed in time. */
  readonly state: 'Running' | 'Succeeded' | 'Failed' | 'Unknown';
  /** Never contains log text. */
  readonly message: string;
  /** When the state or the message last changed, in ms since the epoch. */
  readonly at: number;
}

export interface ServiceRestarts {
  /** Resolves when Docker has accepted the restart. A repeated `id` returns the first result, and restarts nothing. */
  start(
    access: ServiceAccess,
    service: string,
    request: Pick<RequestedRestart, 'id' | 'by'>,
  ): Promise<Result<RequestedRestart, string>>;
  /** The service's running restart, or one that finished recently. */
  latest(cluster: string, service: string): RequestedRestart | null;
}

/** The default of `skep restart`. */
const RESTART_TIMEOUT_MS = 600_000;
const SHOW_RESULT_MS = 300_000;
/** The number of request IDs that are remembered. They are lost when the controller restarts. */
const MAX_REQUESTS = 1_000;

export function createRestarts({ clock, sink }: WebDependencies, closed: AbortSignal): ServiceRestarts {
  const latest = new Map<string, RequestedRestart>();
  const starting = new Set<string>();
  const requests = new Map<string, Promise<Result<RequestedRestart, string>>>();

  async function observe(access: ServiceAccess, started: StartedRestart, restart: RequestedRestart): Promise<void> {
    const cluster = clusterOf(access);
    const { service } = started;
    const update = (state: RequestedRestart['state'], message: string) =>
      latest.set(`${cluster}/${service}`, { ...restart, state, message, at: clock.now() });
    const onProgress = ({ restarted, total }: { restarted: number; total: number }) =>
      void update('Running', `${restarted} of ${plural(total, 'new task')} running`);
    const outcome = await awaitRestart(access, started, { timeoutMs: RESTART_TIMEOUT_MS, onProgress }, closed).catch(
      (error): RestartOutcome => ({ kind: 'unknown', message: describeError(error) }),
    );
    if (closed.aborted) return;
    const [state, result] = resultOf(outcome);
    const isCleanedUp = outcome.kind === 'restarted' ? outcome.isCleanedUp : !started.hasTemporarySettings;
    const message = isCleanedUp ? result : `${result}. ${TEMPORARY_SETTINGS_REMAIN}`;
    update(state, message);
    sink.emit(state === 'Succeeded' ? 'SKP508' : 'SKP509', { cluster, what: `${service}: ${message}` });
  }

  async function start(
    access: ServiceAccess,
    service: string,
    { id, by }: Pick<RequestedRestart, 'id' | 'by'>,
  ): Promise<Result<RequestedRestart, string>> {
    const cluster = clusterOf(access);
    const key = `${cluster}/${service}`;
    if (starting.has(key) || latest.get(key)?.state === 'Running') return fail(`${service} is already being restarted`);
    starting.add(key);
    const started = await startRestart(access, service, closed).catch((error) => fail(describeError(error)));
    starting.delete(key);
    if (!started.ok) return started;
    const restart: RequestedRestart = {
      id,
      by,
      state: 'Running',
      message: 'Docker has accepted the restart',
      at: clock.now(),
    };
    latest.set(key, restart);
    sink.emit('SKP507', { cluster, what: `${service} by ${by}` });
    void observe(access, started.value, restart);
    return ok(restart);
  }

  return {
    start(access, service, request) {
      const key = `${clusterOf(access)}/${service}/${request.id}`;
      const result = requests.get(key) ?? start(access, service, request);
      requests.set(key, result);
      for (const oldest of [...requests.keys()].slice(0, -MAX_REQUESTS)) requests.delete(oldest);
      return result;
    },
    latest(cluster, service) {
      const restart = latest.get(`${cluster}/${service}`);
      return restart && (restart.state === 'Running' || clock.now() - restart.at < SHOW_RESULT_MS) ? restart : null;
    },
  };
}

function resultOf(outcome: RestartOutcome): readonly [RequestedRestart['state'], string] {
  if (outcome.kind === 'restarted') return ['Succeeded', `${plural(outcome.tasks.length, 'new task')} running`];
  if (outcome.kind === 'unknown') return ['Unknown', `${outcome.message}; Docker may still finish the restart`];
  return ['Failed', outcome.cause ? `${outcome.message}: ${outcome.cause.message}` : outcome.message];
}
