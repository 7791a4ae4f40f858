import { describe, expect, it } from 'vitest';
import { withLastKnownState } from '../../../../src/controller/last-known-state.ts';
import { asideMarkOf } from '../../../../src/controller/plan/moves/phase-work.ts';
import type { ServiceBackupRecord } from '../../../../src/model/data/backups.ts';
import type { RestoreOperation } from '../../../../src/model/data/operation.ts';
import { replacedVolumeName } from '../../../../src/model/data/replaced-data.ts';
import { packCopies, unpackCopies } from '../../../../src/model/data/volumes.ts';
import { isoTime } from '../../../../src/model/iso-time.ts';
import type { Machine, Observed } from '../../../../src/model/observed.ts';
import { pinToNode } from '../../../../src/model/policy/pinned-node.ts';
import { STACK_LABEL } from '../../../../src/model/stack.ts';
import type { LocalDataItem } from '../../../../src/model/swarm/local-data-item.ts';
import type { ServiceView, StackFacts } from '../../../../src/model/swarm/swarm-view.ts';
import { aDesired, aService, aTask, START } from '../../../support/planner/builders.ts';
import {
  ADMITTED,
  aSituation,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';
import {
  BACKUPS,
  decide,
  MINUTE,
  VOLUME,
  W1,
  W2,
  withDatabase,
  withMove,
  withRecord,
  withSwarm,
} from './move-world.ts';

const ASIDE = { service: 'shop_db', mark: asideMarkOf({ asked: START }) };
const FILES = { kind: 'free', name: replacedVolumeName(ASIDE, 0) } as const;

/** The database has just moved from the first worker, which is outdated and surplus. */
function afterMove(entry: Partial<ServiceBackupRecord> = {}, move = {}): Situation {
  const cluster = aSituation({ managers: 1, web: 2 }, { workers: { web: 1 }, spec: BACKUPS });
  const world = withMachine(withDatabase(cluster, W2, {}, entry), W1, { localData: [VOLUME, FILES], hash: 'v1:old' });
  const data = packCopies([{ source: 'rows', disk: { node: W2, nodeId: `n-${W2}` }, users: ['shop_db'] }]);
  return decide(withMove(withRecord(world, { data }), { phase: 'over', emptied: W1, ...move })).next;
}

/** The plan that follows a reconciliation at this time. */
function atMinute(minutes: number, world: Situation, over: Partial<Observed> = {}) {
  const observed = { now: START + minutes * MINUTE, ...over };
  const plan = decide(decide(world, observed).next, observed);
  const isDrained = plan.steps.some((step) => step.kind === 'set-node' && step.hostname === W1);
  const isVerified = !unpackCopies(plan.record.data ?? { disks: [], volumes: {} }).some(({ unverified }) => unverified);
  return { ...plan, isDrained, isVerified };
}

const STAYS = { isDrained: false, isVerified: false };
const LEAVES = { isDrained: true, isVerified: true };

describe('the source of a move', () => {
  it('S41: stays until the same tasks have run on the destination for five minutes', () => {
    expect(atMinute(4.9, afterMove())).toMatchObject({ ...STAYS, holds: [] });
    expect(atMinute(5, afterMove())).toMatchObject(LEAVES);
    const restarted = atMinute(
      4,
      withSwarm(afterMove(), { tasks: [aTask('shop_db', `n-${W2}`, { id: 'second' })] }),
    ).next;
    expect(atMinute(8.9, restarted)).toMatchObject(STAYS);
    expect(atMinute(9, restarted)).toMatchObject(LEAVES);
  });

  it('is neither held nor protected again while its instance shuts down', () => {
    const verified = atMinute(5, afterMove()).next;
    const ending = withMachine(verified, W1, {
      engine: null,
      instance: { state: 'running', protection: { state: 'off' } },
    });
    const members = ending.swarm.members.filter(({ hostname }) => hostname !== W1);
    for (const world of [ending, withSwarm(ending, { members })]) {
      const { holds, steps } = atMinute(6, world);
      expect([holds, steps.filter(({ kind }) => kind === 'change-instance')]).toEqual([[], []]);
    }
  });

  it('S41: stays until the service has been backed up from the destination, which is due at once', () => {
    const plan = atMinute(5, afterMove({ movedTo: W2 }));
    expect(plan).toMatchObject({ ...STAYS, holds: [] });
    expect(plan.record.backups?.operation).toMatchObject({ kind: 'backup', node: W2 });
  });

  it.each([
    ['fails', { failed: { at: START + 5 * MINUTE, why: 'no space', count: 1 } }],
    ['has shrunk', { shrunk: { id: 'small', at: START + MINUTE, bytes: 1, node: W2 } }],
  ])('is held if that backup %s, which is not repeated at once', (_, result) => {
    const plan = atMinute(5, afterMove({ movedTo: W2, triedAt: START + MINUTE, ...result }));
    expect(plan).toMatchObject({ ...STAYS, holds: [{ reason: 'LocalDataHeld', machine: W1 }] });
    expect(plan.record.backups?.operation).toBeUndefined();
  });

  it('is held after three periods without a lasting task, despite skep rollout --now, and offers the move back', () => {
    const intents = [{ id: 'now', kind: 'rollout', by: 'ada', at: START, reason: null, until: null }] as const;
    const world = withRecord(withSwarm(afterMove(), { tasks: [] }), { intents });
    expect(atMinute(14, world)).toMatchObject({ ...STAYS, holds: [] });
    const plan = atMinute(16, world);
    expect(plan).toMatchObject(STAYS);
    expect(plan.holds[0]?.nextSteps.map(({ command }) => command)).toContain(`skep move demo shop_db ${W1}`);
    expect(
      atMinute(16, withMember(world, W1, { labels: { ...ADMITTED('web'), 'skep.data': 'discard' } })),
    ).toMatchObject(LEAVES);
  });

  const web = aService('shop_web', { labels: { [STACK_LABEL]: 'shop' } });
  it.each<[string, (world: Situation) => Situation]>([
    [
      'another service of the stack lacks a task',
      (world) => withSwarm(world, { services: [...world.swarm.services, web] }),
    ],
    ['a member is unknown', (world) => withMember(world, 'demo-managers-0001', { state: 'unknown' })],
    ['the destination is silent', (world) => withMachine(world, W2, { engine: null })],
    [
      'the destination is not protected',
      (world) => withMachine(world, W2, { instance: { state: 'running', protection: { state: 'partial' } } }),
    ],
  ])('stays while %s', (_, change) => expect(atMinute(5, change(afterMove()))).toMatchObject(STAYS));

  it.each(['Pending', 'Failing'] as const)('stays while an HTTP check of the stack is %s', (state) => {
    const httpChecks = [{ stack: 'shop', url: 'https://shop.test', state, because: '', since: '' }];
    expect(atMinute(5, afterMove(), { httpChecks })).toMatchObject(STAYS);
  });

  it('is not held by an HTTP check that had long been failing when the service stopped', () => {
    const withFailureSince = (since: number) =>
      atMinute(5, afterMove({}, { stoppedAt: START - MINUTE }), {
        httpChecks: [{ stack: 'shop', url: 'https://shop.test', state: 'Failing', because: '', since: isoTime(since) }],
      });
    expect(withFailureSince(START - 10 * MINUTE)).toMatchObject(LEAVES);
    expect(withFailureSince(START - MINUTE - 1_000)).toMatchObject(STAYS);
  });

  it('is verified although the destination discards its data, and so is never protected', () => {
    const discarding = withMember(afterMove(), W2, { labels: { ...ADMITTED('web'), 'skep.data': 'discard' } });
    const world = withMachine(discarding, W2, { instance: { state: 'running', protection: { state: 'off' } } });
    expect(atMinute(4, world)).toMatchObject(STAYS);
    expect(atMinute(5, world)).toMatchObject(LEAVES);
  });

  function withSharer(world: Situation, over: Partial<ServiceView>, taskIds: readonly string[] = []): Situation {
    const sharer = aService('sharer', { localData: ['rows'], ...pinToNode(W2), ...over });
    return withSwarm(world, {
      services: [...world.swarm.services.filter(({ name }) => name !== 'sharer'), sharer],
      tasks: [aTask('shop_db', `n-${W2}`), ...taskIds.map((id) => aTask('sharer', `n-${W2}`, { id }))],
    });
  }

  it('waits for a service that shares the volume, unless that has completed', () => {
    expect(atMinute(5, withSharer(afterMove(), { restart: 'on-failure' }))).toMatchObject(STAYS);
    expect(atMinute(5, withSharer(afterMove(), { restart: 'on-failure', done: 1 }))).toMatchObject(LEAVES);
  });

  it('is held if the database is scaled to 0 before its backup, although another user of its volume runs', () => {
    const world = withSharer(withDatabase(afterMove(), W2, { replicas: 0 }, { movedTo: W2 }), {}, ['first']);
    const moved = withMove(withSwarm(world, { tasks: world.swarm.tasks.slice(1) }), { phase: 'over' });
    const { next } = atMinute(0, moved);
    expect(atMinute(5, next)).toMatchObject({ ...STAYS, holds: [] });
    expect(atMinute(16, next).holds).toMatchObject([{ why: expect.stringContaining('shop_db is scaled to 0') }]);
  });

  it('is not held by the new tasks of a worker that is expected to exit', () => {
    const worker = { deployment: { recycling: { waiting: 0, isExpected: true } } as StackFacts };
    const { next } = atMinute(0, withSharer(afterMove(), worker, ['first']));
    expect(atMinute(5, withSharer(next, worker, ['second']))).toMatchObject(LEAVES);
  });

  it('is held, and does not wait forever, if the backup from the destination cannot start', () => {
    const world = withDatabase(afterMove(), W2, { labels: { 'skep.backup': 'stop' } }, { movedTo: W2 });
    expect(atMinute(5, withSharer(world, {}, ['first']))).toMatchObject({
      ...STAYS,
      holds: [{ reason: 'LocalDataHeld', why: expect.stringContaining('cannot be backed up') }],
    });
  });

  it('S41: is held again if the destination is down after the verification', () => {
    const { next } = atMinute(5, afterMove());
    expect(decide(withMember(next, W2, { state: 'down' })).holds).toContainEqual(
      expect.objectContaining({ reason: 'LocalDataHeld', machine: W1 }),
    );
  });

  it('is awaited by a lower count, which does not choose the newer destination instead', () => {
    const world = withMachine(afterMove(), W1, { hash: aDesired().pools[0].machineHash, createdAt: 0 });
    expect(atMinute(1, world)).toMatchObject({ ...STAYS, holds: [] });
  });

  it('is not held by a completed job of the stack that mounts the volume', () => {
    const world = afterMove();
    const job = aService('shop_migrate', {
      mode: 'replicated-job',
      localData: ['rows'],
      labels: { 'skep.deployed': 'x' },
    });
    expect(atMinute(5, withSwarm(world, { services: [...world.swarm.services, job] }))).toMatchObject(LEAVES);
  });

  it('needs no verification for a service without replicas, nor does the destination of a canceled move', () => {
    expect(atMinute(0, afterMove({}, { replicas: 0 }))).toMatchObject(LEAVES);
    expect(atMinute(0, afterMove({}, { from: W2, to: W1, why: 'canceled' }))).toMatchObject(LEAVES);
  });
});

describe('a failed verification', () => {
  const RETURN = `skep restore demo shop_db --undo --to ${W1}`;
  const commandsOf = ({ holds }: ReturnType<typeof atMinute>) => holds[0]?.nextSteps.map(({ command }) => command);

  function withOperation(world: Situation, over: Partial<RestoreOperation> = {}): Situation {
    const swap = { kind: 'swap', sources: ['rows'], mark: '_before' } as const;
    const operation: RestoreOperation = {
      ...{ kind: 'restore', phase: 'finish', service: 'shop_db', machine: W2 as never, node: W2, data: 'new' },
      ...{ startedAt: START, since: START, from: START, mark: swap.mark, sources: swap.sources, swap },
      ...{ failures: 0, stopped: {}, ...over },
    };
    return withRecord(world, { backups: { services: {}, ...world.record.backups, operation } });
  }
  const afterRestore = () => decide(withOperation(afterMove())).next;

  it('S43: follows a restore on the destination at once, and no later backup or retry ends it', () => {
    const intents = [{ id: 'again', kind: 'retry', by: 'ada', at: START, reason: null, until: null }] as const;
    for (const plan of [atMinute(0, afterRestore()), atMinute(600, withRecord(afterRestore(), { intents }))]) {
      expect(plan).toMatchObject({ ...STAYS, holds: [{ reason: 'LocalDataHeld', machine: W1 }] });
      expect(commandsOf(plan)).toEqual([RETURN, expect.stringMatching(/^skep replaced demo \w{8} --remove$/)]);
    }
  });

  it('does not follow a restore that changed nothing, or a major upgrade', () => {
    const setup = { image: 'postgres:17' } as never;
    for (const over of [{ data: 'old' }, { upgrade: { before: setup, after: setup } }] as const)
      expect(atMinute(5, decide(withOperation(afterMove(), over)).next)).toMatchObject(LEAVES);
  });

  it('ends once the source is known not to have the files', () => {
    const withListing = (localData: NonNullable<Machine['localData']> | null) =>
      withMachine(afterRestore(), W1, { localData });
    expect(atMinute(5, withListing([VOLUME]))).toMatchObject(LEAVES);
    expect(atMinute(1, withListing([VOLUME]))).toMatchObject(STAYS);
    expect(atMinute(5, withListing(null))).toMatchObject({ isVerified: false });
    const caches = Array.from({ length: 199 }, (_, i) => ({ kind: 'free', name: `cache${i}` }) as const);
    expect(atMinute(5, withListing([VOLUME, ...caches]))).toMatchObject(STAYS);
  });

  /** The node's engine responds, but its listing fails, and the previous status has these items. */
  function withFailingListing(world: Situation, id: string, things: readonly LocalDataItem[]): Situation {
    const observation = { infrastructure: { value: { machines: [{ id, things }] } } };
    const failing = seen(withMachine(world, id, { localData: null }));
    const { infrastructure } = withLastKnownState(failing, { status: { observation } } as never);
    return { ...world, machines: infrastructure.ok ? infrastructure.value.machines : [] };
  }

  it.each([
    ['the aside', [VOLUME]],
    ['the volume existed', []],
  ])('is not ended by a listing from before %s, while the listing fails', (_, things) => {
    const { isVerified, next } = atMinute(5, withFailingListing(afterRestore(), W1, things));
    expect(isVerified).toBe(false);
    expect(atMinute(6, withRecord(afterRestore(), next.record))).toMatchObject(STAYS);
  });

  describe('of a volume that the move has created', () => {
    const RECEIVED = { ...VOLUME, isReceived: true } as const;
    const delivered = () => decide(withMachine(afterMove(), W2, { localData: [RECEIVED] })).next;

    it.each([
      ['deleted', []],
      ['deleted and created again', [VOLUME]],
    ])('S43: follows at once if it is %s', (_, localData) => {
      for (const minutes of [0, 600]) {
        const plan = atMinute(minutes, withMachine(delivered(), W2, { localData }));
        expect(plan).toMatchObject(STAYS);
        expect(commandsOf(plan)).toContain(RETURN);
      }
    });

    it('does not follow from a stale listing, which does not verify the move either', () => {
      expect(atMinute(5, delivered())).toMatchObject(LEAVES);
      for (const things of [[], [RECEIVED]]) {
        const plan = atMinute(5, withFailingListing(delivered(), W2, things));
        expect(plan).toMatchObject({ ...STAYS, holds: [] });
        expect(atMinute(5, withRecord(delivered(), plan.next.record))).toMatchObject(LEAVES);
      }
    });
  });

  it('also follows the move of a service without replicas, whose destination otherwise only has to be up', () => {
    const moved = withSwarm(withDatabase(afterMove({}, { replicas: 0 }), W2, { replicas: 0 }), { tasks: [] });
    expect(commandsOf(atMinute(0, decide(withOperation(moved)).next))).toContain(RETURN);
    const down = atMinute(1, withMember(moved, W2, { state: 'down' }));
    expect(down).toMatchObject(STAYS);
    expect(atMinute(1, withMember(down.next, W2, { state: 'ready' }))).toMatchObject({ isVerified: true });
  });

  it('holds the source although its empty volume was pruned', () => {
    expect(atMinute(5, withMachine(afterRestore(), W1, { localData: [FILES] }))).toMatchObject(STAYS);
  });

  describe('of a move that skep 0.12 recorded', () => {
    /** Without the move itself, which a later one has replaced in the record. */
    function asRecordedBefore(entry: Partial<ServiceBackupRecord>): Situation {
      const world = afterMove();
      const copies = unpackCopies(world.record.data ?? { disks: [], volumes: {} }).map((copy) => {
        const { to: _, aside: __, ...unverified } = copy.unverified ?? { at: 0, since: 0, tasks: '' };
        return copy.unverified ? { ...copy, unverified } : copy;
      });
      return withDatabase(withRecord(world, { data: packCopies(copies) }), W2, {}, entry);
    }
    const aside = { mark: '_before', from: START - MINUTE, at: START + MINUTE };

    it.each([{ swappedAt: START + MINUTE }, { aside }])('follows the restore that %o shows', (entry) => {
      const plan = atMinute(5, asRecordedBefore(entry));
      expect([plan.isDrained, commandsOf(plan)]).toEqual([false, commandsOf(atMinute(5, afterRestore()))]);
    });

    it('does not occur otherwise', () => {
      expect(atMinute(5, asRecordedBefore({}))).toMatchObject(LEAVES);
      expect(atMinute(5, asRecordedBefore({ aside: { ...aside, at: START - 1 } }))).toMatchObject(LEAVES);
    });
  });
});
