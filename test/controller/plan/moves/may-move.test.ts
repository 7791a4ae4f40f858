import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../../../src/base/result.ts';
import { mayMove } from '../../../../src/controller/plan/moves/may-move.ts';
import { pinToNode } from '../../../../src/model/policy/pinned-node.ts';
import type { Member, ServiceView, SwarmView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMember, aService, aSwarm, aTask } from '../../../support/planner/builders.ts';

const GIB = 2 ** 30;
const WEB = aService('web');
const db = (over: Partial<ServiceView> = {}) => aService('db', { localData: ['rows'], ...over });
const destination = (over: Partial<Member>) => ({ members: [aMember('w1'), aMember('w2', over), aMember('w3')] });

/** `db` runs on w1, after an earlier task on w3. `web` runs on w3. */
function swarmWith(over: Partial<SwarmView> = {}): SwarmView {
  const tasks = [aTask('web', 'w3'), aTask('db', 'w3', { desired: 'shutdown', state: 'shutdown' }), aTask('db', 'w1')];
  return aSwarm({ ...destination({}), services: [WEB, db()], tasks, ...over });
}
const moveToW2 = (over: Partial<SwarmView> = {}) => mayMove('db', 'w2', swarmWith(over));

describe('a service with a local volume', () => {
  const move = { service: 'db', from: 'w1', to: 'w2', sources: ['rows'], replicas: 1 };

  it('moves from the node that runs it', () => {
    expect(moveToW2()).toEqual(ok(move));
  });

  it('moves from its pinned node while it is scaled to zero, and stays scaled to zero', () => {
    const services = [db({ ...pinToNode('w3'), replicas: 0 })];
    expect(moveToW2({ services, tasks: [] })).toEqual(ok({ ...move, from: 'w3', replicas: 0 }));
  });

  it('moves with every service that shares a volume with it, directly or indirectly', () => {
    const services = [
      aService('reader', { localData: ['dumps'], replicas: 0 }),
      WEB,
      aService('dumper', { localData: ['rows', 'dumps'] }),
      db(),
    ];
    expect(moveToW2({ services })).toEqual(
      ok({ ...move, sources: ['rows', 'dumps'], others: { reader: 0, dumper: 1 } }),
    );
  });

  it('moves with all its replicas if it is pinned, provided that they all fit', () => {
    const pinned = { ...pinToNode('w1'), replicas: 2 };
    expect(moveToW2({ services: [db(pinned)] })).toEqual(ok({ ...move, replicas: 2 }));
    const large = db({ ...pinned, reservations: { nanoCpus: 0, memoryBytes: 3 * GIB } });
    expect(moveToW2({ services: [large] })).toEqual(fail(expect.stringContaining('reserves for 2 replicas')));
  });

  it('moves to a node whose previous member is still listed as down', () => {
    const members = [aMember('w1'), aMember('old', { hostname: 'w2', state: 'down' }), aMember('w2')];
    expect(moveToW2({ members })).toEqual(ok(move));
  });
});

describe('a move is refused', () => {
  it('if the service has lost its constraint and runs on another node than the pinned one', () => {
    const { labels } = pinToNode('w3');
    expect(moveToW2({ services: [db({ labels })] })).toEqual(fail(expect.stringContaining('runs on w1')));
    const constrained = db({ labels, constraints: ['node.hostname==w1'] });
    expect(moveToW2({ services: [constrained] })).toMatchObject(ok({ from: 'w1' }));
  });

  const sharer = (over: Partial<ServiceView> = {}) => aService('dumper', { localData: ['rows'], ...over });
  const reserving = { reservations: { nanoCpus: 0, memoryBytes: 3 * GIB } };

  it('for an unknown service, and lists those that have local data', () => {
    expect(mayMove('bd', 'w2', swarmWith())).toEqual(fail('service bd not found (services with local data: db)'));
  });

  it.each<[string, Partial<SwarmView>, string]>([
    ['a service without local data', { services: [db({ localData: [] })] }, 'db has no local data to move'],
    ['two replicas', { services: [db({ replicas: 2 })] }, 'db has more than one replica'],
    ['a global service', { services: [db({ mode: 'global', replicas: null })] }, 'db is a global service'],
    ['a bind mount', { services: [db({ localData: ['rows', '/srv/db'] })] }, 'db stores data in /srv/db;'],
    ['a templated volume', { services: [db({ localData: ['rows-{{.Task.Slot}}'] })] }, 'stores data in rows-{{'],
    ['a plugin volume', { services: [db({ pluginData: ['rows'] })] }, 'db stores data in rows;'],
    [
      'a volume that a service with two replicas shares',
      { services: [db(), sharer({ replicas: 2 })] },
      'dumper, which uses the same volume as db, has more than one replica',
    ],
    ['a service whose node is unknown', { tasks: [] }, 'db is neither running nor pinned to a node'],
    ['a service that is already there', { tasks: [aTask('db', 'w2')] }, 'db is already on w2'],
    [
      'a volume name that another node uses too',
      { services: [db(), sharer(pinToNode('w3'))] },
      'dumper on w3 and db on w1 use separate volumes with the same name',
    ],
    ['a destination that is down', destination({ state: 'down' }), 'is down (available nodes: w1, w3)'],
    ['a drained destination', destination({ availability: 'drain' }), 'w2 is not accepting tasks'],
    [
      'a host name that two nodes have',
      { members: [aMember('w1'), aMember('w2'), aMember('twin', { hostname: 'w2' })] },
      'two nodes have the host name w2',
    ],
    [
      'a destination that a constraint excludes',
      { services: [db({ constraints: ['node.labels.ssd==yes'] })] },
      'w2 does not meet the constraints of db',
    ],
    [
      'a destination with memory for only one of two services',
      { services: [db(reserving), sharer(reserving)] },
      'w2 lacks the CPU, memory or host port that dumper reserves',
    ],
  ])('for %s', (_, over, problem) => expect(moveToW2(over)).toEqual(fail(expect.stringContaining(problem))));
});
