import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createDjangoProject, DJANGO_NODE_IMAGES, importDjangoImages } from '../support/django/django-project.ts';
import { type Builder, startBuilder } from '../support/engine/builder.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { startOneNodeSite } from '../support/real-cluster/one-node-site.ts';

/**
 * Good and bad releases of the Django project on one real node, with the entry that `skep deploy` writes. A client uploads
 * files with POST throughout. Prints the table "What a client sees of a release" of bench/README.md at the end.
 */

const [DIRECT, THROUGH_NGINX] = ['crm.test', 'nginx.test'];
const UPLOAD = '/?name=note';
/** From the start of `skep deploy`, so it includes the build. */
const MAX_BAD_RELEASE_S = 90;

let site: Awaited<ReturnType<typeof startOneNodeSite>>;
let project: Awaited<ReturnType<typeof createDjangoProject>>;
let builder: Builder;
const rows: string[] = [];

const deploy = (...flags: string[]) => site.skep(['deploy', 'crm', project.directory, '--yes', ...flags], builder.env);
const read = (path: string) => readFile(join(project.directory, path), 'utf8');
const webTasks = () => site.cluster.swarm('service', 'ps', '-q', '-f', 'desired-state=running', 'crm_web');

const migration = (after: string, sql: string): string => `from django.db import migrations


class Migration(migrations.Migration):
    dependencies = [("notes", "${after}")]
    operations = [migrations.RunSQL("${sql}")]
`;

/** Deploys a version while a client calls each host. No request may fail. Returns the output of `skep deploy`. */
async function release(row: string, version: string, expected: { code: number; served: string }, hosts = [DIRECT]) {
  await project.setVersion(version);
  const clients = hosts.map((host) => site.startClient(host, UPLOAD));
  const { code, output, seconds } = await deploy();
  const seen = await Promise.all(clients.map((stop) => stop()));
  for (const [i, { requests, failures, longestMs }] of seen.entries()) {
    const title = hosts[i] === DIRECT ? row : `${row}, through nginx`;
    rows.push(
      `| ${title} | ${failures.length} of ${requests} | ${(longestMs / 1_000).toFixed(1)} s | ${code} after ${seconds} s |`,
    );
  }
  const answer = expect.stringContaining(`"version": "${expected.served}"`);
  expect([code, seen]).toMatchObject([expected.code, hosts.map(() => ({ failures: [], answer }))]);
  if (expected.code !== 0) expect.soft(seconds).toBeLessThanOrEqual(MAX_BAD_RELEASE_S);
  return output;
}

beforeAll(async () => {
  site = await startOneNodeSite('crm', 9, [DIRECT, THROUGH_NGINX]);
  const { engine, workspace } = site.cluster;
  const parent = join(workspace.specs, '..');
  builder = await startBuilder(engine, 'classic');
  await importDjangoImages(engine, builder);
  await engine.docker('save', '-o', join(parent, 'images.tar'), ...DJANGO_NODE_IMAGES);
  await engine.docker('cp', join(parent, 'images.tar'), `${site.node}:/images.tar`);
  await engine.inNode(site.node, 'load', '-i', '/images.tar');
  project = await createDjangoProject(parent);
  await project.setVersion('1');
  expect(await deploy('--route', `${DIRECT}=web:8000`, '--route', `${THROUGH_NGINX}=nginx:80`)).toMatchObject({
    code: 0,
  });
  for (const host of [DIRECT, THROUGH_NGINX])
    await eventually(`${host} is served`, 120_000, () => site.post(host, UPLOAD));
});
afterAll(async () => {
  console.log(rows.join('\n'));
  await site?.down();
  builder?.remove();
});

it('a good release without the label fails no request, because the proxy holds them', async () => {
  expect(await release('Good, without the label', '2', { code: 0, served: '2' })).toContain(
    'web: downtime in each release',
  );
});

it('the label that the plan suggests removes the gap', async () => {
  const override = JSON.parse(await read('compose.skep.yaml'));
  override.services.web.deploy.labels = { 'skep.plain-files': 'true' };
  await project.write('compose.skep.yaml', JSON.stringify(override));
  expect(await release('Good', '3', { code: 0, served: '3' }, [DIRECT, THROUGH_NGINX])).toMatch(
    /\bweb(, nginx)?: no downtime/,
  );
});

it('a release with a migration fails no request', async () => {
  await project.write('notes/migrations/0002_tags.py', migration('0001_initial', 'CREATE TABLE tags (name text)'));
  await release('With a migration', '4', { code: 0, served: '4' });
});

it.each<[string, string, (text: string) => string, RegExp]>([
  [
    'Its migration fails',
    'notes/migrations/0003_bad.py',
    () => migration('0002_tags', 'SELECT 1 / 0'),
    /job crm_migrate failed/,
  ],
  ['Crashes at once', 'crm/wsgi.py', (text) => `import missing\n${text}`, /withdrew the new version of crm_web/],
  [
    'Fails its health check',
    'notes/views.py',
    (text) => text.replace('HttpResponse("ok")', 'HttpResponse(status=500)'),
    // On a busy machine, the last check may have run before the server listened.
    /withdrew the new version of crm_web.*start_period.*health check of crm_web: .*(500|Connection refused)/s,
  ],
])('a bad release fails skep deploy and no request: %s', async (row, path, edit, message) => {
  const [original, old] = [await read(path).catch(() => null), await webTasks()];
  await project.write(path, edit(original ?? ''));
  const output = await release(row, row, { code: 1, served: '4' }).finally(() =>
    original === null ? rm(join(project.directory, path)) : project.write(path, original),
  );
  expect([output, await webTasks()]).toEqual([expect.stringMatching(message), old]);
});

it('the corrected version is released without a confirmation', async () => {
  await release('Good, after a bad one', '5', { code: 0, served: '5' });
});

it('skep retry --job runs the completed migration again, and restarts nothing', async () => {
  const db = await site.cluster.swarm('ps', '-q', '-f', 'name=^crm_db');
  const sql = (text: string) => site.cluster.swarm('exec', db, 'psql', '-U', 'postgres', '-Atc', text);
  await sql("DROP TABLE tags; DELETE FROM django_migrations WHERE name = '0002_tags'");
  const old = await webTasks();
  const { code, output } = await site.skep(['retry', 'crm', '--job', 'crm_migrate', '--yes-i-know', 'crm']);
  expect([code, output]).toEqual([0, expect.stringContaining('python manage.py migrate')]);
  expect([await sql('SELECT count(*) FROM tags'), await webTasks()]).toEqual(['0', old]);
});

it('a route to the wrong port fails skep deploy, which names that port', async () => {
  expect(await deploy('--route', `${DIRECT}=web:8001`, '--timeout', '45s')).toMatchObject({
    code: 1,
    output: expect.stringContaining('crm_web does not listen on its routed port 8001'),
  });
});
