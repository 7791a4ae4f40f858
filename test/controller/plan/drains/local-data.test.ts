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
  readonly things?: readonly LocalDataItem[] | null;
  readonly member?: Partial<Member> | null;
  readonly intent?: 'remove' | 'replace';
  readonly pool?: string;
}

const volume = (name: string): LocalDataItem => ({ kind: 'volume', name });

/** Why node `a` is kept; service `db` names the volumes `pg` and `wal`. */
function hold({ service = {}, on = 'b', things, member = {}, intent = 'remove', pool = 'web' }: At) {
  const services = [aService('db', { localData: ['pg', 'wal'], ...service }), aService('web')];
  const swarm = aSwarm({ services, tasks: [aTask('db', on), aTask('web', 'a')] });
  const machine: Machine = aMachine('a', { pool, ...(things === undefined ? {} : { things }) });
  const node = { machine, member: member && aMember('a', { labels: ADMITTED('web'), ...member }) };
  return localDataHold(node, swarm, intent);
}
const discard = { 'skep.data': 'discard' };

describe('a node is kept', () => {
  it.each<[string, At, string]>([
    ['for the data of a task that runs there', { on: 'a' }, 'volume pg of service db, volume wal of service db'],
    ['for a volume whose task moved away', { things: [volume('pg')] }, 'volume pg of service db'],
    ['for a volume that no service names', { things: [volume('old')] }, 'volume old'],
    [
      'for a volume whose name Docker made of a template',
      { things: [volume('pg-1')], service: { localData: ['pg-{{.Task.Slot}}'] } },
      'volume pg-1 of service db',
    ],
    [
      'for a folder that a task wrote to',
      { things: [{ kind: 'folder', name: '/srv/db' }], service: { localData: ['/srv/db'] } },
      '/srv/db of service db',
    ],
    ['for a container outside the swarm', { things: [{ kind: 'container', name: 'mydb' }] }, 'container mydb'],
    [
      'though its member was taken out of the list',
      { things: [volume('pg')], member: null },
      'volume pg of service db',
    ],
    [
      'for many things, of which it names some',
      { things: ['1', '2', '3', '4', '5', '6', '7'].map(volume) },
      'volume 1, volume 2, volume 3, volume 4, volume 5, 2 more',
    ],
  ])('%s', (_, at, what) => {
    expect(hold(at)?.why).toBe(`its disk has data that no other node has: ${what}`);
  });

  it('when its engine was never heard and it may have had tasks', () => {
    expect(hold({ things: null })?.why).toBe('its engine does not answer, so skep does not know what data is on it');
    expect(hold({ things: null, member: null })).toBeNull();
    expect(hold({ things: null, member: { labels: {} } })).toBeNull();
  });
});

it('is kept after a recovery too, when its swarm does not list it and its engine was never heard', () => {
  const machine = aMachine('a', { pool: 'web', things: null });
  const heldSince = (recoveredAt?: number) =>
    localDataHold({ machine, member: null }, aSwarm(), 'replace', recoveredAt);
  expect(heldSince(machine.createdAt + 1)?.why).toContain('does not know what data is on it');
  expect(heldSince(machine.createdAt)).toBeNull();
  expect(heldSince()).toBeNull();
});

it('is kept on a machine that a cloud lists again, and that skep had taken for gone', () => {
  const machine = aMachine('a', { pool: 'web', things: null, isFound: true });
  const { why } = localDataHold({ machine, member: null }, aSwarm(), 'replace') ?? {};
  expect(why).toContain('does not know what data is on it');
});

describe('a node may go', () => {
  it.each<[string, At]>([
    ['when its data is on another one', { on: 'b', things: [] }],
    ['when its agent does not tell, and no task with data is there', { on: 'b' }],
    ['when no service has any', { on: 'a', service: { localData: [] } }],
    ['when its service says so', { on: 'a', things: [volume('pg')], service: { labels: discard } }],
    [
      'when the service of a volume of another driver says so',
      { things: [volume('lv')], service: { labels: discard, pluginData: ['lv'] } },
    ],
    ['when its service follows its nodes', { on: 'a', things: [volume('pg')], service: { mode: 'global' } }],
    ['when a job follows them', { on: 'a', things: [volume('pg')], service: { mode: 'global-job' } }],
    ['when a person says so of the node', { on: 'a', things: [volume('x')], member: { labels: discard } }],
    ['when its engine was never heard and a person says so', { things: null, member: { labels: discard } }],
    [
      'when the volume of its task lies elsewhere',
      { on: 'a', service: { localData: ['pg'] }, things: [{ kind: 'free', name: 'pg' }] },
    ],
    [
      'when the volume that Docker named by a template may go',
      { on: 'a', service: { localData: ['pg-{{.Task.Slot}}'] }, things: [{ kind: 'free', name: 'pg-1' }] },
    ],
  ])('%s', (_, at) => expect(hold(at)).toBeNull());
});

describe('the way on', () => {
  const node = 'skep docker NAME -- node update --label-add skep.data=discard a';
  const service = 'skep docker NAME -- service update --label-add skep.data=discard db';
  const pool = 'set localData: Discard on pool web';
  it.each<[string, At, string]>([
    [
      'names the service, and the count when there are too many',
      { on: 'a' },
      `move the data, or discard it: ${node}; or ${service}; or ${pool}; or restore the previous node count`,
    ],
    [
      'names no service where none has it',
      { things: [volume('old')], intent: 'replace' },
      `move the data, or discard it: ${node}; or ${pool}`,
    ],
    [
      'is that it answers, when nobody knows',
      { things: null, intent: 'replace' },
      `the node responds again, or discard its data: ${node}; or ${pool}`,
    ],
    [
      'names no member where none is',
      { things: [volume('old')], member: null, intent: 'replace' },
      `move the data, or discard it: ${pool}`,
    ],
    [
      'is the machine itself where nothing else can be labelled',
      { things: [volume('old')], member: null, intent: 'replace', pool: 'managers' },
      'move the data, or discard it: remove its machine by hand',
    ],
    [
      'names no pool for a manager',
      { on: 'a', pool: 'managers', intent: 'replace' },
      `move the data, or discard it: ${node}; or ${service}`,
    ],
  ])('%s', (_, at, release) => expect(hold(at)?.release).toBe(release));
});
