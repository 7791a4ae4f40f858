import { describe, expect, it } from 'vitest';
import { localDataHold } from '../../../../src/controller/plan/drains/local-data.ts';
import type { Machine } from '../../../../src/model/observed.ts';
import type { LocalDataItem } from '../../../../src/model/swarm/local-data-item.ts';
import type { Member, ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aMachine, aMember, aService, aSwarm, aTask } from '../../../support/planner/builders.ts';
import { ADMITTED } from '../../../support/planner/worlds.ts';

interface At {
  readonly service?: Partial<ServiceView>;
  /** Where its task is. */
  readonly on?: string;
  readonly localData?: readonly LocalDataItem[] | null;
  readonly member?: Partial<Member> | null;
  readonly intent?: 'remove' | 'replace';
  readonly pool?: string;
}

const volume = (name: string): LocalDataItem => ({ kind: 'volume', name });

/** Why node `a` is kept; service `db` names the volumes `pg` and `wal`. */
function hold({ service = {}, on = 'b', localData, member = {}, intent = 'remove', pool = 'web' }: At) {
  const services = [aService('db', { localData: ['pg', 'wal'], ...service }), aService('web')];
  const swarm = aSwarm({ services, tasks: [aTask('db', on), aTask('web', 'a')] });
  const machine: Machine = aMachine('a', {
    pool,
    ...(localData === undefined ? {} : { localData }),
  });
  const node = { machine, member: member && aMember('a', { labels: ADMITTED('web'), ...member }) };
  return localDataHold('demo', node, swarm, intent);
}
const discard = { 'skep.data': 'discard' };

describe('a node is retained', () => {
  it.each<[string, At, string]>([
    ['for the data of a task that runs there', { on: 'a' }, 'volume pg of service db, volume wal of service db'],
    ['for a volume whose task moved away', { localData: [volume('pg')] }, 'volume pg of service db'],
    ['for a volume that no service references', { localData: [volume('old')] }, 'volume old'],
    [
      'for a volume whose name Docker expanded from a template',
      { localData: [volume('pg-1')], service: { localData: ['pg-{{.Task.Slot}}'] } },
      'volume pg-1 of service db',
    ],
    [
      'for a directory that a task wrote to',
      { localData: [{ kind: 'folder', name: '/srv/db' }], service: { localData: ['/srv/db'] } },
      '/srv/db of service db',
    ],
    ['for a container outside the swarm', { localData: [{ kind: 'container', name: 'mydb' }] }, 'container mydb'],
    [
      'even if its member was removed from the node list',
      { localData: [volume('pg')], member: null },
      'volume pg of service db',
    ],
    [
      'for many items, some of which are listed',
      { localData: ['1', '2', '3', '4', '5', '6', '7'].map(volume) },
      'volume 1, volume 2, volume 3, volume 4, volume 5, 2 more',
    ],
  ])('%s', (_, at, what) => {
    expect(hold(at)?.why).toBe(`its disk has data that no other node has: ${what}`);
  });

  it('when its engine never responded and it may have run tasks', () => {
    expect(hold({ localData: null })?.why).toBe('its engine is unreachable, so skep cannot tell what data is on it');
    expect(hold({ localData: null, member: null })).toBeNull();
    expect(hold({ localData: null, member: { labels: {} } })).toBeNull();
  });
});

it('a node is retained after a recovery when the swarm does not list it and its engine never responded', () => {
  const machine = aMachine('a', { pool: 'web', localData: null });
  const heldSince = (recoveredAt?: number) =>
    localDataHold('demo', { machine, member: null }, aSwarm(), 'replace', recoveredAt);
  expect(heldSince(machine.createdAt + 1)?.why).toContain('cannot tell what data is on it');
  expect(heldSince(machine.createdAt)).toBeNull();
  expect(heldSince()).toBeNull();
});

it('a node is retained when the cloud lists its machine again after skep considered it gone', () => {
  const machine = aMachine('a', { pool: 'web', localData: null, isFound: true });
  const { why } = localDataHold('demo', { machine, member: null }, aSwarm(), 'replace') ?? {};
  expect(why).toContain('cannot tell what data is on it');
});

describe('a node may be removed', () => {
  it.each<[string, At]>([
    ['when the data is on another node', { on: 'b', localData: [] }],
    ['when its agent reports no data, and it runs no task with data', { on: 'b' }],
    ['when no service has local data', { on: 'a', service: { localData: [] } }],
    ['when the service discards its data', { on: 'a', localData: [volume('pg')], service: { labels: discard } }],
    [
      'when a service with a volume of another driver discards its data',
      { localData: [volume('lv')], service: { labels: discard, pluginData: ['lv'] } },
    ],
    ['when the service is global', { on: 'a', localData: [volume('pg')], service: { mode: 'global' } }],
    ['when the job is global', { on: 'a', localData: [volume('pg')], service: { mode: 'global-job' } }],
    [
      'when an operator discards the data of the node',
      { on: 'a', localData: [volume('x')], member: { labels: discard } },
    ],
    [
      'when its engine never responded and an operator discards its data',
      { localData: null, member: { labels: discard } },
    ],
    [
      'when the volume of its task is stored elsewhere',
      { on: 'a', service: { localData: ['pg'] }, localData: [{ kind: 'free', name: 'pg' }] },
    ],
    [
      'when a volume with a templated name may be discarded',
      { on: 'a', service: { localData: ['pg-{{.Task.Slot}}'] }, localData: [{ kind: 'free', name: 'pg-1' }] },
    ],
  ])('%s', (_, at) => expect(hold(at)).toBeNull());
});

describe('the remediation for a local data hold', () => {
  const node = 'skep docker demo -- node update --label-add skep.data=discard a';
  const service = 'skep docker demo -- service update --label-add skep.data=discard db';
  const pool = 'set localData: Discard on pool web';
  const copy = 'copy the data to another node';
  const discard = 'or delete the data permanently';
  it.each<[string, At, string]>([
    [
      'names the service, and the node count when the pool is scaled down',
      { on: 'a' },
      `${copy}; or restore the previous node count; ${discard}: ${node}; ${discard}: ${service}; ${discard}: ${pool}`,
    ],
    [
      'names no service when none uses the data',
      { localData: [volume('old')], intent: 'replace' },
      `${copy}; ${discard}: ${node}; ${discard}: ${pool}`,
    ],
    [
      'names neither the pool nor a service that now runs on another node, which would expose its live data',
      { localData: [volume('pg')], on: 'b', intent: 'replace' },
      `${copy}; ${discard}: ${node}`,
    ],
    [
      'is for the node to respond when its data is unknown',
      { localData: null, intent: 'replace' },
      `the node responds again; ${discard}: ${node}; ${discard}: ${pool}`,
    ],
    [
      'names no member when there is none',
      { localData: [volume('old')], member: null, intent: 'replace' },
      `${copy}; ${discard}: ${pool}`,
    ],
    [
      'is to remove the machine manually when nothing can be labeled',
      { localData: [volume('old')], member: null, intent: 'replace', pool: 'managers' },
      `${copy}; ${discard}: remove its machine manually`,
    ],
    [
      'names no pool for a manager',
      { on: 'a', pool: 'managers', intent: 'replace' },
      `${copy}; ${discard}: ${node}; ${discard}: ${service}`,
    ],
  ])('%s', (_, at, release) => expect(hold(at)?.release).toBe(release));
});
