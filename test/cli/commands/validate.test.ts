import { execFileSync } from 'node:child_process';
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { dockerTemplate } from '../../support/aws/own-templates.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { put } from '../support/status-builder.ts';

/** The example's. */
const withParameters = (): string =>
  dockerTemplate().replace('QueueSeconds', 'KeyName').replace('"Secret"', '"RegistryPassword"');
const EXAMPLES = new URL('../../../manifests/examples/', import.meta.url);
const example = async (file = 'Docker.tmpl'): Promise<string> =>
  (await readFile(new URL('aws-template.yaml', EXAMPLES), 'utf8')).replace(/url: .*/, `file: ${file}`);

it('skep validate accepts every example from any working directory', async () => {
  const harness = await createCliHarness();
  expect(await harness.run('validate', fileURLToPath(EXAMPLES))).toBe(0);
});

it('skep validate rejects an empty file that is named explicitly, but ignores one in a directory', async () => {
  const harness = await createCliHarness();
  await mkdir(join(harness.dir, 'clusters/stacks/shop'), { recursive: true });
  await writeFile(join(harness.dir, 'clusters/demo.yaml'), '# soon\n');
  await writeFile(join(harness.dir, 'clusters/stacks/shop/compose.yaml'), 'services: {}\n');
  for (const command of ['validate', 'plan']) expect(await harness.run(command, 'clusters/demo.yaml')).toBe(2);
  expect(harness.stdout.text()).toMatch(/^clusters\/demo\.yaml:1:1: this file contains no cluster spec/);
  expect(await harness.run('validate', 'clusters/stacks/shop/compose.yaml')).toBe(0);
  expect(await harness.run('validate', 'clusters')).toBe(0);
});

it('skep validate checks the specs directory by default', async () => {
  const harness = await createCliHarness();
  await mkdir(join(harness.dir, 'clusters'));
  await writeFile(join(harness.dir, 'clusters', 'lyon.yaml'), await example());
  expect(await harness.run('validate')).toBe(2);
  expect(harness.stdout.text()).toMatch(/^clusters\/lyon\.yaml:\d+:1: Docker\.tmpl: the file does not exist/);
  await writeFile(join(harness.dir, 'clusters', 'Docker.tmpl'), withParameters());
  expect(await harness.run('validate')).toBe(0);
});

it('skep validate checks the given directory, which need not be the specs directory', async () => {
  const harness = await createCliHarness();
  await mkdir(join(harness.dir, 'pulled'));
  await writeFile(join(harness.dir, 'pulled', 'lyon.yaml'), await example());
  await writeFile(join(harness.dir, 'pulled', 'Docker.tmpl'), withParameters());
  expect(await harness.run('validate', 'pulled')).toBe(0);
  expect(await harness.run('validate', 'pulled/lyon.yaml')).toBe(0);
  await writeFile(join(harness.dir, 'pulled', 'lyon.yaml'), await example('../Docker.tmpl'));
  expect(await harness.run('validate', 'pulled')).toBe(2);
  expect(harness.stdout.text()).toMatch(/it is outside of .*\/pulled\n/);
});

it('skep validate checks the template that a spec references', async () => {
  const harness = await createCliHarness();
  await mkdir(join(harness.dir, 'clusters'));
  await writeFile(join(harness.dir, 'clusters', 'lyon.yaml'), await example());
  expect(await harness.run('validate', 'clusters')).toBe(2);
  expect(harness.stdout.text()).toMatch(/^clusters\/lyon\.yaml:\d+:1: Docker\.tmpl: the file does not exist/);

  await writeFile(join(harness.dir, 'clusters', 'Docker.tmpl'), dockerTemplate());
  expect(await harness.run('validate', 'clusters')).toBe(2);
  expect(harness.stdout.text()).toContain('Docker.tmpl: the template has no parameter KeyName (allowed: ManagerSize,');

  await writeFile(join(harness.dir, 'clusters', 'Docker.tmpl'), withParameters());
  expect(await harness.run('validate', 'clusters', '--specs', 'clusters')).toBe(0);
  for (const group of ['ManagerAsg', 'NodeAsg'])
    for (const what of ['UpdatePolicy', 'load balancer'])
      expect(harness.stderr.text()).toMatch(new RegExp(`${group}: .*${what}`));
  expect(harness.stderr.text()).not.toContain('RegistryPassword');

  await writeFile(join(harness.dir, 'clusters', 'Docker.tmpl'), withParameters().replace('"NoEcho"', '"Description"'));
  expect(await harness.run('validate', 'clusters', '--specs', 'clusters')).toBe(0);
  expect(harness.stderr.text()).toContain('parameter RegistryPassword does not set NoEcho');
});

