import { describe, expect, it } from 'vitest';
import {
  AWAITING_RESTORE,
  isAwaitingRestore,
  pinnedNodeFromConstraints,
  pinToNode,
} from '../../../../src/model/policy/pinned-node.ts';
import { aService } from '../../../support/planner/builders.ts';
import { aBackedUpWorld, aSnapshot, DAY, DB, FILES, HOME, MINUTE, OTHER } from './support/backup-world.ts';

const STOP = { home: AWAITING_RESTORE, replicas: 0 };
const failure = (text: string) => ({ hasSucceeded: false, message: expect.stringContaining(text) });

describe('a restore', () => {
  it.each([DB, FILES])(
    'stages while the service runs, swaps while it is stopped, and starts it ($localData)',
    (service) => {
      const world = aBackedUpWorld([service]);
      world.restore();
      world.settle({ stage: null });
      expect(world.placed).toEqual([]);
      world.settle();
      expect(world.kinds()).toEqual(['stage', 'swap']);
      expect(world.placed).toEqual([STOP, { home: HOME, replicas: 1 }]);
      expect(world.result()).toMatchObject({ kind: 'Restore', hasSucceeded: true });
      expect(world.state()).toMatchObject({ state: 'Good', restored: world.repository[0]?.at });
      expect(world.record().intents).toEqual([]);
    },
  );

  it('swaps only once the task has stopped, and gives up after ten minutes', () => {
    const world = aBackedUpWorld();
    world.tasksStop = false;
    world.restore();
    world.settle();
    expect([world.placed, world.kinds()]).toEqual([[STOP], ['stage']]);
    world.repeat(1, {}, 11 * MINUTE);
    expect([world.kinds(), world.result()]).toMatchObject([['stage', 'discard'], failure('did not stop')]);
  });

  it('accepts a snapshot that the record does not list', () => {
    const world = aBackedUpWorld();
    world.restore({ snapshot: aSnapshot('ancient', 1, { service: 'other_db' }), dropDatabases: true });
    world.settle();
    expect(world.begun[0]).toMatchObject({ kind: 'stage', backup: 'ancient', dropDatabases: true });
  });

  it('is undone by swapping the replaced data back', () => {
    const world = aBackedUpWorld();
    world.restore();
    world.settle();
    world.request('restore');
    world.settle();
    const [, first, second] = world.begun;
    expect(second).toMatchObject({ kind: 'swap', undoes: first?.kind === 'swap' && first.mark });
    expect(world.result()).toMatchObject({ kind: 'Undo', hasSucceeded: true });
  });

  it('stops every replica and every service that shares the volume', () => {
    const worker = aService('shop_worker', { localData: ['pictures'], replicas: 2 });
    const world = aBackedUpWorld([{ ...FILES, replicas: 3 }, worker]);
    world.restore();
    world.settle();
    expect(world.placed).toEqual([STOP, STOP, { home: HOME, replicas: 3 }, { home: HOME, replicas: 2 }]);
    expect(world.result()?.hasSucceeded).toBe(true);
  });

  it('leaves alone a service whose volume of the same name is on another node', () => {
    const world = aBackedUpWorld([FILES, aService('shop_worker', { localData: ['pictures'], ...pinToNode(OTHER) })]);
    world.restore();
    world.settle();
    expect(world.service('shop_worker')).toMatchObject({ replicas: 1, constraints: pinToNode(OTHER).constraints });
    expect(world.placed).toHaveLength(2);
  });

  it('stops a service on another node once the swap finds that it uses the same shared storage', () => {
    const worker = aService('shop_worker', { localData: ['pictures'], ...pinToNode(OTHER) });
    const world = aBackedUpWorld([FILES, worker]);
    world.restore();
    world.settle({ swap: null });
    world.end({ swap: { problem: 'in use', isInUse: true, sharedWith: ['shop_worker'] } });
    world.settle();
    expect(world.placed).toEqual([STOP, STOP, { home: HOME, replicas: 1 }, { home: OTHER, replicas: 1 }]);
    expect([world.kinds(), world.result()?.hasSucceeded]).toEqual([['stage', 'swap', 'swap'], true]);
  });

  it("leaves out excluded mounts and the node's own directories, and does not stop their other users", () => {
    const localData = ['pictures', 'cache', '/lib/modules'];
    const world = aBackedUpWorld([{ ...FILES, localData }, aService('vpn', { localData: localData.slice(1) })]);
    world.restore({ exclude: ['cache'] });
    world.settle();
    expect(world.begun).toMatchObject([{ sources: ['pictures'], exclude: ['cache'] }, { sources: ['pictures'] }]);
    expect([world.placed.length, world.result()?.hasSucceeded]).toEqual([2, true]);
  });

  it('is refused when every mount is excluded', () => {
    const world = aBackedUpWorld([FILES]);
    world.restore({ exclude: ['pictures'] });
    world.settle();
    expect([world.begun, world.result()]).toMatchObject([[], failure('is excluded')]);
  });

  it('moves the service to another node only after the data is there', () => {
    const world = aBackedUpWorld([{ ...DB, constraints: [`node.hostname==${HOME}`] }]);
    world.lose(HOME);
    expect(world.state()).toMatchObject({ node: HOME, restoreTo: OTHER });
    world.restore();
    world.settle({ swap: null });
    expect(isAwaitingRestore(world.service())).toBe(true);
    world.settle();
    expect(world.begun.map(({ on }) => on)).toEqual([OTHER, OTHER]);
    expect(world.service()).toMatchObject({ replicas: 1, constraints: [`node.hostname==${OTHER}`] });
  });

  it('continues until the service runs when the cluster is paused during the swap', () => {
    const world = aBackedUpWorld();
    world.restore();
    world.settle({ swap: null });
    world.request('pause');
    world.end();
    for (let pass = 0; pass < 4; pass += 1) world.reconcile();
    expect(world.placed.at(-1)).toEqual({ home: HOME, replicas: 1 });
  });

  it('stops the service again when someone starts it during the swap', () => {
    const world = aBackedUpWorld();
    world.restore();
    world.settle({ swap: null });
    world.update('shop_db', { home: HOME, replicas: 1 });
    world.settle({ swap: null });
    expect(world.placed).toEqual([STOP, STOP]);
  });
});

