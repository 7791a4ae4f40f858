import type { EventSink } from '../../../../src/base/events.ts';
import { seededRandom } from '../../../../src/base/random.ts';
import { createVirtualClock } from '../../../../src/base/virtual-clock.ts';
import { SWARM_LEASE_TIMES } from '../../../../src/install/copy/times.ts';
import type { PublishResult } from '../../../../src/model/installed/file-set.ts';
import type { SubmitResult } from '../../../../src/model/installed/protocol.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { createChecker } from './checker.ts';
import { createManager, type Manager } from './manager.ts';
import { type CopyFault, MANAGERS } from './scenario.ts';
import { createWorld } from './world.ts';

const START = Date.UTC(2027, 0, 2, 12);
/** A copy must report a lost quorum within this time, if it keeps running. */
const REPORT_WITHIN_MS = 90_000;
/** After another fault has ended, the copies agree on a leader within this time. */
const SETTLE_MS = 60_000;

interface SiteOptions {
  readonly names?: readonly string[];
  readonly guard?: 'keys' | 'record';
  readonly sink?: EventSink;
}

/** Managers with their copies, and an operator. */
export function createSite(seed: number, { names = MANAGERS, guard = 'keys', sink = { emit() {} } }: SiteOptions = {}) {
  const clock = createVirtualClock(START);
  const random = seededRandom(seed * 7_919 + 1);
  const world = createWorld(names, clock, random);
  const checker = createChecker(clock.monotonic);
  const managerOf = (name: string): Manager => managers[names.indexOf(name)] as Manager;
  const managers: readonly Manager[] = world.servers.map((server) =>
    createManager({ world, server, managerOf, checker, guard, clock, random, sink }),
  );
  let serial = 0;
  let writes = { situation: '', since: 0, term: 0 };
  let disturbedAt = 0;
  let unreported = { since: 0, copies: '' };

  /** The clock restarts whenever a copy starts or stops, or the network changes. */
  function checkReported(): void {
    const running = managers.filter((manager) => manager.process()?.state() === 'running');
    const isLost = names.length > 1 && running.length > 0 && !world.servers.some(world.hasQuorum);
    const canKnow = running.some(({ server }) => !world.has(server, 'docker'));
    const copies = running.map(({ process, server }) => `${process()?.id} ${world.has(server, 'docker')}`).join();
    const now = clock.monotonic();
    if (!isLost || !canKnow || copies !== unreported.copies) unreported = { since: now, copies };
    if (now - Math.max(unreported.since, checker.reportedAt()) < REPORT_WITHIN_MS) return;
    checker.breaks('C5', `the quorum has been lost for ${REPORT_WITHIN_MS / 1_000} s, and no copy observes`);
    unreported = { since: now, copies };
  }

  /** The clock restarts with every fault, because these invariants are about failing writes alone. */
  function checkFailingWrites(): void {
    const now = clock.monotonic();
    const isCalm = managers.every(
      ({ server, process }) =>
        process()?.state() === 'running' && world.hasQuorum(server) && !world.has(server, 'ssh', 'lossy'),
    );
    const failing = managers.filter(({ server }) => world.has(server, 'disk'));
    const { by, term, at } = checker.last();
    const situation = isCalm ? failing.map(({ process }) => process()?.id).join() : '';
    if (situation !== writes.situation) writes = { situation, since: now, term };
    if (!isCalm) disturbedAt = now;
    if (situation === '' || now - disturbedAt < SETTLE_MS || now - writes.since < SWARM_LEASE_TIMES.leaseMs) {
      writes.term = term;
      return;
    }
    const current = world.servers[0]?.raft.state?.files?.sequence;
    if (failing.length < managers.length) {
      if (failing.some(({ process }) => process()?.id === by) && now - at < 3_000)
        checker.breaks(
          'C7',
          `${by} still leads, although its writes have failed for ${(now - writes.since) / 1_000} s`,
        );
    } else if (term !== writes.term) checker.breaks('C8', `${by} leads in term ${term}, after term ${writes.term}`);
    else if (now - at > 10_000 && managers.some(({ files }) => files.active()?.sequence === current))
      checker.breaks('C8', 'no copy leads');
  }

  async function push(on: Manager): Promise<PublishResult['kind']> {
    const request = { layer: 'pushed', files: { version: btoa(String(serial++)) }, commit: null, by: 'ada' } as const;
    const result = await on.call({ kind: 'publish', request }, new AbortController().signal).catch(() => null);
    if (result?.kind === 'published') checker.counts.pushes += 1;
    return result?.kind ?? 'failed';
  }

  async function submit(on: Manager, patienceMs: number, more: Partial<Intent> = {}): Promise<SubmitResult> {
    const intent: Intent = { id: `r${serial++}`, kind: 'retry', by: 'ada', at: 0, reason: null, until: null, ...more };
    const patience = new AbortController();
    void clock.sleep(patienceMs).then(() => patience.abort());
    const result = await on
      .call({ kind: 'submit', cluster: 'demo', intent }, patience.signal)
      .catch((error: Error): SubmitResult => ({ kind: 'unknown', reason: error.message }));
    // A frozen process may send its write at any later time, and the operator is told that the outcome is unknown.
    if (result.kind !== 'unknown' || managers.every((manager) => manager.process()?.state() !== 'paused'))
      checker.answered(intent.id, result);
    return result;
  }

  return {
    clock,
    world,
    checker,
    managers,
    managerOf,
    push,
    submit,
    reportOf: (manager: Manager) => manager.call({ kind: 'report' }, new AbortController().signal).catch(() => null),
    /** The manager whose copy took the last step. */
    leader: (): Manager => managerOf(checker.last().by.split('-')[0] || (names[0] ?? '')),
    async run(ms: number): Promise<void> {
      for (let left = ms; left > 0; left -= 1_000) {
        for (const manager of managers) manager.supervise();
        await clock.step(Math.min(left, 1_000));
        checkReported();
        checkFailingWrites();
      }
    },
    inject(on: Manager, fault: CopyFault): void {
      const { server } = on;
      if (fault.kind === 'push') void push(on);
      else if (fault.kind === 'request') void submit(on, fault.ms);
      else if (fault.kind === 'crash' || fault.kind === 'exit') on.stop(fault.kind, fault.ms);
      else if (fault.kind === 'suspend') {
        const process = on.process();
        process?.pause();
        void clock.sleep(fault.ms).then(() => process?.resume());
      } else {
        server.until[fault.kind] = Math.max(server.until[fault.kind], clock.monotonic() + fault.ms);
        if (fault.kind === 'power') on.stop('crash', 0);
      }
    },
    close(): void {
      for (const manager of managers) manager.stop('crash', Number.POSITIVE_INFINITY);
    },
  };
}

export type Site = ReturnType<typeof createSite>;
