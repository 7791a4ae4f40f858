import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { shortenProbation } from '../support/hosts/probation.ts';
import { startTeamSite, type TeamSite } from '../support/hosts/team-site.ts';
import { buildRelease } from '../support/released-source.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { skepIn } from '../support/team.ts';

/**
 * One server on which skep 0.11.0 has released two services whose Dockerfiles have a `HEALTHCHECK` with Docker's
 * default interval. Each test continues the one before.
 */

const checked = (...steps: readonly string[]) => ({
  build: {
    dockerfile_inline: [
      ...['FROM scratch', 'ADD base.tar /', ...steps],
      'HEALTHCHECK CMD wget -qO /dev/null http://127.0.0.1:8080/',
      'CMD ["/entry", "serve"]\n',
    ].join('\n'),
  },
  deploy: { endpoint_mode: 'dnsrr' },
});
/** A new version changes only the image of `api`. */
const services = { api: checked('COPY version /'), steady: checked() };

let release: ReturnType<typeof buildRelease>;
let site: TeamSite;
let before: Awaited<ReturnType<typeof tasks>>;

const tasks = async () => ({ api: await site.tasksOf('shop_api'), steady: await site.tasksOf('shop_steady') });
const status = async () =>
  JSON.parse(await site.hosts.on('s1', 'cat', '/var/lib/skep-controller/status/prod.json')).status;

async function checkOf(key: string) {
  const format = '{{json .Spec.TaskTemplate.ContainerSpec.Healthcheck}}';
  return JSON.parse(await site.hosts.docker('s1', 'service', 'inspect', '--format', format, `shop_${key}`));
}

beforeAll(async () => {
  release = buildRelease('73b0cb9f');
  site = await startTeamSite('probe-up', ['s1'], { services, release });
  await site.ana.type('skep deploy --yes', { SKEP: skepIn(release.directory) });
  await site.ana.type('git add . && git commit -qm "Deploy the shop" && git push -q');
  before = await tasks();
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') await site.printControllerLogs();
});
afterAll(async () => {
  await site?.down();
  if (release) await removeFolder(release.directory);
});

it('restarts no task at the upgrade', async () => {
  expect((await status()).controller.writer).toBe('0.11');
  expect(parse(site.read('clusters/prod.yaml')).spec.stacks).toMatchObject([{ edition: 2, released: true }]);
  const check = await checkOf('api');
  expect(check).toEqual({ Test: ['CMD-SHELL', expect.stringContaining('wget')], Retries: expect.any(Number) });

  const archive = await site.archive(shortenProbation);
  await site.ana.type(`skep install prod --archive ${archive} --min-ready 5s --yes-i-know prod`);
  await site.ana.type('skep wait prod --for Deployed --timeout 2m');
  expect([await tasks(), await checkOf('api'), (await status()).holds]).toEqual([before, check, []]);
});

it('restarts no task at a release of the same files, once the controller takes start intervals', async () => {
  const writer = async () => (await status()).controller.writer;
  await expect.poll(writer, { interval: 2_000, timeout: 300_000 }).not.toBe('0.11');
  await site.ana.type('skep deploy --yes');
  expect([await tasks(), await site.ana.type('git status --porcelain')]).toEqual([before, '']);
});

it('gives a start interval only to the service that the next release restarts', async () => {
  await site.ana.pushVersion('2');
  await site.ana.type('skep deploy --yes');
  expect(await checkOf('api')).toMatchObject({ StartInterval: 250e6, StartPeriod: 30e9 });
  expect(await checkOf('steady')).not.toHaveProperty('StartInterval');
  expect((await tasks()).steady).toBe(before.steady);
});

it('restarts no task when a job then releases the same commit from a new clone', async () => {
  before = await tasks();
  const { code, text, changes } = await site.job();
  expect([code, changes, await tasks()], text).toEqual([0, '', before]);
});
