import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Account, openAccount } from '../support/aws/account.ts';
import { groupOf } from '../support/aws/asked.ts';
import { awsSpec } from '../support/aws/document.ts';
import { offerSsh } from '../support/aws/ssh.ts';
import { BUSY } from '../support/real-cluster/busy.ts';
import {
  type ControllerProcess,
  createWorkspace,
  launcher,
  startProgram,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';

const NAME = 'prod';
const LIMIT_MS = 420_000;

/** A controller with its state in the table, and commands in a directory that has nothing but the spec. */
describe('a cluster on AWS, operated from another computer', { timeout: BUSY * LIMIT_MS }, () => {
  let account: Account;
  let server: Workspace;
  let laptop: Workspace;
  let controller: ControllerProcess;
  let env: Readonly<Record<string, string>>;
  const start = (at: Workspace, args: readonly string[]) =>
    startProgram(launcher, at, args, { ...env, SKEP_SPECS: at.specs }, ['status']);
  async function skep(...args: string[]) {
    const command = start(laptop, args);
    return { code: await command.ended, output: command.log() };
  }
  const instancesIn = async (pool: string) =>
    (await groupOf(account, NAME, pool)).Instances.map(({ InstanceId }) => InstanceId);

  beforeAll(async () => {
    [account, server, laptop] = await Promise.all([openAccount('aws-recovery'), createWorkspace(), createWorkspace()]);
    const ssh = offerSsh(account);
    // The table responds more slowly than a file, for which the tests' lease times are chosen.
    env = { ...account.env, ...ssh.env, SKEP_STATE: 'dynamodb://skep', SKEP_OWNER: 'ops', SKEP_TEST_LEASE_TIMES: '8' };
    const health = { unhealthyAfter: '1m', startupTimeout: '10m' };
    const spec = awsSpec(NAME, account, { ...ssh.overrides, managers: 1, workers: { web: 1 }, spec: { health } });
    await Promise.all([server, laptop].map((each) => each.commit('prod.yaml', spec)));
    controller = start(server, ['run', '--resync', '5s']);
    await server.untilPhase(NAME, 'Ready', LIMIT_MS);
  }, BUSY * LIMIT_MS);
  afterAll(async () => {
    await controller?.stop();
    const logs = process.env.SKEP_TEST_LOGS;
    if (logs) await writeFile(join(logs, 'aws-recovery.log'), controller?.log() ?? '');
    await account?.close();
    await Promise.all([server, laptop].map((each) => each?.remove()));
  }, LIMIT_MS);

  it('reports an instance in Standby, and launches nothing for it', async () => {
    const [worker = ''] = await instancesIn('web');
    const group = ['--auto-scaling-group-name', `skep-${NAME}-Pool-web`, '--instance-ids', worker];
    await account.aws('autoscaling', 'enter-standby', ...group, '--should-decrement-desired-capacity');
    await server.until(
      NAME,
      'reporting it',
      ({ status }) => status.notices?.some(({ kind }) => kind === 'InstanceInStandby') ?? false,
    );
    expect((await skep('status', NAME)).output).toContain(`${worker} is in Standby`);
    expect((await skep('wait', NAME, '--timeout', '1m')).code).toBe(0);
    expect(await instancesIn('web')).toEqual([worker]);
    await account.aws('autoscaling', 'exit-standby', ...group);
  });

  it('refuses a swarm backup before the prompt', async () => {
    await writeFile(join(laptop.specs, '../key'), 'a'.repeat(64), { mode: 0o600 });
    const { code, output } = await skep('backup', NAME, '--key-file', join(laptop.specs, '../key'));
    expect([code, output]).toEqual([1, expect.stringContaining('swarm backups are not supported on AWS')]);
  });

  it("runs the self-test's probes on a manager and a worker", async () => {
    const { output } = await skep('doctor', NAME, '-o', 'json');
    const findings: { assumption?: { id: string; outcome: string } }[] = JSON.parse(output).findings;
    const outcomes = (id: string) =>
      findings.flatMap(({ assumption }) => (assumption?.id === id ? assumption.outcome : []));
    expect(outcomes('group-metadata'), output).toEqual(['passed', 'passed']);
    expect(outcomes('termination-hook')).toEqual(['passed']);
    expect(output).toContain("writing another node's report was allowed, but by");
  });

  it('fails skep doctor as soon as the manager is dead, and starts over', async () => {
    const [manager = ''] = await instancesIn('managers');
    await account.aws('ec2', 'terminate-instances', '--instance-ids', manager);
    const doctor = await skep('doctor', NAME);
    expect([doctor.code, doctor.output]).toEqual([1, expect.stringContaining('no manager is reporting')]);
    await server.until(
      NAME,
      'holding',
      ({ status }) => status.holds.some(({ release }) => release.includes('--start-over')),
      LIMIT_MS,
    );
    const recover = await skep('recover', NAME, '--start-over', '--yes-i-know', NAME);
    expect(recover.code, recover.output).toBe(0);
    await server.untilPhase(NAME, 'Ready', LIMIT_MS);
    expect(await instancesIn('managers')).not.toContain(manager);
  });
});
