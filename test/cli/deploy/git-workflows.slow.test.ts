import { execFileSync, execSync } from 'node:child_process';
import { chmodSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { specOf } from '../support/compose-project.ts';
import { aReleasedTeam, aTeam, composeWith, DEVELOPMENT_ENV, PRODUCTION_ENV, type Team } from '../support/team.ts';

type Clone = Team['ana'];

const namesOf = (team: Team) => team.spec().spec.stacks?.map(({ name }) => name);

/** Gives a clone another address for the same history, as a rename or a fork does. */
function atAddress(clone: Clone, name: string): Clone {
  const path = join(dirname(clone.directory), `${name}.git`);
  rmSync(path, { force: true });
  symlinkSync('origin.git', path);
  clone.git('remote', 'set-url', 'origin', `file://${path}`);
  return clone;
}

describe('a release from a branch', () => {
  it('does not stop the pipeline after a rebase, although its commit was never pushed', async () => {
    const { ana, clone, runner } = await aReleasedTeam();
    const ben = clone('ben');
    await ben.commit('Fix the checkout', { 'compose.yaml': composeWith(1) });
    await ben.deploy();
    await ana.commit('Add a page', { 'page.html': 'new' });
    ana.git('push');
    const early = await runner().deploy();
    expect([early.code, early.output]).toEqual([1, expect.stringMatching(/cannot tell.*“Fix the checkout”/)]);
    expect(early.output).not.toContain('This undoes');
    ben.git('pull', '--rebase');
    ben.git('push');
    expect(await runner().deploy()).toMatchObject({ code: 0, output: expect.stringContaining('with the changes of') });
  });
});

describe('a checkout whose remote has another address', () => {
  it('releases the stack that it names, and locks out neither the old address nor a second stack', async () => {
    const team = await aReleasedTeam();
    const { ana, runner, release } = team;
    ana.write({ 'staging.env': PRODUCTION_ENV });
    expect((await ana.deploy({ name: 'shop-staging' })).code).toBe(0);
    const forgotten = await ana.deploy({ envFile: 'staging.env' });
    expect(forgotten).toMatchObject({ code: 2, output: expect.stringContaining('Choose one with --name') });
    rmSync(join(ana.directory, 'staging.env'));
    await ana.commit('Add staging');
    ana.git('push');
    const staging = await atAddress(runner(), 'store').deploy({ name: 'shop-staging' });
    expect(staging).toMatchObject({ code: 0, output: expect.stringContaining('treats both as one project') });
    expect((await runner().deploy({ name: 'shop-staging' })).code).toBe(0);
    for (const job of [atAddress(runner(), 'store'), runner()]) {
      const { code, output } = await job.deploy();
      expect([code, release().commit?.commit], output).toEqual([0, ana.head()]);
    }
    expect(namesOf(team)).toEqual(['shop', 'shop-staging']);
  });

  it('is accepted with --force, as in skep 0.10, and the old address keeps working', async () => {
    const { runner } = await aReleasedTeam();
    const moved = await atAddress(runner(), 'store').deploy({ isForced: true });
    expect([moved.code, (await runner().deploy()).code], moved.output).toEqual([0, 0]);
  });

  it('is asked for --name once if only its history matches, unless ssh knows the address as an alias', async () => {
    const team = await aTeam({ 'compose.yaml': composeWith(0).replace('name: shop\n', '') });
    const { ana, clone, runner } = team;
    await ana.deploy({ name: 'shop' });
    await ana.commit('Deploy the shop');
    ana.git('push');
    await ana.deploy();
    const refused = await atAddress(runner(), 'store').deploy();
    expect(refused).toMatchObject({ code: 2, output: expect.stringContaining('once with --name shop.') });
    ana.git('remote', 'set-url', 'origin', 'git@localhost:acme/store.git');
    expect([(await ana.deploy({ name: 'shop' })).code, (await ana.deploy()).code]).toEqual([0, 0]);

    const ben = clone('ben');
    const ssh = execSync('command -v ssh').toString().trim();
    ben.write({
      'dist/ssh': `#!/bin/sh\nexec ${ssh} -F "$0.conf" "$@"`,
      'dist/ssh.conf': 'Host work\nHostName localhost',
    });
    chmodSync(join(ben.directory, 'dist/ssh'), 0o755);
    ben.git('remote', 'set-url', 'origin', 'git@work:acme/store.git');
    const { code, output } = await ben.deploy({
      env: { PATH: join(ben.directory, 'dist') + delimiter + process.env.PATH },
    });
    expect([code, namesOf(team)], output).toEqual([0, ['shop']]);
  });

  it('stays apart as a fork with its own name, --name or stack, and with another history', async () => {
    const team = await aReleasedTeam();
    const before = team.release();
    const fork = atAddress(team.clone('ben'), 'fork');
    fork.write({ '.env': PRODUCTION_ENV });
    expect(await fork.deploy()).toMatchObject({ code: 2, output: expect.stringMatching(/cannot tell.*--name shop\./) });
    expect((await fork.deploy({ name: 'outlet' })).code).toBe(0);
    expect(await fork.deploy()).toMatchObject({
      code: 0,
      output: expect.stringMatching(/outlet → demo.*although the project is named shop/s),
    });
    expect((await fork.deploy({ name: 'shop' })).code).toBe(2);
    const named = atAddress(team.clone('cyd'), 'other');
    named.write({ '.env': PRODUCTION_ENV, 'compose.yaml': composeWith(0).replace('shop', 'kiosk') });
    expect((await named.deploy()).code).toBe(0);

    const unrelated = team.clone('dee');
    rmSync(join(unrelated.directory, '.git'), { recursive: true });
    unrelated.git('init');
    unrelated.git('remote', 'add', 'origin', unrelated.directory);
    await unrelated.commit('Start another shop');
    expect(await unrelated.deploy()).toMatchObject({
      code: 2,
      output: expect.stringContaining('another git repository'),
    });
    expect([namesOf(team), team.release()]).toEqual([['shop', 'outlet', 'kiosk'], before]);
  });
});

it("the release of an unchanged commit records a new remote, so that another repository's push succeeds", async () => {
  const team = await aReleasedTeam();
  const blog = team.clone('blog');
  blog.git('remote', 'remove', 'origin');
  blog.git('checkout', '--orphan', 'blog');
  const compose = composeWith(0).replace('shop', 'blog');
  await blog.commit('Start the blog', { 'clusters/demo.yaml': specOf('demo'), 'compose.yaml': compose, '.env': '' });
  await blog.deploy({ name: 'blog' });
  await blog.commit('Deploy the blog');
  expect((await blog.deploy({ name: 'blog' })).code).toBe(0);
  await expect(team.ana.push()).rejects.toThrow('stacks.blog');
  blog.git('remote', 'add', 'origin', 'file:///blog');
  const { code, output } = await blog.deploy({ name: 'blog' });
  await team.ana.push();
  expect([code, namesOf(team)], output).toEqual([0, ['shop', 'blog']]);
});

it("a clone that has sent only staging's secrets must name its stack, unless it is a runner's workspace", async () => {
  const { clone, released } = await aReleasedTeam();
  const staging = clone('ben');
  staging.write({ '.env': DEVELOPMENT_ENV });
  expect((await staging.deploy({ name: 'shop-staging' })).code).toBe(0);
  const forgotten = await staging.deploy({ secrets: ['.env'] });
  expect([forgotten.output, released('.env')]).toEqual([expect.stringContaining('with --name'), PRODUCTION_ENV]);
  const job = await staging.deploy({ env: { SKEP_PIPELINE: 'true' } });
  expect(job).toMatchObject({ code: 0, output: expect.stringContaining('shop → demo') });
});

describe('an incomplete checkout', () => {
  const POINTER = `version https://git-lfs.github.com/spec/v1\noid sha256:${'0'.repeat(64)}\nsize 5\n`;
  /** The submodule is on this computer. */
  const env = { PATH: process.env.PATH, GIT_ALLOW_PROTOCOL: 'file' };

  it('gets a warning until a build has had the content, and is refused afterwards', async () => {
    const { ana, runner, sequence } = await aReleasedTeam();
    execFileSync('git', ['submodule', '--quiet', 'add', '../origin.git', 'static/theme'], { cwd: ana.directory, env });
    await ana.commit('Add a theme', { '.gitattributes': '*.png filter=lfs\n', 'static/logo.png': POINTER });
    ana.git('push');
    const gaps =
      /empty git submodule at static\/theme.*\.dockerignore.*LFS pointer at static\/logo\.png.*git lfs pull/s;
    expect(await runner().deploy()).toMatchObject({ code: 0, output: expect.stringMatching(gaps) });
    ana.write({ 'static/logo.png': 'image', 'frontend/.env': 'VITE_API=/api' });
    expect(await ana.deploy()).toMatchObject({ code: 0, output: expect.not.stringMatching(/submodule|LFS/) });
    const job = runner();
    expect((await job.deploy({ buildMode: 'none' })).code).toBe(0);

    const before = sequence();
    const refused = await job.deploy();
    expect([refused.code, refused.output, sequence()]).toEqual([2, expect.stringMatching(gaps), before]);
    const archive = runner();
    renameSync(join(archive.directory, '.git'), `${archive.directory}.git`);
    expect(await archive.deploy()).toMatchObject({ code: 2, output: expect.stringMatching(gaps) });

    execSync(/run (git submodule .*) \(/.exec(refused.output)?.[1] ?? 'false', {
      cwd: job.directory,
      env,
      stdio: 'pipe',
    });
    job.write({ '.dockerignore': `${job.read('.dockerignore')}static/logo.png\n` });
    const { code, output } = await job.deploy();
    expect([code, output.match(/previous build saw frontend\/\.env/g)?.length], output).toEqual([0, 2]);
  });

  it('is refused by the first job after ordinary files have moved into a nested repository or LFS', async () => {
    const { ana, runner } = await aReleasedTeam({ 'theme/site.css': '*{}', 'logo.png': 'image'.repeat(300) });
    ana.git('rm', '-r', '--cached', 'theme');
    for (const args of [['init'], ['add', '.'], ['commit', '-m', 'Theme']]) ana.git('-C', 'theme', ...args);
    await ana.commit('Give the theme a repository');
    ana.git('push');
    expect(await runner().deploy()).toMatchObject({ code: 2, output: expect.stringContaining('submodule at theme') });
    await ana.commit('Use LFS', { '.gitattributes': '*.png filter=lfs\n', 'logo.png': POINTER });
    ana.git('push');
    expect(await runner().deploy()).toMatchObject({ code: 2, output: expect.stringContaining('pointer at logo.png') });
  });

  it('has its missing env file named in the result of a failed release too', async () => {
    const { ana, runner } = await aReleasedTeam({ 'frontend/.env': 'VITE_API=/api' });
    await ana.commit('Crash', { 'compose.yaml': composeWith(1, '    deploy: {labels: {skep.simulated: fails}}\n') });
    ana.git('push');
    const { code, output } = await runner().deploy();
    expect([code, output.match(/previous build saw frontend\/\.env/g)?.length], output).toEqual([1, 2]);
  });
});

it('a checkout that git has converted to CRLF, or that another user owns, is refused with advice that works', async () => {
  const compose = composeWith(0, '    volumes: ["./init.sh:/init.sh:ro"]\n');
  const { clone, released } = await aReleasedTeam({ 'compose.yaml': compose, 'init.sh': '#!/bin/sh\ntrue\n' });
  const ben = clone('ben', '--config=core.autocrlf=true');
  const foreign = await ben.deploy({ env: { GIT_TEST_ASSUME_DIFFERENT_OWNER: '1', GIT_CONFIG_NOSYSTEM: '1' } });
  expect(foreign.output).toContain('safe.directory');
  const { code, output } = await ben.deploy();
  expect([code, output]).toEqual([2, expect.stringContaining('init.sh:1:10: ')]);
  ben.write({ '.gitattributes': /add "(.*)" to \.gitattributes/.exec(output)?.[1] ?? '' });
  rmSync(join(ben.directory, 'init.sh'));
  ben.git('checkout', 'init.sh');
  expect([(await ben.deploy()).code, released('init.sh')]).toEqual([0, '#!/bin/sh\ntrue\n']);
});
