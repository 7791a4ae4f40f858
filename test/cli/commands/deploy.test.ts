import { execSync } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { mkdir, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ON_CONTROLLER_HOST } from '../../../src/model/commands.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aProject, PROJECT, specOf, WRITTEN } from '../support/compose-project.ts';
import { aController, aStatus, put as putFile } from '../support/status-builder.ts';

describe('skep deploy --route', () => {
  const ACCOUNT = ['--acme-email', 'ops@shop.test', '--yes'];

  it('does not warn about the mode of a port that the route replaces', async () => {
    const { deploy, output } = await aProject({
      'compose.override.yaml': 'services: {web: {deploy: {endpoint_mode: dnsrr}}}',
    });
    expect(await deploy('--route', 'shop.test=web:80', ...ACCOUNT)).toBe(WRITTEN);
    expect(output()).not.toContain('dnsrr');
  });

  it('adds the route and the account, no longer publishes the routed port, and keeps both on the next run', async () => {
    const { deploy, spec, output } = await aProject();
    expect(await deploy('--route', 'shop.test=web:80', ...ACCOUNT), output()).toBe(WRITTEN);
    expect(await deploy('--route', 'www.test=web:80', '--yes'), output()).toBe(WRITTEN);
    expect(spec().stacks[0].routes).toEqual(
      ['shop.test', 'www.test'].map((host) => ({ host, service: 'web', port: 80 })),
    );
    expect(spec().https).toEqual({ acme: { email: 'ops@shop.test' } });
  });

  it.each([
    [['shop.test=web:80', '--yes'], '--acme-email'],
    [['shop.test=web:80', '--acme-email', 'you@example.com', '--yes'], 'an example address'],
    [['shop.test', ...ACCOUNT], 'HOST=SERVICE:PORT'],
    [['shop.test/api/=web:80', ...ACCOUNT], 'the path must be'],
    [['https://shop.test=web:80', ...ACCOUNT], '--route https://shop.test=web:80: the host must be'],
    [['shop.test=web:0', ...ACCOUNT], 'the port must be between'],
    [['shop.test=wbe:80', ...ACCOUNT], 'not a service'],
    [['shop.test=web:8080', ...ACCOUNT], 'publishes port 80'],
  ])('refuses %j', async (flags, message) => {
    const { deploy, output, isUntouched } = await aProject();
    expect([await deploy('--route', ...flags), output(), isUntouched()]).toEqual([
      2,
      expect.stringContaining(message),
      true,
    ]);
  });
});

