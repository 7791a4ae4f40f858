import { expect, it } from 'vitest';
import { engineViewOf, type Info } from '../../../src/providers/swarm/engine-view.ts';

it.each([
  [{ NodeID: 'n1', Error: '' }, 'active'],
  [{ NodeID: 'n1', Error: 'manager stopped' }, 'error'],
  [{ NodeID: '', Error: '' }, 'error'],
])('an engine in the state error with %j counts as %s', (swarm, expected) => {
  const info = { ServerVersion: '28.5.2', Swarm: { LocalNodeState: 'error', ControlAvailable: true, ...swarm } };
  expect(engineViewOf(info as Info).swarm).toBe(expected);
});
