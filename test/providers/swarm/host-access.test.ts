import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { DataAction } from '../../../src/model/data/data-work.ts';
import { deleteRequested } from '../../../src/providers/swarm/data/deletion.ts';
import { renamingJob } from '../../../src/providers/swarm/data/host-access.ts';
import { prepareJob } from '../../../src/providers/swarm/data/jobs.ts';
import { listSnapshots } from '../../../src/providers/swarm/data/list.ts';
import { removeReplaced } from '../../../src/providers/swarm/data/replaced.ts';
import { runScript } from '../../../src/providers/swarm/data/script-container.ts';
import { aScriptedNode, type HostConfig, VOLUMES_DIRECTORY } from '../../support/engine/scripted-node.ts';

const SCRIPTS = new URL('../../../programs/data/', import.meta.url);
const TRASH = '/srv/app/.skep_trash_0123456789ab_0';
const MOUNTS = [
  { Type: 'volume', Source: 'pg', Target: '/var/lib/postgresql/data' },
  { Type: 'bind', Source: '/srv/app/up', Target: '/up' },
  { Type: 'bind', Source: '/data', Target: '/files' },
];
const SOURCES = MOUNTS.map(({ Source }) => Source);
/** Has no files that can be deleted. */
const CGROUPS = '/sys/fs/cgroup';
const FOREIGN = ['/etc', '/home', '/srv/other', '/srv/app/config', '/var/log', `${VOLUMES_DIRECTORY}/other`];
const lines = (...messages: readonly object[]): string => messages.map((message) => JSON.stringify(message)).join('\n');

/** A node on which the service `app` runs next to other data. */
const aNode = (running: readonly object[] = [{ Id: 'task' }], mounts = MOUNTS) =>
  aScriptedNode({
    paths: [...FOREIGN, '/data', '/srv', '/srv/app', '/srv/app/up', TRASH, '/var', '/var/lib'],
    volumes: { pg: {}, other: {}, nfs: { type: 'nfs', device: ':/export' } },
    responses: {
      '/services/app': { Spec: { TaskTemplate: { ContainerSpec: { Image: 'postgres', Mounts: mounts } } } },
      '/tasks': [{ Status: { State: 'running', ContainerStatus: { ContainerID: 'task' } } }],
      '/containers/json': running,
      '/containers/task/json': {
        Image: 'postgres',
        State: { Pid: 1 },
        Config: {},
        Mounts: mounts.map(({ Type, Source, Target }) => ({
          Type,
          Name: Source,
          Source,
          Destination: Target,
          RW: true,
        })),
      },
      '/images/postgres/json': { Config: {} },
    },
    output: {
      'inspect-snapshot.sh': lines(
        { hostname: 'app', paths: ['/data'] },
        ...['/data/pg', '/data/srv/app/up', '/data/data'].map((path) => ({ path, type: 'dir' })),
      ),
      'list.sh': '[]',
      'remove-replaced.sh': lines({ deleteDirectory: `/host${TRASH}`, inode: '7' }),
    },
  });

const files = { way: 'files', backup: 'one', bytes: 1, sources: SOURCES } as const;
const move = { way: 'files', backup: 'one', bytes: 1, sources: ['pg'], mark: '_before_9', isOfMove: true } as const;
/** Every kind of action, in an order in which each has something to work on. */
const ACTIONS: { readonly [Kind in DataAction['kind']]: readonly Extract<DataAction, { kind: Kind }>[] } = {
  backup: [
    { kind: 'backup', way: 'postgres' },
    { kind: 'backup', way: 'postgres', isolated: true },
    { kind: 'backup', way: 'files' },
    { kind: 'backup', way: 'files', sources: SOURCES },
  ],
  prove: [
    { kind: 'prove', way: 'files', backup: 'one' },
    { kind: 'prove', way: 'postgres', backup: 'one' },
  ],
  stage: [
    { kind: 'stage', ...files, mark: '_before_1' },
    { kind: 'stage', ...files, way: 'postgres', mark: '_before_2' },
  ],
  swap: [
    { kind: 'swap', sources: SOURCES, mark: '_before_1' },
    { kind: 'swap', sources: SOURCES, mark: '_before_3', undoes: '_before_1' },
  ],
  discard: [{ kind: 'discard', sources: SOURCES, mark: '_before_2' }],
  undo: [
    { kind: 'undo', way: 'files', sources: SOURCES, before: '_before_0', mark: '_before_4' },
    { kind: 'undo', way: 'postgres', before: '_before_0', mark: '_before_4' },
  ],
  copy: [{ kind: 'copy', sources: ['pg'], round: 'first', isOfMove: true }],
  restore: [
    { kind: 'restore', ...move, isAhead: true },
    { kind: 'restore', ...files, mark: '_before_5', isAhead: true },
    { kind: 'restore', ...files, mark: '_before_5' },
  ],
  aside: [{ kind: 'aside', sources: ['pg'], mark: '_moved_9' }],
  forget: [{ kind: 'forget', backups: ['one'] }],
};

