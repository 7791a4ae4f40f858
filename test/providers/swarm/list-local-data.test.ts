import { describe, expect, it } from 'vitest';
import type { Engine } from '../../../src/docker/engine.ts';
import type { LocalDataItem } from '../../../src/model/swarm/local-data-item.ts';
import { listLocalData, localDataOf } from '../../../src/providers/swarm/list-local-data.ts';

type Volume = Parameters<typeof localDataOf>[0][number];
type Container = Parameters<typeof localDataOf>[1][number];

const said = (localData: readonly LocalDataItem[]): readonly string[] =>
  localData.map(({ kind, name }) => `${kind} ${name}`);
const aVolume = (Name: string, over: Partial<Volume> = {}): Volume => ({
  Name,
  Driver: 'local',
  Labels: null,
  Options: null,
  ...over,
});
const aContainer = (name: string, over: Partial<Container> = {}): Container => ({
  Id: 'c1',
  Names: [`/${name}`],
  Labels: null,
  State: 'running',
  Mounts: [],
  ...over,
});
const discard = { 'skep.data': 'discard' };
const task = { 'com.docker.swarm.task.id': 't1' };
const nameless = 'ab'.repeat(32);
const mount = (Type: string, Source: string, RW = true) => ({ Type, Source, RW });

describe('the local data of an engine', () => {
  it('names the services whose running containers can write to each volume and directory', () => {
    const of = (service: string, RW: boolean, State = 'running') =>
      aContainer(service, {
        State,
        Labels: { ...task, 'com.docker.swarm.service.name': service },
        Mounts: [{ ...mount('volume', '/var/lib/docker/volumes/pg/_data', RW), Name: 'pg' }, mount('bind', '/srv', RW)],
      });
    const containers = [of('db', true), of('reader', false), of('old', true, 'exited')];
    expect(localDataOf([aVolume('pg'), aVolume('unused')], containers)).toEqual([
      { kind: 'volume', name: 'pg', writers: ['db'] },
      { kind: 'volume', name: 'unused', writers: [] },
      { kind: 'folder', name: '/srv', writers: ['db'] },
    ]);
  });

  it.each<[string, Volume, readonly string[]]>([
    ['a volume', aVolume('pg'), ['volume pg']],
    ['an anonymous volume is removed with its container', aVolume(nameless), []],
    ['one that may be discarded', aVolume('cache', { Labels: discard }), ['free cache']],
    ['one on NFS', aVolume('nfs', { Options: { type: 'nfs', o: 'addr=10.0.0.1', device: ':/srv' } }), ['free nfs']],
    ['one on a Windows share', aVolume('cifs', { Options: { type: 'cifs' } }), ['free cifs']],
    ['one in memory', aVolume('ram', { Options: { type: 'tmpfs' } }), ['free ram']],
    [
      'one in a custom directory',
      aVolume('own', { Options: { type: 'none', o: 'bind', device: '/srv' } }),
      ['volume own'],
    ],
    ['one that all machines share', aVolume('ebs', { Driver: 'rexray/ebs', Scope: 'global' }), ['free ebs']],
    ['one whose driver has local scope', aVolume('lv', { Driver: 'lvm', Scope: 'local' }), ['volume lv']],
  ])('%s', (_, volume, expected) => expect(said(localDataOf([volume], []))).toEqual(expected));

  it.each<[string, Container, readonly string[]]>([
    ['a standalone container', aContainer('mydb'), ['container mydb']],
    ['an exited container without data', aContainer('hello', { State: 'exited' }), []],
    [
      'an exited container with a volume',
      aContainer('mydb', { State: 'exited', Mounts: [mount('volume', nameless)] }),
      ['container mydb'],
    ],
    ['one that may be discarded', aContainer('exporter', { Labels: discard }), []],
    ['a task', aContainer('web.1', { Labels: task, Mounts: [mount('volume', 'pg')] }), []],
    [
      'directories that a task wrote to',
      aContainer('web.1', {
        Labels: task,
        State: 'exited',
        Mounts: [
          mount('bind', '/srv/web'),
          mount('bind', '/etc/web', false),
          mount('bind', '/srv/app.sock'),
          mount('bind', '/proc'),
          mount('bind', '/run/app'),
        ],
      }),
      ['/srv/web'].map((path) => `folder ${path}`),
    ],
  ])('%s', (_, container, expected) => expect(said(localDataOf([], [container]))).toEqual(expected));

  it('is reported in a stable order without duplicates, with a count of the entries that do not fit', () => {
    const folder = { Labels: task, Mounts: [mount('bind', '/srv')] };
    const tasks = [aContainer('b', folder), aContainer('a', folder)];
    expect(said(localDataOf([aVolume('b'), aVolume('a')], tasks))).toEqual(['volume a', 'volume b', 'folder /srv']);
    const many = Array.from({ length: 203 }, (_, i) => aVolume(`v${i}`));
    expect(localDataOf(many, [])).toHaveLength(201);
    expect(said(localDataOf(many, [])).at(-1)).toBe('volume (3 more)');
    expect(
      localDataOf(
        many.map((volume) => ({ ...volume, Labels: discard })),
        [],
      ),
    ).toHaveLength(200);
  });
});

