import { describe, expect, it } from 'vitest';
import { pathsOf } from '../../../src/cli/files/paths.ts';
import { withServers } from '../../../src/cli/install/open-servers.ts';
import { planUninstall } from '../../../src/cli/install/uninstall.ts';
import { mergeRoutes, routeFiles } from '../../../src/install/managers/routes.ts';
import { scriptText } from '../../../src/install/managers/server-scripts.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { type FileSet, type Files, headOf, layerDigest } from '../../../src/model/installed/file-set.ts';
import { initialSharedState } from '../../../src/model/installed/shared-state.ts';
import { decodeFile, encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aRoute, createInstalledHarness } from '../support/fake-managers.ts';
import { put } from '../support/status-builder.ts';

const specWith = (pools: Readonly<Record<string, string>>): string =>
  JSON.stringify({
    ...{ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'prod' } },
    spec: {
      ...{ provider: 'hosts', controller: { runsOn: 'Managers' }, managers: { count: 1 } },
      workers: Object.values(pools).includes('web') ? [{ name: 'web', count: 1 }] : [],
      hosts: { machines: Object.entries(pools).map(([name, pool]) => ({ name, ssh: aRoute(name).ssh, pool })) },
    },
  });
const BEFORE = specWith({ s1: 'managers', s2: 'web' });
const AFTER = specWith({ s2: 'managers' });

const fileSetOf = (files: Files, sequence = 1): FileSet => ({
  sequence,
  git: null,
  pushed: { files, digest: layerDigest(files), commit: null, by: 'bob', at: 0 },
});
const ROUTES = routeFiles([aRoute('s1'), aRoute('s2')]);
const WITH_SECRET = fileSetOf({ ...ROUTES, notify: encodeFile('secret') }, 2);

/** s1 is the only manager, and s2 a worker. */
async function exchangeHarness() {
  const harness = await createInstalledHarness();
  const { managers, servers, dir } = harness;
  Object.assign(managers, { leader: 's1', registered: ['s1'], bare: ['s2'], version: '0.13.0' });
  managers.fileSet = fileSetOf(ROUTES);
  /** Lines of survey.sh that take precedence, and the file sets of servers that do not have the current one. */
  const [facts, disks]: [Record<string, string>, Record<string, FileSet | null>] = [{}, {}];
  const { run } = servers;
  servers.run = async (machine, request, signal) => {
    const { script } = request;
    if (managers.down.includes(machine)) throw new Error('no route to host');
    if (script.endsWith(scriptText('inspect'))) return '';
    if (script.includes('installed publish')) {
      const result = await run(machine, request, signal);
      if (JSON.parse(result).kind === 'published') delete disks[machine];
      return result;
    }
    if (script.startsWith('if [ -h') && machine in disks) return JSON.stringify(disks[machine]);
    if (!script.endsWith(scriptText('survey'))) return run(machine, request, signal);
    const config = JSON.stringify({ format: 1, cluster: 'prod', owner: 'owner', machine, specs: '.' });
    return [
      facts[machine],
      'user=root\nconnection=10.0.1.1 5 10.0.0.2 22\nprocessor=x86_64\nlibc=glibc 2.36\nsystemd=yes\nroot=yes',
      !managers.bare.includes(machine) && `present=yes\ncurrent=0.13.0-a\nconfig=${config}`,
    ].join('\n');
  };
  const declare = (spec: string) => put(dir, 'clusters/prod.yaml', spec);
  const type = (line: string) => harness.run(...line.split(' ').slice(1));
  /** Reaches the controller once, and then deletes its entry. */
  async function edit(): Promise<void> {
    await declare(BEFORE);
    await type(SKEP.status('prod'));
    managers.unlisted = ['s1'];
    await declare(AFTER);
  }
  const stored = (path: string) => decodeFile(managers.fileSet?.pushed?.files[path]);
  return { ...harness, facts, disks, declare, type, edit, stored, sent: () => stored('project/prod.yaml') };
}

