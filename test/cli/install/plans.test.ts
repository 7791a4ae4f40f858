import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { assertNoOtherController } from '../../../src/cli/install/cluster-record.ts';
import { leaseWarnings, missingPrerequisites, snapServers } from '../../../src/install/managers/prerequisites.ts';
import { findRelease, OWN_ROOT } from '../../../src/install/managers/release-source.ts';
import { mergeRoutes } from '../../../src/install/managers/routes.ts';
import type { ServerFacts } from '../../../src/install/managers/survey.ts';
import { type CopiesState, planCopies } from '../../../src/install/managers/sync-copies.ts';
import { installedConfigSchema } from '../../../src/model/installed/layout.ts';
import { knownHostsOf, sshConfigOf } from '../../../src/model/installed/routes.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import { withoutRunsOn, withRunsOn } from '../../../src/spec-files/runs-on.ts';
import { createCliHarness, NOW } from '../support/cli-context.ts';
import { aRoute, aServer, RUNS_ON, specOf } from '../support/fake-managers.ts';
import { put, putController } from '../support/status-builder.ts';

const configOf = (cluster: string) =>
  installedConfigSchema.parse({ format: 1, cluster, owner: 'owner', machine: 'm1', specs: '.' });
const copyOf = (cluster: string): ServerFacts['copy'] => {
  return { config: configOf(cluster), publicKey: null, current: 'x', isUnverified: false, releases: [] };
};

describe('the prerequisites of a manager', () => {
  const all = { cluster: 'prod', hasStacks: true, usesSops: true, usesGit: true };

  it.each<[Partial<ServerFacts>, string]>([
    [{ hasRoot: false }, 'sudo'],
    [{ hasSystemd: false }, 'systemd'],
    [{ target: null, processor: 'armv7l' }, 'armv7l'],
    [{ libc: 'glibc 2.31' }, 'found glibc 2.31'],
    [{ libc: '' }, 'another C library'],
    [{ missingPrograms: ['sops'] }, 'install sops'],
    [{ missingPrograms: ['git'] }, 'install git'],
    [{ dockerClient: 20 }, 'docker client 23'],
    [{ socketGroup: 'root' }, 'group root'],
    [{ freeBytes: 2 ** 20 }, '1 MB free'],
    [{ copy: copyOf('staging') }, 'cluster staging'],
  ])('are not met with %o', (facts, message) =>
    expect(missingPrerequisites(aServer('m1', facts), all)).toEqual([expect.stringMatching(`^m1: .*${message}`)]),
  );

  it('exclude a snap of Docker', () =>
    expect(snapServers([aServer('m1', { isDockerSnap: true }), aServer('m2')])).toEqual([
      expect.stringMatching(/^m1: its Docker is a snap/),
    ]));

  it('are met, with a warning, by several managers whose Docker corrupts Raft snapshots', () => {
    const [affected, fixed] = [aServer('m1', { dockerEngine: '29.2.1' }), aServer('m2', { dockerEngine: '29.7.2' })];
    expect(leaseWarnings([affected, fixed])).toEqual([expect.stringMatching(/^m1: Docker 29.2.1 .* use 29.7.0/)]);
    expect([leaseWarnings([affected]), leaseWarnings([fixed, fixed])]).toEqual([[], []]);
  });

  it('include only the programs that the cluster uses', () => {
    const server = aServer('m1', { missingPrograms: ['git', 'sops'], dockerClient: 20 });
    expect(missingPrerequisites(server, { ...all, hasStacks: false, usesSops: false, usesGit: false })).toEqual([]);
  });
});