it('skep validate resolves a template relative to its spec in a subdirectory', async () => {
  const harness = await createCliHarness();
  const template = withParameters();
  await mkdir(join(harness.dir, 'clusters', 'sites', 'lyon'), { recursive: true });
  const at = (path: string) => join(harness.dir, 'clusters', path);
  const asks = async (file: string) => {
    await writeFile(at('sites/lyon/edge.yaml'), await example(file));
    const before = harness.stdout.text().length;
    const code = await harness.run('validate', 'clusters/sites/lyon/edge.yaml');
    return `${code} ${harness.stdout.text().slice(before)}`;
  };
  await writeFile(at('Docker.tmpl'), template);
  await writeFile(join(harness.dir, 'Docker.tmpl'), template);
  expect(await asks('Docker.tmpl')).toMatch(/^2 .*the file does not exist in .*\/clusters\/sites\/lyon\n/);
  expect(await asks('../../Docker.tmpl')).toMatch(/^0 /);
  expect(await asks('../../../Docker.tmpl')).toMatch(/^2 .*it is outside of .*\/clusters\n/);
  await symlink(at('Docker.tmpl'), at('sites/lyon/Docker.tmpl'));
  expect(await asks('Docker.tmpl')).toMatch(/^0 /);
});

/** Validates a document with one stack. `env`: the file with its variables. */
async function withStack(compose: string, env = 'TAG=1', fields = '') {
  const harness = await createCliHarness();
  const stacks = `[{name: shop, compose: [stacks/shop.yaml], env: stacks/shop.env${fields}}]`;
  const spec = `{provider: simulated, managers: {count: 1}, stacks: ${stacks}}`;
  const document = `{apiVersion: skep/v1alpha1, kind: ClusterSpec, metadata: {name: demo}, spec: ${spec}}`;
  await mkdir(join(harness.dir, 'clusters', 'stacks'), { recursive: true });
  await writeFile(join(harness.dir, 'clusters', 'demo.yaml'), document);
  await writeFile(join(harness.dir, 'clusters', 'stacks', 'shop.env'), env);
  if (compose !== '') await writeFile(join(harness.dir, 'clusters', 'stacks', 'shop.yaml'), compose);
  const code = await harness.run('validate', 'clusters');
  return { code, out: harness.stdout.text(), err: harness.stderr.text() };
}

it('skep validate reads the compose files of stacks, and reports keys that Swarm ignores', async () => {
  expect(await withStack(`services: {web: {image: "web:\${TAG}", privileged: true}}`)).toMatchObject({
    code: 0,
    err: expect.stringMatching(/stack shop: .* privileged of web|There is no docker client/),
  });
});

it('skep validate warns once about settings that cause downtime on every update, and succeeds', async () => {
  const { code, err } = await withStack('services: {web: {image: web, ports: ["80:8080"]}}');
  expect(err.match(/may fail during updates/g)).toHaveLength(1);
  expect(err).toMatch(/stack shop: requests to web .*\n +order: start-first .*\n +healthcheck: /);
  expect(code).toBe(0);
});

it('skep validate names the services for which onFailure: Rollback cannot act, and succeeds', async () => {
  const compose = '{services: {web: {image: web, volumes: ["uploads:/media"]}}, volumes: {uploads: {}}}';
  expect(await withStack(compose, '', ', format: Compose, onFailure: Rollback')).toMatchObject({
    code: 0,
    err: expect.stringMatching(/does not act after a change to web, .*skep.plain-files/s),
  });
});

it('skep validate reports the line of an invalid stack', async () => {
  const harness = await createCliHarness();
  const head = 'apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: {name: web}\nspec:\n  provider: simulated\n';
  const stacks =
    '  managers: {count: 1}\n  stacks:\n    - name: website\n      compose: [a.yaml]\n    - compose: [b.yaml]\n      name: web\n';
  await mkdir(join(harness.dir, 'clusters'), { recursive: true });
  await writeFile(join(harness.dir, 'clusters', 'web.yaml'), head + stacks);
  expect(await harness.run('validate', 'clusters')).toBe(2);
  expect(harness.stdout.text()).toMatch(
    /^clusters\/web\.yaml:8:1: stack website: .*\nclusters\/web\.yaml:11:1: stack web: /,
  );
});