describe('a push that keeps none of the managers', () => {
  it('reaches the manager that this directory last reached', async () => {
    const { run, edit, sent, output } = await exchangeHarness();
    await edit();
    expect([await run('push'), sent()]).toEqual([0, AFTER]);
    expect(output()).not.toContain('Warning');
  });

  it('reaches a manager whose entry has moved to another pool', async () => {
    const { run, declare, sent } = await exchangeHarness();
    const swapped = specWith({ s1: 'web', s2: 'managers' });
    await declare(swapped);
    expect([await run('push'), sent()]).toEqual([0, swapped]);
  });

  it('advises restoring the entry in a directory that has never reached the controller', async () => {
    const { run, declare, type, output, sent } = await exchangeHarness();
    await declare(AFTER);
    expect(await run('push')).toBe(1);
    await declare(BEFORE);
    await runAdvice(output(), SKEP.status('prod'), type);
    await declare(AFTER);
    expect([await run('push'), sent()]).toEqual([0, AFTER]);
  });

  it('advises a clone that lists only the retired server to pull the spec', async () => {
    const { run, declare, managers, output } = await exchangeHarness();
    managers.bare = ['s1'];
    await declare(specWith({ s1: 'managers' }));
    expect(await run('push')).toBe(1);
    expect(output()).toMatch(/pull the spec.*skep install/s);
  });

  it.each([[[]], [['--force']]])('is refused by 0.12, with %j', async (flags) => {
    const { run, edit, managers, sent, output } = await exchangeHarness();
    managers.version = '0.12.0';
    await edit();
    expect([await run('push', ...flags), sent()]).toEqual([1, '']);
    expect(output()).toContain(SKEP.install('prod'));
  });

  it.each([
    ['libc=glibc 2.31', 's2: skep needs glibc'],
    ['processor=aarch64', 's2: the server needs a release for linux-arm64'],
  ])('warns first if the successor has %s', async (fact, warning) => {
    const { run, edit, facts, stderr, sent, context } = await exchangeHarness();
    facts.s2 = fact;
    await edit();
    Object.assign(context, { isStdinTTY: true, ask: async () => 'no' });
    expect([await run('push'), sent()]).toEqual([1, '']);
    expect(stderr.text()).toContain(warning);
    Object.assign(context, { isStdinTTY: false });
    expect([await run('push'), sent()]).toEqual([0, AFTER]);
  });

  it('advises starting the old manager if it is off, and not a rebuild', async () => {
    const { run, edit, managers, output } = await exchangeHarness();
    await edit();
    managers.down = ['s1'];
    expect(await run('push')).toBe(1);
    expect(output()).toContain('The controller last ran on s1');
    expect(output()).not.toContain('rebuild');
  });

  it('keeps the route of a retiring manager for longer than a week', () => {
    const merge = (managers: readonly string[]) => mergeRoutes([aRoute('s1', { removedAt: 0 })], [], [], 1e9, managers);
    expect([merge(['s1']).length, merge([]).length]).toEqual([1, 0]);
  });
});

/** As 0.12 leaves it: s1 has the only copy of the files, and s2 is the only manager. */
async function leaderlessHarness() {
  const harness = await exchangeHarness();
  const { managers, disks, facts, edit } = harness;
  await edit();
  Object.assign(managers, { leader: null, othersRole: 'observer', registered: ['s1', 's2'], bare: [], fileSet: null });
  managers.roles = { s1: 'excluded' };
  managers.lostDigest = WITH_SECRET.pushed?.digest ?? null;
  managers.onScript = () => `state=${JSON.stringify({ ...initialSharedState(true), files: headOf(WITH_SECRET) })}`;
  Object.assign(disks, { s1: WITH_SECRET, s2: null });
  facts.s2 = 'role=manager\nowner=owner';
  return harness;
}

describe('a push to a manager without files', () => {
  it.each([[[]], [['--force']]])('takes them from the former manager first, with %j', async (flags) => {
    const { run, sent, stored } = await leaderlessHarness();
    expect([await run('push', ...flags), sent(), stored('notify')]).toEqual([0, AFTER, 'secret']);
  });

  it('replaces lost files only with --force', async () => {
    const { run, managers, sent, servers } = await leaderlessHarness();
    managers.down = ['s1'];
    const { run: runScript } = servers;
    servers.run = async (machine, request, signal) =>
      request.script.endsWith(scriptText('authorize')) ? '' : runScript(machine, request, signal);
    expect([await run('push'), sent()]).toEqual([1, '']);
    expect([await run('push', '--force'), sent()]).toEqual([0, AFTER]);
  });
});

describe('skep uninstall', () => {
  const plan = ({ context }: Awaited<ReturnType<typeof leaderlessHarness>>, skipUnreachable: boolean) => {
    const paths = pathsOf({}, context);
    return withServers('prod', paths, context, (opened) => planUninstall(opened, { skipUnreachable }, paths, context));
  };

  it('saves the copy that has the current files, before it removes any', async () => {
    const harness = await leaderlessHarness();
    const { managers, disks } = harness;
    disks.s2 = fileSetOf(ROUTES);
    const { onScript } = managers;
    managers.onScript = (machine, name, script) => {
      if (name === 'remove') throw new Error('enough');
      return onScript(machine, name, script);
    };
    await expect((await plan(harness, false)).run()).rejects.toThrow('enough');
    expect(managers.calls.filter((call) => /export|remove/.test(call))).toEqual([
      's1 export',
      's2 remove',
      's1 remove',
    ]);
  });

  it.each([false, true])('advises no flag that cannot help if no server responds (given: %s)', async (isGiven) => {
    const harness = await exchangeHarness();
    await harness.declare(specWith({ s1: 'managers' }));
    harness.managers.down = ['s1'];
    const error = String(await plan(harness, isGiven).catch((thrown) => thrown));
    expect(error).toContain('No server responds');
    expect(error).not.toContain('--skip-unreachable');
  });

  it('refuses while that copy is unreachable, unless the operator confirms the loss', async () => {
    const harness = await leaderlessHarness();
    harness.managers.down = ['s1'];
    await expect(plan(harness, false)).rejects.toThrow(
      /cannot save them.*\(s1\).*confirm the loss.*--skip-unreachable/s,
    );
    expect((await plan(harness, true)).steps[0]).toMatch(/WITHOUT saving .* secrets, which bob pushed/);
  });
});
