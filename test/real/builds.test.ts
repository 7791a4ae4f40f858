import { randomBytes } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { buildOnce } from '../support/engine/build-once.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { type BuiltCluster, startBuiltCluster } from '../support/real-cluster/built-cluster.ts';

/** The short form of test/long/builds.test.ts. Each test continues the one before. */

const BASE_DOCKERFILE = `FROM scratch
ADD base.tar /
COPY large /
COPY version /www/index.html
`;
/** Without its secret, the build would succeed too. */
const DOCKERFILE = `FROM app-base
ARG GREETING
RUN --mount=type=secret,id=npmrc if test -s /run/secrets/npmrc; then echo "$GREETING"; fi >/www/greeting
CMD ["/entry", "httpd", "-f", "-p", "8080", "-h", "/www"]
`;
const COMPOSE = {
  services: {
    base: { build: { dockerfile: 'Dockerfile.base' }, deploy: { replicas: 0, endpoint_mode: 'dnsrr' } },
    web: {
      build: { context: '.', args: ['GREETING'], secrets: [{ source: 'token', target: 'npmrc' }], network: 'host' },
      ports: ['8080:8080'],
      deploy: { endpoint_mode: 'dnsrr', placement: { constraints: ['node.role==manager'] } },
    },
  },
  secrets: { token: { environment: 'TOKEN' } },
};

let site: BuiltCluster;
let project: string;
const write = (name: string, content: string | Buffer) => writeFile(join(project, name), content);
const deployArgs = () => ['deploy', 'built', project, '--yes', '--timeout', '3m'];
const specText = () => readFile(join(site.cluster.workspace.specs, 'built.yaml'), 'utf8');
const taskId = () => site.cluster.swarm('ps', '-q', '--filter', 'name=app_web');

beforeAll(async () => {
  const stores = { builder: 'classic', nodes: 'containerd' } as const;
  site = await startBuiltCluster('built', { managers: 1, workers: { web: 1 } }, stores);
  project = join(site.parent, 'app');
  await mkdir(project);
  await write('base.tar', await readFile(await buildOnce('service-image', '--tar')));
  await write('large', randomBytes(5_000_000));
  await write('Dockerfile.base', BASE_DOCKERFILE);
  await write('Dockerfile', DOCKERFILE);
  await write('compose.yaml', JSON.stringify(COMPOSE));
  await write('.env', "\uFEFFGREETING='costs $5'\nTOKEN=hunter2\n");
  // As an earlier `docker compose build` leaves it.
  await write('version', 'stale');
  await site.builder.docker('build', '--tag=app-base', `--file=${join(project, 'Dockerfile.base')}`, project);
  await write('version', 'one');
});
afterAll(() => site?.down());

it("builds with a secret's target and from another service's new image, and then sends only a change", async () => {
  const localImage = () => site.builder.docker('images', '--quiet', 'app-base');
  const stale = await localImage();
  const first = await site.succeed(...deployArgs());
  expect([await site.request('/'), await site.request('/greeting')]).toEqual(['one', 'costs $5']);
  expect(first.match(/^Sent .*\([\d.]+ MB\)/gm)).toHaveLength(2);
  expect(first).not.toContain('hunter2');

  await write('version', 'two');
  const second = await site.succeed(...deployArgs());
  expect(await site.request('/')).toBe('two');
  expect(second.match(/^Sent .*\([\d.]+ kB\)/gm), second).toHaveLength(4);
  expect(await localImage()).toBe(stale);
});

it('changes nothing if the source is the same, or the build fails', async () => {
  const before = [await specText(), await taskId()];
  expect(await site.succeed(...deployArgs())).not.toContain('Sent ');
  await write('Dockerfile', `${DOCKERFILE}RUN false\n`);
  expect(await site.skep(...deployArgs())).toMatchObject({
    code: 1,
    output: expect.stringContaining('The build failed'),
  });
  expect([await specText(), await taskId()]).toEqual(before);
});

it('rolls back on a node that was pruned, and supplies a node that replaces another', async () => {
  const { cluster } = site;
  const [manager, worker] = [await cluster.node('managers'), await cluster.node('web')];
  await cluster.engine.inNode(manager, 'system', 'prune', '--all', '--force');

  await site.succeed('rollback', 'built', '--yes-i-know', 'built');
  expect(await site.request('/')).toBe('one');

  await cluster.engine.docker('rm', '--force', worker);
  const isNewAndActive = async () =>
    (await cluster.members()).find(
      ({ hostname, availability }) => ![manager, worker].includes(hostname) && /active/i.test(availability),
    ) ?? null;
  const { hostname } = await eventually('a new node accepts tasks', 120_000, isNewAndActive);
  expect(await site.imagesOn(hostname)).toContain(await site.imageOf('app_web'));
});
