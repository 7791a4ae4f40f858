import type { Clock } from '../../base/clock.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';

/** The interval and timeout of the liveness probe. */
const PROBE_INTERVAL_MS = 1_000;
const PROBE_TIMEOUT_MS = 1_000;
/** Maximum probes per second across all clusters. With more machines, the interval grows. */
const MAX_PROBES_PER_SECOND = 20;
/** How long a failed probe marks a machine as unreachable. */
const FAILURE_TTL_MS = 5_000;

/**
 * A liveness probe that detects an unreachable machine within two seconds. A failure only triggers a query to the
 * cloud.
 */
export interface LivenessProbe {
  /** Call this at every observation, with the machines that responded. Only those are probed. */
  follow(cluster: ClusterName, machines: readonly MachineId[]): void;
  /** Whether the machine recently failed a probe. */
  isSilent(cluster: ClusterName, machine: MachineId): boolean;
}

export interface LivenessProbeOptions {
  /** Whether the machine's engine responds. Never rejects. */
  readonly ping: (cluster: ClusterName, machine: MachineId, limitMs: number) => Promise<boolean>;
  /** Called for each failed probe. `isStill` returns whether the machine has not responded since. */
  readonly onSilence: (cluster: ClusterName, machine: MachineId, isStill: () => boolean) => void;
  readonly clock: Clock;
  /** Aborts on shutdown. */
  readonly closed: AbortSignal;
}

export function createLivenessProbe({ ping, onSilence, clock, closed }: LivenessProbeOptions): LivenessProbe {
  const followed = new Map<ClusterName, readonly MachineId[]>();
  const beating = new Set<ClusterName>();
  /** When each unreachable machine last failed a probe (monotonic clock). */
  const silent = new Map<string, number>();

  const pauseMs = (): number => {
    const count = [...followed.values()].reduce((sum, machines) => sum + machines.length, 0);
    return Math.max(PROBE_INTERVAL_MS, (count / MAX_PROBES_PER_SECOND) * 1_000);
  };

  async function beat(cluster: ClusterName): Promise<void> {
    for (;;) {
      await clock.sleep(pauseMs(), closed);
      const machines = followed.get(cluster) ?? [];
      if (machines.length === 0) return;
      const lives = await Promise.all(machines.map((id) => ping(cluster, id, PROBE_TIMEOUT_MS)));
      for (const [i, id] of machines.entries()) {
        const key = `${cluster}/${id}`;
        // A busy machine may miss one probe and pass the next.
        if (lives[i]) silent.delete(key);
        else silent.set(key, clock.monotonic());
        if (!lives[i]) onSilence(cluster, id, () => silent.has(key));
      }
    }
  }

  return {
    follow(cluster, machines) {
      for (const id of machines) silent.delete(`${cluster}/${id}`);
      followed.set(cluster, machines);
      if (machines.length === 0 || beating.has(cluster)) return;
      beating.add(cluster);
      beat(cluster)
        .catch(() => {}) // skep is shutting down
        .finally(() => beating.delete(cluster));
    },
    isSilent(cluster, machine) {
      const at = silent.get(`${cluster}/${machine}`);
      return at !== undefined && clock.monotonic() - at < FAILURE_TTL_MS;
    },
  };
}
