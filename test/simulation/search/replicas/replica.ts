import type { EventSink } from '../../../../src/base/events.ts';
import { type Random, seededRandom } from '../../../../src/base/random.ts';
import type { VirtualClock } from '../../../../src/base/virtual-clock.ts';
import { type Leadership, runLeader } from '../../../../src/controller/loop/lease.ts';
import { LEASE_TIMES, sleepUnlessAborted } from '../../../../src/controller/loop/lease-times.ts';
import { createProcess, type SimulatedProcess } from '../../../../src/simulation/process.ts';
import type { Referee } from './referee.ts';
import type { ReplicaFault } from './scenario.ts';
import type { StoreLink } from './store.ts';

/**
 * One host with one controller process at a time. A new process starts when the last one died or ended. The process
 * only holds the lease and makes effects.
 */
export interface Replica {
  start(): void;
  /** The highest term that one of its processes took; 0: none. */
  term(): number;
  /** The check that is made before an effect; false while the process is down or suspended. */
  mayStart(): boolean;
  befall(fault: Exclude<ReplicaFault, { kind: 'lease-gone' }>): void;
  /** Ends all faults from now on. */
  allWell(): void;
  kill(): void;
}

export interface ReplicaNeeds {
  readonly name: string;
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly link: StoreLink;
  readonly referee: Referee;
  readonly sink: EventSink;
  readonly aheadMs: number;
}

/**
 * The longest time between two effects of a holder, and the longest times of one effect, ms: a label is quick, a
 * machine takes longer.
 */
const BETWEEN_MS = 1_000;
const EFFECT_MS = [50, 500, 6_000] as const;

export function createReplica({ name, clock, random, link, referee, sink, ...needs }: ReplicaNeeds): Replica {
  let aheadMs = needs.aheadMs;
  let lives = 0;
  let highest = 0;
  let isOver = false;
  let downMs = 1_000;
  let process: SimulatedProcess | null = null;
  let stop = new AbortController();
  let leadership: Leadership | null = null;
  const wallClock = { ...clock, now: () => clock.now() + aheadMs };

  function down(): void {
    process = null;
    leadership = null;
    void clock.sleep(downMs).then(() => isOver || start());
  }

  function start(): void {
    lives += 1;
    const id = `${name}${lives}`;
    const own = createProcess(id, wallClock, down);
    stop = new AbortController();
    process = own;
    const lease = link.leaseOf(own);
    const ended = runLeader(
      {
        store: lease,
        isInPlace: lease.isInPlace,
        id,
        clock: own.clock,
        random: seededRandom(Math.floor(random.next() * 2 ** 32)),
        sink,
        times: LEASE_TIMES,
        highestTerm: () => own.through('records.list', async () => referee.highestTerm()),
        onStandby: () => {},
        onLeading: (given) => lead(own, given),
      },
      stop.signal,
    );
    void ended.then(() => process === own && down());
  }

  async function lead(own: SimulatedProcess, given: Leadership): Promise<void> {
    leadership = given;
    highest = given.term;
    while (!given.signal.aborted) {
      await sleepUnlessAborted(own.clock, BETWEEN_MS * random.next(), given.signal);
      if (given.mayStart()) await own.through('effect', () => effect(own, given));
    }
  }

  async function effect(own: SimulatedProcess, { term, expired }: Leadership): Promise<void> {
    const ended = referee.begins({ by: own.id, term, isInHand: () => own.state() === 'running' });
    const most = EFFECT_MS[Math.floor(random.next() * EFFECT_MS.length)] ?? 0;
    await sleepUnlessAborted(clock, most * random.next(), expired);
    ended();
  }

  return {
    start,
    term: () => highest,
    mayStart: () => process?.state() === 'running' && leadership?.mayStart() === true,
    befall(fault) {
      const own = process;
      if (fault.kind === 'jump') aheadMs += fault.ms;
      else if (fault.kind === 'cut' || fault.kind === 'slow' || fault.kind === 'lose') link.set(fault);
      else if (fault.kind === 'suspend') {
        own?.pause();
        void clock.sleep(fault.ms).then(() => own?.resume());
      } else {
        downMs = fault.downMs;
        if (fault.kind === 'exit') stop.abort();
        else own?.scheduleCrash(fault.calls, fault.side);
      }
    },
    allWell() {
      link.clear();
      process?.resume();
      process?.scheduleCrash(Number.POSITIVE_INFINITY, 'before');
    },
    kill() {
      isOver = true;
      process?.kill();
    },
  };
}
