import { describe, expect, it } from 'vitest';
import { localDataHold } from '../../../../src/controller/plan/drains/local-data.ts';
import { aMachine, aMember, aService, aTask } from '../../../support/planner/builders.ts';

function holdWith(target: string, fields: Parameters<typeof aService>[1] = {}) {
  const service = aService('web', { localData: ['web_files'], mountTargets: { web_files: target }, ...fields });
  const machine = aMachine('w1', { localData: [{ kind: 'volume', name: 'web_files' }] });
  const swarm = { services: [service], tasks: [aTask('web', 'w1')] };
  return localDataHold('demo', { machine, member: aMember('w1') }, swarm, 'remove')?.reason;
}

describe("a node's removal", () => {
  it('is not held for the scratch volume of a service without a pin', () => expect(holdWith('/tmp')).toBeUndefined());

  it.each<[string, string, Parameters<typeof aService>[1]]>([
    ['another volume', '/media', {}],
    ['the scratch volume of a pinned service', '/tmp', { labels: { 'skep.data': 'home' } }],
    ['the scratch volume of a service that names its node', '/tmp', { constraints: ['node.hostname==w1'] }],
    ['a scratch path that is backed up', '/tmp', { labels: { 'skep.backup': 'files' } }],
    ['a scratch path that is frozen for its backups', '/tmp', { labels: { 'skep.backup': 'freeze' } }],
    ['a scratch path whose service is stopped for its backups', '/tmp', { labels: { 'skep.backup': 'stop' } }],
  ])('is held for %s', (_, target, fields) => expect(holdWith(target, fields)).toBe('LocalDataHeld'));
});