it('skep validate accepts a stack whose env file is ignored by git', async () => {
  const harness = await createCliHarness();
  const stacks = '[{name: shop, compose: [stacks/shop.yaml], env: stacks/secrets.env}]';
  const spec = `{provider: simulated, managers: {count: 1}, stacks: ${stacks}}`;
  const document = `{apiVersion: skep/v1alpha1, kind: ClusterSpec, metadata: {name: demo}, spec: ${spec}}`;
  await mkdir(join(harness.dir, 'clusters', 'stacks'), { recursive: true });
  await writeFile(join(harness.dir, 'clusters', 'demo.yaml'), document);
  await writeFile(join(harness.dir, 'clusters', 'stacks', 'shop.yaml'), 'services: {web: {image: web}}');
  expect(await harness.run('validate', 'clusters')).toBe(2);
  expect(harness.stdout.text()).toMatch(/the env file .*secrets\.env does not exist/);
  execFileSync('git', ['init', '--quiet', harness.dir]);
  await writeFile(join(harness.dir, 'clusters', 'stacks', '.gitignore'), 'secrets.env\n');
  expect(await harness.run('validate', 'clusters')).toBe(0);
  expect(harness.stderr.text()).toContain('stack shop: not checked: the env file is ignored by git and missing here');
});

it.each([
  ['', '', /the file .*stacks\/shop\.yaml does not exist/],
  ['services: {web: {image: web, mem_limit: 1g}}', '', /stacks\/shop\.yaml:1: service web uses mem_limit/],
  ['services: {web: [}', '', /stack shop: stacks\/shop\.yaml:1: /],
  [`services: {web: {image: "web:\${VERSION:?}"}}`, '', /VERSION requires a value: set it in stacks\/shop\.env/],
  ['services: {web: {image: web}}', 'TAG', /stacks\/shop\.env:1: expected NAME=value/],
])('skep validate rejects what would fail after the merge: %j with %j', async (compose, env, message) => {
  const { code, out } = await withStack(compose, env);
  expect(out).toMatch(message);
  expect(out).toMatch(/^clusters\/demo\.yaml:1:1: stack shop: /);
  expect(code).toBe(2);
});

it('skep validate does not count valid files among those with errors', async () => {
  const harness = await createCliHarness();
  const good =
    'apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: {name: web}\nspec: {provider: simulated, managers: {count: 1}}\n';
  await mkdir(join(harness.dir, 'clusters'), { recursive: true });
  await writeFile(join(harness.dir, 'clusters/web.yaml'), good);
  await writeFile(join(harness.dir, 'clusters/db.yaml'), good.replace('web', 'db').replace('count: 1', 'count: 2'));
  expect(await harness.run('validate', 'clusters')).toBe(2);
  expect(harness.stderr.text()).toContain('1 error; 2 files read.');
});

it("skep validate names the cluster in the commands that a stack's warnings suggest", async () => {
  const compose = 'services: {web: {image: web, ports: ["127.0.0.1:80:80"]}}';
  const { err } = await withStack(compose, '', ', format: Compose');
  expect(err).toMatch(/skep forward (?!NAME)\S+ SERVICE PORT/);
});

const withComposeFile = (name: string, path: string): string =>
  `{apiVersion: skep/v1alpha1, kind: ClusterSpec, metadata: {name: ${name}}, spec: {provider: simulated, managers: {count: 1}, stacks: [{name: shop, format: Compose, compose: [${path}]}]}}`;

it('skep validate prints a warning once for the clusters that share it', async () => {
  const { dir, run, stderr } = await createCliHarness({ env: { PATH: process.env.PATH } });
  await put(dir, 'clusters/shop/compose.yaml', 'services: {web: {image: "web:1", user: $UNSET}}');
  for (const name of ['a', 'b', 'c'])
    await put(dir, `clusters/${name}.yaml`, withComposeFile(name, 'shop/compose.yaml'));
  expect(await run('validate')).toBe(0);
  expect(stderr.text().match(/unset variables|also in 2 other clusters|^a, b, c: .*1 manager/gm)).toHaveLength(3);
});

it.each(['../shop/compose.yaml', 'link/compose.yaml'])(
  'skep validate only refuses the outside file %s',
  async (path) => {
    const { dir, run, stderr } = await createCliHarness();
    await put(dir, 'shop/compose.yaml', 'services: {web: {image: "web:1"}}');
    await put(dir, 'clusters/a.yaml', withComposeFile('a', path));
    await symlink(join(dir, 'shop'), join(dir, 'clusters/link'));
    expect(await run('validate')).toBe(2);
    expect(stderr.text()).not.toMatch(/has no effect|uses its target/);
  },
);
