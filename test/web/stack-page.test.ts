import { beforeAll, describe, expect, it } from 'vitest';
import { deploymentsOf } from '../../src/controller/status/deployments.ts';
import { SKEP } from '../../src/model/commands.ts';
import type { ClusterStatus, StatusFile } from '../../src/model/status/status.ts';
import { createCliHarness } from '../cli/support/cli-context.ts';
import { putStatus } from '../cli/support/status-builder.ts';
import { anObserved } from '../support/planner/builders.ts';
import { runAdvice } from '../support/run-advice.ts';
import { textOf } from './support/service-harness.ts';
import { severalStacks } from './support/several-stacks.ts';
import { aHeldUpgrade } from './support/situations.ts';
import { createWebHarness } from './support/web-harness.ts';

let file: StatusFile;
beforeAll(async () => {
  ({ file } = await severalStacks());
});

async function aWeb() {
  const web = await createWebHarness();
  await web.show(file);
  return web;
}

describe("a stack's page", () => {
  it('is linked from the list of stacks, which precedes the services', async () => {
    const [top = ''] = (await (await aWeb()).text('/clusters/demo')).split('id="services"');
    expect(top).toContain('href="clusters/demo/stacks/blog"');
  });

  it('has all parts of that stack, and nothing of the others', async () => {
    const page = await (await aWeb()).text('/clusters/demo/stacks/blog');
    for (const id of [
      'site-0',
      'service-blog_web',
      'volume-blog_data',
      'backup-blog_db',
      'job-blog_report',
      'deployments',
    ])
      expect(page).toContain(`id="${id}`);
    expect(textOf(page)).toMatch(/blog ✓ Healthy/);
    expect(page).not.toMatch(/shop|wiki|id="problems"/);
  });

  it('has its own failure, with buttons only for those who may act', async () => {
    const web = await aWeb();
    const page = await web.text('/clusters/demo/stacks/shop', { as: 'ada' });
    expect(page).toContain('id="problems"');
    expect(textOf(page)).toMatch(/The release of shop failed.*Roll back shop/);
    expect(await web.text('/clusters/demo/stacks/shop', { as: 'eye' })).not.toContain('/do/');
  });

  it('names its state as the list of stacks does', async () => {
    const web = await createWebHarness();
    const stacks = (file.status.stacks ?? []).map((stack) => ({ ...stack, state: 'RolledBack' as const }));
    await web.show({ ...file, status: { ...file.status, stacks } });
    expect(textOf(await web.text('/clusters/demo/stacks/blog'))).toMatch(/blog . Rolled back/);
  });

  it('has its hold', async () => {
    const { web } = await aHeldUpgrade();
    expect(await web.text('/clusters/demo/stacks/shop', { as: 'ada' })).toContain('Upgrade the database');
  });

  it.each(['demo/stacks/none', 'none/stacks/blog'])('does not exist at %s', async (path) => {
    expect((await (await aWeb()).ask(`/clusters/${path}`)).status).toBe(404);
  });

  it('keeps its last deployment, however many another stack has', () => {
    const { stacks = [], deployments = [] } = file.status;
    const many = [...Array(25).fill(deployments[0]), ...deployments];
    const before = { ...file, status: { ...file.status, deployments: many } };
    const retained = deploymentsOf(stacks, { before, observed: anObserved() }).deployments ?? [];
    expect(
      retained
        .slice(20)
        .map(({ stack }) => stack)
        .sort(),
    ).toEqual(['blog', 'wiki']);
  });
});

describe('skep status with several stacks', () => {
  async function statusOf(changes: Partial<ClusterStatus>, command = SKEP.status('demo')): Promise<string> {
    const harness = await createCliHarness();
    await putStatus(harness.dir, { ...file, status: { ...file.status, ...changes } });
    expect(await harness.run(...command.split(' ').slice(1))).toBe(0);
    return harness.stdout.text();
  }

  it('has two lines for a healthy stack, a shared notice once, and the rest with --all', async () => {
    const notices = ['its images are only on the nodes', 'compose.yaml:3: cpuset is ignored'];
    const stacks = file.status.stacks?.map((stack) => ({ ...stack, notices }));
    const text = await statusOf({ stacks });
    expect(text).toMatch(/stack blog {2}Healthy.*\n.*blog\.example\.com; 1 backup .*; 1 job; 1 warning\n├─/);
    expect(text).not.toContain('blog_');
    expect(text).toContain('backup shop_db');
    expect(text.split('only on the nodes')).toHaveLength(2);
    const full = await runAdvice(text, SKEP.fullStatus('demo'), (line) => statusOf({ stacks }, line));
    for (const part of ['site https://blog', 'backup blog_db', 'job blog_report']) expect(full).toContain(part);
  });

  it('still lists the parts of a healthy stack that need attention', async () => {
    const { backups = [], jobs = [], httpChecks = [] } = file.status;
    const text = await statusOf({
      backups: backups.map((backup) => ({ ...backup, restoreTestFailed: 'no rows' })),
      jobs: jobs.map((job) => ({ ...job, state: 'Failed' })),
      httpChecks: httpChecks.map((check) => ({ ...check, state: 'Failing' })),
    });
    for (const part of ['! backup blog_db', '✗ job blog_report', 'site https://blog.example.com/  Failing'])
      expect(text).toContain(part);
  });
});
