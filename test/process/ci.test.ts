import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readFile, rename, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { StatusFile } from '../../src/model/status/status.ts';
import { releaseJobSteps } from '../support/release-job.ts';
import { removeFolder } from '../support/remove-folder.ts';

/**
 * The pipelines as a runner runs them: their own lines, in a repository with an example, with the built program.
 * `npm root --global` is answered by a stub; everything else is real.
 */
const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const NO_DOCKER = 'unix:///nonexistent.sock';

interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

let workspace: string;
let repository: string;
beforeAll(async () => {
  workspace = await mkdtemp(join(tmpdir(), 'skep-ci-'));
  await mkdir(join(workspace, 'bin'));
  await mkdir(join(workspace, 'modules'));
  await symlink(ROOT, join(workspace, 'modules', 'skep'));
  await stub('skep', `exec "${process.execPath}" "${join(ROOT, 'bin/skep.js')}" "$@"`);
  await stub('npm', `[ "$*" = "root --global" ] && echo "${join(workspace, 'modules')}"`);
});
afterAll(() => removeFolder(workspace));
beforeEach(async () => {
  repository = await mkdtemp(join(workspace, 'repository-'));
  await mkdir(join(repository, 'clusters'));
  const example = await readFile(join(ROOT, 'manifests/examples/simulated.yaml'), 'utf8');
  const small = example.replace('count: 5', 'count: 1').replace('count: 20', 'count: 1').replace('2s', '100ms');
  await writeFile(join(repository, 'clusters/simulated.yaml'), small);
});

async function stub(name: string, script: string): Promise<void> {
  const path = join(workspace, 'bin', name);
  await writeFile(path, `#!/bin/sh\n${script}\n`);
  await chmod(path, 0o755);
}

function run(command: string, env: Readonly<Record<string, string>> = {}): Promise<Ran> {
  const { GITHUB_ACTIONS: _, GITHUB_OUTPUT: __, GITHUB_STEP_SUMMARY: ___, ...own } = process.env;
  const PATH = `${join(workspace, 'bin')}:${own.PATH}`;
  return new Promise((resolve) => {
    const options = { cwd: repository, env: { ...own, PATH, DOCKER_HOST: NO_DOCKER, ...env } };
    execFile('sh', ['-c', command], options, (error, stdout, stderr) => {
      resolve({ code: typeof error?.code === 'number' ? error.code : error ? -1 : 0, stdout, stderr });
    });
  });
}

const pipeline = (file: string) => parse(readFileSync(join(ROOT, 'manifests/ci', file), 'utf8'));
const githubRun = (job: string, step: string): string =>
  pipeline('github.yml').jobs[job].steps.find(({ name }: { name?: string }) => name === step).run;
it('the pipelines create and publish the plan even after validation errors', () => {
  const [plan, comment] = pipeline('github.yml').jobs.plan.steps.slice(-2);
  for (const step of [plan, comment]) expect(step.if).toContain('!cancelled()');
  expect(pipeline('gitlab-ci.yml')['skep plan'].artifacts.when).toBe('always');
});

const gitlabLine = (job: string, script: string): string =>
  pipeline('gitlab-ci.yml')[job].script.find((line: string) => line.includes(`/${script}.sh`));

/** The lines by which each pipeline does it. */
const LINES = {
  github: { validate: githubRun('plan', 'Validate'), plan: githubRun('plan', 'Plan'), wait: githubRun('wait', 'Wait') },
  gitlab: {
    validate: gitlabLine('skep plan', 'validate'),
    plan: gitlabLine('skep plan', 'plan'),
    wait: gitlabLine('skep wait', 'wait'),
  },
} as const;

const path = (name: string): string => join(repository, name);
const edit = async (change: (text: string) => string): Promise<void> => {
  const text = await readFile(path('clusters/simulated.yaml'), 'utf8');
  const next = change(text);
  expect(next).not.toBe(text);
  await writeFile(path('clusters/simulated.yaml'), next);
};
const converge = () => run('skep run --once --log-level error');
const nameOf = async () => /name: (\S+)/.exec(await readFile(path('clusters/simulated.yaml'), 'utf8'))?.[1] ?? '';

