import { execSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ignoreInGit } from '../../../src/controller/store/ignore-in-git.ts';
import { ON_CONTROLLER_HOST } from '../../../src/model/commands.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { aStatus, put, putStatus } from '../support/status-builder.ts';

const PATH = process.env.PATH ?? '';

async function repository(files: Readonly<Record<string, string>>) {
  const harness = await createCliHarness({ env: { PATH } });
  const sh = (line: string): string => execSync(line, { cwd: harness.dir, env: { PATH } }).toString();
  sh('git init --quiet --initial-branch main');
  for (const [name, text] of Object.entries(files)) await put(harness.dir, name, text);
  const addAll = () => sh('git add -A && git ls-files').trim().split('\n');
  const ignore = (state: string) =>
    ignoreInGit({
      specs: join(harness.dir, 'clusters'),
      status: join(harness.dir, 'status'),
      state: join(harness.dir, state),
    });
  return { ...harness, sh, addAll, ignore };
}

describe('git add -A', () => {
  const status = { 'status/demo.json': '{}', 'status/_lease.sqlite': '', 'status/_lease.sqlite-wal': '' };

  it('stages status files, but not the state directory or the lease', async () => {
    const { ignore, addAll } = await repository({ ...status, '.skep/web-token': 'x', '.skep/anything': '' });
    ignore('.skep');
    expect(addAll()).toEqual(['status/demo.json']);
  });

  it.each(['.', 'ops'])(
    "stages the operator's own files when the state directory is %s, which contains some",
    async (state) => {
      const { ignore, addAll } = await repository({ [`${state}/notes.md`]: '', [`${state}/web-token`]: 'x' });
      ignore(state);
      expect(addAll()).toEqual([join(state, '.gitignore'), join(state, 'notes.md')]);
    },
  );

  it("follows the operator's own .gitignore", async () => {
    const { dir, ignore } = await repository({ '.skep/.gitignore': 'mine\n' });
    ignore('.skep');
    expect(readFileSync(join(dir, '.skep/.gitignore'), 'utf8')).toBe('mine\n');
  });

  it('does not stage a request that was queued before a controller ever ran', async () => {
    const { dir, run, addAll } = await repository({});
    await putStatus(dir, aStatus());
    expect(await run('pause', 'demo')).toBe(0);
    expect(addAll()).toEqual(['status/demo.json']);
  });
});

describe('skep validate', () => {
  const FILES = {
    'clusters/demo.yaml': `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: demo}
spec:
  provider: local
  managers: {count: 1}
  backups: {to: "s3:https://s3.example.com/acme", env: backup.env}
  stacks: [{name: shop, compose: [stacks/shop/compose.yaml], env: stacks/shop/.env}]
`,
    'clusters/stacks/shop/compose.yaml': `services:
  web: {image: web, env_file: web.env, secrets: [db]}
secrets:
  db: {file: "./\${STAGE}/db password"}
`,
    'clusters/backup.env': 'RESTIC_PASSWORD=hunter2\n',
    'clusters/stacks/shop/.env': 'STAGE=prod\nAPI_TOKEN="hunter2"\n',
    'clusters/stacks/shop/web.env': 'DATABASE_URL=postgres://shop:hunter2@db/shop\n',
    'clusters/stacks/shop/prod/db password': 'hunter2',
  };
  const warningsOf = async ({ run, stdout, stderr }: Awaited<ReturnType<typeof repository>>) => {
    const before = stderr.text().length;
    expect(await run('validate', 'clusters'), stdout.text()).toBe(0);
    return stderr
      .text()
      .slice(before)
      .split('\n')
      .filter((line) => line.includes('git tracks'));
  };

  it('warns of each unencrypted secret file that git tracks, until its advice is followed', async () => {
    const repo = await repository(FILES);
    expect(await warningsOf(repo)).toEqual([]);
    repo.addAll();
    const warnings = await warningsOf(repo);
    const files = ['stacks/shop/prod/db password', 'stacks/shop/web.env', 'stacks/shop/.env', 'backup.env'].map(
      (name) => `clusters/${name}`,
    );
    expect(warnings.map((line) => line.split(':')[0])).toEqual(files);
    expect(warnings[2]).toContain('the env file of stack shop, with API_TOKEN,');
    expect(repo.stdout.text() + repo.stderr.text()).not.toContain('hunter2');
    for (const file of files)
      await runAdvice(warnings.join('\n'), ON_CONTROLLER_HOST.untrack(file), async (line) => repo.sh(line));
    expect(await warningsOf(repo)).toEqual([]);
  });

  it.each([
    ['encrypted with sops', 'clusters/stacks/shop/prod/db password', '{"data": "ENC[AES256_GCM,data:x]", "sops": {}}'],
    ['encrypted with git-crypt', 'clusters/stacks/shop/prod/db password', '\0GITCRYPT\0x'],
    ['only settings', 'clusters/stacks/shop/.env', 'STAGE=prod\nTAG=8f14e45f\nTLS_KEY=/certs/key.pem\nPASSWORD=\n'],
  ])('does not warn when the tracked file is %s', async (_, file, staged) => {
    const repo = await repository({ ...FILES, [file]: staged });
    repo.sh(`git add '${file}'`);
    await put(repo.dir, file, FILES[file as keyof typeof FILES]);
    expect(await warningsOf(repo)).toEqual([]);
  });

  it('reports that it could not check when git fails', async () => {
    const warnings = await warningsOf(await repository({ ...FILES, '.git/index': 'corrupt' }));
    expect(warnings).toContainEqual(expect.stringMatching(/^clusters\/backup.env: could not check whether git tracks/));
  });
});