describe('skep deploy', () => {
  it('copies what the project needs, writes its entry, keeps secrets out of git, and says how to start a controller', async () => {
    const { harness, answers, deploy, spec, read, path, output } = await aProject();
    answers.push('y');
    expect(await deploy()).toBe(WRITTEN);
    const compose = ['compose.yaml', 'compose.override.yaml'].map((name) => `stacks/myshop/${name}`);
    const privateFiles = ['conf/local.ini', 'conf/tls.pem', 'token.txt'].map((name) => `stacks/myshop/${name}`);
    expect(spec().stacks).toEqual([
      {
        name: 'myshop',
        format: 'Compose',
        edition: 2,
        onFailure: 'Rollback',
        compose,
        env: 'stacks/myshop/.env',
        data: ['./uploads'],
        privateFiles,
      },
    ]);
    expect(read('prod.yaml')).toContain('# my comment');
    expect(output()).toContain('skep run');
    expect(output()).not.toContain('hunter2');
    expect(statSync(path('stacks/myshop/token.txt')).mode & 0o077).toBe(0);
    const sh = (line: string) => execSync(line, { cwd: harness.dir }).toString();
    sh('git init --quiet');
    await runAdvice(
      output(),
      ON_CONTROLLER_HOST.addFiles(['clusters/prod.yaml', 'clusters/stacks/myshop']),
      async (line) => sh(line),
    );
    const tracked = ['.gitignore', '.skep-copied.json', 'compose.override.yaml', 'compose.yaml', 'conf/a.ini'];
    expect(sh('git ls-files clusters/stacks').trim().split('\n')).toEqual(
      tracked.map((name) => `clusters/stacks/myshop/${name}`),
    );
    expect(await harness.run('validate', 'clusters')).toBe(0);
  });

  it.each([[null], ['n'], ['']])('writes nothing after the answer %j', async (answer) => {
    const { answers, deploy, isUntouched } = await aProject();
    answers.push(answer);
    expect([await deploy(), isUntouched()]).toEqual([1, true]);
  });

  it('deploys the changes in a second run, and keeps what an operator added', async () => {
    const { harness, deploy, put, spec, path, read } = await aProject();
    await deploy('--yes');
    await harness.run('update', 'prod', '--set', 'spec.stacks[0].timeout=20m');
    await put('clusters/stacks/myshop', { 'compose.skep.yaml': 'services: {db: {ports: !reset []}}' });
    await put('My.Shop', { 'conf/b.ini': 'b', '.env': 'TAG=2' });
    await Promise.all(['conf/a.ini', 'compose.override.yaml'].map((name) => rm(join(harness.dir, 'My.Shop', name))));
    expect(await deploy('--yes')).toBe(WRITTEN);
    expect(spec().stacks).toMatchObject([
      { timeout: '20m', compose: ['stacks/myshop/compose.yaml', 'stacks/myshop/compose.skep.yaml'] },
    ]);
    expect([
      read('stacks/myshop/.env'),
      read('stacks/myshop/conf/b.ini'),
      existsSync(path('stacks/myshop/conf/a.ini')),
    ]).toEqual(['TAG=2', 'b', false]);
  });

  it('replaces an edited copy only after a question, or with --force', async () => {
    const { harness, deploy, read, output } = await aProject();
    await deploy('--yes');
    await harness.run('set-image', 'prod', 'myshop_web', 'web:9');
    await deploy('--yes');
    expect([read('stacks/myshop/.env').trim(), output()]).toEqual(['TAG=9', expect.stringContaining('--force')]);
    await deploy('--yes', '--force');
    expect(read('stacks/myshop/.env')).toBe('TAG=1');
  });

  it.each([
    ['that the project ignores', { 'uploads/photo': 'x' }],
    [
      'at a path for data',
      {
        'compose.override.yaml': 'services: {db: {volumes: ["./pg:/var/lib/postgresql/data"]}}',
        'pg/PG_VERSION': '17',
      },
    ],
  ])('refuses a directory with files %s, and names the guide before --empty', async (_, files) => {
    const { deploy, output, isUntouched, path } = await aProject(files);
    expect([await deploy('--yes'), isUntouched()]).toEqual([2, true]);
    expect(output()).toMatch(/from-compose\.md.*--empty/s);
    expect(await deploy('--yes', '--empty')).toBe(WRITTEN);
    expect(['uploads', 'pg'].filter((name) => existsSync(path(`stacks/myshop/${name}`)))).toEqual([]);
  });

  it('copies nothing from outside the project, also through a symbolic link', async () => {
    const { harness, deploy, put, output, isUntouched } = await aProject({
      'compose.override.yaml': 'services: {web: {env_file: ../other.env}}',
    });
    await put('.', { 'other.env': 'A=1' });
    await symlink(join(harness.dir, 'other.env'), join(harness.dir, 'My.Shop/conf/link'));
    expect([await deploy('--yes'), isUntouched()]).toEqual([2, true]);
    expect(output().match(/is outside of/g)).toHaveLength(2);
    expect(output()).toMatch(/: other\.env is outside of .* with --file$/m);
  });

  it('reports a bind outside the project as that, together with data directories and other errors', async () => {
    const compose = 'services: {a: {image: a, privileged: true, volumes: ["../outside:/o", "./db:/var/lib/db"]}}';
    const project = await aProject({ 'compose.yaml': compose, 'compose.override.yaml': '{}', 'db/rows': '1' });
    expect(await project.deploy('--yes')).toBe(2);
    for (const part of [/compose.yaml:1:\d+: .*privileged/, /outside of the project directory/, /not copy: \.\/db\.\n/])
      expect(project.output()).toMatch(part);
    expect(project.isUntouched()).toBe(true);
  });

  it('copies the .gitkeep of an empty subdirectory, and warns about one that has none', async () => {
    const { harness, deploy, path, output } = await aProject({ 'conf/sites/.gitkeep': '' });
    await mkdir(join(harness.dir, 'My.Shop/conf/extra'));
    await deploy('--yes');
    expect(existsSync(path('stacks/myshop/conf/sites/.gitkeep'))).toBe(true);
    expect(output()).toContain('the empty directory ./conf/extra');
  });

  it('warns about a profile and a data directory that the project does not have', async () => {
    const project = await aProject();
    await project.deploy('--profile', 'serach', '--data', './uplaods');
    expect(project.output()).toContain('no service has the profile serach');
    expect(project.output()).toContain('data lists ./uplaods, but no service mounts it');
  });

  it.each([
    [['prod', 'My.Shop/compose.yaml'], '--file compose.yaml'],
    [['./My.Shop'], 'Name the cluster first'],
  ])('explains the arguments %j', async (args, text) => {
    const project = await aProject();
    expect(await project.harness.run('deploy', ...args)).toBe(2);
    expect(project.output()).toContain(text);
  });

  it('does not copy a file that the controller would read as a cluster spec', async () => {
    const { deploy, isUntouched } = await aProject({ 'conf/other.yaml': specOf('other') });
    expect([await deploy('--yes'), isUntouched()]).toEqual([2, true]);
  });

  it("takes Compose's project name, and leaves another stack of that name alone", async () => {
    const spec = `${specOf('prod')}  stacks:\n    - {name: store, compose: [store.yaml]}\n`;
    const project = await aProject({ '.env': 'TAG=1\nCOMPOSE_PROJECT_NAME=store' }, spec);
    expect([await project.deploy('--yes'), project.isUntouched()]).toEqual([2, true]);
    await project.deploy('--yes', '--name', 'other');
    expect(project.read('prod.yaml').startsWith(spec)).toBe(true);
  });

  it('gives a second cluster a copy of its own', async () => {
    const { harness, deploy, put, spec, read } = await aProject({ 'staging.env': 'TAG=next' });
    await put('clusters', { 'staging.yaml': specOf('staging') });
    await deploy('--yes');
    await harness.run('deploy', 'staging', 'My.Shop', '--yes', '--env', 'staging.env');
    expect([spec('staging').stacks[0].env, read('stacks/myshop/.env')]).toEqual([
      'stacks/staging-myshop/staging.env',
      'TAG=1',
    ]);
  });

  it('uses a project in the specs directory where it is', async () => {
    const { harness, put, spec, path, read } = await aProject();
    await put('clusters/shop', PROJECT);
    expect(await harness.run('deploy', 'prod', 'clusters/shop', '--yes')).toBe(WRITTEN);
    expect([spec().stacks[0].env, existsSync(path('stacks'))]).toEqual(['shop/.env', false]);
    expect(read('shop/.gitignore')).toMatch(/^local\.ini\n.*\n\/\.env\n.*\/token\.txt\n/s);
  });

  it('opens a port on AWS only when told to, and warns about a database that other networks can reach', async () => {
    const aws = (more = '') =>
      specOf(
        'prod',
        `provider: aws\n  engine: {version: 28.5.2}\n  aws:\n    region: eu-west-1\n    image: {ssm: /image}\n    agent: {source: "https://example.com/a.tgz", sha256: "${'0'.repeat(64)}"}${more}`,
      );
    const closed = await aProject({}, aws());
    await closed.deploy('--yes');
    expect([closed.spec().aws.network, closed.output().includes('is a database')]).toEqual([undefined, false]);
    expect(await closed.deploy('--yes', '--open', '81')).toBe(2);
    await closed.deploy('--yes', '--open', '80');
    expect(closed.spec().aws.network.allow).toEqual([{ port: 80, protocol: 'tcp', from: ['0.0.0.0/0'] }]);
    const balanced = await aProject({}, aws('\n    balancer: {follow: true}'));
    await balanced.deploy();
    expect(balanced.output()).toMatch(/5432\/tcp \(db\): open to 0\.0\.0\.0\/0 through the load balancer\n.*database/);
    expect(balanced.output()).not.toContain('bypass');
    expect(balanced.output()).not.toMatch(/database.*127\.0\.0\.1/);
    await balanced.deploy('--open', '80');
    expect(balanced.output()).toMatch(/80\/tcp .* through the load balancer, and .*\n.*bypass/);
  });
});

