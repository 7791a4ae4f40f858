import { execFileSync } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Account, openAccount } from '../support/aws/account.ts';
import { groupOf } from '../support/aws/asked.ts';
import { awsSpec } from '../support/aws/document.ts';
import { offerSsh } from '../support/aws/ssh.ts';
import { RESTIC_IMAGE } from '../support/engine/backup-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';

const NAME = 'prod';
const LIMIT_MS = 420_000;
const COMPOSE = {
  services: {
    files: {
      image: SERVICE_IMAGE,
      command: ['sleep', '100000'],
      stop_grace_period: '1s',
      volumes: ['files:/data'],
      deploy: {
        labels: { 'skep.backup': 'files', 'skep.data': 'home' },
        placement: { constraints: ['node.role==worker'] },
        update_config: { monitor: '1s' },
      },
    },
  },
  volumes: { files: {} },
};

/** The built program, real instances with agents and sshd, and the local stand-in for AWS. */
describe('backups on AWS', { timeout: 3 * LIMIT_MS }, () => {
  let account: Account;
  let workspace: Workspace;
  let controller: ControllerProcess;
  let env: Readonly<Record<string, string>>;

  const instancesIn = async (pool: string): Promise<readonly string[]> =>
    (await groupOf(account, NAME, pool)).Instances.flatMap(({ InstanceId, LifecycleState }) =>
      LifecycleState === 'InService' ? [InstanceId] : [],
    );
  const taskOn = (node: string): Promise<string> =>
    account.engine.inNode(node, 'ps', '-q', '--filter', 'name=shop_files').catch(() => '');
  const inTask = async (node: string, script: string): Promise<string> =>
    account.engine.inNode(node, 'exec', await taskOn(node), 'sh', '-c', script);
  async function skep(...args: string[]): Promise<void> {
    const command = startSkep(workspace, args, env);
    expect(await command.ended, command.log()).toBe(0);
  }

  beforeAll(async () => {
    [account, workspace] = await Promise.all([openAccount('aws-backups'), createWorkspace()]);
    const { engine, offered } = account;
    const script = fileURLToPath(new URL('../env/data-image', import.meta.url));
    const tar = execFileSync(script, ['restic'], { encoding: 'utf8' }).trim();
    await engine.docker('import', '--change', 'ENTRYPOINT ["/entry"]', tar, RESTIC_IMAGE);
    await engine.docker('save', '-o', join(offered.directory, 'restic.tar'), RESTIC_IMAGE);
    // On the address at which instances download their files, so the repository is outside the cluster's VPC.
    const serve = ['rclone', 'serve', 'restic', '--addr', `${account.host}:8000`, '/data'];
    await engine.docker('run', '-d', '--name', 'store', '--network', 'host', RESTIC_IMAGE, ...serve);

    const ssh = offerSsh(account);
    env = { ...account.env, ...ssh.env, SKEP_TEST_LEASE_TIMES: '8' };
    await mkdir(join(workspace.specs, 'stacks'));
    await writeFile(join(workspace.specs, 'stacks/shop.yaml'), JSON.stringify(COMPOSE));
    await writeFile(join(workspace.specs, 'backup.env'), 'RESTIC_PASSWORD=secret\n');
    const spec = {
      stacks: [{ name: 'shop', compose: ['stacks/shop.yaml'] }],
      backups: { to: `rest:http://${account.host}:8000/`, env: 'backup.env', image: RESTIC_IMAGE },
    };
    const after = [...(ssh.overrides.after ?? []), `curl -fsS ${offered.url}/restic.tar | docker load -q`];
    const health = { unhealthyAfter: '30s', startupTimeout: '10m', maxUnhealthy: '50%' };
    await workspace.commit(
      'prod.yaml',
      awsSpec(NAME, account, { ...ssh.overrides, managers: 1, workers: { web: 1 }, after, spec: { ...spec, health } }),
    );
    controller = startSkep(workspace, ['run', '--resync', '5s'], env);
  }, LIMIT_MS);
  afterAll(async () => {
    await controller?.stop();
    const logs = process.env.SKEP_TEST_LOGS;
    if (logs) await writeFile(join(logs, 'aws-backups.log'), controller?.log() ?? '');
    await account?.close();
    await workspace?.remove();
  }, LIMIT_MS);

  it('restore the files of a terminated instance on its replacement', async () => {
    await workspace.until(
      NAME,
      'healthy in its stack',
      ({ status }) => status.stacks?.[0]?.state === 'Healthy',
      LIMIT_MS,
    );
    const [lost = ''] = await instancesIn('web');
    await eventually('the service runs', LIMIT_MS, async () => (await taskOn(lost)) || null);
    await inTask(lost, 'busybox head -c 2000000 /dev/urandom >/data/upload');
    const checksum = await inTask(lost, 'busybox sha256sum /data/upload');
    await skep('backup', NAME, 'shop_files');

    // EC2 refuses to terminate an instance with data, so this one disappears without a request.
    await account.engine.docker('rm', '-f', lost);
    const replacement = await eventually('a replacement serves', LIMIT_MS, async () => {
      const id = (await instancesIn('web')).find((one) => one !== lost);
      const { nodes = [] } = (await workspace.statusOf(NAME))?.status ?? {};
      return nodes.find(({ name, state }) => name === id && state === 'ready')?.name ?? null;
    });
    expect(await taskOn(replacement), 'the service must not start on an empty volume').toBe('');
    const isReported = ({ kind }: { readonly kind: string }) => kind === 'DataNodeLost';
    await workspace.until(
      NAME,
      'reporting the lost data',
      ({ status }) => (status.notices ?? []).some(isReported),
      LIMIT_MS,
    );

    await skep('restore', NAME, '--lost-node', lost, '--yes-i-know', NAME);
    expect(await inTask(replacement, 'busybox sha256sum /data/upload')).toBe(checksum);
  });
});
