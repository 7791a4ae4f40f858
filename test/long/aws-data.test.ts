import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { readControllerState } from '../../src/install/aws/controller-state.ts';
import { outputsOf } from '../../src/install/aws/launcher.ts';
import type { ControllerOutputs } from '../../src/model/aws-controller.ts';
import { SKEP } from '../../src/model/commands.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { mockInstanceConnect } from '../support/aws/instance-connect.ts';
import { openLaunchAccount } from '../support/aws/launched.ts';
import { startOutsideServices } from '../support/aws/outside-services.ts';
import { createPolicyJudge } from '../support/aws/recorded-calls.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { runAdvice } from '../support/run-advice.ts';

const LIMIT_MS = 300_000;
/** The README's cluster. On a busy machine, use `--managers 1 --size 1`. */
const NODES = process.env.SKEP_TEST_AWS_NODES ?? '--managers 3 --size 2';
const ROLES = ['worker', 'manager'] as const;
type Role = (typeof ROLES)[number];

const database = (role: Role): string => `  ${role}db:
    image: postgres:17
    environment: {POSTGRES_PASSWORD: secret}
    volumes: [${role}data:/var/lib/postgresql/data]
    deploy: {placement: {constraints: [node.role==${role}]}}
`;
const PROJECT = `services:
  web:
    image: ${SERVICE_IMAGE}
    command: [serve, '80', hello]
    ports: [{target: 80, published: 80, mode: host}]
    deploy: {mode: global}
${ROLES.map(database).join('')}volumes: {workerdata: {}, managerdata: {}}
`;
const PSQL = ['psql', '-h', '127.0.0.1', '-U', 'postgres', '-Atc'];

