import { describe, expect, it } from 'vitest';
import type { ApiTask } from '../../../src/providers/swarm/api.ts';
import { nodesWithoutNetworks } from '../../../src/providers/swarm/lost-networks.ts';

const task = (NodeID: string, second: number, State: string, Err?: string): ApiTask => ({
  ...{ ID: `${NodeID}${second}`, ServiceID: 's', NodeID, DesiredState: State === 'running' ? 'running' : 'shutdown' },
  ...{ CreatedAt: '2026-12-22T10:00:00Z', Spec: {} },
  Status: { State, Timestamp: `2026-12-22T10:00:0${second}Z`, ...(Err && { Err }) },
});
/** As Docker 29.7.2 says it. */
const REFUSED = 'cannot create a swarm scoped network when swarm is not active';

describe("a node that has lost the swarm's overlay networks", () => {
  it('is detected by the tasks that it rejected', () => {
    const ended = [
      task('a', 1, 'rejected', REFUSED),
      task('a', 3, 'rejected', REFUSED),
      task('b', 2, 'failed', 'exit 1'),
    ];
    expect(nodesWithoutNetworks([task('a', 2, 'running')], ended)).toEqual(['a']);
  });

  it('is healthy again once a task starts on it', () =>
    expect(nodesWithoutNetworks([task('a', 4, 'running')], [task('a', 3, 'rejected', REFUSED)])).toEqual([]));
});
