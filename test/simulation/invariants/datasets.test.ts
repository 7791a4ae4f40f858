import { describe, expect, it } from 'vitest';
import type { DataAction } from '../../../src/model/data/data-work.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import type { JournalEvent } from '../../../src/providers/simulated/world.ts';
import { noApplication } from '../search/edits/application.ts';
import { accept, isAboutNewData, repeatsAdvice } from '../search/edits/decisions.ts';
import { createOracle, type Decision } from '../search/edits/oracle.ts';

const DATABASE = {
  ...{ service: 'shop_db', machine: 'w1', image: 'postgres:17', env: [] as string[] },
  ...{ source: 'shop_data', target: '/var/lib/postgresql/data', data: 'orders', use: 'server' },
};
const FILES = { image: 'web', target: '/files', use: 'writer' };

function start(task: string, changes: Partial<typeof DATABASE> = {}): JournalEvent {
  const { service, machine, image, env, source, ...role } = { ...DATABASE, ...changes };
  const spec = {
    ...{ Image: image, Env: env, Labels: { ...role, unsaved: 'false' } },
    Mounts: [{ Type: 'volume', Source: source, Target: role.target }],
  };
  return { kind: 'start', at: 0, task, service, machine: machine as MachineId, spec };
}
const exit = (task: string, at = 60_000): JournalEvent => ({ kind: 'exit', at, task });
const work = (machine: string, act: DataAction): JournalEvent => ({
  ...{ kind: 'work', at: 0, id: 'job', service: 'shop_db', snapshot: 'snapshot' },
  ...{ machine: machine as MachineId, act },
});

const sources = ['shop_data'];
const COPY = work('w1', { kind: 'copy', sources, round: 'last' });
const LOAD = work('w2', { kind: 'restore', way: 'files', backup: 'snapshot', sources, mark: 'm', bytes: 1 });
const DUMP = work('w1', { kind: 'backup', way: 'postgres' });
const RESTORE = [
  work('w1', { kind: 'stage', way: 'postgres', backup: 'snapshot', sources, mark: 'm', bytes: 1 }),
  work('w1', { kind: 'swap', sources, mark: 'm' }),
];
const restartWith = (changes: Partial<typeof DATABASE>) => [start('a'), exit('a'), start('b', changes)];

function violationsIn(events: readonly JournalEvent[], decision?: Decision): readonly string[] {
  const found: string[] = [];
  const oracle = createOracle((invariant) => void found.push(invariant));
  if (decision) oracle.decide('orders', decision);
  oracle.follow(events);
  return found;
}

