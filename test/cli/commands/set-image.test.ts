import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createCliHarness } from '../support/cli-context.ts';
import { aStatus, put, putStatus } from '../support/status-builder.ts';

const spec = (name: string, stack: string): string =>
  `apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: {name: ${name}}\nspec:\n  provider: simulated\n  managers: {count: 1}\n  stacks: [{name: shop, ${stack}}]\n`;
const withImage = (image: string): string => `services:\n  web:\n    image: ${image}\n`;
const WITH_ENV = 'compose: [shop.yml], env: shop.env';

/** Runs the command on these files, and returns the files that changed. */
async function setImage(files: Readonly<Record<string, string>>, stack: string, ...args: readonly string[]) {
  const harness = await createCliHarness();
  const all = Object.entries({ 'prod.yaml': spec('prod', stack), ...files });
  const path = (name: string): string => join(harness.dir, 'clusters', name);
  await mkdir(path(''));
  for (const [name, text] of all) await writeFile(path(name), text);
  const code = await harness.run('set-image', 'prod', ...args);
  const changed: Record<string, string> = {};
  for (const [name, text] of all) {
    const now = await readFile(path(name), 'utf8');
    if (now !== text) changed[name] = now;
  }
  return { code, changed, output: harness.stdout.text() + harness.stderr.text() };
}

