import { execFile, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdtemp, readdir, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startInstanceMetadata } from '../support/aws/instance-metadata.ts';
import { removeFolder } from '../support/remove-folder.ts';

const run = promisify(execFile);
const script = fileURLToPath(new URL('../../build/archive.mjs', import.meta.url));

let workspace: string;
let said: string;
let skep: string;

beforeAll(async () => {
  workspace = await mkdtemp(join(tmpdir(), 'skep-archive-'));
  ({ stdout: said } = await run(process.execPath, [script, 'agent', join(workspace, 'one')]));
  const [archive = ''] = said.split('\n');
  await run('tar', ['-xzf', archive, '-C', workspace]);
  skep = join(workspace, 'skep-agent', 'skep');
});
afterAll(() => removeFolder(workspace));

it('the agent archive is reproducible, and the build prints its name and sha256', async () => {
  const [archive = '', sum = ''] = said.split('\n');
  expect(archive).toMatch(new RegExp(`/skep-agent-[0-9.]+-linux-${process.arch}\\.tgz$`));
  expect(sum).toBe(
    `sha256 ${createHash('sha256')
      .update(await readFile(archive))
      .digest('hex')}`,
  );
  const { stdout: again } = await run(process.execPath, [script, 'agent', join(workspace, 'two')]);
  expect(again.split('\n').slice(1)).toEqual(said.split('\n').slice(1));
});

it('the agent archive bundles Node.js, and no controller or development dependencies', async () => {
  const { stdout } = await run(join(workspace, 'skep-agent', 'node'), ['--version'], { env: {} });
  expect(stdout.trim()).toBe(process.version);
  const packages = await readdir(join(workspace, 'skep-agent', 'node_modules'));
  for (const name of ['better-sqlite3', 'typescript', 'vitest', '@types']) expect(packages).not.toContain(name);
  for (const name of ['LICENSE', 'LICENSE.node']) expect(existsSync(join(workspace, 'skep-agent', name))).toBe(true);
});

it('the agent archive runs with nothing else installed', async () => {
  const bare = { env: { PATH: '' }, cwd: workspace };
  expect((await run(skep, ['--version'], bare)).stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
  expect((await run('./skep', ['agent', '--help'], { ...bare, cwd: join(workspace, 'skep-agent') })).stdout).toContain(
    '--cluster',
  );
});

it('the agent archive starts the agent on an instance, which exits on SIGTERM', async () => {
  const metadata = await startInstanceMetadata({
    instanceId: 'i-0a1b2c3d4e5f60718',
    zone: 'eu-west-3b',
    address: '10.0.1.7',
  });
  const env = {
    PATH: '',
    AWS_EC2_METADATA_SERVICE_ENDPOINT: metadata.url,
    // Nobody listens there: neither a table nor an engine.
    AWS_ENDPOINT_URL: 'http://127.0.0.1:1',
    DOCKER_HOST: 'unix:///nonexistent.sock',
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
  };
  const agent = spawn(skep, ['agent', '--cluster', 'one', '--table', 'skep'], { env, cwd: workspace });
  try {
    let log = '';
    agent.stderr.on('data', (text) => {
      log += text;
    });
    const ended = new Promise<number | null>((resolve) => agent.once('exit', resolve));
    await expect.poll(() => log).toContain('SKP601');
    await expect.poll(() => metadata.log.join()).toContain('spot/instance-action');
    agent.kill('SIGTERM');
    expect(await ended).toBe(0);
    expect(log).toContain('i-0a1b2c3d4e5f60718');
  } finally {
    agent.kill('SIGKILL');
    await metadata.close();
  }
});
