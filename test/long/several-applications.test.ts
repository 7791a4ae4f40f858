import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { DEFAULT_RESTIC_IMAGE } from '../../src/model/cluster-spec/backups-schema.ts';
import { typedIn } from '../support/docs/typed-in.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { UNIT } from '../support/hosts/installed.ts';
import { startTeamSite, type TeamSite } from '../support/hosts/team-site.ts';
import { ownAddressFor, startAcmeLab } from '../support/real-cluster/acme-lab.ts';
import { CADDY } from '../support/real-cluster/routed-cluster.ts';
import { buildRelease } from '../support/released-source.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { type Actor, skepIn } from '../support/team.ts';

/** The guide to several applications on one server: Ana has the shop, Sam its staging branch, and Bea the blog. Each test continues the one before. */

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const guide = (name: string) => typedIn(readFileSync(join(ROOT, 'docs/guides', name), 'utf8').replace(/^ +/gm, ''));
const YES = { 'skep deploy': 'skep deploy --yes' };
const TEST_DOMAIN = { ...YES, 'example.com': 'test' };
const SPEC = 'clusters/prod.yaml';
const COMMIT = 'git add . && git commit -qm Change && git push -qu origin HEAD';
const HOSTS = ['shop.test', 'staging.test', 'blog.test'];
const SERVICES = ['shop_web', 'shop-staging_web', 'blog_web'];

let release: ReturnType<typeof buildRelease>;
let site: TeamSite;
let lab: Awaited<ReturnType<typeof startAcmeLab>>;
let server = 's1';
let sam: Actor;
let bea: Actor;

async function visit(host: string, path = '/'): Promise<string> {
  const address = site.hosts.addressOf(server);
  const request = get({ host: address, path, servername: host, headers: { host }, ca: lab.roots, agent: false });
  return (await text((await once(request, 'response'))[0])).trim();
}
const pages = () => Promise.all(HOSTS.map((host) => visit(host).catch(String)));
const pointDomains = () => Promise.all(HOSTS.map((host) => lab.addRecord(host, [site.hosts.addressOf(server)])));

const yamlOf = ({ directory }: Actor, file = SPEC) => parse(readFileSync(join(directory, file), 'utf8'));
function changeSpec(actor: Actor, settings: object): void {
  const document = yamlOf(actor);
  actor.write(SPEC, stringify({ ...document, spec: { ...document.spec, ...settings } }));
}

/** Commits a version, and releases it from a new shallow clone of the actor's branch. */
async function releaseInJob(actor: Actor, version: string, flags = '', variables = {}): Promise<string> {
  await actor.pushVersion(version);
  const clone = 'git clone -q --depth=1 -b $(git branch --show-current) $(git remote get-url origin) $job';
  const script = `job=$(mktemp -d -p ..); ${clone}; cd $job; sh ${ROOT}manifests/ci/release.sh ${flags}`;
  return actor.type(script, { USER: 'ci', ...variables });
}

beforeAll(async () => {
  release = buildRelease('73b0cb9f');
  site = await startTeamSite('several', ['s1', 's2']);
  const { engine, hosts, ana } = site;
  lab = await startAcmeLab([hosts.addressOf('s1')], await ownAddressFor(hosts.addressOf('s1')));
  await Promise.all([lab.startPebble(90 * 24 * 3_600), pointDomains()]);
  const [restic, store] = [await buildOnce('data-image', 'restic'), hosts.addressOf('s1').replace(/\d+$/, '200')];
  const entrypoint = ['--change', 'ENTRYPOINT ["/entry"]'];
  await engine.docker('import', ...entrypoint, restic, 'store');
  const serve = ['store', 'rclone', 'serve', 'restic', '--addr', ':8000', '/data'];
  await engine.docker('run', '-d', '--name', 'store', '--network', 'hosts-1', '--ip', store, ...serve);
  const files = { restic, proxy: lab.proxyTar, pebble: lab.controllerEnv.NODE_EXTRA_CA_CERTS };
  for (const name of hosts.names) {
    for (const [file, path] of Object.entries(files)) await engine.docker('cp', path, `${name}:/${file}`);
    await hosts.docker(name, 'import', ...entrypoint, '/restic', DEFAULT_RESTIC_IMAGE);
    await hosts.docker(name, 'import', '/proxy', CADDY);
    await hosts.on(name, 'sh', '-c', 'mkdir -p /etc/ssl/certs && cat /pebble >>/etc/ssl/certs/ca-certificates.crt');
  }
  await hosts.on('s1', 'systemctl', 'restart', UNIT);
  changeSpec(ana, { https: { image: CADDY, acme: lab.acme } });
  await ana.type(`ln -s ${ana.directory} ../shop && skep deploy --yes --route shop.test=web:8080`);
  await ana.type(`skep backup prod --to rest:http://${store}:8000/ --backup-password-saved && ${COMMIT}`);
}, 1_200_000);
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') await site.printControllerLogs();
});
afterAll(async () => {
  lab?.stop();
  await site?.down();
  if (release) await removeFolder(release.directory);
});

