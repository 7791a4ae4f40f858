import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  createDjangoProject,
  DJANGO_NODE_IMAGES,
  type DjangoPage,
  importDjangoImages,
} from '../support/django/django-project.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { NODE_FLAGS } from '../support/engine/real-engine.ts';
import { type BuiltCluster, startBuiltCluster } from '../support/real-cluster/built-cluster.ts';

/** A Django project goes from its source to three nodes, without a registry. Each test continues the one before. */

describe.each(['classic', 'containerd'] as const)('with the %s image store', (store) => {
  let site: BuiltCluster;
  let project: Awaited<ReturnType<typeof createDjangoProject>>;
  const deploy = () => site.succeed('deploy', 'prod', project.directory, '--yes', '--timeout', '10m');
  const rollBack = (...flags: string[]) => site.succeed('rollback', 'prod', '--yes-i-know', 'prod', ...flags);
  const page = async (): Promise<DjangoPage> => JSON.parse(await site.request('/'));
  const runningTasks = () => site.cluster.swarm('stack', 'ps', '-q', '--filter=desired-state=running', 'crm');
  let uploads = 0;

  /** A client sees this version of the web server and the worker, and the first upload. */
  async function expectVersion(version: string): Promise<void> {
    expect((await page()).version).toBe(version);
    const name = `note-${++uploads}`;
    await site.request(`/?name=${name}`, `--post-data=${name}`);
    expect(await eventually('the worker has run', 30_000, async () => (await page()).notes[name] ?? null)).toBe(
      version,
    );
    expect(await site.request('/uploads/note-1')).toBe('note-1');
  }

  beforeAll(async () => {
    // The health check of PostgreSQL enters a task whose first process is not root.
    const local = { capAdd: [...NODE_FLAGS.capAdd, 'SYS_PTRACE'] };
    site = await startBuiltCluster('prod', { managers: 3, workers: {}, local }, { builder: store, nodes: store });
    await importDjangoImages(site.cluster.engine, site.builder);
    await site.cluster.commit({ ...site.spec, local: { ...local, preloadImages: DJANGO_NODE_IMAGES } });
    for (const node of await site.cluster.nodes())
      await eventually(`${node} has the public images`, 180_000, () =>
        site.cluster.engine.inNode(node, 'image', 'inspect', ...DJANGO_NODE_IMAGES),
      );
    project = await createDjangoProject(site.parent);
  });
  afterAll(() => site?.down());

  it('deploys the project, and each change of its code without the layers that the nodes have', async () => {
    await deploy();
    await expectVersion('1');
    for (const version of ['2', '3']) {
      await project.setVersion(version);
      const output = await deploy();
      expect(output.match(/^Sent .*\([\d.]+ kB\)/gm), output).toHaveLength(3);
      await expectVersion(version);
    }
  });

  it('restarts no task if nothing has changed', async () => {
    const before = await runningTasks();
    expect(await deploy()).toMatch(/Nothing changed/);
    expect(await runningTasks()).toBe(before);
  });

  it('rolls back', async () => {
    await rollBack();
    await expectVersion('2');
  });

  it('supplies the node that replaces a lost one', async () => {
    const { cluster } = site;
    const nodes = await cluster.nodes();
    const volumes = await Promise.all(nodes.map((node) => cluster.engine.inNode(node, 'volume', 'ls', '-q')));
    const since = new Date().toISOString();
    await cluster.engine.docker('rm', '--force', nodes.find((_, i) => !volumes[i]?.includes('crm_')) as string);
    await cluster.untilReady(3, since);
    const added = (await cluster.nodes()).find((node) => !nodes.includes(node)) as string;
    expect(await site.imagesOn(added)).toContain(await site.imageOf('crm_web'));
    await expectVersion('2');
  });

  it('rolls back further after the node with the uploads was pruned', async () => {
    const { cluster } = site;
    const node = await cluster.swarm(
      'service',
      'ps',
      '--filter=desired-state=running',
      '--format={{.Node}}',
      'crm_web',
    );
    const before = await site.imagesOn(node);
    await cluster.engine.inNode(node, 'system', 'prune', '--all', '--force');
    const oldest = (await cluster.workspace.statusOf('prod'))?.status.stacks?.[0]?.rollbackTargets?.at(-1);
    const image = oldest?.steps.find(({ service }) => service === 'crm_web')?.to;
    expect([before.includes(image ?? ''), (await site.imagesOn(node)).includes(image ?? '')]).toEqual([true, false]);
    await rollBack('--to', oldest?.id ?? '');
    await expectVersion('1');
  });
});
