import { describe, expect, it } from 'vitest';
import { STACK_LABEL } from '../../../../src/model/stack.ts';
import { START } from '../../../support/planner/builders.ts';
import { aBackupWorld, aSnapshot, DAY, DB, waiting } from './support/backup-world.ts';

const snapshotOf = (stack: string) =>
  aSnapshot(stack, START - DAY, { service: `${stack}_db`, marks: [`volume=${stack}_pg`] });

function worldWith(...stacks: readonly string[]) {
  const world = aBackupWorld([waiting({ ...DB, labels: { [STACK_LABEL]: 'shop' } })]);
  world.repository = stacks.map(snapshotOf);
  world.repeat(3);
  expect(world.placed).toEqual([]);
  return world;
}

describe('a waiting service without backups of its own', () => {
  it('is offered the backup of the only stack that matches', () =>
    expect(worldWith('store').state()).toMatchObject({ renamedFrom: 'store_db', snapshot: { id: 'store' } }));

  it('is a new service after --empty, and is no longer offered that backup', () => {
    const world = worldWith('store');
    world.request('restore', { empty: true });
    world.settle();
    expect(world.result()).toMatchObject({ kind: 'StartEmpty', hasSucceeded: true });
    expect(world.state()).toMatchObject({ snapshot: null, warnings: [] });
  });

  it('is offered no backup if several stacks match, and keeps waiting', () => {
    const state = worldWith('store', 'blog').state();
    expect(state).toMatchObject({ state: 'AwaitingRestore', snapshot: null });
    expect(state?.because).toMatch(/blog_db and store_db .* skep restore demo shop_db --from-service SERVICE/);
  });
});