it('adds a second repository with an external network, and a staging stack', async () => {
  bea = await site.clone('bea');
  const { services, volumes } = yamlOf(bea, 'compose.yaml');
  const web = { ...services.web, networks: ['default', 'databases'] };
  const networks = { databases: { external: true } };
  bea.write('compose.yaml', stringify({ name: 'blog', services: { web }, volumes, networks }));
  bea.write('.env', 'KEY=blog1\nTOKEN=blog2\n');
  await bea.type('rm -rf .git clusters; git init -qb main; git init -qb main --bare ../blog.git');
  await bea.type('git remote add origin file://$(realpath ../blog.git)');
  await bea.type(guide('several-applications.md')('Add a second repository', 0));
  changeSpec(bea, { stacks: undefined });
  await bea.type(COMMIT);
  await bea.type(guide('several-applications.md')('Add a second repository', 1, TEST_DOMAIN) + COMMIT);

  sam = await site.clone('sam');
  sam.write('.env', 'KEY=staging1\nTOKEN=staging2\n');
  await sam.type(guide('ci.md')('Release a staging stack', 0, TEST_DOMAIN) + COMMIT);
  await site.ana.type('git pull -q');
  expect(await pages()).toEqual(['1 swordfish1', '1 staging1', '1 blog1']);
});

it('releases each of them in turn, and the shop with skep 0.11', async () => {
  await sam.type('git checkout -qb staging && git push -qu origin staging');
  const [shop, staging] = yamlOf(sam).spec.stacks;
  changeSpec(sam, { stacks: [{ ...shop, routes: [{ ...shop.routes[0], port: 3000 }] }, staging] });
  const skipped = await releaseInJob(sam, '2', '--name shop-staging --replace');
  expect(skipped).toContain('does not send the changes to stacks.shop');
  await releaseInJob(site.ana, '3', '', { SKEP: skepIn(release.directory) });
  changeSpec(bea, { stacks: [{ ...yamlOf(bea).spec.stacks[0], timeout: '11m' }] });
  expect(await releaseInJob(bea, '4')).toContain('stacks.blog.timeout');
  expect(await pages()).toEqual(['3 swordfish1', '2 staging1', '4 blog1']);
  const reports = await bea.type('skep wait prod --for Deployed && skep status prod');
  expect(reports).not.toMatch(/not the checked-out|is newer than|has another version/);
});

it('brings all three stacks back on a new server, with their secrets and data', async () => {
  for (const host of HOSTS) expect(await visit(host, `/cgi-bin/write?${host}`)).toBe('stored');
  for (const service of SERVICES) await site.ana.type(`skep backup prod ${service}`);
  await site.ana.type('skep secrets prod --save ../saved');
  await site.powerOff('s1');
  server = 's2';
  await pointDomains();

  const cyd = await site.clone('cyd');
  const { stacks } = yamlOf(cyd).spec;
  const { https, backups } = yamlOf(cyd, '../saved/_cluster-spec.txt').spec;
  await cyd.type(`rm ${SPEC}`);
  await site.init(cyd, 's2');
  changeSpec(cyd, { stacks, https, backups });
  await cyd.type(`cp ../shop/clusters/prod-backup.env clusters/ && ${COMMIT}`);
  await sam.type('git pull -q --no-rebase --no-edit -X theirs origin main');
  changeSpec(bea, { ...yamlOf(cyd).spec, stacks: yamlOf(bea).spec.stacks });
  await bea.type(COMMIT);
  for (const [actor, stack] of [
    [cyd, 'shop'],
    [sam, 'shop-staging'],
    [bea, 'blog'],
  ] as const) {
    const waiting = await actor.attempt(`cp -R ../saved/${stack}/. .; skep deploy --yes --name ${stack} --secret .env`);
    expect(waiting, waiting.text).toMatchObject({ code: 1, text: expect.stringContaining('skep restore prod') });
  }
  await bea.type('skep restore prod --yes-i-know prod && skep wait prod --for Deployed');
  await expect.poll(pages, { interval: 2_000 }).toEqual(['3 swordfish1', '3 staging1', '4 blog1']);
  const rowsOf = (service: string) =>
    site.hosts.on(server, 'sh', '-c', `docker exec $(docker ps -qf name=${service}) cat /data/rows`);
  expect(await Promise.all(SERVICES.map(rowsOf))).toEqual(HOSTS);
});

it("removes the blog from the shop's repository, which then releases as before", async () => {
  const { ana } = site;
  const script = { 'stack blog': 'stack blog --yes-i-know prod' };
  await ana.type(`git pull -q\n${guide('several-applications.md')('Remove an application', 0, script)}`);
  await releaseInJob(ana, '5');
  await expect.poll(pages, { interval: 2_000 }).toEqual(['5 swordfish1', '3 staging1', expect.stringMatching(/Error/)]);
});