const COMPOSE = 'services:\n  web:\n    image: web:$TAG\n';
const BAD_IMAGE = `${COMPOSE}    deploy:\n      labels: { skep.simulated: no-image }\n`;

async function addStack(): Promise<void> {
  await edit((text) => `${text}  stacks:\n    - { name: shop, compose: [stacks/shop.yaml], env: stacks/shop.env }\n`);
  await mkdir(path('clusters/stacks'));
  await writeFile(path('clusters/stacks/shop.yaml'), COMPOSE);
}

it('wait.sh waits for the stacks of the checked-out files, and fails when their deployment fails', async () => {
  await addStack();
  await writeFile(path('clusters/stacks/shop.env'), 'TAG=1\n');
  await converge();
  expect(await run(LINES.gitlab.wait)).toMatchObject({ code: 0 });

  await writeFile(path('clusters/stacks/shop.yaml'), BAD_IMAGE);
  const early = await run(LINES.gitlab.wait, { TIMEOUT: '1s' });
  expect(early).toMatchObject({ code: 1, stderr: expect.stringContaining('not seen this version of stack shop') });
  await converge();
  expect(await run(LINES.gitlab.wait)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('will not be Deployed'),
  });
  expect(await run(LINES.gitlab.wait, { FOR: 'Ready' })).toMatchObject({ code: 0 });
});

it('wait.sh waits for the commit when the runner lacks the secrets to render a stack', async () => {
  const commit = () =>
    run('git add clusters .gitignore && git -c user.name=a -c user.email=a@example.com commit -qm change');
  const onRunner = (env = {}) =>
    run(`rm -rf runner && git clone -q . runner && cd runner && ${LINES.github.wait}`, {
      STATUS: path('status'),
      ...env,
    });
  await addStack();
  await writeFile(path('clusters/stacks/shop.env'), 'TAG=1\n');
  await writeFile(path('.gitignore'), '*.env\n');
  await run('git init -q');
  await commit();
  await converge();
  expect(await onRunner()).toMatchObject({ code: 0, stderr: expect.stringContaining('waiting for commit') });

  await writeFile(path('clusters/stacks/shop.yaml'), BAD_IMAGE);
  await commit();
  expect(await onRunner({ TIMEOUT: '1s' })).toMatchObject({ code: 1, stderr: expect.stringContaining('has not seen') });
  await converge();
  expect(await onRunner()).toMatchObject({ code: 1, stderr: expect.stringContaining('will not be Deployed') });
});

it('the release job releases production and staging, and fails if it is late in a kept workspace', async () => {
  const [build = '', installKey = '', release = ''] = releaseJobSteps();
  const runner = await mkdtemp(join(workspace, 'runner-'));
  const env = { HOME: runner, RUNNER_TEMP: runner, TIMEOUT: '2m' };
  async function succeed(script: string, more = {}): Promise<string> {
    const commit =
      'commit() { git add .; git -c user.name=a -c user.email=a@example.com commit --allow-empty -qm "$1"; }';
    const { code, stdout, stderr } = await run(`set -e; ${commit}; ${script}`, { ...env, ...more });
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  }
  expect((await run(build, env)).stderr).toContain('SKEP_REPOSITORY: set this');
  expect((await run(installKey, env)).stderr).toContain('SKEP_SSH_KEY: set this');
  // This source is built already. test/package/pack.test.ts runs the step with npm.
  await succeed(`git init -q ~/source; cd ~/source; ln -s "${ROOT}bin" "${ROOT}manifests" .; commit skep`);
  await succeed(`npm() { :; }; ${build}`, { SKEP_REPOSITORY: `file://${runner}/source` });
  expect(await succeed(`${installKey} ls -l ~/.ssh/id_ed25519`, { SKEP_SSH_KEY: 'key' })).toMatch(/^-rw-------/);

  const entries = ['shop', 'shop-staging'].map(
    (name) => `    - {name: ${name}, format: Compose, released: true, compose: [stacks/${name}/compose.yaml]}\n`,
  );
  await edit((text) => `${text}  stacks:\n${entries.join('')}`);
  await writeFile(path('compose.yaml'), 'name: shop\nservices: {web: {image: "web:1"}}\n');
  await writeFile(path('.gitignore'), '/status\n');
  await succeed('git init -q; commit first; commit second');
  const options = { cwd: repository, env: { ...process.env, DOCKER_HOST: NO_DOCKER }, stdio: 'ignore' } as const;
  const controller = spawn(process.execPath, [join(ROOT, 'bin/skep.js'), 'run', '--web', 'off'], options);
  const exited = once(controller, 'exit');
  try {
    const status = path(`status/${await nameOf()}.json`);
    await expect.poll(() => existsSync(status), { timeout: 120_000 }).toBe(true);
    const GITHUB_OUTPUT = join(runner, 'output');
    expect(await succeed(`${release} --name shop-staging`, { GITHUB_OUTPUT })).toContain('shop-staging → ');
    expect(await succeed(release)).toContain('shop → ');
    await writeFile(path('compose.yaml'), 'name: shop\nservices: {web: {image: "web:2"}}\n');
    await succeed(`${release} --name shop-staging; git checkout -q compose.yaml`);
    const watch = pipeline('github-release.yml').jobs.watch.steps.at(-1).run;
    expect(await succeed(`set -a; . ~/output; ${watch} 2>&1`)).toMatch(/shop-staging .*had not failed/);
    const late = await run(`git checkout -q HEAD~ && ${release}`, env);
    expect(late).toMatchObject({ code: 1, stdout: expect.stringMatching(/This undoes:\n.*second/) });
    expect(await succeed('skep deploy --yes', { CI: 'true' })).toContain('This undoes');
  } finally {
    controller.kill();
    await exited;
  }
});