/** The README's three commands on the emulator with real instances, and what AWS does to a database in the year between them. */
describe('PostgreSQL on a cluster that skep create launched on AWS', { timeout: 3 * LIMIT_MS }, () => {
  let aws: Awaited<ReturnType<typeof openLaunchAccount>>;
  let outside: Awaited<ReturnType<typeof startOutsideServices>>;
  let outputs: ControllerOutputs;
  let controller = '';
  const hosts = { worker: '', manager: '' };
  const acknowledged: Record<Role, number[]> = { worker: [], manager: [] };
  let nextId = 0;

  const status = async () => (await readControllerState(aws.account.table('skep'), 'prod', Date.now)).status?.status;
  const until = <T>(what: string, check: (status: ClusterStatus) => T) =>
    eventually(what, LIMIT_MS, async () => {
      await sleep(1_000);
      const current = await status();
      return (current && check(current)) || null;
    });

  /** Sends a request to the emulator, as the AWS console would. */
  async function request(service: string, input: Readonly<Record<string, string>>): Promise<string> {
    const authorization = `AWS4-HMAC-SHA256 Credential=${process.env.AWS_ACCESS_KEY_ID}/20260101/eu-west-3/${service}/aws4_request, Signature=x`;
    const body = new URLSearchParams(input);
    return (await fetch(aws.url, { method: 'POST', headers: { authorization }, body })).text();
  }
  const taskOn = (node: string, role: Role) => aws.engine.inNode(node, 'ps', '-q', '--filter', `name=shop_${role}db`);
  const sql = async (role: Role, text: string): Promise<string> =>
    aws.engine.inNode(hosts[role], 'exec', '-e', 'PGPASSWORD=secret', await taskOn(hosts[role], role), ...PSQL, text);
  const missingIn = (role: Role, rows: string) =>
    acknowledged[role].filter((id) => !rows.split('\n').includes(String(id)));

  /** Inserts rows during `action`, which starts after a few of them. */
  async function whileWriting(role: Role, action: () => Promise<void>): Promise<void> {
    let isDone = false;
    const client = (async () => {
      for (; !isDone; await sleep(1_000)) {
        const id = nextId++;
        await sql(role, `INSERT INTO orders VALUES (${id})`).then(
          () => acknowledged[role].push(id),
          () => {},
        );
      }
    })();
    await untilWritten(role)
      .then(action)
      .finally(() => (isDone = true));
    await client;
  }
  async function untilWritten(role: Role): Promise<void> {
    const before = acknowledged[role].length;
    await expect.poll(() => acknowledged[role].length, { timeout: LIMIT_MS }).toBeGreaterThan(before + 1);
  }

  beforeAll(async () => {
    aws = await openLaunchAccount('aws-data');
    outside = await startOutsideServices(aws);
    // A stack's first deployment needs the tunnel of the AWS CLI.
    Object.assign(process.env, mockInstanceConnect(aws.directory).env);
  }, 2 * LIMIT_MS);
  afterEach(async ({ task }) => {
    const journal = ['journalctl', '--identifier', 'skep', '--output', 'cat', '--no-pager'];
    const log = await aws.engine.docker('exec', controller, ...journal).catch(String);
    const details = task.result?.state === 'fail' ? `${JSON.stringify(await status().catch(String))}\n${log}\n` : '';
    aws.log(`${new Date().toISOString()} ${task.result?.state}: ${task.name}\n${details}`);
  });
  afterAll(async () => {
    outside?.close();
    await aws?.close();
  }, LIMIT_MS);

  it('is deployed from a Compose project, and its logs are rotated', async () => {
    await aws.run(`skep create prod --provider aws ${NODES} --sync --archive ${aws.archive} --yes-i-know prod`);
    outputs = outputsOf(await aws.account.stack('skep-prod-Controller')) as ControllerOutputs;
    controller = (await aws.account.groups(['skep-prod-Controller']))[0]?.instances[0] ?? '';
    await mkdir(join(aws.cwd, 'shop'));
    await writeFile(join(aws.cwd, 'shop/compose.yaml'), PROJECT);
    await aws.run('skep deploy prod ./shop --open 80 --yes');

    for (const role of ROLES) {
      for (const { name } of (await status())?.nodes ?? []) if (await taskOn(name, role)) hosts[role] = name;
      await eventually('the database answers', LIMIT_MS, () => sql(role, 'CREATE TABLE orders (id int)'));
    }
    const task = await taskOn(hosts.worker, 'worker');
    expect(await aws.engine.inNode(hosts.worker, 'inspect', '-f', '{{.HostConfig.LogConfig}}', task)).toContain(
      'max-size',
    );
  });

  it.each(ROLES)('loses no write when the instance of a %s is stopped', async (role) => {
    const before = (await status())?.nodes.map(({ name, role }) => [name, role]);
    await whileWriting(role, async () => {
      expect(await request('ec2', { Action: 'StopInstances', 'InstanceId.1': hosts[role] })).toContain('stopping');
      await untilWritten(role);
    });
    expect(missingIn(role, await sql(role, 'SELECT id FROM orders'))).toEqual([]);
    const groups = () => request('autoscaling', { Action: 'DescribeAutoScalingGroups' });
    await expect.poll(groups, { timeout: LIMIT_MS, interval: 1_000 }).not.toContain('>Unhealthy<');
    const after = await until('it is Ready', (current) => (current.phase === 'Ready' ? current : null));
    expect(after.nodes.map(({ name, role }) => [name, role])).toEqual(before);
    expect(await aws.run('skep events prod')).toMatch(new RegExp(`start ${hosts[role]}.*Standby`, 's'));
  });

  it.each(ROLES)('cannot be terminated in EC2 on a %s', async (role) => {
    await whileWriting(role, async () => {
      expect(await request('ec2', { Action: 'TerminateInstances', 'InstanceId.1': hosts[role] })).toContain(
        'OperationNotPermitted',
      );
      await untilWritten(role);
    });
    expect(missingIn(role, await sql(role, 'SELECT id FROM orders'))).toEqual([]);
  });

  it('is reported if its node needs a reboot, or will be retired', async () => {
    const NotBefore = new Date(Date.now() + 86_400_000).toISOString();
    await request('ec2', { Action: 'ModifyInstanceEventStartTime', InstanceId: hosts.worker, NotBefore });
    await aws.engine.docker('exec', hosts.worker, 'touch', '/run/reboot-required');
    // A new controller process checks every node at once.
    await aws.engine.docker('exec', controller, 'systemctl', 'restart', 'skep-controller');
    for (const expected of ['RebootNeeded', 'InstanceEvent'])
      await until(expected, ({ notices = [] }) =>
        notices.some(({ kind, what }) => kind === expected && what.includes(hosts.worker)),
      );
  });

  it('waits for its kept disk after Auto Scaling has terminated its instance', async () => {
    const [InstanceId, volume] = [hosts.worker, hosts.worker.replace('i-', 'vol-')];
    await whileWriting('worker', async () => {
      await request('autoscaling', {
        Action: 'TerminateInstanceInAutoScalingGroup',
        InstanceId,
        ShouldDecrementDesiredCapacity: 'false',
      });
      const hold = await until('it is held', ({ holds }) => holds.find(({ reason }) => reason === 'LocalDataHeld'));
      expect(hold.release).toContain('down until you copy the data');
      // The hook would time out.
      const hook = { AutoScalingGroupName: 'skep-prod-Pool-default', LifecycleHookName: 'skep-terminate', InstanceId };
      await request('autoscaling', { Action: 'CompleteLifecycleAction', ...hook, LifecycleActionResult: 'CONTINUE' });
      await until('the disk is listed', ({ notices = [] }) =>
        notices.some(({ kind, what }) => kind === 'DiskKept' && what.includes(volume)),
      );
    });
    const because = await until(
      'the database waits',
      ({ stacks }) => stacks?.find(({ because }) => because.includes(volume))?.because,
    );
    expect(because.slice(0, because.indexOf(volume))).not.toMatch(/restore|empty volume/);
    aws.log(await aws.run('skep status prod').catch(String));
  });

  it('serves those writes again after the steps in the manual', async () => {
    const [lost, { docker, dockerHost }] = [hosts.worker, aws.engine];
    const node = await until('it has a new worker', ({ nodes, phase }) =>
      phase === 'Ready' ? nodes.find(({ role, name }) => role === 'worker' && name !== lost)?.name : null,
    );
    // In place of attach-volume and mount, which the emulator lacks.
    await docker('create', '--name', 'disk', '-v', `${lost.replace('i-', 'vol-')}:/disk:ro`, SERVICE_IMAGE);
    await docker('exec', node, 'mkdir', '-p', '/mnt/var/lib/docker');
    const client = `docker -H ${dockerHost}`;
    await aws.run(
      `${client} cp disk:/disk/volumes - | ${client} exec -i ${node} tar -xpf - --numeric-owner -C /mnt/var/lib/docker`,
    );
    await docker('rm', 'disk');

    const manual = await readFile(new URL('../../docs/guides/aws.md', import.meta.url), 'utf8');
    const [copy = ''] = /^cp -a \/mnt.*/m.exec(manual) ?? [];
    await docker('exec', node, 'sh', '-ec', copy.replaceAll('shop_data', 'shop_workerdata'));
    await writeFile(join(aws.cwd, 'shop/compose.yaml'), PROJECT.replace('node.role==worker', `node.hostname==${node}`));
    const deployed = await aws.type('skep deploy prod ./shop --yes');
    const change = (await status())?.stacks?.[0]?.change;
    expect(deployed.text).toContain('confirm only if you have copied the data');
    await runAdvice(deployed.text, SKEP.confirm('prod', change), aws.run);
    hosts.worker = node;
    const rows = await eventually('the database answers', LIMIT_MS, () => sql('worker', 'SELECT id FROM orders'));
    expect(missingIn('worker', rows)).toEqual([]);
    aws.log(`Acknowledged writes: ${acknowledged.worker.length} and ${acknowledged.manager.length}\n`);
  });

  it('loses the kept disk only with its confirmation', async () => {
    const { cure = '', change } = (await status())?.notices?.find(({ kind }) => kind === 'DiskKept') ?? {};
    await runAdvice(cure, SKEP.confirm('prod', change), aws.run);
    await until('the disk is not listed', ({ notices = [] }) => notices.every(({ kind }) => kind !== 'DiskKept'));
    const disks = await aws.account.protectedDisks('prod');
    expect(disks.map(({ machine }) => machine).sort()).toEqual([hosts.manager, hosts.worker].sort());
  });

  it('leaves nothing that is billed after skep rm', async () => {
    await aws.run('skep rm prod --yes-i-know prod --delete-account-stack');
    expect([await aws.account.stacks(), await aws.engine.labelled('skep.region')]).toEqual([new Map(), []]);
    expect(await request('ec2', { Action: 'DescribeVolumes' })).not.toContain('vol-');
    expect(await aws.engine.docker('volume', 'ls', '-q')).not.toContain('vol-');
  });

  it("needed only the permissions in the controller's stack", async () => {
    const isAllowed = createPolicyJudge(outputs);
    const calls = aws.calls.all().filter(({ from }) => from === controller);
    expect(calls.map(({ action }) => action)).toEqual(
      expect.arrayContaining(['ec2:StartInstances', 'ec2:DeleteVolume']),
    );
    const denied: string[] = [];
    for (const call of calls) if (!(await isAllowed('controller', call))) denied.push(JSON.stringify(call));
    expect(denied).toEqual([]);
  });
});