describe('the private files of a project', () => {
  const inRepository = async (files: Readonly<Record<string, string>> = {}) => {
    const project = await aProject(files);
    const sh = (line: string) => execSync(line, { cwd: project.harness.dir }).toString();
    sh('git init --quiet');
    return { ...project, sh, staged: () => sh('git add clusters && git grep --cached --no-color -e "" -- clusters') };
  };

  it('are not dropped by a deployment from a clone that lacks them, unless it is forced', async () => {
    const { harness, deploy, spec, output } = await aProject({ '.gitignore': 'compose.override.yaml\n' });
    await deploy('--yes');
    const before = spec();
    await rm(join(harness.dir, 'My.Shop/compose.override.yaml'));
    expect([await deploy('--yes'), spec()]).toEqual([2, before]);
    expect(output()).toMatch(/lacks: compose\.override\.yaml.*--force/s);
    expect(await deploy('--yes', '--force')).toBe(WRITTEN);
    expect(JSON.stringify(spec())).not.toContain('override');
  });

  it('are required of a checkout, also those in a mounted directory', async () => {
    const { harness, deploy, path, output } = await aProject();
    await deploy('--yes');
    await rm(path('stacks/myshop/conf/tls.pem'));
    expect(await harness.run('validate', 'clusters')).toBe(2);
    expect(output()).toContain('stacks/myshop/conf/tls.pem does not exist');
  });

  it('are not written over a copy that git tracks', async () => {
    const { deploy, put, sh, staged, output, path } = await inRepository();
    await deploy('--yes');
    staged();
    await put('My.Shop', { 'conf/a.ini': 'swordfish', '.gitignore': 'a.ini\n' });
    expect(await deploy('--yes')).toBe(2);
    await runAdvice(output(), ON_CONTROLLER_HOST.untrack(path('stacks/myshop/conf/a.ini')), async (line) => sh(line));
    expect(await deploy('--yes')).toBe(WRITTEN);
    expect(staged()).not.toContain('swordfish');
  });

  it('get a warning if git already tracks an unchanged copy', async () => {
    const { deploy, put, staged, output } = await inRepository();
    await deploy('--yes');
    staged();
    await put('My.Shop', { '.gitignore': 'a.ini\nlocal.ini\n/uploads\n' });
    expect(await deploy('--yes')).toBe(WRITTEN);
    expect(output()).toContain('git tracks conf/a.ini');
  });

  it('include those that a symbolic link leads to', async () => {
    const { harness, deploy, staged, read } = await inRepository({
      'compose.override.yaml': 'services: {web: {volumes: ["./linked:/linked:ro"]}}',
      '.gitignore': 'private/\npassword\n',
      'private/app.conf': 'swordfish',
      'real/password': 'swordfish',
      'real/public': 'for everyone',
    });
    await symlink('../private/app.conf', join(harness.dir, 'My.Shop/conf/app.conf'));
    await symlink('real', join(harness.dir, 'My.Shop/linked'));
    expect([await deploy('--yes'), read('stacks/myshop/conf/app.conf')]).toEqual([WRITTEN, 'swordfish']);
    expect(staged()).toContain('for everyone');
    expect(staged()).not.toContain('swordfish');
  });

  it('include a link to the env file, and env files by their name', async () => {
    const { harness, deploy, read } = await aProject({ 'conf/.env.production': 'A=1', 'conf/.env.example': 'A=' });
    await symlink('../.env', join(harness.dir, 'My.Shop/conf/settings'));
    await deploy('--yes');
    const ignored = read('stacks/myshop/.gitignore').split('\n');
    expect(ignored).toEqual(expect.arrayContaining(['/conf/settings', '/conf/.env.production']));
    expect(ignored).not.toContain('/conf/.env.example');
  });

  it('leave no digest in git, and are still replaced without a question', async () => {
    const { deploy, put, staged, read } = await inRepository();
    await deploy('--yes');
    const before = staged();
    await put('My.Shop', { 'token.txt': 'hunter3' });
    await deploy('--yes');
    expect([read('stacks/myshop/token.txt'), staged()]).toEqual(['hunter3', before]);
  });
});

