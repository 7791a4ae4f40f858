import { execSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { aProject, WRITTEN } from '../support/compose-project.ts';

const COMPOSE = 'services: {web: {image: web, volumes: ["./conf:/conf:ro"]}}';

/** The specs are in a repository. `shop` is a project with one public file, and one with a password. */
async function aRepository(files: Readonly<Record<string, string>> = {}, directory = 'shop') {
  const project = await aProject();
  const sh = (line: string) => execSync(line, { cwd: project.harness.dir }).toString();
  await project.put(directory, {
    'compose.yaml': COMPOSE,
    'conf/public': 'hello',
    'conf/db.yml': 'swordfish',
    ...files,
  });
  sh('git init -q');
  return {
    ...{ ...project, sh },
    deploy: (...flags: string[]) => project.harness.run('deploy', 'prod', directory, '--yes', ...flags),
    /** Runs the last `git add` that skep printed, and returns the content of the index. */
    staged: () =>
      sh(
        `${project
          .output()
          .match(/(?<=this version: ).*/g)
          ?.at(-1)} && git grep --cached -e ""`,
      ),
  };
}

describe('skep deploy keeps out of git', () => {
  it.each([
    ['that git filters', "git init -q && echo '*.yml filter=git-crypt' >.gitattributes && git add ."],
    ["that the project's repository does not track", 'git init -q && git add conf/public'],
    ['that only its owner may read', 'chmod 600 conf/db.yml'],
  ])('a file %s, also in a later run from an archive', async (_, setup) => {
    const { deploy, sh, staged, spec } = await aRepository();
    sh(`cd shop && ${setup}`);
    expect([await deploy(), spec().stacks[0].privateFiles]).toEqual([WRITTEN, ['stacks/shop/conf/db.yml']]);
    sh('rm -rf shop/.git && chmod 644 shop/conf/db.yml');
    expect(await deploy()).toBe(WRITTEN);
    expect(staged()).toMatch(/compose\.yaml.*hello/s);
    expect(staged()).not.toContain('swordfish');
  });

  it('a file that is mounted under /run/secrets', async () => {
    const compose = 'services: {web: {image: web, volumes: ["./conf/db.yml:/run/secrets/db:ro"]}}';
    const { deploy, staged } = await aRepository({ 'compose.yaml': compose });
    await deploy();
    expect(staged()).not.toContain('swordfish');
  });

  it('the secrets that an operator has put into the copy, whether or not the stack reads them', async () => {
    const compose = 'services: {web: {image: web, env_file: web.vars, secrets: [t]}}\nsecrets: {t: {file: token}}';
    const { deploy, put, staged, spec, output } = await aRepository({ 'compose.yaml': compose });
    const secrets = { '.env': 'A=swordfish', 'web.vars': 'B=swordfish', token: 'swordfish', 'old.env': 'C=swordfish' };
    await put('clusters/stacks/shop', { ...secrets, 'notes.txt': 'hello' });
    expect([await deploy(), await deploy()]).toEqual([WRITTEN, WRITTEN]);
    expect(spec().stacks[0].privateFiles).toEqual(['stacks/shop/token', 'stacks/shop/web.vars']);
    expect(output()).toMatch(/new to git.*: notes\.txt/);
    expect(staged()).not.toContain('swordfish');
  });

  it('a secret that an operator has put into a mounted directory of the copy, which every clone then needs', async () => {
    const { deploy, put, staged, spec } = await aRepository({ 'conf/db.yml': 'public' });
    await deploy();
    await put('clusters/stacks/shop', { 'conf/prod.env': 'A=swordfish' });
    expect([await deploy(), spec().stacks[0].privateFiles]).toEqual([WRITTEN, ['stacks/shop/conf/prod.env']]);
    expect(staged()).not.toContain('swordfish');
  });

  it('the secrets of a project in the specs directory that has a repository of its own', async () => {
    const { deploy, sh } = await aRepository({ '.env': 'A=swordfish' }, 'clusters/stacks/shop');
    sh('mv .git clusters/stacks/shop');
    expect(await deploy()).toBe(WRITTEN);
    expect(sh('cd clusters/stacks/shop && git check-ignore .env')).toBe('.env\n');
  });

  it('the data and the unused secrets of a project in the specs directory, but only names its other new files', async () => {
    const compose = 'services: {web: {image: web, volumes: ["./conf:/conf:ro", "./db:/var/lib/db"]}}';
    const files = {
      'compose.yaml': compose,
      'conf/db.yml': 'public',
      'db/rows': 'swordfish',
      'staging.env': 'A=swordfish',
    };
    const { deploy, staged, output } = await aRepository(files, 'clusters/stacks/shop');
    expect(await deploy('--empty')).toBe(WRITTEN);
    expect(output()).toMatch(/new to git.*conf\/db\.yml/);
    expect(staged()).toContain('conf/db.yml:public');
    expect(staged()).not.toContain('swordfish');
  });

  it('the build secret of a project in the specs directory', async () => {
    const compose = 'services: {web: {image: a/web, build: {secrets: [npm]}}}\nsecrets: {npm: {file: conf/db.yml}}';
    const { deploy, staged } = await aRepository({ 'compose.yaml': compose }, 'clusters/stacks/shop');
    expect(await deploy()).toBe(WRITTEN);
    expect(staged()).toContain('hello');
    expect(staged()).not.toContain('swordfish');
  });

  it('no file because of a strict umask, and none that git already tracks, but warns about that one', async () => {
    const { deploy, sh, staged, output, spec } = await aRepository();
    sh('chmod -R go= shop');
    await deploy();
    expect(staged()).toContain('swordfish');
    sh('chmod 644 shop/compose.yaml shop/conf/public && echo changed >shop/conf/db.yml');
    expect([await deploy(), spec().stacks[0].privateFiles]).toEqual([WRITTEN, undefined]);
    expect(output()).toContain('git tracks conf/db.yml');
    expect(staged()).toContain('changed');
  });
});

describe('skep deploy', () => {
  it("requires of every clone a file that the specs' repository ignores", async () => {
    const { deploy, put, spec } = await aRepository();
    await put('clusters', { '.gitignore': 'db.yml' });
    await deploy();
    expect(spec().stacks[0].privateFiles).toEqual(['stacks/shop/conf/db.yml']);
  });

  it('stops if git cannot tell what it tracks', async () => {
    const { deploy, sh, isUntouched, output } = await aRepository();
    sh('git init -q shop && echo corrupt >.git/index');
    expect([await deploy(), isUntouched(), output()]).toEqual([1, true, expect.stringContaining('Cannot ask git')]);
  });

  it('stops if another rule includes a secret again', async () => {
    const files = { 'conf/.gitignore': '!*.env', 'conf/prod.env': 'A=swordfish' };
    const { deploy, output } = await aRepository(files, 'clusters/stacks/shop');
    expect([await deploy(), output()]).toEqual([2, expect.not.stringContaining('git add')]);
  });
});