describe('a restore that fails', () => {
  it('leaves the service running and removes the staged data when the dump is damaged', () => {
    const world = aBackedUpWorld();
    world.restore();
    world.settle({ stage: { problem: 'syntax error' } });
    expect(world.kinds()).toEqual(['stage', 'discard']);
    expect(world.placed).toEqual([]);
    expect(world.result()).toMatchObject(failure('syntax error. The live data was not changed'));
  });

  it('stages three times when it is interrupted', () => {
    const world = aBackedUpWorld();
    world.restore();
    world.repeat(4, { stage: { problem: 'the node stopped', isCut: true } }, 2 * MINUTE);
    expect(world.kinds()).toEqual(['stage', 'stage', 'stage', 'discard']);
    expect(world.result()).toMatchObject(failure('the node stopped'));
  });

  it('starts the service on its old node when the swap changed nothing', () => {
    const world = aBackedUpWorld();
    world.restore({ to: OTHER });
    world.settle({ swap: { problem: 'no space left', isUnchanged: true } });
    expect(world.placed).toEqual([STOP, { home: HOME, replicas: 1 }]);
    expect(world.result()).toMatchObject(failure('The live data was not changed'));
    expect(world.state()?.restored).toBeNull();
  });

  it('repeats an interrupted swap with the same marker, while the service stays stopped', () => {
    const world = aBackedUpWorld();
    world.restore();
    world.settle({ swap: { problem: 'the node stopped', isCut: true } });
    expect(world.placed).toEqual([STOP]);
    world.repeat(1, {}, 2_000);
    expect(world.begun[2]).toEqual(world.begun[1]);
    expect(world.result()?.hasSucceeded).toBe(true);
  });

  it('never starts a service on data that may be half swapped', () => {
    const world = aBackedUpWorld();
    world.restore();
    world.repeat(8, { swap: { problem: 'I/O error' } }, 3 * MINUTE);
    expect(world.result()).toMatchObject(failure('may be a mix of old and new'));
    expect(world.kinds()).not.toContain('discard');
    world.request('restore', { empty: true });
    world.declare({ to: 'rest:http://s/', env: 'e', restoreBeforeStart: false });
    world.settle();
    expect(world.result()).toMatchObject({ kind: 'StartEmpty', hasSucceeded: false });
    expect(world.state()?.state).toBe('AwaitingRestore');
    world.restore();
    world.settle();
    expect([pinnedNodeFromConstraints(world.service()), world.service().replicas]).toEqual([HOME, 1]);
  });

  it('gives up cleanly when a container keeps using the volume', () => {
    const world = aBackedUpWorld();
    world.restore();
    world.repeat(8, { swap: { problem: 'in use', isInUse: true } }, 3 * MINUTE);
    expect(world.result()).toMatchObject(failure('The live data was not changed'));
    expect(world.placed.at(-1)).toEqual({ home: HOME, replicas: 1 });
  });

  it('does not succeed while the service does not run on the restored data', () => {
    const world = aBackedUpWorld();
    world.restore();
    world.tasksRun = false;
    world.settle();
    expect(world.result()).toBeUndefined();
    world.repeat(1, {}, 6 * MINUTE);
    expect(world.result()).toMatchObject(failure('skep restore demo shop_db --undo'));
  });

  it('never runs a day after it was requested', () => {
    const world = aBackedUpWorld();
    world.restore();
    world.repeat(1, {}, DAY + MINUTE);
    expect(world.kinds()).not.toContain('stage');
    expect(world.result()).toMatchObject(failure('expired'));
  });

  const CACHED = aService('shop_worker', { localData: ['shop_pg', 'cache'] });
  it.each([
    ['a snapshot of another method', [DB], { snapshot: aSnapshot('s', 1, { way: 'mysql' }) }, 'method mysql'],
    ['a node that breaks a constraint', [{ ...DB, constraints: ['node.role==manager'] }], { to: OTHER }, 'constraints'],
    [
      'a node that lacks the other volumes of a service that shares the volume',
      [DB, CACHED],
      { to: OTHER },
      'would leave cache behind',
    ],
  ])('refuses %s before it changes anything', (_, services, intent, message) => {
    const world = aBackedUpWorld(services);
    world.restore(intent);
    world.settle();
    expect([...world.begun, ...world.placed]).toEqual([]);
    expect(world.result()).toMatchObject(failure(message));
  });
});