/** Needs a task that is using its volume, which the other actions would refuse. */
const FREEZE: DataAction = { kind: 'backup', way: 'files', freeze: true };
const USING_VOLUME = [{ Id: 'task', Mounts: [{ Name: 'pg' }] }];

/** The containers of all jobs. */
async function allContainers() {
  const { context, containers } = aNode();
  for (const action of Object.values(ACTIONS).flat()) await runScript(context, await prepareJob(action, context));
  await removeReplaced(context, [], 'app_before_1');
  await deleteRequested(context, lines({ deleteDirectory: '/volumes/nfs/.skep_trash_0123456789ab_0', inode: '7' }));
  await listSnapshots(context, 'prod');
  const busy = aNode(USING_VOLUME);
  await runScript(busy.context, await prepareJob(FREEZE, busy.context));
  return [...containers, ...busy.containers];
}

/** The text of a script and of all that it sources, without comments. */
function codeOf(script: string): string {
  const code = readFileSync(new URL(script, SCRIPTS), 'utf8').replace(/^\s*#.*$/gm, '');
  return [code, ...[...code.matchAll(/^\. "\$\{0%\/\*\}\/(.+)"$/gm)].map(([, name = '']) => codeOf(name))].join('\n');
}
/** `rmdir` does not count, because it removes only empty directories. */
const deletes = (script: string): boolean => /\b(rm|unlink|shred)\b|--?delete\b/.test(codeOf(script));

const writableIn = ({ Mounts = [], Binds = [] }: HostConfig): readonly string[] => [
  ...Mounts.filter(({ ReadOnly }) => !ReadOnly).flatMap(({ Source }) => Source ?? []),
  ...Binds.map((bind) => bind.split(':')[0] ?? ''),
];
const isCreatedBySkep = (source: string): boolean => /^skep-|\/\.skep_(staged|trash)_[^/]+$/.test(source);
const cannotUnlink = ({ SecurityOpt = [] }: HostConfig): boolean =>
  SecurityOpt.some((option) => /^seccomp=.*"unlink".*"unlinkat"/.test(option));

describe('the container of every job', async () => {
  const containers = await allContainers();

  it('gets only what skep has created, if it deletes', () => {
    const deleting = containers.filter(({ script, hostConfig }) => deletes(script) && !cannotUnlink(hostConfig));
    const foreign = deleting.flatMap(({ script, hostConfig }) =>
      writableIn(hostConfig).flatMap((source) => (isCreatedBySkep(source) ? [] : `${script} ${source}`)),
    );
    // The destination of a move, which retire-volumes.sh has just emptied.
    expect(foreign).toEqual(['receive.sh pg']);
    const receive = containers.findIndex(({ script }) => script === 'receive.sh');
    expect(containers[receive - 1]?.script).toBe('retire-volumes.sh');
    const names = readdirSync(SCRIPTS).filter((name) => name.endsWith('.sh'));
    const isSourced = (name: string) => names.some((other) => codeOf(other).includes(`. "\${0%/*}/${name}"`));
    const all = names.filter((name) => deletes(name) && !isSourced(name));
    expect([...new Set(deleting.map(({ script }) => script))].sort()).toEqual(all.sort());
  });

  it("cannot delete a file or see foreign data, if it gets more than the service's own mounts", () => {
    const wide = containers.filter(({ hostConfig }) =>
      writableIn(hostConfig).some((source) => !isCreatedBySkep(source) && ![...SOURCES, CGROUPS].includes(source)),
    );
    expect([...new Set(wide.map(({ script }) => script))].sort()).toEqual([
      'discard.sh',
      'remove-empty.sh',
      'remove-replaced.sh',
      'retire-volumes.sh',
      'swap.sh',
    ]);
    for (const { script, hostConfig } of wide) {
      const mounted = FOREIGN.filter((path) => writableIn(hostConfig).some((root) => path.startsWith(root)));
      expect(hostConfig.MaskedPaths, script).toEqual(expect.arrayContaining(mounted.map((path) => `/host${path}`)));
      expect(cannotUnlink(hostConfig), script).toBe(true);
    }
  });

  it('gets the shared cache only if it restores nothing', () => {
    const sharing = containers.filter(({ hostConfig }) => writableIn(hostConfig).includes('skep-cache-2027-01-02'));
    expect([...new Set(sharing.map(({ script }) => script))].sort()).toEqual([
      'backup-database.sh',
      'backup-files.sh',
      'backup-frozen.sh',
      'copy.sh',
      'forget.sh',
      'list.sh',
    ]);
  });

  // restic unlinks its temporary files, so it cannot save a snapshot under the filter.
  it("gets the service's own mounts writable only to mark a copy, to receive one, or without deletion", () => {
    const writers = containers.filter(
      ({ hostConfig }) =>
        !cannotUnlink(hostConfig) && writableIn(hostConfig).some((source) => SOURCES.includes(source)),
    );
    expect(writers.map(({ script }) => script)).toEqual([
      'backup-files.sh',
      'copy.sh',
      'receive.sh',
      'backup-frozen.sh',
    ]);
  });
});

describe('a backup of a stopped service', () => {
  it.each<DataAction>([
    { kind: 'copy', sources: ['pg', '/home'], round: 'first' },
    { kind: 'backup', way: 'files', sources: ['pg', '/home'] },
  ])("gets the node's own directories read-only: $kind", async (action) =>
    expect(writableIn({ Mounts: (await prepareJob(action, aNode().context)).mounts ?? [] })).toEqual(['pg']),
  );
});

describe('a service that binds /etc and a socket', () => {
  const binds = ['/etc', '/run/postgresql'].map((Source) => ({ Type: 'bind', Source, Target: Source }));
  const mounts = [...MOUNTS, ...binds];

  it('gives a backup with freeze only its own data writable', async () => {
    const job = await prepareJob(FREEZE, aNode(USING_VOLUME, mounts).context);
    expect(writableIn({ Mounts: job.mounts ?? [] })).toEqual([CGROUPS, 'skep-data-thaw', ...SOURCES]);
    expect(job.variables?.SKEP_WRITABLE).toBe('/data/pg\n/data/srv/app/up\n/data/data');
  });

  it('gives the server that loads a dump only what skep has created', async () => {
    const { context, services } = aNode(undefined, mounts);
    for (const action of [...ACTIONS.prove, ...ACTIONS.stage]) await prepareJob(action, context);
    expect(services).toHaveLength(2);
    expect(services.flatMap(writableIn).filter((source) => !isCreatedBySkep(source))).toEqual([]);
  });

  it('gives the isolated server of an upgrade only its own data writable, and the dump nothing', async () => {
    const { context, services } = aNode(undefined, mounts);
    const job = await prepareJob({ kind: 'backup', way: 'postgres', isolated: true }, context);
    expect(services.map(writableIn)).toEqual([SOURCES]);
    expect(job.mounts).toBeUndefined();
  });
});

describe('a job that renames', () => {
  const jobFor = (...paths: string[]) => renamingJob(aNode().context, 'swap.sh', { paths }, {});

  it('gets no mount for a directory inside another one, so that renames between them work', async () => {
    const { hostConfig } = await jobFor('/srv/app/up', '/srv/b', '/srv2/c');
    expect(hostConfig?.Binds).toEqual(['/srv:/host/srv', '/srv2:/host/srv2']);
    expect((hostConfig as HostConfig).MaskedPaths?.filter((path) => path.startsWith('/host'))).toEqual([
      '/host/srv/other',
      '/host/srv/app/config',
    ]);
  });

  it('sees trash that an earlier run could not delete', async () =>
    expect((await jobFor('/srv/app/up')).hostConfig?.MaskedPaths).not.toContain(`/host${TRASH}`));

  it('supports a colon in a path', async () =>
    expect((await jobFor('/srv/a:b/c')).mounts).toEqual([
      { Type: 'bind', Source: '/srv/a:b', Target: '/host/srv/a:b' },
    ]));

  it.each(['', '/', '.', 'srv', '/srv/..'])('refuses the path "%s"', (path) =>
    expect(jobFor(path)).rejects.toThrow('not a valid path'),
  );
});

describe("a script's request for a deletion", () => {
  it.each(['/host/etc', '/host/srv/app/up.skep_app_before_1', `/host/x/..${TRASH}`, TRASH])(
    'is refused for %s',
    async (deleteDirectory) => {
      const { context, containers } = aNode();
      await expect(deleteRequested(context, lines({ deleteDirectory, inode: '7' }))).rejects.toThrow('refusing');
      expect(containers).toEqual([]);
    },
  );

  it('that fails leaves the journal for the next attempt, and no staged volume', async () => {
    const names = ['skep-staged-app_before_1-0', 'skep-restore-app_before_1'];
    const { context, deleted } = aScriptedNode({ volumes: Object.fromEntries(names.map((name) => [name, {}])) });
    const requests = lines(
      { deleteDirectory: '/host/etc', inode: '7' },
      ...names.map((name) => ({ removeVolume: name })),
    );
    await expect(deleteRequested(context, requests)).rejects.toThrow('refusing');
    expect(deleted).toEqual(names.slice(0, 1));
  });

  it('is ignored for a volume that skep did not create', async () => {
    const { context, deleted } = aScriptedNode({ volumes: { pg: {}, 'skep-staged-app_before_1-0': {} } });
    await deleteRequested(context, lines({ removeVolume: 'pg' }, { removeVolume: 'skep-staged-app_before_1-0' }));
    expect(deleted).toEqual(['skep-staged-app_before_1-0']);
  });
});