describe('an installation', () => {
  async function check(keeper: ClusterRecord['keeper'], local: 'none' | 'leading' | 'stopped', isTakeOver = false) {
    const { dir, context } = await createCliHarness();
    if (local !== 'none') await putController(dir, { id: 'laptop-7-abcd', role: local });
    const record = { cluster: 'prod', owner: 'owner', keeper } as ClusterRecord;
    const paths = { specs: dir, state: dir, status: `${dir}/status` };
    return assertNoOtherController(record, isTakeOver, paths, context).then(
      () => 'allowed',
      (error: Error) => error.message,
    );
  }
  const by = (controller: string) => ({ place: 'elsewhere', controller });

  it('is refused while a local controller runs, even with --take-over', async () =>
    expect(await check(by('laptop-7-abcd'), 'leading', true)).toContain('Another controller manages prod'));

  it('needs --take-over after a controller on another computer', async () => {
    expect(await check(by('ops-server-9-efgh'), 'stopped')).toContain('on ops-server');
    expect(await check(by('ops-server-9-efgh'), 'stopped', true)).toBe('allowed');
  });

  it('is allowed after an adoption, a stopped local controller, or another installation', async () => {
    expect(await check(undefined, 'none')).toBe('allowed');
    expect(await check(by('laptop-5-wxyz'), 'stopped')).toBe('allowed');
    expect(await check({ place: 'swarm', controller: 'm1-1-abcd' }, 'leading')).toBe('allowed');
  });

  it.each([
    [['prod', '--git', 'https://ada:hunter2@example.com/x.git'], 'contains credentials'],
    [['prod', '--git', '/srv/x.git'], 'SSH or HTTPS URL'],
    [['prod', '--branch', 'main'], 'requires --git'],
    [['demo'], 'only with provider hosts'],
  ])('rejects %j before it connects', async (args, message) => {
    const { run, dir, stderr } = await createCliHarness();
    await put(
      dir,
      'clusters/demo.yaml',
      specOf('demo').replace(/provider: hosts[\s\S]*/, 'provider: simulated\n  managers: {count: 1}\n'),
    );
    expect(await run('install', ...args)).toBe(2);
    expect(stderr.text()).toContain(message);
    expect(stderr.text()).not.toContain('hunter2');
  });

  it('names the archive to pass if this skep cannot supply a release', async () => {
    const { dir, context } = await createCliHarness();
    const request = { target: 'linux-arm64', archives: [], work: dir, onProgress: () => {}, signal: context.signal };
    await expect(findRelease(request, dir)).rejects.toThrow('--archive skep-VERSION-linux-arm64.tgz');
    await put(dir, 'skep-linux-arm64.tgz', 'not an archive');
    const archives = [`${dir}/skep-linux-arm64.tgz`];
    await expect(findRelease({ ...request, archives }, dir)).rejects.toThrow('is not a release');
  });

  it("names this skep's missing files before it downloads anything", async () => {
    const { dir, context } = await createCliHarness();
    // Without build/release, an attempt to download would fail with another message.
    for (const name of ['stage-release', 'pack-archive', 'release-parts'])
      await put(dir, `build/${name}.mjs`, await readFile(join(OWN_ROOT, `build/${name}.mjs`), 'utf8'));
    const request = { target: 'linux-arm64', archives: [], work: dir, onProgress: () => {}, signal: context.signal };
    await expect(findRelease(request, dir)).rejects.toThrow(/lacks .*LICENSE/);
  });

  it('announces the download and its duration before it starts', async () => {
    const { dir, context } = await createCliHarness();
    await put(dir, 'build/stage-release.mjs', "console.error('npm is offline'); process.exitCode = 1;");
    const progress: string[] = [];
    const onProgress = (text: string) => void progress.push(text);
    const request = { target: 'linux-arm64', archives: [], work: dir, onProgress, signal: context.signal };
    await expect(findRelease(request, dir)).rejects.toThrow('npm is offline');
    expect(progress).toEqual([expect.stringMatching(/^Downloading Node.js and SQLite .* about a minute/)]);
  });
});

describe('spec.controller', () => {
  it('is removed without a trace, and only from this cluster', () => {
    const text = `${specOf('staging', RUNS_ON)}---\n${specOf('prod', '  paused:   false # spaces\n')}`;
    const added = withRunsOn('all.yaml', text, 'prod');
    expect(added).not.toBe(text);
    expect(withRunsOn('all.yaml', added, 'prod')).toBe(added);
    expect(withoutRunsOn(added, 'prod')).toBe(text);
  });

  it('is removed from a spec in flow style', () =>
    expect(withoutRunsOn('metadata: {name: a}\nspec: {controller: {runsOn: Managers}, paused: true}\n', 'a')).toMatch(
      /spec: \{ ?paused: true ?\}/,
    ));
});

