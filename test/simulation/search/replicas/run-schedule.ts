import type { EventSink } from '../../../../src/base/events.ts';
import { seededRandom } from '../../../../src/base/random.ts';
import { createVirtualClock } from '../../../../src/base/virtual-clock.ts';
import { createSharedLease } from '../../../../src/simulation/in-memory/lease.ts';
import type { Violation } from '../../../../src/simulation/trace.ts';
import { drawReplicas } from './draw-replicas.ts';
import { createReferee } from './referee.ts';
import { createReplica } from './replica.ts';
import type { ReplicaScenario } from './scenario.ts';
import { createStoreLink } from './store.ts';

/**
 * Time after the last fault. By its end, suspended processes go on, dead ones have restarted, and one process holds the
 * lease.
 */
const CALM_MS = 90_000;
const START = Date.UTC(2027, 0, 2, 12);

export interface Ran {
  readonly scenario: ReplicaScenario;
  readonly broken: readonly Violation[];
  /** How many effects were begun, and how often a lease was taken. */
  readonly effects: number;
  readonly taken: number;
}

export const runSchedule = (seed: number): Promise<Ran> => checkScenario(drawReplicas(seed));

/**
 * Runs several controllers that share a lease, without the clusters that they would keep. Standing by, renewing, giving
 * up and aborting use the code that ships; an effect is only a span of time. Another search covers the whole
 * controller, which costs a hundred times as much.
 */
export async function checkScenario(story: ReplicaScenario): Promise<Ran> {
  const clock = createVirtualClock(START);
  const random = seededRandom(story.seed * 7_919 + 1);
  const shared = createSharedLease();
  const referee = createReferee(() => clock.monotonic());
  let taken = 0;
  const sink: EventSink = {
    emit(code) {
      if (code === 'SKP401') taken += 1;
    },
  };
  const replicas = story.aheadMs.map((aheadMs, i) => {
    const link = createStoreLink(story.store, shared, clock, random);
    return createReplica({ name: `replica-${i + 1}.`, clock, random, link, referee, sink, aheadMs });
  });
  const leader = () => replicas.reduce((a, b) => (b.term() > a.term() ? b : a));

  for (const replica of replicas) replica.start();
  for (const { at, replica, what } of story.events) {
    await clock.step(at - clock.monotonic());
    if (what.kind === 'lease-gone') shared.deleteFile();
    else (replica === 'leader' ? leader() : replicas[replica])?.befall(what);
  }
  await clock.step(Math.max(0, story.quietAt - clock.monotonic()));
  for (const replica of replicas) replica.allWell();
  await clock.step(CALM_MS);
  const holders = replicas.filter((replica) => replica.mayStart()).length;
  if (holders !== 1) referee.breaks('L1', `${holders} hold the lease ${CALM_MS / 1_000} s after the last fault`);
  for (const replica of replicas) replica.kill();
  const { broken, effects } = referee;
  return { scenario: story, broken, effects, taken };
}
