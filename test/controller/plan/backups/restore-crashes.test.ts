import { describe, expect, it } from 'vitest';
import { pinnedNodeFromConstraints } from '../../../../src/model/policy/pinned-node.ts';
import { aBackedUpWorld, HOME } from './support/backup-world.ts';

describe('a restore', () => {
  it.each([
    ['only the record is written', true],
    ['everything but the record is written', false],
  ])('completes once when the controller dies in any reconciliation after %s', (_, isRecord) => {
    for (let fatal = 0; fatal < 14; fatal += 1) {
      const world = aBackedUpWorld();
      world.restore();
      for (let pass = 0; pass <= fatal; pass += 1) {
        world.reconcile(null, ({ kind }) => pass < fatal || (kind === 'write-record') === isRecord);
        world.end();
      }
      world.settle();
      expect(world.kinds(), `pass ${fatal}`).toEqual(['stage', 'swap']);
      expect(world.record().backups?.results).toMatchObject([{ hasSucceeded: true }]);
      expect([pinnedNodeFromConstraints(world.service()), world.service().replicas]).toEqual([HOME, 1]);
    }
  });
});
