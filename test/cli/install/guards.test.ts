import { describe, expect, it } from 'vitest';
import { publishFiles, waitForControllers } from '../../../src/cli/install/install.ts';
import type { OpenServers } from '../../../src/cli/install/open-servers.ts';
import { currentFiles } from '../../../src/cli/install/plan-install.ts';
import { authorizeKeys } from '../../../src/install/managers/access.ts';
import { routeFiles } from '../../../src/install/managers/routes.ts';
import {
  assertLeaseIdle,
  localChanges,
  removeLease,
  serversOutsideSpec,
} from '../../../src/install/managers/uninstall-checks.ts';
import type { CopyReport } from '../../../src/model/installed/copy-report.ts';
import { type FileSet, type Files, layerDigest } from '../../../src/model/installed/file-set.ts';
import { encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { findClusterSpec } from '../../../src/spec-files/find-spec.ts';
import { aRoute, createInstalledHarness, MANAGERS, RUNS_ON, specOf } from '../support/fake-managers.ts';

const fileSetOf = (files: Files): FileSet => ({
  sequence: 1,
  git: null,
  pushed: { files, digest: layerDigest(files), commit: null, by: 'bob', at: 0 },
});

async function openHarness() {
  const harness = await createInstalledHarness();
  const { servers, context, dir } = harness;
  const machines = MANAGERS.map((name) => ({ name, pool: 'managers' }));
  const paths = { specs: `${dir}/clusters`, state: `${dir}/.skep`, status: `${dir}/status` };
  return { ...harness, paths, access: { cluster: 'prod', servers, signal: context.signal, machines } };
}

describe('skep install', () => {
  it('does not take managers that fail to report for managers without files', async () => {
    const { managers, access, context } = await openHarness();
    managers.down = MANAGERS;
    await expect(currentFiles(access, context)).rejects.toThrow('no manager reported');
  });

  it("does not replace the managers' files in a run that was planned as the first", async () => {
    const { managers, access, paths, context } = await openHarness();
    managers.fileSet = fileSetOf({ 'project/prod.yaml': encodeFile('theirs') });
    const files = { project: { 'project/prod.yaml': encodeFile('mine') }, settings: {}, git: null, remote: null };
    const publication = publishFiles(
      access as unknown as OpenServers,
      'm2',
      { files, routes: [], isFirst: true },
      paths,
      context,
    );
    await expect(publication).rejects.toThrow('files that bob pushed');
    expect(managers.fileSet.sequence).toBe(1);
  });

  it("leaves a manager's authorized key as it is if that manager's probe failed", async () => {
    const { managers, access } = await openHarness();
    const scripts: string[] = [];
    managers.onScript = (_, __, script) => String(scripts.push(script));
    const keys = ['m1', 'm2'].map((name) => ({ route: aRoute(name), publicKey: 'ssh-ed25519 AAAA' }));
    await authorizeKeys(access, keys, [aRoute('w4')], new Map([['m1', new Map([['w4', '10.1.0.1']])]]));
    expect(scripts.join().match(/skep:prod:m\d/g)).toEqual(['skep:prod:m1']);
  });
});

describe('the wait for the controllers of skep init', () => {
  it('names its timeout, the manager that is missing, and how to continue', async () => {
    const { managers, access, context } = await openHarness();
    managers.down = ['m3'];
    let elapsedMs = 0;
    const sleep = async () => {
      elapsedMs += 120_000;
    };
    const clock = { now: () => context.clock.now(), monotonic: () => elapsedMs, sleep };
    await expect(waitForControllers(access, 600_000, { ...context, clock })).rejects.toThrow(
      /^After 10 minutes, .*\nm3: .*on the leader: .*run the same command again/s,
    );
  });
});

describe('skep uninstall', () => {
  it('finds the servers that the local spec lacks', () => {
    const fileSet = fileSetOf(routeFiles([aRoute('m1'), aRoute('w5'), aRoute('w6', { removedAt: 1 })]));
    const report = { copies: [{ machine: 'm4', version: '0.1.0' }] } as CopyReport;
    expect(serversOutsideSpec(['m1'], fileSet, [{ report }])).toEqual({ inUse: ['m4', 'w5'], removed: ['w6'] });
  });

  it.each([
    ['an idle lease', assertLeaseIdle, ['7', '7'], 'done'],
    ['a renewed lease', assertLeaseIdle, ['7', '9'], 'skep still runs'],
    ['a removed lease', removeLease, [''], 'done'],
    ['a recreated lease', removeLease, ['9'], 'skep still runs'],
  ])('recognizes %s', async (_, check, versions, expected) => {
    const { managers, access, context, clock } = await openHarness();
    managers.onScript = (_machine, name) => (name === 'read-lease' ? `version=${versions.shift()}` : '');
    const result = check(access, 'm1', context).then(
      () => 'done',
      (error: Error) => error.message,
    );
    await clock.step(11_000);
    expect(await result).toContain(expected);
  });

  it("lists the local files that differ from the managers'", async () => {
    const { paths } = await openHarness();
    const located = await findClusterSpec('prod', paths);
    const changesFrom = (text: string) =>
      localChanges(fileSetOf({ 'project/prod.yaml': encodeFile(text), notify: '' }), located, paths);
    expect([changesFrom(specOf('prod', RUNS_ON)), changesFrom('newer')]).toEqual([[], ['changed prod.yaml']]);
  });
});
