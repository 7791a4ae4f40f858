import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import { SUSPENDED } from '../../src/providers/aws/autoscaling/processes.ts';
import { type Account, IMAGES, openAccount } from '../support/aws/account.ts';
import { groupOf, groupsOf, instancesOf, rowsOf, stacksOf, textsOf } from '../support/aws/asked.ts';
import { type AwsSpecOptions, awsSpec } from '../support/aws/document.ts';
import { offerSsh, type SshWay } from '../support/aws/ssh.ts';
import { eventually, membersOf, runningTasks } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { createSwarmApi, type SwarmApi } from '../support/engine/swarm-api.ts';
import { BUSY } from '../support/real-cluster/busy.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { countLeast } from '../support/real-cluster/count-least.ts';

const NAME = 'prod';
const LIMIT_MS = 420_000;
/** Less than the time of the hook itself, 300 s: who goes by then was let go. */
const LET_GO_MS = 240_000;
/**
 * `npm run test:long -- core` has three managers and two workers, replaces them all, and tries what CI leaves to suites on stand-ins: boots that fail, bare
 * images, changes behind skep's back. It also keeps a compose stack deployed, for which skep comes to the managers by ssh.
 */
const LONG = process.env.SKEP_TEST_LONG === '1';
const MANAGERS = LONG ? 3 : 1;
const WORKERS = LONG ? 2 : 1;
const NODES = MANAGERS + WORKERS;
const LARGE = LONG ? { type: 't3.large' } : { workerType: 't3.large' };
const STACK = { name: 'shop', compose: ['stacks/shop/compose.yaml'] };