describe('the oracle of datasets', () => {
  it.each<[string, string, JournalEvent[]]>([
    ['a second server', 'D1', [start('a'), start('b', { service: 'shop_database' })]],
    ['a start on another node', 'D2', restartWith({ machine: 'w2' })],
    ['a reader on another node', 'D2', restartWith({ machine: 'w2', use: 'reader' })],
    [
      'a move that copied before the last write',
      'D2',
      [start('a'), COPY, exit('a'), LOAD, start('b', { machine: 'w2' })],
    ],
    ['another volume', 'D3', restartWith({ source: 'shop_new' })],
    ["a mount that the image's VOLUME hides", 'D3', restartWith({ target: '/var/lib/postgresql' })],
    ['a new service, image and volume', 'D3', restartWith({ ...FILES, service: 'store_app', source: 'store_new' })],
    ['another PGDATA', 'D3', restartWith({ env: ['PGDATA=/var/lib/postgresql/data/pg'] })],
    ['a restore that nobody asked for', 'D3', [start('a'), DUMP, exit('a'), ...RESTORE, start('b')]],
    ['another major version', 'D4', restartWith({ image: 'postgres:16' })],
    [
      'another version after a first task of a second',
      'D4',
      [start('a'), exit('a', 1_000), start('b', { image: 'postgres:16' })],
    ],
    ['another C library', 'D4', restartWith({ image: 'postgres:17-alpine' })],
  ])('reports %s', (_, invariant, events) => expect(violationsIn(events)).toEqual([invariant]));

  it.each<[string, JournalEvent[]]>([
    ['a renamed service', restartWith({ service: 'store_database' })],
    ['a mount that moves with PGDATA', restartWith({ target: '/pg', env: ['PGDATA=/pg'] })],
    ['a complete move', [start('a'), exit('a'), COPY, LOAD, start('b', { machine: 'w2' })]],
    [
      'an upgrade from a final dump',
      [start('a'), exit('a'), DUMP, ...RESTORE, start('b', { image: 'postgres:18', target: '/var/lib/postgresql' })],
    ],
    ['two writers of files', [start('a', FILES), start('b', FILES)]],
  ])('accepts %s', (_, events) => expect(violationsIn(events)).toEqual([]));

  it('counts a start after PostgreSQL 18 has refused the old mount', () => {
    const oracle = createOracle((invariant) => expect.unreachable(invariant));
    oracle.follow([start('a', { image: 'postgres:18' }), exit('a'), start('b')]);
    expect(oracle.exceptions()).toMatchObject([{ name: 'refused', subject: 'shop_db' }]);
  });

  it('lets a decision excuse one start of one role', () => {
    expect(violationsIn(restartWith({ source: 'shop_new' }), 'other data')).toEqual([]);
    expect(violationsIn([...restartWith({ source: 'shop_new' }), exit('b'), start('c')], 'other data')).toEqual(['D3']);
    const other = [start('a', { data: 'users' }), exit('a'), start('b', { data: 'users', source: 'shop_new' })];
    expect(violationsIn(other, 'other data')).toEqual(['D3']);
    expect(violationsIn([start('a'), start('b')], 'other data')).toEqual(['D1']);
  });
});

describe('the author of the files', () => {
  const holdOf = (problem: string, ...advice: string[]) => ({
    ...{ name: 'shop', because: [problem, ...advice].join('; ') },
    dataHold: { problems: [problem], advice },
  });

  it.each([
    ['shop_data', []],
    ['blog_data', ['D4']],
  ])('accepts another format of an earlier volume only if the hold names it: %s', (source, violations) => {
    const found: string[] = [];
    const oracle = createOracle((invariant) => void found.push(invariant));
    const blog = start('blog', { data: 'posts', source: 'blog_data' });
    const events = [blog, ...restartWith({ source: 'shop_new' }), exit('b')];
    oracle.decide('orders', 'other data');
    oracle.follow(events);
    const role = { data: 'orders', use: 'server', target: DATABASE.target } as const;
    const services = [{ stack: 'shop', key: 'db', image: 'postgres:16', role }];
    const app = { ...noApplication(), services, volumes: { orders: { key: 'data' } } };
    accept(holdOf(`its files would start shop_db on ${source}, which PostgreSQL 17 wrote`), app, oracle);
    oracle.decide('orders', 'other data');
    oracle.follow([...events, start('c', { image: 'postgres:16' })]);
    expect(found).toEqual(violations);
  });

  it.each([
    ['orders', false],
    ['posts', true],
  ])('knows whether a service with the data %s is new, and replaces none', (data, isNew) => {
    const oracle = createOracle(() => undefined);
    oracle.follow([start('a')]);
    const role = { data, use: 'server', target: DATABASE.target } as const;
    const app = { ...noApplication(), services: [{ stack: 'shop', key: 'main', image: 'postgres:17', role }] };
    expect(isAboutNewData(holdOf('', 'if shop_main replaces shop_db, mount shop_data again'), app, oracle)).toBe(isNew);
  });

  it('blames advice for the next hold, unless that only repeats an edit that was left out', () => {
    const [name, target] = ['set "name: shop_data"', 'restore the target of the mount'];
    expect(repeatsAdvice(holdOf('', name, target), holdOf('', target))).toBe(true);
    expect(repeatsAdvice(holdOf('', name), holdOf('', target))).toBe(false);
    expect(repeatsAdvice(holdOf('', name, target), holdOf('', name, target))).toBe(false);
  });
});
