import { expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { backupNotices } from '../../../src/controller/status/backups.ts';
import { aMember, aService, aSwarm } from '../../support/planner/builders.ts';

const snapshot = { id: 'a', at: '2026-01-01T00:00:00Z', bytes: 1, way: 'files' } as const;
const backup = { service: 'db', state: 'Good', because: '', lastGoodAt: null, bytes: 1, snapshot } as const;

it.each([
  ['is down', [aMember('w1', { state: 'down' })], ['DataNodeLost']],
  ['has left the swarm', [], ['DataNodeLost']],
  ['is still ready in the swarm', [aMember('w1')], []],
])('a service whose data node %s gets the right notice', (_, members, kinds) => {
  const notices = backupNotices('prod', [{ ...backup, node: 'w1', restoreTo: 'w2' }], ok(aSwarm({ members })));
  expect(notices.map(({ kind }) => kind)).toEqual(kinds);
});

it('a service whose data may be discarded gets no notice when its node is gone', () => {
  const services = [aService('db', { labels: { 'skep.data': 'discard' } })];
  expect(backupNotices('prod', [{ ...backup, node: 'w1', restoreTo: 'w2' }], ok(aSwarm({ services })))).toEqual([]);
});
