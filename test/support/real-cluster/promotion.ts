import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { parse, stringify } from 'yaml';
import { createWorkspace, startProgram } from './controller-process.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const PROGRAM = join(ROOT, 'bin/skep.js');
const FOLDERS = ['staging', 'first', 'rest'] as const;
const exec = promisify(execFile);

interface Overrides {
  readonly dockerHost: string;
  /** The document of the n-th cluster, which has the stack `shop` of `stacks/shop.yaml`. */
  document(name: string, n: number): string;
  /** What runs there. `fails`: it does not become healthy. */
  service(fails: boolean): object;
}

export interface Promotion {
  /** Commits a version to the first folder, as people do, and runs the job. */
  promote(version: number, fails?: boolean): Promise<{ readonly code: unknown; readonly said: string }>;
  /** Which version each folder has. */
  versions(): Promise<readonly number[]>;
  close(): Promise<void>;
}

/**
 * The job of docs/guides/ci.md as a runner runs it, beside a controller whose checkout follows the branch: three clusters of one
 * fleet.
 */
export async function createPromotion({ dockerHost, document, service }: Overrides): Promise<Promotion> {
  const workspace = await createWorkspace();
  const at = (...path: string[]) => join(dirname(workspace.status), ...path);
  const git = (where: string, ...args: string[]) => exec('git', ['-C', at(where), ...args]);
  const shop = (version: number, fails = false) =>
    stringify({ 'x-version': version, services: { web: service(fails) } });

  async function push(message: string): Promise<void> {
    await git('desk', 'add', '--all');
    await git('desk', '-c', 'user.name=ada', '-c', 'user.email=ada@example.org', 'commit', '--quiet', '-m', message);
    await git('desk', 'push', '--quiet', 'origin', 'HEAD:main');
  }

  await mkdir(at('modules'));
  await mkdir(at('bin'));
  await symlink(ROOT, at('modules/skep'));
  const stub = (name: string, script: string) => writeFile(at('bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  await stub('npm', `[ "$*" = "root --global" ] && echo "${at('modules')}"`);
  await stub('skep', `exec "${process.execPath}" "${PROGRAM}" "$@"`);

  await exec('git', ['init', '--quiet', '--bare', '--initial-branch', 'main', at('origin')]);
  await exec('git', ['clone', '--quiet', at('origin'), at('desk')]);
  for (const [n, folder] of FOLDERS.entries()) {
    await mkdir(at('desk/clusters', folder, 'stacks'), { recursive: true });
    await writeFile(at('desk/clusters', folder, 'cluster.yaml'), document(folder, n));
    await writeFile(at('desk/clusters', folder, 'stacks/shop.yaml'), shop(1));
  }
  await push('all begin with version 1');
  await exec('git', ['clone', '--quiet', at('origin'), at('checkout')]);
  const checkout = { ...workspace, specs: at('checkout/clusters') };
  const controller = startProgram(PROGRAM, checkout, ['run'], { DOCKER_HOST: dockerHost, SKEP_WEB: 'off' });
  let isOver = false;
  const follows = (async () => {
    while (!isOver) {
      await git('checkout', 'pull', '--quiet');
      await sleep(200);
    }
  })();

  return {
    async promote(version, fails) {
      await git('desk', 'pull', '--quiet', 'origin', 'main');
      await writeFile(at('desk/clusters/staging/stacks/shop.yaml'), shop(version, fails));
      await push(`version ${version}`);
      const own = `job-${version}`;
      // A runner fetches the last commit only, and people go on meanwhile.
      await exec('git', ['clone', '--quiet', '--depth', '1', `file://${at('origin')}`, at(own)]);
      await writeFile(at('desk/notes.md'), `${version}\n`);
      await push('notes');
      const { run, env } = workflow();
      const asked = { STATUS: at('status'), FOLDERS: FOLDERS.join(' '), WELL_FOR: '3s' };
      const PATH = `${at('bin')}:${process.env.PATH}`;
      const how = { cwd: at(own), env: { ...process.env, ...env, ...asked, DOCKER_HOST: dockerHost, PATH } };
      return exec('sh', ['-c', run], how).then(
        ({ stdout, stderr }) => ({ code: 0, said: stdout + stderr }),
        ({ code, stdout, stderr }) => ({ code, said: stdout + stderr }),
      );
    },
    async versions() {
      await git('desk', 'pull', '--quiet', 'origin', 'main');
      const files = FOLDERS.map((folder) => readFile(at('desk/clusters', folder, 'stacks/shop.yaml'), 'utf8'));
      return (await Promise.all(files)).map((text) => parse(text)['x-version']);
    },
    async close() {
      isOver = true;
      await follows;
      await controller.stop();
      await workspace.remove();
    },
  };
}

/** A good version reaches all, and the next one, which fails its health check, stops at the first cluster. */
export async function expectPromotion(promotion: Promotion): Promise<void> {
  expect(await promotion.promote(2)).toMatchObject({ code: 0 });
  expect(await promotion.versions()).toEqual([2, 2, 2]);
  const { code, said } = await promotion.promote(3, true);
  expect(code).toBe(1);
  expect(said).toMatch(/staging {2}will not be StacksReady without intervention: stack shop: /);
  expect(await promotion.versions()).toEqual([3, 2, 2]);
}

/** The last step of the workflow that skep comes with, with the variables that it sets. */
function workflow(): { readonly run: string; readonly env: Readonly<Record<string, string>> } {
  const text = readFileSync(join(ROOT, 'manifests/ci/github-promote.yml'), 'utf8');
  const { run, env } = parse(text).jobs.promote.steps.at(-1);
  return { run, env };
}
