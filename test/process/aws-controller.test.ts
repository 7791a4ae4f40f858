import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { noFailpoint } from '../../src/base/failpoint.ts';
import { systemRandom } from '../../src/base/random.ts';
import { fileSetObject } from '../../src/install/aws/bucket-files.ts';
import { resourcesOf } from '../../src/install/aws/launcher.ts';
import { openAwsAccount } from '../../src/providers/aws/launcher/open-account.ts';
import { namesOnly, startRegion } from '../support/aws/region.ts';
import { launcher } from '../support/real-cluster/controller-process.ts';
import { removeFolder } from '../support/remove-folder.ts';

const STACK = 'skep-prod-Controller';

/** The region is strict, and its instances run nothing. The test starts the built controller for each instance of its group, as boot.sh does. */
it("the controller on its instance creates the cluster's stacks, survives an upgrade and the deletion of its stack, and deletes them for skep rm", async () => {
  const region = await startRegion({ ...namesOnly(), strict: { operationMs: 1_000, deregistrationMs: 0 } });
  const directory = mkdtempSync(join(tmpdir(), 'skep-instance-'));
  const env = { AWS_ENDPOINT_URL: region.url, AWS_REGION: 'eu-west-3', AWS_EC2_METADATA_DISABLED: 'true' };
  for (const [name, value] of Object.entries({ ...env, AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' }))
    vi.stubEnv(name, value);
  const stop = new AbortController();
  const options = { clock: systemClock, random: systemRandom, failpoint: noFailpoint, version: '0.7.0' };
  const account = await openAwsAccount(null, { ...options, signal: stop.signal });
  const controllers = new Map<string, ChildProcess>();
  let output = '';

  function start(cwd: string, args: readonly string[], more = {}): ChildProcess {
    const child = spawn(process.execPath, [launcher, ...args], {
      cwd,
      env: { ...process.env, ...more },
      stdio: 'pipe',
    });
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => {
        output += chunk;
      });
    return child;
  }
  async function skep(...args: string[]): Promise<void> {
    const child = start(directory, [...args, '--yes-i-know', 'prod']);
    onTestFinished(() => void child.kill('SIGKILL'));
    expect(await once(child, 'close'), output).toEqual([0, null]);
  }
  function release(version: string): readonly string[] {
    mkdirSync(join(directory, 'skep'), { recursive: true });
    writeFileSync(join(directory, 'skep/package.json'), JSON.stringify({ version }));
    execFileSync('tar', ['-czf', `${version}-linux-x64.tgz`, 'skep'], { cwd: directory, stdio: 'ignore' });
    return ['--archive', `${version}-linux-x64.tgz`];
  }
  const bucketName = async () => (await resourcesOf(await account.stack(STACK), account)).Bucket ?? '';
  async function followGroup(): Promise<void> {
    for (; ; await sleep(500, null, { signal: stop.signal })) {
      const ids = (await account.groups([STACK]))[0]?.instances ?? [];
      for (const [id, child] of controllers) if (!ids.includes(id) && !child.killed) child.kill();
      for (const id of ids.filter((each) => !controllers.has(each))) {
        const home = join(directory, id);
        mkdirSync(home);
        const settings = {
          ...{ SKEP_CONTROLLER_OF: 'prod', SKEP_OWNER: STACK, SKEP_INSTANCE_ID: id, SKEP_REGISTRY: 'ecr.example' },
          ...{ SKEP_TABLE: 'skep', SKEP_STATE: 'dynamodb://skep', SKEP_SPECS: join(home, 'files/current/project') },
          ...{ SKEP_BUCKET: await bucketName(), SKEP_DELETION_GRACE: '1s' },
          DOCKER_HOST: `unix://${home}/none.sock`,
        };
        controllers.set(id, start(home, ['run', '--web', 'off'], settings));
      }
    }
  }
  const following = followGroup().catch(() => {});
  onTestFinished(async () => {
    if (process.env.SKEP_TEST_LOGS) writeFileSync(join(process.env.SKEP_TEST_LOGS, 'aws-controller.log'), output);
    stop.abort();
    await following;
    for (const child of controllers.values()) child.kill('SIGKILL');
    account.close();
    await region.end();
    await removeFolder(directory);
  });

  mkdirSync(join(directory, 'clusters'));
  writeFileSync(join(directory, 'clusters/shop.yaml'), 'services: {web: {image: nginx}}\n');
  const stacks = 'spec.stacks=[{name: shop, compose: [shop.yaml]}]';
  await skep('create', 'prod', '--provider', 'aws', '--size', '0', '--set', stacks, ...release('0.7.0'));
  const managers = async () => (await account.groups(['skep-prod-Pool-managers']))[0]?.instances;
  await expect.poll(managers).toHaveLength(1);
  const before = await managers();

  const files = account.bucket(await bucketName());
  const readSet = async () => (await fileSetObject(files).get())?.set;
  const pushed = await readSet();
  await files.remove('files/set.json');
  await expect.poll(readSet).toEqual(pushed);

  await skep('install', 'prod', ...release('0.7.1'));
  expect([controllers.size, await managers()]).toEqual([2, before]);

  const stack = await account.stack(STACK);
  if (stack) await account.deleteStack(stack);
  await expect.poll(async () => (await account.stack(STACK))?.status).toBe('DELETE_FAILED');
  await skep('install', 'prod', ...release('0.7.1'));
  expect([controllers.size, await managers(), await readSet()]).toEqual([3, before, pushed]);

  await skep('rm', 'prod', '--delete-account-stack');
  expect([await account.stacks(), await account.table('skep').exists()]).toEqual([new Map(), false]);
});
