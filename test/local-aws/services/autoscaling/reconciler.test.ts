import { expect, it } from 'vitest';
import { fail, ok } from '../../../../src/base/result.ts';
import type { GroupRecord } from '../../../../src/local-aws/services/autoscaling/group.ts';
import { createGroupReconciler } from '../../../../src/local-aws/services/autoscaling/reconciler.ts';
import { createGroup } from '../../../../src/local-aws/services/autoscaling/settings.ts';
import type { Machines } from '../../../../src/local-aws/services/ec2/instances.ts';
import type { Collection } from '../../../../src/local-aws/store.ts';
import { createFakeClock } from '../../../support/fake-clock.ts';

/** What outlives the process: what it wrote down, and the machines. */
function createWorld() {
  let isEngineUp = true;
  let isDiskFull = false;
  const reports: unknown[] = [];
  const documents = new Map<string, string>();
  const machines = new Set<string>();
  /** Every request to start one. */
  const begun: string[] = [];
  let answered = Promise.resolve();
  /** Lets lists of machines come late. @returns lets them come */
  function delay(): () => void {
    let go = (): void => {};
    answered = new Promise((resolve) => {
      go = resolve;
    });
    return go;
  }

  /** Lets a process do so many things with the world. Then it is as if it were dead. */
  function begin(resources: number) {
    let left = resources;
    const isAlive = (): boolean => left-- > 0;
    const never = new Promise<never>(() => {});
    const collection: Collection<GroupRecord> = {
      get: (id) => JSON.parse(documents.get(id) ?? 'null'),
      put(id, group) {
        if (isDiskFull) throw new Error('the disk is full');
        if (isAlive()) documents.set(id, JSON.stringify(group));
      },
      remove: (id) => void (isAlive() && documents.delete(id)),
      ids: () => [],
      list: () => [...documents.values()].map((text) => JSON.parse(text)),
      clear: () => documents.clear(),
    };
    const instances: Machines = {
      async start(id) {
        begun.push(id);
        if (!isAlive()) return never;
        machines.add(id);
        return ok('10.0.0.1');
      },
      async remove(id) {
        if (!isAlive()) return never;
        machines.delete(id);
        return ok(undefined);
      },
      updateMetadata: async () => {},
      async list() {
        const seen = [...machines].map((id) => ({ id, launch: '', isRunning: true }));
        await answered;
        return isEngineUp ? ok(seen) : fail('the engine does not answer');
      },
    };
    const context = { owner: { account: '1', region: 'r' }, find: () => undefined };
    return {
      reconciler: createGroupReconciler({
        collection,
        instances,
        clock,
        context,
        report: (error) => void reports.push(error),
      }),
      isOver: () => left >= 0,
    };
  }
  const clock = createFakeClock();
  return {
    ...{ begin, machines, begun, reports, clock, delay },
    fillDisk(isFull: boolean) {
      isDiskFull = isFull;
    },
    /** As Docker restarts: it does not answer for a while, and then nothing runs. */
    switchEngine(isUp: boolean) {
      isEngineUp = isUp;
      machines.clear();
    },
  };
}

const subnets = [{ id: '', zone: 'a' }];
const launches = [{ key: 'one', template: null, properties: {} }];
const group: GroupRecord = { ...createGroup('web', 'k', 0), max: 9, desired: 3, subnets, launches };

it('an instance is requested once, whatever happens to its group meanwhile', async () => {
  const world = createWorld();
  const { reconciler } = world.begin(Number.POSITIVE_INFINITY);
  reconciler.put(group);
  reconciler.change('web', (now) => ({ ...now, max: 5 }));
  await reconciler.idle();
  expect(world.begun).toEqual([...world.machines]);
});

it('a group recovers after the disk was full', async () => {
  const world = createWorld();
  const { reconciler } = world.begin(Number.POSITIVE_INFINITY);
  reconciler.put(group);
  world.fillDisk(true);
  await reconciler.idle();
  expect([world.reports.length, reconciler.get('web')?.members[0]?.state]).toEqual([3, 'Pending']);
  world.fillDisk(false);
  await reconciler.observe();
  await reconciler.idle();
  expect(reconciler.get('web')?.members.map(({ id, state }) => [id, state])).toEqual(
    [...world.machines].map((id) => [id, 'InService']),
  );
});

it('instances that stopped with their engine are restarted', async () => {
  const world = createWorld();
  const { reconciler } = world.begin(Number.POSITIVE_INFINITY);
  reconciler.put(group);
  await reconciler.idle();
  await reconciler.observe();
  const before = [...world.machines];
  await world.clock.step(1);
  for (const isUp of [false, true]) {
    world.switchEngine(isUp);
    await reconciler.observe();
  }
  await reconciler.idle();
  expect([...world.machines]).toEqual(before);
});

it('an instance that was started during an observation is not considered dead', async () => {
  const world = createWorld();
  const { reconciler } = world.begin(Number.POSITIVE_INFINITY);
  reconciler.put(group);
  await reconciler.idle();
  await reconciler.observe();
  const go = world.delay();
  const looked = reconciler.observe();
  reconciler.change('web', (now) => ({ ...now, desired: 4 }));
  await reconciler.idle();
  const before = [...world.machines];
  go();
  await looked;
  await reconciler.idle();
  expect([before.length, [...world.machines]]).toEqual([4, before]);
});

it('a scaling group resumes after a crash at any point, and leaks no instance', async () => {
  for (let deadline = 1; ; deadline++) {
    const world = createWorld();
    const first = world.begin(deadline);
    first.reconciler.put(group);
    await world.clock.settle();
    first.reconciler.change('web', (now) => ({ ...now, desired: 1 }));
    await world.clock.settle();
    const isOver = first.isOver();

    const { reconciler } = world.begin(Number.POSITIVE_INFINITY);
    await reconciler.observe();
    await reconciler.idle();
    const now = reconciler.get('web');
    const members = now?.members.filter(({ goneAt }) => goneAt === null).map(({ id }) => id) ?? [];
    expect([deadline, [...world.machines]]).toEqual([deadline, members]);
    expect(members).toHaveLength(now?.desired ?? 0);
    if (isOver) return;
  }
});
