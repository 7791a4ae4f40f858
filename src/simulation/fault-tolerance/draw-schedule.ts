import { seededRandom } from '../../base/random.ts';
import { durationMs } from '../../model/cluster-spec/duration.ts';
import { maxCountOf } from '../../model/cluster-spec/pool-count.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { NewService } from '../../providers/simulated/actions.ts';
import { diceOf } from '../dice.ts';
import { CONTROLLER_FAILURES, FAULTS, MACHINE_FAILURES } from '../random-events.ts';
import type { Scenario, TimedEvent } from '../scenario.ts';

/** Three sample services: one that Docker reschedules normally, one that skep moves start-first, and a global one. */
const SAMPLES: readonly NewService[] = [
  { name: 'sample-web', replicas: 4 },
  { name: 'sample-api', replicas: 2, labels: { 'skep.drain': 'surge' }, updateOrder: 'start-first' },
  { name: 'sample-agent', replicas: 'global' },
];

/** No samples are needed if the cluster spec has stacks. */
export const samplesFor = (versions: readonly ClusterSpec[]): readonly NewService[] =>
  versions.some(({ spec }) => (spec.stacks ?? []).length > 0) ? [] : SAMPLES;

const MINUTE = 60_000;
/** When the sample services are deployed. The first manager is up well before then. */
const DEPLOY_AT = 20_000;
/** Time between two spec versions, enough for a small cluster to converge. */
const VERSION_INTERVAL_MS = 2 * MINUTE;
/** Maximum duration of fault injection after the last version. Later faults would hit a converged cluster. */
const MAX_FAULT_WINDOW_MS = 20 * MINUTE;
/** The period after a change in which its first nodes are being replaced. */
const EARLY_FAULT_WINDOW_MS = MINUTE;
/** Approximate time to create, join and drain one node without faults. */
const NODE_MS = 30_000;

/** Generates one schedule from a seed: the spec versions in order, and the faults that occur in between. */
export function generateFaultSchedule(seed: number, versions: readonly ClusterSpec[]): Scenario {
  const dice = diceOf(seededRandom(seed));
  const { chance, pick, between } = dice;
  const [first] = versions;
  if (!first) throw new Error('no version of the spec');
  const nodes = Math.max(...versions.map(nodesOf));
  const lastAt = VERSION_INTERVAL_MS * (versions.length - 1);
  const busyMs = Math.min(MAX_FAULT_WINDOW_MS, nodes * (NODE_MS + settleOf(versions)));
  const quietAt = lastAt + Math.max(2 * MINUTE, busyMs);
  const events: TimedEvent[] = samplesFor(versions).map((service) => ({
    at: DEPLOY_AT,
    what: { cluster: 0, kind: 'deploy', service },
  }));
  for (const [i, version] of versions.entries()) {
    if (i > 0)
      events.push({ at: VERSION_INTERVAL_MS * i, what: { cluster: 0, kind: 'edit', text: JSON.stringify(version) } });
  }
  for (let remaining = pick([0, 1, 1, 2, 3, 4]); remaining > 0; remaining -= 1) {
    // Half of the faults occur right after the last change, which is the one under test.
    const at = chance(0.5) ? between(lastAt, lastAt + EARLY_FAULT_WINDOW_MS) : between(0, quietAt);
    events.push({ at, what: { cluster: 0, ...pick([...MACHINE_FAILURES, ...CONTROLLER_FAILURES, ...FAULTS])(dice) } });
  }
  return {
    seed,
    files: { [`${first.metadata.name}.yaml`]: JSON.stringify(first) },
    events: events.sort((a, b) => a.at - b.at),
    quietAt,
    patienceMs: convergenceTimeoutOf(versions, nodes),
  };
}

const nodesOf = ({ spec }: ClusterSpec): number =>
  spec.managers.count + spec.workers.reduce((sum, { count }) => sum + maxCountOf(count), 0);

const settleOf = (versions: readonly ClusterSpec[]): number =>
  Math.max(...versions.map(({ spec }) => durationMs(spec.rollout.settle)));

/** The convergence timeout: time to replace every node sequentially, plus the spec's timeouts. */
function convergenceTimeoutOf(versions: readonly ClusterSpec[], nodes: number): number {
  const waits = versions.map(({ spec: { health, rollout } }) => {
    const startup = durationMs(health.startupTimeout) * (health.startupRetries + 1);
    return startup + durationMs(health.unhealthyAfter) + 2 * durationMs(rollout.drainTimeout);
  });
  return 2 * Math.max(...waits) + nodes * (NODE_MS + settleOf(versions));
}
