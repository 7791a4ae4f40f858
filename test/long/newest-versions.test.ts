import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { DEFAULT_PROXY_IMAGE } from '../../src/model/cluster-spec/routes-schema.ts';
import { DEFAULT_DOCKER_SERIES, seriesOf } from '../../src/model/swarm/engine-releases.ts';
import { handlerPermissions, missingFromStackRole } from '../support/aws/handler-permissions.ts';

/** Fails when AWS, Caddy or Docker has moved on, although no commit has changed. Needs Python with venv. */

const run = promisify(execFile);
const GO = fileURLToPath(new URL('../env/go.sh', import.meta.url));

/** For example, `29.10.2`. */
async function newestVersionOf(module: string): Promise<string> {
  const { stdout } = await run(GO, ['list', '-m', '-f', '{{.Version}}', `${module}@latest`], { cwd: tmpdir() });
  return stdout.trim().replace(/^v|\+incompatible$/g, '');
}

it('the stack role has every permission that the handler schemas of the newest cfn-lint require', async () => {
  const environment = await mkdtemp(join(tmpdir(), 'skep-cfn-lint-'));
  onTestFinished(() => rm(environment, { recursive: true }));
  await run('python3', ['-m', 'venv', environment]);
  await run(join(environment, 'bin/pip'), ['install', '--quiet', '--no-compile', 'cfn-lint']);
  const needed = await handlerPermissions(join(environment, 'bin/python'));
  expect(needed.length).toBeGreaterThan(100);
  expect(missingFromStackRole(needed)).toEqual([]);
});

it("the proxy's default image is the newest release of Caddy", async () => {
  expect(DEFAULT_PROXY_IMAGE).toBe(`caddy:${await newestVersionOf('github.com/caddyserver/caddy/v2')}`);
});

// The engine's module has version numbers of its own. That of the client has Docker's.
it('the default series of Docker is the newest', async () => {
  expect(DEFAULT_DOCKER_SERIES).toBe(seriesOf(await newestVersionOf('github.com/docker/cli')));
});