describe('the routes from the managers to the servers', () => {
  it("map an alias to the server's own address, user, port and host key", () => {
    const route = aRoute('m1', { ssh: 'alias', port: 2222, user: 'deploy', hostKeys: ['ssh-ed25519 AAAA'] });
    expect(sshConfigOf([route])).toBe('Host alias\n  User deploy\n  HostName 10.0.0.1\n  Port 2222\n');
    expect(knownHostsOf([route])).toBe('[10.0.0.1]:2222 ssh-ed25519 AAAA\n');
  });

  it('leave forwarded ports on one gateway as they are', () =>
    expect(sshConfigOf([aRoute('m1', { ssh: 'gw' }), aRoute('m2', { ssh: 'gw:2202' })])).not.toContain('HostName'));

  it('keep a removed server for a week, unless another has its destination', () => {
    const routes = mergeRoutes([aRoute('w1', { ssh: 'web' })], [], [], NOW);
    expect(sshConfigOf(routes)).toContain('10.0.0.1');
    expect(sshConfigOf([...routes, aRoute('w2', { ssh: 'web' })]).match(/HostName .*/g)).toEqual(['HostName 10.0.0.2']);
    expect(mergeRoutes(routes, [], [], NOW + 6 * 86_400_000)).toEqual(routes);
    expect(mergeRoutes(routes, [], [], NOW + 8 * 86_400_000)).toEqual([]);
  });
});

describe("the leader's plan for the copies", () => {
  function plan(server: Partial<ServerFacts> | null, state: Partial<CopiesState> = {}) {
    const reached = [aServer('m1'), ...(server ? [aServer('m2', server)] : [])];
    const base = { config: configOf('prod'), routes: [aRoute('m1'), aRoute('m2')], lost: [], inUse: ['m1', 'm2'] };
    const { install, remove, revoke, retire } = planCopies({ ...base, ...state }, { reached, unreachable: [] });
    const steps = { install, remove, retire, revoke };
    return Object.entries(steps).flatMap(([step, servers]) => (servers.length > 0 ? [step] : []));
  }
  const removed = [aRoute('m1'), aRoute('m2', { removedAt: NOW })];

  it('installs on a new manager', () => expect(plan({ copy: null })).toEqual(['install']));
  it('sets a wiped copy up again', () => {
    const { copy } = aServer('m2');
    expect(plan({ copy: copy && { ...copy, isWiped: true } })).toEqual(['install']);
  });
  it('removes the copy and the key of a demoted one', () =>
    expect(plan({ role: 'worker' })).toEqual(['remove', 'revoke']));

  it('leaves a manager alone that is unreachable, lost, or whose Docker is stopped', () => {
    expect(plan(null)).toEqual([]);
    expect(plan({ role: 'unknown' })).toEqual([]);
    expect(plan({ role: 'none' }, { lost: ['m2'] })).toEqual([]);
    expect(plan({ copy: null }, { lost: ['m2'] })).toEqual([]);
  });

  it("never removes another cluster's copy", () =>
    expect(plan({ role: 'none', copy: copyOf('staging') })).not.toContain('remove'));

  it('gives up its access to a server only after a push removed it and the swarm no longer uses it', () => {
    const idle = { role: 'none', copy: null } as const;
    expect(plan(idle, { routes: removed })).not.toContain('retire');
    expect(plan(idle, { inUse: ['m1'] })).not.toContain('retire');
    expect(plan(idle, { routes: removed, inUse: ['m1'] })).toContain('retire');
  });

  it.each<[string, Partial<ServerFacts>, boolean]>([
    ['a manager of this swarm', { role: 'manager' }, true],
    ['a worker of this swarm', { role: 'worker', copy: null }, true],
    ['a server whose Docker is stopped or cannot reconnect', { role: 'unknown', swarmManagers: [] }, true],
    ['a server that has left the swarm', { role: 'none', swarmManagers: [] }, false],
    ['a server without Docker', { role: 'unknown', swarmManagers: [], dockerClient: null }, false],
    ['a manager of another swarm', { swarmManagers: ['other'], copy: copyOf('staging') }, false],
    ['a worker of another swarm', { role: 'worker', swarmManagers: ['other'], copy: null }, false],
  ])('retains its access to a removed server only while that may run old tasks: %s', (_, server, isRetained) =>
    expect(plan(server, { routes: removed, inUse: ['m1'] }).includes('retire')).toBe(!isRetained),
  );
});