// biome-ignore-start lint/suspicious/noTemplateCurlyInString: these are variables in compose files
describe('skep set-image', () => {
  it.each([
    [
      'comments and blank lines',
      '# shop\nservices:\n\n    web:   # front\n        image:  web:1   # pinned\n        ports: [ "80:80" ]\n    db: {image: web:0}\n',
    ],
    ['quotes and CRLF', 'services:\r\n  web:\r\n    image: "web:1"\r\n'],
    ['flow style', "services: { web: { image: 'web:1' } }"],
    ['the default of a variable', withImage('web:${TAG:-1} # latest')],
  ])('changes only the tag in a file with %s', async (_, text) => {
    expect(await setImage({ 'shop.yml': text }, 'compose: [shop.yml]', 'shop_web', 'web:2')).toEqual({
      code: 0,
      changed: { 'shop.yml': text.replace('web:1', 'web:2').replace(':-1', ':-2') },
      output: 'shop_web: web:1 → web:2 (clusters/shop.yml)\n',
    });
  });

  it('refuses a variable that the env file of an include sets, where its edit would have no effect', async () => {
    const files = {
      'shop.yml': 'include: [{path: web.yml, env_file: web.env}]',
      'web.yml': withImage('web:${TAG:-latest}'),
      'web.env': 'TAG=1',
    };
    const result = await setImage(files, 'format: Compose, compose: [shop.yml]', 'shop_web', 'web:2');
    expect(result).toEqual({ code: 2, changed: {}, output: expect.stringContaining('include') });
  });

  it('edits the last file that sets the image', async () => {
    const files = { 'a.yml': withImage('web:0'), 'b.yml': withImage('web:1'), 'c.yml': 'services: {web: {user: app}}' };
    const { changed } = await setImage(files, 'compose: [a.yml, b.yml, c.yml]', 'shop_web', 'web:2');
    expect(changed).toEqual({ 'b.yml': withImage('web:2') });
  });

  it('overrides an image from an anchor for that service only', async () => {
    const text = 'x-app: &app\n  image: web:1 # both\nservices:\n  web:\n    <<: *app\n  worker:\n    <<: *app\n';
    const { changed } = await setImage({ 'shop.yml': text }, 'compose: [shop.yml]', 'shop_web', 'web:2');
    expect(changed).toEqual({ 'shop.yml': text.replace('*app\n', '*app\n    image: web:2\n') });
  });

  it.each([
    [
      '${REGISTRY}/web:$TAG',
      'TAG=0\nREGISTRY=r.io\nexport TAG=1 # now\nKEY="a\nb"\n',
      'TAG=0\nREGISTRY=r.io\nexport TAG=2 # now\nKEY="a\nb"\n',
    ],
    ['${IMAGE:?required}', "A=1\r\nIMAGE='r.io/web:1'\r\n", "A=1\r\nIMAGE='r.io/web:2'\r\n"],
    ['${REGISTRY}/web:${TAG}', 'REGISTRY=old.io\nTAG=2\n', 'REGISTRY=r.io\nTAG=2\n'],
    ['r.io/web:${TAG:-latest}', 'A=1', 'A=1\nTAG=2\n'],
  ])('sets the variable of %s in the env file', async (image, before, after) => {
    const result = await setImage(
      { 'shop.yml': withImage(image), 'shop.env': before },
      WITH_ENV,
      'shop_web',
      'r.io/web:2',
    );
    expect(result).toMatchObject({ code: 0, changed: { 'shop.env': after } });
    expect(Object.keys(result.changed)).toEqual(['shop.env']);
  });

  it('names the other services that use the variable', async () => {
    const compose = `${withImage('web:$TAG')}  worker:\n    image: worker:$TAG\n  db:\n    image: db:$TAGS\n`;
    const { output } = await setImage({ 'shop.yml': compose, 'shop.env': 'TAG=1\n' }, WITH_ENV, 'shop_web', 'web:2');
    expect(output).toContain('This also changes shop_worker, through');
  });

  it.each([
    ['${REGISTRY}/shop/web:1', 'REGISTRY=r.io:5000\n', 'r.io:5000/shop/web:2'],
    ['${REGISTRY:-r.io}/shop/web:1', 'A=1\n', 'r.io/shop/web:2'],
    ['${REGISTRY-}shop/web:1', 'A=1\n', 'shop/web:2'],
  ])('edits the literal tag of %s, and keeps the variable', async (written, env, image) => {
    const result = await setImage({ 'shop.yml': withImage(written), 'shop.env': env }, WITH_ENV, 'shop_web', image);
    expect([result.code, result.changed]).toEqual([0, { 'shop.yml': withImage(written.replace(/1$/, '2')) }]);
  });

  it('names the services that load the env file, and the other fields that use the variable', async () => {
    const web = `${withImage('web:$V')}    environment: [PGDATA=/data/$V, A=1]\n    command: run $V\n`;
    const others = '  db: {image: db:1, env_file: ./shop.env}\n  cache: {image: cache:1, env_file: [other.env]}\n';
    const files = { 'shop.yml': `${web}${others}configs: {app: {file: app-$V.conf}}\n`, 'shop.env': 'V=1\n' };
    expect((await setImage(files, WITH_ENV, 'shop_web', 'web:2')).output.split('\n').slice(1)).toEqual([
      'This also restarts shop_db, whose env_file is the same file.',
      'This also changes these fields: environment.PGDATA, command, configs.app.',
      '',
    ]);
  });

  it('does not claim that a released service has an image, unless a status shows that', async () => {
    const stack = 'format: Compose, compose: [shop.yml], released: true, built: {web: "web:1"}';
    expect((await setImage({}, stack, 'shop_web', 'web:1')).output).toContain('a later release may have replaced it');
    expect((await setImage({}, stack, 'shop_web', 'web:2')).output).toContain('The next release that builds');
    expect((await setImage({}, `${stack}, edition: 2`, 'shop_web', 'web:2')).output).toContain('start period');
  });

  it('says that the spec lacks the entry of a released stack', async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/prod.yaml', spec('prod', 'compose: [shop.yml]'));
    const health = { state: 'Healthy', because: '', running: 1, declared: 1, since: '2026-01-01T00:00:00Z' } as const;
    const release = { releasedBy: 'ci' };
    const feeds = { name: 'feeds', hash: 'h', commit: null, ...health, services: [{ name: 'feeds_db' }], release };
    await putStatus(harness.dir, aStatus('prod', { stacks: [feeds] }));
    expect(await harness.run('set-image', 'prod', 'feeds_db', 'postgres:17.1')).toBe(2);
    expect(harness.stderr.text()).toContain('lacks the entry of stack feeds');
  });

  it('changes nothing if the service already has the image', async () => {
    const files = { 'shop.yml': withImage('web:$TAG'), 'shop.env': 'TAG=1\n' };
    expect(await setImage(files, WITH_ENV, 'shop_web', 'web:1')).toEqual({
      code: 0,
      changed: {},
      output: 'shop_web already has the image web:1.\n',
    });
  });

  it('edits a file that another cluster uses only with --shared', async () => {
    const files = { 'shop.yml': withImage('web:1'), 'staging.yaml': spec('staging', 'compose: [shop.yml]') };
    const refused = await setImage(files, 'compose: [shop.yml]', 'shop_web', 'web:2');
    expect(refused).toEqual({ code: 2, changed: {}, output: expect.stringContaining('stack shop of staging') });
    expect((await setImage(files, 'compose: [shop.yml]', 'shop_web', 'web:2', '--shared')).code).toBe(0);
  });

  const plain = { 'shop.yml': withImage('web:1') };
  const variable = { 'shop.yml': withImage('web:$TAG') };
  const sops =
    'TAG=ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]\nsops_mac=ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]\nsops_version=3.9.0\n';
  it.each([
    ['did you mean shop_web?', plain, 'shop_wbe', 'web:2'],
    ['is not an image reference', plain, 'shop_web', 'web:'],
    ['is not an image reference', plain, 'shop_web', 'web:2\nprivileged: true'],
    ['is not an image reference', plain, 'shop_web', 'web:$(id)'],
    ['such as r.io:5000/web:1.4.2', { 'shop.yml': withImage('r.io:5000/web:1') }, 'shop_web', '1.4.2'],
    ['such as web:latest', { 'shop.yml': withImage('$IMAGE'), 'shop.env': 'IMAGE=web:1\n' }, 'shop_web', 'latest'],
    ['has no tag', plain, 'shop_web', 'web'],
    ['such as r.io/web:latest', { 'shop.yml': withImage('r.io/web:1') }, 'shop_web', 'web'],
    ['shop_a_web or shop_b_web?', { 'shop.yml': 'services: {a_web: {image: a}, b_web: {image: b}}' }, 'web', 'web:2'],
    ['such as web@sha256:', plain, 'shop_web', `sha256:${'a'.repeat(64)}`],
    ['cannot make that', { 'shop.yml': withImage('$R/web:1'), 'shop.env': 'R=r.io\n' }, 'shop_web', 'r.io.test/web:2'],
    ['shop.yml:1', { 'shop.yml': 'services: [' }, 'shop_web', 'web:2'],
    ['cannot make that other:2', { ...variable, 'shop.env': 'TAG=1\n' }, 'shop_web', 'other:2'],
    [
      'TAG in volumes',
      { 'shop.yml': `${withImage('web:$TAG')}volumes: {data: {name: v$TAG}}\n`, 'shop.env': 'TAG=1\n' },
      'shop_web',
      'web:2',
    ],
    ['does not exist here', variable, 'shop_web', 'web:2'],
    ['is encrypted', { ...variable, 'shop.env': sops }, 'shop_web', 'web:2'],
    ['expected NAME=value', { ...variable, 'shop.env': 'TAG\n' }, 'shop_web', 'web:2'],
  ])('refuses with "%s"', async (message, files, service, image) => {
    expect(await setImage(files, WITH_ENV, service, image)).toEqual({
      code: 2,
      changed: {},
      output: expect.stringContaining(message),
    });
  });
});
// biome-ignore-end lint/suspicious/noTemplateCurlyInString: these are variables in compose files
