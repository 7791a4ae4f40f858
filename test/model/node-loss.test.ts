import { describe, expect, it } from 'vitest';
import type { VolumeStatus } from '../../src/model/status/volume-status.ts';
import { nodeLossesOf } from '../../src/model/swarm/node-loss.ts';
import type { ServiceView } from '../../src/model/swarm/swarm-view.ts';
import { checkNodeLoss } from '../../src/operations/doctor/swarm/check-node-loss.ts';
import { aMember, aService, aSwarm, asManager, aTask } from '../support/planner/builders.ts';

const MANAGERS = ['s1', 's2', 's3'].map((name) => aMember(name, asManager(name === 's1')));
const ONE_MANAGER = [aMember('s1', asManager(true)), aMember('s2')];
const ON_S1 = { constraints: ['node.hostname==s1'] };
const PINNED = { ...ON_S1, localData: ['files'] };
const [NOON, NIGHT] = ['2027-01-01T12:00:00.000Z', '2027-01-01T02:00:00.000Z'];

const swarmWith = (service: Partial<ServiceView>, nodes = ['s1'], members = MANAGERS) =>
  aSwarm({ members, services: [aService('web', service)], tasks: nodes.map((node) => aTask('web', node)) });
const aVolume = (name: string, lastBackupAt: string | null): VolumeStatus => ({
  ...{ name, lastBackupAt },
  ...{ node: 's1', state: 'Bound', users: ['web'], contents: 'files' },
});

describe('the failure of a node', () => {
  it.each<[string, Parameters<typeof swarmWith>]>([
    ['Data', [PINNED, ['s1', 's1']]],
    ['Unpinned', [{ localData: ['files'] }]],
    ['Placement', [ON_S1]],
    ['Placement', [{}, ['s1'], MANAGERS.map((member) => ({ ...member, availability: 'pause' }))]],
    ['Quorum', [{}, ['s1'], ONE_MANAGER]],
  ])('costs a service for the reason %s', (reason, setup) =>
    expect(nodeLossesOf(swarmWith(...setup))).toEqual([{ node: 's1', services: [{ name: 'web', reason }] }]),
  );

  it.each<[string, Parameters<typeof swarmWith>]>([
    ['Swarm reschedules', [{}]],
    ['runs on a worker', [{}, ['s2'], ONE_MANAGER]],
    ['also runs elsewhere', [{}, ['s1', 's2'], ONE_MANAGER]],
    ['has only a cache', [{ localData: ['files'], labels: { 'skep.data': 'discard' } }]],
    ['uses NFS', [{ networkData: ['files'] }]],
    ['is a job', [{ ...PINNED, mode: 'replicated-job' }]],
  ])('costs no service that %s', (_, setup) => expect(nodeLossesOf(swarmWith(...setup))).toEqual([]));

  it('is not called harmless while a service with data has no node', () => {
    const swarm = swarmWith({});
    const withDatabase = (replicas: number) =>
      nodeLossesOf({ ...swarm, services: [...swarm.services, aService('db', { localData: ['files'], replicas })] });
    expect([withDatabase(1), withDatabase(0)]).toEqual([undefined, []]);
  });

  it('still costs a pinned service that is stopped, as for a backup, a move or a restore', () =>
    expect(nodeLossesOf(swarmWith({ ...PINNED, replicas: 0 }, []))).toEqual([
      { node: 's1', services: [{ name: 'web', reason: 'Data' }] },
    ]));

  it('is not reported for a single node', () =>
    expect(nodeLossesOf(swarmWith(PINNED, ['s1'], MANAGERS.slice(0, 1)))).toBeUndefined());

  it.each([
    [NIGHT, '(backup 10h ago)'],
    [null, '(no backup)'],
  ])("has the oldest backup of a service's volumes: %s", (other, text) => {
    const swarm = swarmWith({ ...ON_S1, localData: ['files', 'more'] });
    const [finding] = checkNodeLoss(swarm, [aVolume('files', NOON), aVolume('more', other)], Date.parse(NOON));
    expect(finding).toMatchObject({ level: 'warning', effect: expect.stringContaining(text) });
  });
});