describe('two containers of one database', () => {
  const NEVER = '0001-01-01T00:00:00Z';
  const at = (second: number) => `2026-01-01T00:00:${second.toFixed(9).padStart(12, '0')}Z`;
  type Run = readonly [started: string, finished: string, over?: Partial<Container>];

  /** A run without a start time has been removed since the listing. */
  function engineWith(runs: readonly Run[]) {
    const inspected: string[] = [];
    const isRunning = ([started, finished]: Run) => started !== NEVER && finished === NEVER;
    const containers = runs.map((run, i) =>
      aContainer('db', {
        ...{ Id: `${i}`, Image: 'postgres:17', State: isRunning(run) ? 'running' : 'exited' },
        Labels: { ...task, 'com.docker.swarm.service.name': 'db' },
        Mounts: [{ ...mount('volume', ''), Name: 'pg', Destination: '/pg' }],
        ...run[2],
      }),
    );
    async function call({ path }: { path: string }) {
      if (path === '/volumes') return { Volumes: [aVolume('pg')] };
      if (path === '/containers/json') return containers;
      inspected.push(path);
      const run = runs[Number(path.split('/')[2])];
      if (!run?.[0]) throw new Error('No such container');
      return { State: { Running: isRunning(run), StartedAt: run[0], FinishedAt: run[1] } };
    }
    const engine = { call } as unknown as Engine;
    return { inspected, overlap: async () => (await listLocalData(engine, 1, AbortSignal.any([])))[0]?.overlap };
  }

  it.each([NEVER, at(50)])('have overlapped if one started before the other exited, and ran until %s', async (end) => {
    const { overlap, inspected } = engineWith([
      [at(10), end],
      [at(1), at(10.2)],
    ]);
    const expected = { service: 'db', endedAt: Date.parse(at(10.2)) };
    expect([await overlap(), await overlap()]).toEqual([expected, expected]);
    expect(inspected).toHaveLength(2);
  });

  it.each<[string, Run]>([
    ['exited first', [at(1), at(9.99)]],
    ['still runs', [at(1), NEVER]],
    ['never started', [NEVER, at(20)]],
    ['was just removed', ['', at(20)]],
    ['had another volume', [at(1), at(20), { Mounts: [{ ...mount('volume', ''), Name: 'old' }] }]],
  ])('have no past overlap if the other %s', async (_, run) => {
    expect(await engineWith([[at(10), NEVER], run]).overlap()).toBeUndefined();
  });

  it('are the only ones that are inspected', async () => {
    const web: Run = [at(1), at(20), { Image: 'web', Labels: { ...task, 'com.docker.swarm.service.name': 'web' } }];
    const { overlap, inspected } = engineWith([[at(10), NEVER], web, web]);
    await overlap();
    expect(inspected).toEqual([]);
  });
});
