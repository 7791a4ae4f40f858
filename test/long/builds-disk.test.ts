import { randomBytes } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { buildOnce } from '../support/engine/build-once.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { type BuiltCluster, startBuiltCluster } from '../support/real-cluster/built-cluster.ts';

/** Built images on one server with a small disk and the containerd image store. Each test continues the one before. */

const DOCKERFILE = `FROM scratch
ADD base.tar /
COPY dependencies /
COPY version /www/index.html
CMD ["/entry", "httpd", "-f", "-p", "8080", "-h", "/www"]
`;
const COMPOSE = {
  services: {
    web: {
      build: '.',
      ports: ['8080:8080'],
      stop_grace_period: '1s',
      deploy: { endpoint_mode: 'dnsrr', update_config: { order: 'stop-first', monitor: '1s' } },
    },
  },
};
const MB = 1024 * 1024;
const LAYER_MB = 4;
/** Has room for the unpacked layers of ten releases. */
const DISK_MB = 60;
/** The current release, and five rollback targets. */
const RETAINED_RELEASES = 6;

let site: BuiltCluster;
let project: string;
let node: string;
const write = (name: string, content: string | Buffer) => writeFile(join(project, name), content);
const deployArgs = () => ['deploy', 'small', project, '--yes', '--timeout', '3m'];
const inNode = (script: string) => site.cluster.engine.docker('exec', node, 'sh', '-ec', script);
const SNAPSHOTS = `$(find /var/lib/docker /var/lib/containerd -maxdepth 4 -path "*snapshotter.v1.$(docker info -f '{{.Driver}}')/snapshots" 2>/dev/null | head -n 1)`;
const usedMegabytes = async () => Number.parseInt(await inNode(`du -sm "${SNAPSHOTS}"`), 10);

async function release(version: number): Promise<void> {
  await write('dependencies', randomBytes(LAYER_MB * MB));
  await write('version', String(version));
  await site.succeed(...deployArgs());
  expect(await site.request('/')).toBe(String(version));
}

beforeAll(async () => {
  site = await startBuiltCluster('small', { managers: 1, workers: {} }, { builder: 'containerd', nodes: 'containerd' });
  node = await site.cluster.node('managers');
  // The compressed layers are stored elsewhere, so only their unpacking can fail.
  await inNode(`snapshots=${SNAPSHOTS}; test -d "$snapshots"; mount -t tmpfs -o size=${DISK_MB}m tmpfs "$snapshots"`);
  project = join(site.parent, 'app');
  await mkdir(project);
  await write('base.tar', await readFile(await buildOnce('service-image', '--tar')));
  await write('Dockerfile', DOCKERFILE);
  await write('compose.yaml', JSON.stringify(COMPOSE));
  await release(1);
});
afterAll(() => site?.down());

it('changes nothing, and leaves nothing on the node, if a layer cannot be unpacked', async () => {
  const { cluster } = site;
  const state = async () => [
    await readFile(join(cluster.workspace.specs, 'small.yaml'), 'utf8'),
    await cluster.swarm('ps', '-q', '--filter', 'name=app_web'),
    await cluster.engine.inNode(node, 'images', '--all', '--quiet'),
    await usedMegabytes(),
  ];
  const before = await state();
  await write('dependencies', Buffer.alloc((DISK_MB + 10) * MB));
  await write('version', 'too large');
  const responses: string[] = [];
  // The second run would find the image that the first has left.
  for (const _ of [1, 2]) {
    let isRunning = true;
    const run = site.skep(...deployArgs()).finally(() => {
      isRunning = false;
    });
    while (isRunning) responses.push(await site.request('/').catch(() => 'no response'));
    const { code, output } = await run;
    expect(code, output).toBe(1);
    expect(output).toMatch(/could not unpack the image: .*no space left on device.*Nothing was written/s);
    expect(output).not.toContain('Sent ');
    expect(await state()).toEqual(before);
  }
  expect([...new Set(responses)]).toEqual(['1']);
});

it('retains only the images of the listed releases, after 15 that share no dependency layer', async () => {
  const first = await usedMegabytes();
  for (let version = 2; version <= 15; version += 1) {
    // As on a hosted runner, the builder has neither images nor a cache.
    await site.builder.docker('system', 'prune', '--all', '--force');
    await release(version);
  }
  await eventually('the older images are removed', 60_000, async () =>
    (await site.imagesOn(node)).length === RETAINED_RELEASES ? true : null,
  );
  const used = await usedMegabytes();
  console.log(`unpacked layers: ${first} MB after one release, and ${used} MB after 15`);
  expect(used).toBeLessThanOrEqual(RETAINED_RELEASES * first);

  const oldest = (await site.cluster.workspace.statusOf('small'))?.status.stacks?.[0]?.rollbackTargets?.at(-1);
  await site.succeed('rollback', 'small', '--yes-i-know', 'small', '--to', oldest?.id ?? '');
  expect(await site.request('/')).toBe('10');
});

it("leaves nothing on a node that cannot unpack the controller's copy, and copies again once it has room", async () => {
  const { cluster } = site;
  const image = await site.imageOf('app_web');
  const page = await site.request('/');
  // The controller copies the running image, and that of the newest rollback target.
  const supplied = Math.min(2, (await site.imagesOn(node)).length);
  const path = join(cluster.workspace.specs, 'small.yaml');
  const spec = parseDocument(await readFile(path, 'utf8'));
  spec.setIn(['spec', 'workers'], [{ name: 'web', count: 1 }]);
  await writeFile(path, String(spec));
  const worker = await eventually(
    'a worker starts',
    120_000,
    async () => (await cluster.nodes()).find((name) => name !== node) ?? null,
  );
  const inWorker = (script: string) => cluster.engine.docker('exec', worker, 'sh', '-ec', script);
  const imagesOnWorker = () => site.imagesOn(worker).catch((): readonly string[] => []);
  await eventually('it gets the images', 120_000, async () =>
    (await imagesOnWorker()).length >= supplied ? true : null,
  );

  // No task runs there. The disk is too small before the images go, so the controller cannot copy one in between.
  await inWorker(`mount -t tmpfs -o size=1m tmpfs "${SNAPSHOTS}"; docker image prune --all --force`);
  await eventually('the failed copies are reported', 120_000, async () => {
    const notices = (await cluster.workspace.statusOf('small'))?.status.stacks?.[0]?.notices;
    return (
      notices?.some((text) => /cannot copy the built images .*could not unpack.*no space left/.test(text)) ?? false
    );
  });
  // A load that fails leaves an image without a name. The harness keeps its own image on every node.
  await eventually('no image is left between two attempts', 60_000, async () => {
    const repositories = await cluster.engine.inNode(worker, 'images', '--all', '--format={{.Repository}}');
    return repositories.includes('<none>') ? null : true;
  });
  expect([await imagesOnWorker(), await site.request('/')]).toEqual([[], page]);

  await inWorker(`mount -o remount,size=${DISK_MB}m "${SNAPSHOTS}"`);
  await eventually('the image returns', 120_000, async () => ((await imagesOnWorker()).includes(image) ? true : null));
  expect(await cluster.engine.inNode(worker, 'run', '--rm', '--network=none', image, 'cat', '/www/index.html')).toBe(
    page,
  );
});