describe('deploy.sh', () => {
  const GIT = {
    GIT_AUTHOR_NAME: 'Ada',
    GIT_AUTHOR_EMAIL: 'a@example.com',
    GIT_COMMITTER_NAME: 'a',
    GIT_COMMITTER_EMAIL: 'a@example.com',
  };
  const ROLLS_BACK = '      update_config: { failure_action: rollback }\n';

  /** The controller reconciles its own clone after each push, as one that pulls would. */
  async function deployFrom(line: string, env: Readonly<Record<string, string>>): Promise<Ran> {
    const variables = {
      ...GIT,
      CLUSTER: await nameOf(),
      SERVICES: 'shop_web',
      STATUS: path('status'),
      SKEP_STATE: path('.skep'),
      ...env,
    };
    return run(`rm -rf runner && git clone -q origin.git runner && cd runner && ${line}`, variables);
  }

  beforeEach(async () => {
    await addStack();
    await writeFile(path('clusters/stacks/shop.env'), 'TAG=1 # set by CI\n');
    await run('git init -qb main && git add clusters && git commit -qm first && git clone -q --bare . origin.git', GIT);
    const hook = `#!/bin/sh\nunset GIT_DIR\ncd "${repository}" && git pull -q origin.git main && skep run --once --log-level silent\n`;
    await writeFile(path('origin.git/hooks/post-receive'), hook, { mode: 0o755 });
    await converge();
  });

  it.each(['web:2', 'web:1'])('fails to deploy %s from an env file that git does not track', async (IMAGE) => {
    const line = pipeline('github-deploy.yml').jobs.deploy.steps.at(-1).run;
    const untrack =
      'git rm -q --cached clusters/stacks/shop.env && git commit -qm untrack && git push -q origin HEAD:other';
    expect(await deployFrom(`${untrack} && ${line}`, { IMAGE, BRANCH: 'other' })).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('clusters/stacks/shop.env sets the image of shop_web, but git does not track'),
    });
    expect(await readFile(path('runner/clusters/stacks/shop.env'), 'utf8')).toBe('TAG=1 # set by CI\n');
  });

  it.runIf(process.env.SKEP_TEST_LONG)(
    'sets the image, pushes on top of a concurrent commit, and succeeds when that is deployed',
    async () => {
      // Another pipeline wins the first push.
      const rival = 'git update-ref refs/heads/main $(git commit-tree -p main -m rival main^{tree})';
      const hook = `#!/bin/sh\nrm "$0"\nenv -u GIT_QUARANTINE_PATH -u GIT_OBJECT_DIRECTORY sh -c '${rival}'\nexit 1\n`;
      await writeFile(path('origin.git/hooks/pre-receive'), hook, { mode: 0o755 });
      const line = pipeline('github-deploy.yml').jobs.deploy.steps.at(-1).run;
      const deployed = await deployFrom(line, { IMAGE: 'web:2' });
      expect(deployed.code, deployed.stderr).toBe(0);
      expect((await run('git log --format=%s')).stdout).toMatch(/^Deploy web:2 to shop_web in \S+\nrival\nfirst\n$/);
      expect(await readFile(path('clusters/stacks/shop.env'), 'utf8')).toBe('TAG=2 # set by CI\n');
      const { stdout } = await run(`skep explain ${await nameOf()} shop_web`);
      expect(stdout).toMatch(/Image +web:2\nLast change +image web:1 → web:2, .*\nCommit +\w{8} by Ada: Deploy web:2/);
      expect(await deployFrom(line, { IMAGE: 'web:2' }), 'a second run').toMatchObject({ code: 0 });
      expect(await deployFrom(line, { IMAGE: 'web:' })).toMatchObject({ code: 2 });
    },
  );

  it('hands only its own stack to the job watch, although the controller deploys it with a later commit', async () => {
    await edit((text) => `${text}    - { name: blog, compose: [stacks/blog.yaml] }\n`);
    await writeFile(path('clusters/stacks/blog.yaml'), 'services: {web: {image: "blog:1"}}\n');
    await run('git add clusters && git commit -qm blog && git -C origin.git fetch -q .. main:main', GIT);
    const hook = path('origin.git/hooks/post-receive');
    await writeFile(
      hook,
      (await readFile(hook, 'utf8')).replace('skep run', 'git commit --allow-empty -qm later && $&'),
    );
    const { deploy, watch } = pipeline('github-deploy.yml').jobs;
    const deployed = await deployFrom(deploy.steps.at(-1).run, { IMAGE: 'web:2', GITHUB_OUTPUT: path('output') });
    expect(deployed.code, deployed.stderr).toBe(0);
    const output = await readFile(path('output'), 'utf8');
    expect(output).toMatch(/^RELEASES=[\w-]+\/shop@\w+\n$/);

    expect(await deployFrom(`${output.trim()} ${watch.steps.at(-1).run}`, { TIMEOUT: '1s' })).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/shop +no result after 1s: no running controller/),
    });
  });

  it("fails with the failing task's error, and prints log lines only on request", async () => {
    // The simulated tasks fail for the tag "fails".
    await writeFile(
      path('clusters/stacks/shop.yaml'),
      `${COMPOSE}    deploy:\n      labels: { skep.simulated: $TAG }\n${ROLLS_BACK}`,
    );
    await run('git commit -qam label && git -C origin.git fetch -q .. main:main', GIT);
    const line = gitlabLine('skep deploy', 'deploy');
    const failed = await deployFrom(line, { IMAGE: 'web:fails' });
    expect(failed).toMatchObject({ code: 1, stderr: expect.stringContaining('task: non-zero exit (1)') });
    expect(failed.stderr).toContain('Cause in shop_web: its process exits with code 1');
    expect(failed.stdout + failed.stderr).not.toContain('password');
    expect((await deployFrom(line, { IMAGE: 'web:fails', LOGS: 'true' })).stdout).toContain(
      'password authentication failed',
    );
  });
});