describe('skep deploy without a cluster name', () => {
  const run = (project: Awaited<ReturnType<typeof aProject>>) =>
    project.harness.run('deploy', '--file', 'My.Shop/compose.yaml', '--yes');

  it('deploys to the only cluster', async () => {
    const project = await aProject();
    expect([await run(project), project.spec().stacks.length]).toEqual([WRITTEN, 1]);
  });

  it.each([
    ['another cluster', specOf('staging'), 'declares prod, staging'],
    ['a spec that cannot be parsed', specOf('staging').replaceAll('  ', '\t'), 'staging.yaml:'],
  ])('refuses next to %s', async (_, text, message) => {
    const project = await aProject();
    await project.put('clusters', { 'staging.yaml': text });
    expect([await run(project), project.isUntouched()]).toEqual([2, true]);
    expect(project.output()).toContain(message);
  });
});

describe("the edition of a stack's entry", () => {
  const controller = (writer: string) => ({ owner: 'owner', id: 'c1', term: 1, writer });

  it.each([
    ['runs 0.8', 'status/_controller.json', aController({ version: '0.8.0', role: 'stopped' })],
    ['has a standby with 0.8', 'status/prod.json', aStatus('prod', { controller: controller('0.8') })],
  ])('is not written while the controller %s, and later only on request', async (_, path, content) => {
    const { harness, deploy, spec, output } = await aProject();
    const defaults = () => [spec().stacks[0].edition, spec().stacks[0].onFailure];
    await putFile(harness.dir, path, content);
    expect([await deploy('--yes'), defaults()]).toEqual([WRITTEN, [undefined, undefined]]);
    expect(await deploy('--yes', '--edition', '2')).toBe(2);
    await rm(join(harness.dir, path));
    expect([await deploy('--yes'), defaults()]).toEqual([WRITTEN, [undefined, undefined]]);
    expect(output()).toContain('For the current ones, run this command with --edition 2');
    await deploy('--yes', '--edition', '2');
    await deploy('--yes');
    expect(defaults()).toEqual([2, undefined]);
  });
});
