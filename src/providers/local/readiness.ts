import type { Clock } from '../../base/clock.ts';
import { createGate } from '../../base/gate.ts';
import type { Engine } from '../../docker/engine.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { LocalConnections } from './connections.ts';
import { asMachineId } from './names.ts';
import { type ContainerRow, nameOf } from './resources.ts';

/** dockerd logs this when its socket is open, in every version since 1.x (moby, cmd/dockerd/daemon.go). */
const LISTENING_MESSAGE = 'API listen on';
/**
 * That message has level `info`, so an engine with a higher `log-level` never logs it. skep therefore also probes at
 * this interval. An engine starts in 0.5–2 s.
 */
const FALLBACK_PROBE_INTERVAL_MS = 3_000;
/**
 * How long skep waits for one engine, the same as a machine is reported as booting. After that, only the periodic
 * observation finds it.
 */
const READY_TIMEOUT_MS = 120_000;
/** Delay between probes if the log cannot be read, or the engine is listening but does not respond yet. */
const RETRY_MS = 150;
/** Maximum concurrent probes. Each costs 0.1 s of CPU, which the starting engines need. */
const MAX_CONCURRENT_PROBES = 3;

export interface Readiness {
  /** False until a newly started machine's engine has responded. The machine is watched meanwhile. */
  shouldQuery(cluster: ClusterName, row: ContainerRow): boolean;
  /** Calls `onReady` as soon as the machine's engine responds. Idempotent. */
  watch(cluster: ClusterName, row: Pick<ContainerRow, 'Id' | 'Names'>): void;
}

export interface ReadinessOptions {
  readonly host: Engine;
  readonly clock: Clock;
  readonly connections: LocalConnections;
  readonly closed: AbortSignal;
  readonly onReady: (cluster: ClusterName) => void;
}

/** Follows an engine's log until it is listening, then connects to it and emits a hint. */
export function createReadiness({ host, clock, connections, closed, onReady }: ReadinessOptions): Readiness {
  const watched = new Set<string>();
  const probeGate = createGate(MAX_CONCURRENT_PROBES);

  async function waitUntilReady(cluster: ClusterName, container: string, machine: MachineId): Promise<void> {
    const deadline = clock.monotonic() + READY_TIMEOUT_MS;
    const controller = new AbortController();
    const stop = (): void => controller.abort();
    closed.addEventListener('abort', stop, { once: true });
    let isListening = false;
    const listening = waitForListeningLog(container, controller.signal)
      .catch(() => {}) // the log cannot be read, so try without it
      .then(() => {
        isListening = true;
      });
    const waitForLogOrTimeout = (): Promise<void> =>
      Promise.race([listening, clock.sleep(FALLBACK_PROBE_INTERVAL_MS, controller.signal)]);
    try {
      await waitForLogOrTimeout();
      while (clock.monotonic() < deadline && !closed.aborted) {
        if (await probeGate(() => ping(cluster, machine), closed)) {
          connections.setResponsive(machine, true);
          return onReady(cluster);
        }
        if (!(await isRunning(container))) return connections.forget(machine);
        await (isListening ? clock.sleep(RETRY_MS, closed) : waitForLogOrTimeout());
      }
    } finally {
      closed.removeEventListener('abort', stop);
      stop();
    }
  }

  async function waitForListeningLog(container: string, signal: AbortSignal): Promise<void> {
    const { State } = await inspect(container);
    const query = { follow: true, stdout: true, stderr: true, since: toSinceParam(State.StartedAt) };
    const log = await host.stream({ method: 'GET', path: `/containers/${container}/logs`, query }, signal);
    let tail = '';
    for await (const chunk of log) {
      tail += String(chunk);
      if (tail.includes(LISTENING_MESSAGE)) return;
      tail = tail.slice(-LISTENING_MESSAGE.length);
    }
  }

  const inspect = (container: string): Promise<{ State: { StartedAt: string; Running: boolean } }> =>
    host.call({ method: 'GET', path: `/containers/${container}/json` }, closed);

  const isRunning = (container: string): Promise<boolean> =>
    inspect(container).then(
      ({ State }) => State.Running,
      () => false,
    );

  async function ping(cluster: ClusterName, machine: MachineId): Promise<boolean> {
    const engine = connections.to(cluster, machine);
    return engine.call({ method: 'GET', path: '/_ping' }, closed).then(
      () => true,
      () => false,
    );
  }

  function watch(cluster: ClusterName, row: Pick<ContainerRow, 'Id' | 'Names'>): void {
    if (watched.has(row.Id) || closed.aborted) return;
    watched.add(row.Id);
    const machine = asMachineId((row.Names[0] ?? '').replace(/^\//, ''));
    waitUntilReady(cluster, row.Id, machine)
      .catch(() => {}) // closed
      .finally(() => watched.delete(row.Id));
  }

  return {
    shouldQuery(cluster, row) {
      if (!isRecentlyStarted(row.Status)) return true;
      const isResponsive = connections.isResponsive(asMachineId(nameOf(row)));
      if (!isResponsive) watch(cluster, row);
      return isResponsive;
    },
    watch,
  };
}

/** Matches Docker's status text for an uptime of under a minute (go-units, HumanDuration). */
export const isRecentlyStarted = (status: string): boolean => /^Up (Less than a|\d+) seconds?\b/.test(status);

/**
 * Converts RFC 3339 with nanoseconds to Docker's `since`, in fractional seconds. Subtracts 1 ms to allow for rounding.
 */
function toSinceParam(startedAt: string): string {
  return ((Date.parse(startedAt) - 1) / 1_000).toFixed(3);
}
