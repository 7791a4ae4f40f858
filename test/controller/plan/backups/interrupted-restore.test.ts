import { describe, expect, it } from 'vitest';
import { interruptedRestoreOf } from '../../../../src/controller/plan/backups/awaiting.ts';
import { AWAITING_RESTORE, withPinnedNode } from '../../../../src/model/policy/pinned-node.ts';
import type { SwarmView } from '../../../../src/model/swarm/swarm-view.ts';
import { aService } from '../../../support/planner/builders.ts';

const pinned = (name: string, node: string) =>
  aService(name, { localData: ['uploads'], ...withPinnedNode({ constraints: [], labels: {} }, node) });

describe('the interrupted restore of a sharer', () => {
  it.each([
    ['counts while that service waits', AWAITING_RESTORE, { service: 'web', node: 'w1' }],
    ['is over once that service runs, although skep 0.12 or a manual start left its record', 'w1', null],
  ])('%s', (_, node, expected) => {
    const worker = pinned('worker', AWAITING_RESTORE);
    const swarm = { services: [pinned('web', node), worker] } as Partial<SwarmView> as SwarmView;
    expect(interruptedRestoreOf(worker, { web: { since: 0, halfSwappedOn: 'w1' } }, swarm)).toEqual(expected);
  });
});
