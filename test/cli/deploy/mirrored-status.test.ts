import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { pathsOf } from '../../../src/cli/files/paths.ts';
import { withReleaseStore } from '../../../src/cli/install/open-release-store.ts';
import { installedClusters } from '../../../src/cli/remote/installed-clusters.ts';
import { withStatusMirror } from '../../../src/cli/remote/status-mirror.ts';
import { layerDigest } from '../../../src/model/installed/file-set.ts';
import { resolveBuilds } from '../../../src/operations/deploy/build/build-sections.ts';
import { checkContexts } from '../../../src/operations/deploy/build/check-contexts.ts';
import { draftDeployment } from '../../../src/operations/deploy/draft-deployment.ts';
import { planDeployment } from '../../../src/operations/deploy/plan-deployment.ts';
import { readStatus } from '../../../src/report/status-files.ts';
import { encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { findClusterSpec } from '../../../src/spec-files/find-spec.ts';
import { aProject } from '../support/compose-project.ts';
import { createInstalledHarness, RUNS_ON, specOf } from '../support/fake-managers.ts';
import { aStatus, put } from '../support/status-builder.ts';

const COMPOSE = 'name: shop\nservices: {web: {build: .}}\n';

describe("the status directory that skep deploy fills with an installed controller's status", () => {
  it('does not make the release dirty', async () => {
    const { run, dir, managers, output, context } = await createInstalledHarness();
    Object.assign(context, { env: { ...context.env, PATH: process.env.PATH } });
    Object.assign(managers, { heartbeat: { version: '0.10.0' }, status: aStatus('prod', { nodes: [] }) });
    await put(dir, 'compose.yaml', COMPOSE);
    const git = 'git init -q && git add . && git -c user.name=ana -c user.email=ana@shop.test commit -qm Start';
    execFileSync('sh', ['-c', git], { cwd: dir });
    const files = { 'project/prod.yaml': encodeFile(specOf('prod', RUNS_ON)) };
    const pushed = { files, commit: null, by: 'ana', at: 0, digest: layerDigest(files) };
    managers.fileSet = { sequence: 1, git: null, pushed };
    await run('deploy', 'prod', '--yes');
    expect(existsSync(join(dir, 'status/prod.json'))).toBe(true);
    expect(output()).toMatch(/shop → prod: \w{8} “Start” by ana/);
  });

  it('spares a second search for the leader, and follows a failover on demand', async () => {
    const { managers, servers, context } = await createInstalledHarness();
    const pushed = { files: {}, commit: null, by: 'ana', at: 0, digest: layerDigest({}) };
    managers.fileSet = { sequence: 1, git: null, pushed };
    const paths = pathsOf({}, context);
    const options = { clusters: await installedClusters(paths.specs, context), hasOthers: false, needsCurrent: false };
    await withStatusMirror(options, paths, context, async (directory, mirror) => {
      const run = vi.spyOn(servers, 'run');
      await withReleaseStore(await findClusterSpec('prod', paths), paths, { ...context, mirror }, (store) =>
        store.read(),
      );
      expect(run.mock.calls.map(([machine]) => machine)).toEqual(['m2']);
      Object.assign(managers, { leader: 'm3', term: 4 });
      await mirror?.refresh();
      expect([mirror?.leaderOf('prod'), (await readStatus(directory, 'prod'))?.status.controller?.term]).toEqual([
        'm3',
        4,
      ]);
      managers.down = ['m3'];
      await mirror?.refresh();
      expect(mirror?.leaderOf('prod')).toBeUndefined();
      return 0;
    });
  });

  it('advises no rebuild if the connection is lost during the command', async () => {
    const { managers, output, context } = await createInstalledHarness();
    const paths = pathsOf({}, context);
    const options = { clusters: await installedClusters(paths.specs, context), hasOthers: false, needsCurrent: false };
    await withStatusMirror(options, paths, context, async (_, mirror) => {
      managers.down = ['m1', 'm2', 'm3'];
      await mirror?.refresh();
      return 0;
    });
    expect(output().match(/keeps trying|rebuild/g)).toEqual(['keeps trying']);
  });

  it('gets a warning in a build context', async () => {
    const files = { 'compose.yaml': COMPOSE, 'compose.override.yaml': '{}', 'status/prod.json': '{}' };
    const { context, dir } = (await aProject(files)).harness;
    const directory = join(dir, 'My.Shop');
    const paths = pathsOf({ statusCopy: join(directory, 'status') }, context);
    const request = { cluster: 'prod', directory, files: [], profiles: [], data: [], open: [] };
    const draft = await draftDeployment({ ...request, isEmptyAccepted: false, isForced: false }, paths, context);
    const plan = await planDeployment(draft, context);
    expect((await checkContexts(plan, resolveBuilds(plan, ['web'], {}), context)).warning).toContain('/status');
  });
});
