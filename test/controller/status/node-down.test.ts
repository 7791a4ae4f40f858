import { expect, it } from 'vitest';
import { countNodes } from '../../../src/controller/status/nodes-status.ts';
import { nodeProblemsOf } from '../../../src/model/problems/node-problems.ts';
import { aStatus } from '../../cli/support/status-builder.ts';
import { aMachine, aMember, anInfrastructure, aSwarm } from '../../support/planner/builders.ts';

it.each([
  ['was in service', { 'skep.pool': 'web' }, ['NodeDown']],
  ['skep has drained', { 'skep.pool': 'web', 'skep.intent': 'replace:1' }, []],
  ['skep is adding', {}, []],
])('during an update, a dead node that %s has the right problems', (_, labels, reasons) => {
  const swarm = aSwarm({ members: [aMember('w1', { state: 'down', labels })] });
  const { nodes } = countNodes(null, anInfrastructure([aMachine('w1', { engine: null })]), swarm, null);
  const { status } = aStatus('demo', { phase: 'Updating', nodes });
  expect(nodeProblemsOf(status).map(({ reason }) => reason)).toEqual(reasons);
});