/** From a document to one swarm of real nodes and back to nothing, by the built program, over AWS as this machine has it. */
describe('a cluster on AWS', { timeout: BUSY * LIMIT_MS }, () => {
  let account: Account;
  let workspace: Workspace;
  let skep: ControllerProcess;
  let api: SwarmApi;
  let failedBoot: ReturnType<typeof untilSaid> | undefined;
  let swarm = '';
  let ssh: SshWay | undefined;
  /** Machines that were nodes of it. */
  const nodes = new Set<string>();

  const commit = (overrides: Partial<AwsSpecOptions> = {}): Promise<void> => {
    const stack = ssh ? { ...ssh.overrides, spec: { stacks: [STACK] } } : {};
    const all = { managers: MANAGERS, workers: { web: WORKERS }, ...stack, ...overrides } as const;
    return workspace.commit('prod.yaml', awsSpec(NAME, account, all));
  };
  /** Ready, and so since that time. */
  const untilReady = (count: number, since = ''): Promise<StatusFile> =>
    workspace.until(
      NAME,
      `whole with ${count} nodes`,
      ({ status }) => {
        const ready = status.conditions.find((c) => c.type === 'Ready');
        const isSince = since === '' || Date.parse(ready?.lastTransitionTime ?? '') >= Date.parse(since);
        return status.phase === 'Ready' && status.nodes.length === count && isSince;
      },
      LIMIT_MS,
    );
  const now = (): string => new Date().toISOString();
  const ids = (pool: string): Promise<readonly string[]> => idsOf(NAME, pool);
  const idsOf = async (cluster: string, pool: string): Promise<readonly string[]> =>
    (await groupOf(account, cluster, pool)).Instances.filter((each) => each.LifecycleState === 'InService')
      .map(({ InstanceId }) => InstanceId)
      .sort();
  const inNode = (...args: string[]) => account.engine.inNode(...(args as [string]));
  const manager = async (): Promise<string> => {
    for (const id of await ids('managers')) {
      if ((await inNode(id, 'info', '-f', '{{.Swarm.ControlAvailable}}').catch(() => '')) === 'true') return id;
    }
    throw new Error('no manager answers');
  };
  /** Has Auto Scaling terminate an instance, which the hook of its group holds, and waits until it was let go. */
  const takeAway = async (id: string): Promise<void> => {
    const asked = ['--instance-id', id, '--no-should-decrement-desired-capacity'];
    await account.aws('autoscaling', 'terminate-instance-in-auto-scaling-group', ...asked);
    const isThere = async () => (await instancesOf(account, NAME)).some(({ InstanceId }) => InstanceId === id);
    await eventually('it is let go', LET_GO_MS, async () => !(await isThere()));
  };
  /** What the controller began to do to a machine, in order. */
  const stepsTo = (id: string): readonly string[] =>
    [...skep.log().matchAll(/"code":"SKP302".*?"what":"([^"]*)"/g)]
      .flatMap(([, what = '']) => (what.includes(id) ? [what] : []))
      .map((what) => what.split(` ${id}`)[0] ?? '');
  /** The status that says how the boot of `broken` failed, and how long after its script had ended, ms. */
  const untilSaid = async () => {
    const isSaid = ({ status }: StatusFile): boolean => /its boot failed/.test(status.nodes[0]?.message ?? '');
    const { status } = await workspace.until('broken', 'said to have failed', isSaid, LIMIT_MS);
    const saidAt = Date.now();
    const log = [status.nodes[0]?.name ?? '', 'stat', '-c', '%Y', '/var/log/skep-boot.log'];
    return { status, afterMs: saidAt - 1_000 * Number(await account.engine.docker('exec', ...log)) };
  };
  const writeStack = async (version: string): Promise<void> => {
    const web = {
      image: SERVICE_IMAGE,
      command: ['sleep', '100000'],
      environment: { VERSION: version },
      deploy: { replicas: 2, update_config: { monitor: '1s', order: 'start-first' } },
    };
    await mkdir(join(workspace.specs, 'stacks/shop'), { recursive: true });
    await writeFile(join(workspace.specs, 'stacks/shop/compose.yaml'), JSON.stringify({ services: { web } }));
  };
  /** Writes the file of the stack, and waits until its services are as it says. */
  const deployed = async (version: string): Promise<void> => {
    await writeStack(version);
    await eventually(`version ${version} is deployed`, LIMIT_MS, async () =>
      (await inNode(await manager(), 'service', 'inspect', 'shop_web').catch(() => '')).includes(`VERSION=${version}`),
    );
    await stackIsHealthy();
  };
  const stackIsHealthy = (): Promise<StatusFile> =>
    workspace.until(NAME, 'healthy in its stack', ({ status }) => status.stacks?.[0]?.state === 'Healthy', LIMIT_MS);
  /** Docker's members, EC2's instances and the groups are the same machines, and nothing else is there. */
  const expectConverged = async (counts: Readonly<Record<string, number>>): Promise<void> => {
    const groups = await groupsOf(account, NAME);
    const desired = groups.map((g) => [g.AutoScalingGroupName.replace(/.*-Pool-/, ''), g.DesiredCapacity]);
    expect(Object.fromEntries(desired)).toEqual(counts);
    const grouped = groups.flatMap(({ Instances }) => Instances).filter((i) => i.LifecycleState === 'InService');
    const machines = grouped.map(({ InstanceId }) => InstanceId).sort();
    expect(machines).toHaveLength(Object.values(counts).reduce((sum, count) => sum + count, 0));
    const members = await membersOf(account.engine, await manager());
    expect(members.map(({ hostname }) => hostname)).toEqual(machines);
    expect(members.filter(({ status, availability }) => status !== 'ready' || availability !== 'active')).toEqual([]);
    expect(members.filter((m) => m.manager !== '')).toHaveLength(counts.managers ?? 0);
    expect((await instancesOf(account, NAME)).map(({ InstanceId }) => InstanceId).sort()).toEqual(machines);
    for (const machine of machines) nodes.add(machine);
  };

  beforeAll(async () => {
    [account, workspace] = await Promise.all([openAccount('aws'), createWorkspace()]);
    api = createSwarmApi(account.engine, NAME, { label: ['skep.group'], name: ['^/i-[0-9a-f]+$'] });
    const times = ['--deletion-grace', '1s', '--max-deletions', '10', '--resync', '5s'];
    const bare = { image: { id: IMAGES.bare }, templateVersion: 2 };
    const engine = { version: '20.10.24' };
    const wrong = { agent: { ...account.agent, sha256: '0'.repeat(64) } };
    if (LONG) {
      await workspace.commit('bare.yaml', awsSpec('bare', account, { managers: 1, aws: bare, spec: { engine } }));
      await workspace.commit('broken.yaml', awsSpec('broken', account, { managers: 1, aws: wrong }));
      ssh = offerSsh(account);
      await writeStack('1');
    }
    skep = startSkep(workspace, ['run', ...times, '--log-level', 'debug'], { ...account.env, ...ssh?.env });
    if (LONG) failedBoot = untilSaid();
    failedBoot?.catch(() => {}); // told where it is awaited
  });
  afterAll(async () => {
    await skep?.stop();
    const at = process.env.SKEP_TEST_LOGS;
    if (at) await writeFile(join(at, 'aws.log'), `${skep?.log()}\n---\n${account?.said()}`);
    api?.close();
    await account?.close();
    await workspace?.remove();
  });

  it('is created with stacks, groups that only skep changes, and managers and workers in one swarm', async () => {
    await commit();
    await untilReady(NODES);
    await expectConverged({ managers: MANAGERS, web: WORKERS });
    const names = ['Base', 'Pool-managers', 'Pool-web'].map((each) => `skep-${NAME}-${each} CREATE_COMPLETE`);
    expect((await stacksOf(account, NAME)).map((each) => each.replace('UPDATE', 'CREATE'))).toEqual(names);
    for (const { SuspendedProcesses } of await groupsOf(account, NAME)) {
      expect(SuspendedProcesses.map(({ ProcessName }) => ProcessName).sort()).toEqual([...SUSPENDED].sort());
    }
    swarm = await inNode(await manager(), 'info', '-f', '{{.Swarm.Cluster.ID}}');
  });

  it.runIf(LONG)('keeps a Compose stack deployed, over SSH to a manager', async () => {
    await deployed('1');
    await deployed('2');
  });

  it.runIf(LONG)('reports the failed boot step and its last output within a minute', async () => {
    const { status, afterMs } = await (failedBoot ?? untilSaid());
    const [node] = status.nodes;
    expect(node?.message).toBe('its boot failed at "agent": sha256sum: WARNING: 1 computed checksum did NOT match');
    expect(node?.state).toBe('booting');
    expect(status.because).toContain('its boot failed at "agent"');
    expect(afterMs).toBeLessThan(60_000);
    await workspace.uncommit('broken.yaml');
    await workspace.untilPhase('broken', 'Deleted', LIMIT_MS);
  });

  it.runIf(LONG)('installs the declared engine on a bare image from a Docker repository, and pins it', async () => {
    await workspace.until('bare', 'whole', ({ status }) => status.phase === 'Ready', LIMIT_MS);
    const [machine = ''] = await idsOf('bare', 'managers');
    expect(await inNode(machine, 'version', '-f', '{{.Server.Version}}')).toMatch(/^20\.10\.24/);
    const run = (...args: string[]) => account.engine.docker('exec', machine, ...args);
    expect(await run('systemctl', 'show', 'docker', '--property=Environment')).toContain(
      'GRPC_ENFORCE_ALPN_ENABLED=false',
    );
    expect(await run('apt-mark', 'showhold')).toBe('containerd.io\ndocker-ce\ndocker-ce-cli');
    expect(await run('cat', '/etc/apt/sources.list.d/docker.list')).toContain(
      'https://download.docker.com/linux/debian',
    );
    await workspace.uncommit('bare.yaml');
    await workspace.untilPhase('bare', 'Deleted', LIMIT_MS);
  });

  it.runIf(LONG)('scales up by a worker and by a pool, and scales down', async () => {
    await commit({ workers: { web: 3, batch: 1 } });
    await untilReady(NODES + 2);
    await expectConverged({ managers: 3, web: 3, batch: 1 });
    await commit();
    await untilReady(NODES);
    await eventually('both are gone', LIMIT_MS, () =>
      expectConverged({ managers: MANAGERS, web: WORKERS }).then(() => true),
    );
  });

  it.runIf(LONG)('is repaired after manual changes to parameters, sizes and processes', async () => {
    const before = [await ids('managers'), await ids('web')];
    const stack = `skep-${NAME}-Pool-web`;
    const group = ['--auto-scaling-group-name', stack];
    const keys = await account.aws<{ Stacks: { Parameters: { ParameterKey: string }[] }[] }>(
      ...(['cloudformation', 'describe-stacks', '--stack-name', stack] as const),
    );
    const parameters = (keys.Stacks[0]?.Parameters ?? []).map(({ ParameterKey: key }) =>
      key === 'MaxSize' ? `ParameterKey=${key},ParameterValue=7` : `ParameterKey=${key},UsePreviousValue=true`,
    );
    const update = ['cloudformation', 'update-stack', '--use-previous-template', '--stack-name', stack];
    await account.aws(...update, '--parameters', ...parameters, '--capabilities', 'CAPABILITY_IAM');
    await account.aws('autoscaling', 'resume-processes', ...group, '--scaling-processes', 'AZRebalance');
    await account.aws('autoscaling', 'set-desired-capacity', ...group, '--desired-capacity', '1');
    await eventually('it is as declared again', 60_000, async () => {
      const web = await groupOf(account, NAME, 'web');
      return web.MaxSize === 2000 && web.DesiredCapacity === 2 && web.SuspendedProcesses.length === SUSPENDED.length;
    });
    expect(skep.log()).toContain('parameter MaxSize is 7, declared 2000');
    await account.aws('autoscaling', 'set-desired-capacity', ...group, '--desired-capacity', '3');
    await eventually('what was made is gone', LIMIT_MS, () =>
      expectConverged({ managers: MANAGERS, web: WORKERS }).then(() => true),
    );
    await untilReady(NODES);
    expect(await ids('managers')).toEqual(before[0]);
  });

  it.runIf(LONG).each(['web', 'managers'])('replaces a terminated instance of the pool %s', async (pool) => {
    const since = now();
    const [victim = ''] = await ids(pool);
    await account.aws('ec2', 'terminate-instances', '--instance-ids', victim);
    await eventually('it is missed', LIMIT_MS, async () => !(await ids(pool)).includes(victim));
    await untilReady(NODES, since);
    await eventually('no trace of it', 60_000, () =>
      expectConverged({ managers: MANAGERS, web: WORKERS }).then(() => true),
    );
  });

  it.runIf(LONG)(
    'drains a worker that Auto Scaling terminates once its replacement is ready, and its agent completes the hook',
    async () => {
      const [id = ''] = await ids('web');
      await takeAway(id);
      await untilReady(NODES);
      expect(stepsTo(id)).toContain('drain');
      expect(await ids('web')).toHaveLength(2);
    },
  );

  it.runIf(LONG)('completes the hook of such a worker itself if the agent and the engine are dead', async () => {
    const [id = ''] = await ids('web');
    await account.engine.docker('exec', id, 'systemctl', 'stop', 'skep-agent', 'docker.socket', 'docker');
    await takeAway(id);
    await untilReady(NODES);
    await eventually('no trace of it', 60_000, () =>
      expectConverged({ managers: MANAGERS, web: WORKERS }).then(() => true),
    );
  });

  it('is rolled to another instance type node by node, while a service keeps running', async () => {
    const how = ['--constraint', 'node.labels.skep.pool==web', '--update-order', 'start-first', '--replicas', '2'];
    const more = ['--label', 'skep.drain=surge', '--no-resolve-image', '--detach'];
    const create = ['service', 'create', '--name', 'app', ...how, ...more, SERVICE_IMAGE, 'sleep', '100000'];
    await inNode(await manager(), ...create);
    const running = async (): Promise<number> => (await runningTasks(account.engine, await manager(), 'app')).length;
    await eventually('it runs', 60_000, async () => (await running()) === 2);
    const before = new Set([...(LONG ? await ids('managers') : []), ...(await ids('web'))]);
    const least = countLeast(api, 'app');
    const since = now();
    await commit(LARGE);
    await untilReady(NODES, since);
    await eventually('the old are gone', 60_000, () =>
      expectConverged({ managers: MANAGERS, web: WORKERS }).then(() => true),
    );
    expect(await least.stop()).toBe(2);
    const after = await instancesOf(account, NAME);
    expect(after.filter(({ InstanceId }) => before.has(InstanceId))).toEqual([]);
    const large = after.filter(({ InstanceType }) => InstanceType === 't3.large');
    expect(large).toHaveLength(LONG ? NODES : WORKERS);
    expect(await inNode(await manager(), 'info', '-f', '{{.Swarm.Cluster.ID}}')).toBe(swarm);
    expect(await running()).toBe(2);
    if (LONG) {
      await stackIsHealthy();
      await deployed('3');
    }
  });

  describe('with data on a worker', () => {
    const FILE = 'volumes/orders/_data/order';
    let id = '';

    it('protects the instance, and starts it again after a stop', async () => {
      [id = ''] = await ids('web');
      const how = ['--constraint', `node.hostname==${id}`, '--mount', 'src=orders,dst=/data', '--detach'];
      const create = ['service', 'create', '--name', 'db', ...how, '--no-resolve-image', SERVICE_IMAGE];
      await inNode(await manager(), ...create, 'sleep', '100000');
      const onNode = (script: string) => account.engine.docker('exec', id, 'sh', '-c', script);
      await eventually('it has data', LIMIT_MS, () => onNode(`echo paid | tee /var/lib/docker/${FILE}`));
      await eventually('it is protected', LIMIT_MS, async () =>
        stepsTo(id).includes('enable termination protection for'),
      );
      await expect(account.aws('ec2', 'terminate-instances', '--instance-ids', id)).rejects.toThrow(
        'OperationNotPermitted',
      );

      const since = now();
      await account.aws('ec2', 'stop-instances', '--instance-ids', id);
      await eventually('it is started', LIMIT_MS, async () => stepsTo(id).includes('start'));
      await untilReady(NODES, since);
      await expectConverged({ managers: MANAGERS, web: WORKERS });
      expect(await onNode(`cat /var/lib/docker/${FILE}`)).toBe('paid');
    });

    it('keeps the disk after Auto Scaling has terminated the instance, until an operator confirms', async () => {
      const instance = ['--instance-id', id];
      const terminate = ['terminate-instance-in-auto-scaling-group', '--no-should-decrement-desired-capacity'];
      await account.aws('autoscaling', ...terminate, ...instance);
      await workspace.until(NAME, 'held', ({ status }) => status.holds.length > 0, LIMIT_MS);
      // The hook would time out.
      const hook = ['--auto-scaling-group-name', `skep-${NAME}-Pool-web`, '--lifecycle-hook-name', 'skep-terminate'];
      const result = ['--lifecycle-action-result', 'CONTINUE'];
      await account.aws('autoscaling', 'complete-lifecycle-action', ...hook, ...instance, ...result);
      const noticeOf = ({ status }: StatusFile) => status.notices?.find(({ kind }) => kind === 'DiskKept');
      const notice = noticeOf(await workspace.until(NAME, 'listing the disk', (file) => !!noticeOf(file), LIMIT_MS));
      const volume = id.replace('i-', 'vol-');
      expect(notice?.what).toContain(volume);
      const read = ['run', '--rm', '--entrypoint', 'cat', '-v', `${volume}:/disk:ro`, 'instance:bare', `/disk/${FILE}`];
      expect(await account.engine.docker(...read)).toBe('paid');

      await inNode(await manager(), 'service', 'rm', 'db');
      expect(await startSkep(workspace, ['confirm', NAME, '--change', notice?.change ?? ''], account.env).ended).toBe(
        0,
      );
      await workspace.until(NAME, 'without the disk', (file) => !noticeOf(file), LIMIT_MS);
      expect(await account.engine.docker('volume', 'ls', '-q')).not.toContain(volume);
      await untilReady(NODES);
      await expectConverged({ managers: MANAGERS, web: WORKERS });
    });
  });

  it('has no manager join token in its table', async () => {
    const [worker, own] = await Promise.all(
      ['worker', 'manager'].map(async (role) => inNode(await manager(), 'swarm', 'join-token', '-q', role)),
    );
    const texts = await textsOf(account);
    expect(texts.filter((text) => text.includes(own ?? ''))).toEqual([]);
    expect(texts.filter((text) => text.includes(worker ?? ''))).not.toEqual([]);
  });

  it('is deleted with its spec, and leaves nothing behind', async () => {
    await workspace.uncommit('prod.yaml');
    await workspace.untilPhase(NAME, 'Deleted', LIMIT_MS);
    expect(await stacksOf(account, NAME)).toEqual([]);
    expect(await groupsOf(account, NAME)).toEqual([]);
    expect(await instancesOf(account, NAME)).toEqual([]);
    const rows = (await rowsOf(account)).filter((key) => key.includes(`/${NAME}`) || key === `record ${NAME}`);
    // One that was made behind our back may have reported before it went, or that its boot was broken off. Nobody asked it
    // anything, so what it wrote goes by itself.
    const isStray = (key: string): boolean => / (report|boot)$/.test(key) && ![...nodes].some((id) => key.includes(id));
    expect(rows.filter((key) => !isStray(key))).toEqual([]);
    await eventually('no node runs', 30_000, async () => (await account.engine.docker('ps', '-q')) === '');
  });
});