describe.each(process.env.SKEP_TEST_LONG ? (['github', 'gitlab'] as const) : (['github'] as const))(
  'the pipeline for %s',
  (where) => {
    const lines = LINES[where];

    it('validates, plans and waits for a new spec and for a change to it', async () => {
      expect(await run(lines.validate)).toMatchObject({ code: 0, stdout: '1 cluster spec in 1 file: valid.\n' });

      await mkdir(path('status'));
      const made = await run(lines.plan);
      expect(made).toMatchObject({ code: 0, stderr: '' });
      expect(made.stdout).toMatch(/^### skep plan: \d+ to create, 0 to change, 0 to remove\n/);
      expect(await readFile(path('skep-plan.md'), 'utf8')).toBe(made.stdout);

      expect((await converge()).code).toBe(0);
      expect(await run(lines.wait)).toMatchObject({ code: 0 });
      expect((await run(lines.plan)).stdout).toMatch(/^### skep plan: no changes\n/);

      await edit((text) =>
        text.replace(/(workers:[\s\S]*?count: )(\d+)/, (_, before, count) => `${before}${Number(count) + 1}`),
      );
      const grown = await run(lines.plan);
      expect(grown.code).toBe(0);
      expect(grown.stdout).toMatch(/^### skep plan: at least 1 to create/);
      expect(grown.stdout).toMatch(/^~ spec\.workers\.\S+\.count {2}1 → 2$/m);
      const late = await run(lines.wait, { TIMEOUT: '1s' });
      expect(late.code).toBe(1);
      expect(late.stderr).toContain('has not seen this version');
      expect(late.stderr).toContain('commit and push them if it follows git');

      await edit((text) => text.replace('provider: simulated', 'provider: local'));
      const refused = await run(lines.plan);
      expect(refused.code).toBe(2);
      expect(refused.stdout).toMatch(/^### skep plan: the controller would refuse the spec of /);

      await rename(path('clusters/simulated.yaml'), path('kept.yaml'));
      const gone = await run(lines.plan);
      expect(gone.code).toBe(0);
      expect(gone.stdout).toContain('spec removed');
    });

    it('fails on an invalid file, with the line and column', async () => {
      await edit((text) => text.replace('count:', 'cuont:'));
      const { code, stdout } = await run(lines.validate);
      expect(code).toBe(2);
      expect(stdout).toMatch(/^clusters\/simulated\.yaml:\d+:\d+: unknown key "cuont"/m);
      await mkdir(path('status'));
      const env = { GITHUB_STEP_SUMMARY: path('summary') };
      expect((await run(lines.plan, env)).code).toBe(2);
      // The comment and the summary say so; else they would go on showing the plan before.
      for (const file of ['skep-plan.md', 'summary'])
        expect(await readFile(path(file), 'utf8')).toMatch(/could not be read[\s\S]*unknown key "cuont"/);
      expect((await run(lines.wait)).code).toBe(2);
    });
  },
);

describe('on GitHub', () => {
  const github = { GITHUB_ACTIONS: 'true' };

  it('a validation error becomes an annotation, and file content cannot inject workflow commands', async () => {
    await edit((text) => text.replace('count:', '"%,cuont":'));
    await rename(path('clusters/simulated.yaml'), path('clusters/a,b.yaml'));
    const { code, stdout } = await run(LINES.github.validate, github);
    expect(code).toBe(2);
    const [first = '', ...rest] = stdout.trimEnd().split('\n');
    const token = /^::stop-commands::([0-9a-f]{32})$/.exec(first)?.[1];
    expect(token).toBeDefined();
    const end = rest.indexOf(`::${token}::`);
    expect(rest.slice(0, end).join('\n')).toMatch(/^clusters\/a,b\.yaml:\d+:\d+: /);
    expect(rest.slice(end + 1).join('\n')).toMatch(
      /^::error file=clusters\/a%2Cb\.yaml,line=\d+,col=\d+::unknown key "%25,cuont"/m,
    );
  });

  it('the plan is written to the job summary, and the output reports whether changes are pending', async () => {
    await mkdir(path('status'));
    const env = { ...github, GITHUB_STEP_SUMMARY: path('summary'), GITHUB_OUTPUT: path('output'), PLAN: 'p.md' };
    expect((await run(LINES.github.plan, env)).code).toBe(0);
    expect(await readFile(path('summary'), 'utf8')).toBe(await readFile(path('p.md'), 'utf8'));
    expect(await readFile(path('output'), 'utf8')).toBe('pending=true\n');
  });
});

describe('the plan job', () => {
  it('fails when the status has a failed observation, or when there is no status', async () => {
    expect((await converge()).code).toBe(0);
    const file = path(`status/${await nameOf()}.json`);
    const status: StatusFile = JSON.parse(await readFile(file, 'utf8'));
    const failed = { ok: false, problem: { kind: 'unreachable', what: 'x', detail: 'y' } };
    status.status.observation = { ...(status.status.observation as object), infrastructure: failed, swarm: failed };
    await writeFile(file, JSON.stringify(status));
    expect(await run(LINES.github.plan)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('Use a newer status file'),
    });
    expect((await run(LINES.github.plan, { STATUS: 'nowhere' })).code).toBe(2);
  });
});
