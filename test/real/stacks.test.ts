import { cp, mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { StatusFile } from '../../src/model/status/status.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { createSwarmApi } from '../support/engine/swarm-api.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { countLeast } from '../support/real-cluster/count-least.ts';
import { type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';

type Stack = NonNullable<StatusFile['status']['stacks']>[number];

/** `npm run test:long -- stacks`. CI has what Docker does with a stack; what skep makes of that is also tested in virtual time. */
const LONG = process.env.SKEP_TEST_LONG === '1';

/** Compose stacks on real engines, as the docker client deploys them. */
describe('a stack', () => {
  let c: RealCluster;
  const overrides = (stacks: readonly object[], spec: object = {}) => ({
    managers: 1 as const,
    workers: { web: 2 },
    spec: { stacks, ...spec },
  });
  const shop = { name: 'shop', compose: ['stacks/shop/compose.yaml'] };
  /** Below the specs directory, in one rename. */
  async function write(path: string, content: string | object): Promise<void> {
    const to = join(c.workspace.specs, path);
    await mkdir(dirname(to), { recursive: true });
    await writeFile(`${to}.new`, typeof content === 'string' ? content : JSON.stringify(content));
    await rename(`${to}.new`, to);
  }
  const service = (more: object = {}) => ({ image: SERVICE_IMAGE, command: ['sleep', '100000'], ...more });
  const quick = { update_config: { monitor: '1s', order: 'start-first' } };
  const until = async (state: Stack['state'], check: (stack: Stack) => boolean = () => true): Promise<Stack> => {
    const find = (file: StatusFile) =>
      file.status.stacks?.find((one) => one.name === 'shop' && one.state === state && check(one));
    return find(await c.until(`shop ${state}`, (file) => find(file) !== undefined, 60_000)) as Stack;
  };
  const services = async (): Promise<readonly string[]> =>
    (await c.swarm('service', 'ls', '--format', '{{.Name}} {{.Replicas}}')).split('\n').filter(Boolean).sort();

  /** Starts a new version of the file and waits until it is deployed and healthy. */
  async function deployed(compose: object): Promise<Stack> {
    const before = (await c.workspace.statusOf('st'))?.status.stacks?.[0]?.hash ?? '';
    await write('stacks/shop/compose.yaml', compose);
    return until('Healthy', ({ hash }) => hash !== before);
  }
  const inspect = (name: string, format: string): Promise<string> => c.swarm('service', 'inspect', '-f', format, name);
  const tasks = async (): Promise<readonly string[]> =>
    (await c.swarm('service', 'ps', '-q', 'shop_web')).split('\n').sort();
  const names = async (kind: string): Promise<readonly string[]> =>
    (await c.swarm(kind, 'ls', '--format', '{{.Name}}')).split('\n').filter((name) => name.startsWith('shop_'));

  beforeAll(async () => {
    c = await startRealCluster('st', 5, overrides([]));
  });
  afterAll(() => c?.down());

  it('that is unmanaged is exported to files, with which skep adopts it without restarts', async () => {
    const skep = (...args: string[]) => startSkep(c.workspace, args, { DOCKER_HOST: c.engine.dockerHost });
    const web = service({
      environment: { DB_PASSWORD: "w0rd$'", LEVEL: 'info' },
      ports: ['8080:8080', { target: 8081, published: 8081, mode: 'host' }],
      volumes: ['uploads:/data', '/etc/hostname:/name:ro', { type: 'tmpfs', target: '/scratch' }],
      networks: { default: { aliases: ['www'] } },
      healthcheck: { test: ['CMD', 'true'], interval: '5s' },
      stop_grace_period: '1s',
      deploy: {
        ...quick,
        resources: { limits: { cpus: '0.5', memory: '64M' } },
        restart_policy: { condition: 'any', delay: '1s' },
        placement: { constraints: ['node.role==worker'] },
      },
    });
    const file = join(c.workspace.specs, '..', 'by-hand.json');
    await writeFile(file, JSON.stringify({ services: { web }, volumes: { uploads: {} } }).replaceAll('$', '$$$$'));
    const deploy = skep('docker', 'st', '--', 'stack', 'deploy', '--detach=true', '-c', file, 'shop');
    expect(await deploy.ended, deploy.log()).toBe(0);
    await eventually('it runs', 60_000, async () => (await services()).join() === 'shop_web 1/1');
    const seen = async () => [
      await tasks(),
      await inspect('shop_web', '{{json .Spec.TaskTemplate}}{{json .Endpoint}}'),
    ];
    const before = await seen();
    const adopt = skep('adopt', 'st', '--stacks', '--yes-i-know', 'st');
    expect(await adopt.ended, adopt.log()).toBe(0);
    expect(await readFile(join(c.workspace.specs, 'stacks/shop/compose.yaml'), 'utf8')).not.toContain('w0rd');
    // No `skep confirm`: the yes given to adopt covers a takeover that restarts nothing.
    await until('Healthy');
    expect(await inspect('shop_web', '{{index .Spec.Labels "skep.deployed"}}')).toMatch(/^\w+$/);
    expect(await seen()).toEqual(before);
  });

  it('is deployed from its files, and reported when it is healthy', async () => {
    await write('stacks/shop/compose.yaml', {
      services: { web: service({ deploy: { replicas: 2, ...quick } }), api: service({ deploy: quick }) },
    });
    await c.commit(overrides([shop]));
    const { because, running } = await until('Healthy', (stack) => stack.running !== 1);
    expect({ because, running }).toEqual({ because: '3 of 3 tasks running', running: 3 });
    // Docker counts the task of before until it has stopped.
    await eventually('two tasks', 20_000, async () => (await services()).join() === 'shop_api 1/1,shop_web 2/2');
  });

  it('gets a new config when its file changes, and has obsolete objects pruned once it is healthy', async () => {
    const file = { services: { web: service({ configs: ['greeting'], deploy: quick }) } };
    const configs = { greeting: { file: './greeting.txt' } };
    const seen: string[] = [];
    for (const text of ['1', '2', '3', '4', '5', '6', '7']) {
      await write('stacks/shop/greeting.txt', text);
      const { hash } = await deployed({ ...file, configs, 'x-text': text });
      await eventually('it is saved', 20_000, async () =>
        (await c.swarm('config', 'ls')).includes(`skep-shop-${hash}`),
      );
      await eventually('the new config', 10_000, async () =>
        (await names('config')).some((name) => !seen.includes(name)),
      );
      seen.push(...(await names('config')).filter((name) => !seen.includes(name)));
    }
    // The stack can still be rolled back to the second.
    await eventually('the first is gone', 20_000, async () => !(await names('config')).includes(seen[0] ?? ''));
    expect([...(await names('config'))].sort()).toEqual(seen.slice(1).sort());
    await eventually('one task', 20_000, async () => (await services()).join() === 'shop_web 1/1');
  });

  it('is corrected after a manual update that Docker cannot finish', async () => {
    for (const options of [
      ['--entrypoint', '/nothing'],
      ['--constraint-add', 'node.labels.nothing==here'],
    ]) {
      await c.swarm('service', 'update', '--detach', ...options, 'shop_web');
      await eventually(
        'it is reverted',
        60_000,
        async () => !(await inspect('shop_web', '{{json .Spec}}')).includes('nothing'),
      );
      await until('Healthy');
    }
  });

  it('keeps a service on the node with its volume through an update and a rollback, and reports when it leaves', async () => {
    // With start-first, Docker prefers a node that has no task of the service yet.
    const deploy = {
      update_config: { ...quick.update_config, failure_action: 'rollback' },
      rollback_config: quick.update_config,
    };
    const file = (more: object) => ({
      services: { db: service({ volumes: ['rows:/data'], stop_grace_period: '0s', deploy, ...more }) },
      volumes: { rows: {} },
    });
    const history = async () => (await c.swarm('service', 'ps', '--format', '{{.Node}}', 'shop_db')).split('\n');
    const unpinned = () =>
      eventually(
        'the pin is removed',
        30_000,
        async () => !/skep.pin|node.id/.test(await inspect('shop_db', '{{json .Spec}}')),
      );
    async function confirmHold(): Promise<Stack> {
      const held = await until('Held');
      const args = ['confirm', 'st', '--change', held.change ?? ''];
      const confirm = startSkep(c.workspace, args, { DOCKER_HOST: c.engine.dockerHost });
      expect(await confirm.ended, confirm.log()).toBe(0);
      await until('Healthy');
      return held;
    }
    // The first new volume brings one question about the volume that the first case has left.
    await write('stacks/shop/compose.yaml', file({}));
    expect((await confirmHold()).because).toContain('shop_uploads');
    const [home = ''] = await history();
    await deployed(file({ environment: { V: '2' } }));
    await unpinned();
    expect(await history(), 'one update, and no restart to unpin').toEqual([home, home]);
    await write('stacks/shop/compose.yaml', file({ entrypoint: ['/nothing'] }));
    await until('RolledBack');
    await unpinned();
    expect(new Set(await history())).toEqual(new Set([home]));

    await deployed(file({ environment: { V: '2' } }));
    await c.swarm('service', 'update', '--detach', '--force', 'shop_db');
    const isLeft = ({ status }: StatusFile) => status.notices?.find(({ kind }) => kind === 'VolumeLeft');
    const notice = isLeft(await c.until('the move is reported', (now) => isLeft(now) !== undefined));
    expect(notice?.what).toMatch(new RegExp(`^shop_db runs on \\S+, but its earlier volume shop_rows is on ${home}$`));
    const constraints = /node\.hostname==\S+/.exec(notice?.cure ?? '')?.slice(0, 1);
    await write('stacks/shop/compose.yaml', file({ deploy: { ...deploy, placement: { constraints } } }));
    await confirmHold();
    await c.until('it is back', (now) => isLeft(now) === undefined);
    const running = ['service', 'ps', '--filter', 'desired-state=running', '--format', '{{.Node}}', 'shop_db'];
    expect(await c.swarm(...running)).toBe(home);
  });

  it('transfers a port from a removed service to a new one', async () => {
    const on = { ports: ['8080:8080'], deploy: quick };
    await deployed({ services: { old: service(on) } });
    await deployed({ services: { fresh: service(on) } });
    await eventually('the old one is gone', 20_000, async () => (await services()).join() === 'shop_fresh 1/1');
  });

  it.runIf(LONG)(
    'is not redeployed by the next controller after a crash between the deployment and its recording',
    async () => {
      await c.controller.stop();
      // The first write accompanies the image check, and the second one the deployment.
      c.restart({ SKEP_TEST_FAILPOINTS: 'write-record:before@3' });
      await write('stacks/shop/compose.yaml', {
        services: { web: service({ environment: { V: '2' }, deploy: quick }) },
      });
      expect(await c.controller.ended).toBe('SIGKILL');
      await eventually('it runs', 30_000, async () => (await services()).includes('shop_web 1/1'));
      const before = [
        await tasks(),
        await inspect('shop_web', '{{.Spec.Labels}}'),
        await inspect('shop_web', '{{.Version.Index}}'),
      ];
      c.restart();
      await until('Healthy', ({ declared }) => declared === 1);
      const after = [
        await tasks(),
        await inspect('shop_web', '{{.Spec.Labels}}'),
        await inspect('shop_web', '{{.Version.Index}}'),
      ];
      expect(after).toEqual(before);
    },
  );

  it.runIf(LONG)(
    'reports settings that behave differently in a swarm, and those that Docker cannot update',
    async () => {
      const file = (version: number, attachable: boolean) => ({
        services: {
          web: service({
            ...{
              privileged: true,
              ulimits: { core: 0 },
              ports: ['127.0.0.1:8081:8081'],
              environment: { PATH: '', HOME: null },
            },
            ...{ secrets: ['key'], networks: ['back'], deploy: quick },
          }),
        },
        secrets: {
          key: { name: `shop_key_v${version}`, file: './key.txt' },
          shared: { name: 'shop_for_others', file: './key.txt' },
        },
        networks: {
          back: { name: `shop_back${version}`, attachable, ipam: { config: [{ subnet: `10.77.${version}.0/24` }] } },
        },
      });
      await write('stacks/shop/key.txt', 'one');
      const { notices } = await deployed(file(1, false));
      expect(notices).toEqual([
        'Swarm ignores these options: privileged of web',
        'web publishes port 8081 on all addresses of the nodes, not only on 127.0.0.1: Swarm cannot bind a port to one address. To keep it private, remove the port',
        'no registry returned a digest for the image of shop_web: nodes may run different versions',
      ]);
      expect(JSON.parse(await inspect('shop_web', '{{json .Spec.TaskTemplate.ContainerSpec}}'))).toMatchObject({
        Env: ['HOME', 'PATH='],
        Ulimits: [{ Name: 'core' }],
      });
      await write('stacks/shop/key.txt', 'two');
      await until('Failed', ({ because }) => because.includes('secret shop_key_v1 changed'));
      await write('stacks/shop/key.txt', 'one');
      await until('Healthy');
      await write('stacks/shop/compose.yaml', file(1, true));
      await until('Failed', ({ because }) => because.includes('network shop_back1 is not attachable'));
      await deployed(file(2, true));
      expect([...(await names('secret'))].sort()).toEqual(['shop_for_others', 'shop_key_v1', 'shop_key_v2']);
    },
  );

  it('that fails is rolled back, reported immediately, and not retried automatically', async () => {
    const how = (entrypoint: readonly string[]) =>
      service({
        ...(entrypoint.length > 0 && { entrypoint }),
        deploy: { update_config: { monitor: '3s', failure_action: 'rollback' } },
      });
    await deployed({ services: { web: how([]) } });
    await write('stacks/shop/compose.yaml', { services: { web: how(['/nothing']) } });
    const { because } = await until('RolledBack');
    expect(because).toMatch(
      /^shop_web was rolled back: .*"\/nothing".*; correct the stack's files, or retry the deployment unchanged with skep retry st --stack shop$/,
    );
    await eventually('the event', 10_000, async () => c.controller.log().includes('rolled back an update of shop_web'));
    const state = await inspect('shop_web', '{{.UpdateStatus.StartedAt}}');
    await new Promise((resolve) => setTimeout(resolve, 3_000));
    expect(await inspect('shop_web', '{{.UpdateStatus.StartedAt}}')).toBe(state);
    // Docker forgets a rollback when a service is updated, for whatever reason.
    await c.swarm('service', 'scale', '--detach', 'shop_web=2');
    await new Promise((resolve) => setTimeout(resolve, 6_000));
    expect(await inspect('shop_web', '{{json .Spec}}')).not.toContain('/nothing');
    expect((await until('RolledBack')).because).toContain('shop_web was rolled back');
  });

  it('is healthy once a migration has succeeded, and skep retry restarts tasks that Docker gave up on', async () => {
    const folder = '/srv/comes-later';
    const once = { restart_policy: { condition: 'on-failure', max_attempts: 1, delay: '0s' } };
    const web = { volumes: [`${folder}:/later:ro`], deploy: { ...quick, ...once } };
    const shell = { image: SERVICE_IMAGE, command: ['true'], deploy: { restart_policy: { condition: 'none' } } };
    await write('stacks/shop/compose.yaml', { services: { migrate: shell } });
    await until('Healthy', ({ declared }) => declared === 0);
    await write('stacks/shop/compose.yaml', { services: { migrate: shell, web: service(web) } });
    const { change = '' } = await until('Failed', ({ because }) => because.includes(`the node has no ${folder}`));
    const confirm = ['confirm', 'st', '--change', change];
    expect(await startSkep(c.workspace, confirm, { DOCKER_HOST: c.engine.dockerHost }).ended).toBe(0);
    await until('Deploying', ({ because }) => because.includes('Docker does not restart them'));
    for (const node of await c.nodes()) await c.engine.docker('exec', node, 'mkdir', '-p', folder);
    expect(await startSkep(c.workspace, ['retry', 'st'], { DOCKER_HOST: c.engine.dockerHost }).ended).toBe(0);
    await until('Healthy', ({ running }) => running === 1);
    expect(await c.swarm('service', 'ps', '-q', 'shop_migrate'), 'it ran once').not.toContain('\n');
  });

  it('keeps running a service whose mode Docker refuses to change, until the service gets a new name', async () => {
    await deployed({ services: { web: service({ deploy: quick }) } });
    const global = service({ deploy: { ...quick, mode: 'global' } });
    await write('stacks/shop/compose.yaml', { services: { web: global } });
    expect((await until('Failed')).because).toContain('Docker cannot change the mode of shop_web: rename the service');
    await eventually('it still runs', 20_000, async () => (await services()).join() === 'shop_web 1/1');
    await deployed({ services: { agent: global } });
    await eventually('only the new service', 20_000, async () =>
      /^shop_agent (\d)\/\1$/.test((await services()).join()),
    );
  });

  it('runs a job on schedule, and reports its result', async () => {
    const labels = {
      'swarm.cronjob.enable': 'true',
      'swarm.cronjob.schedule': '*/5 * * * * *',
      'swarm.cronjob.skip-running': 'true',
    };
    const deploy = { replicas: 0, labels, restart_policy: { condition: 'none' } };
    const job = { image: SERVICE_IMAGE, command: ['sh', '-c', 'echo the report'], deploy };
    await deployed({ services: { job } });
    await c.until('its first run is over', ({ status }) => status.jobs?.[0]?.state === 'Done', 20_000);
    expect(await c.swarm('service', 'logs', '--raw', 'shop_job')).toContain('the report');
  });

  it('is removed with its services when the spec no longer lists it', async () => {
    await c.commit(overrides([]));
    await eventually('nothing is left', 60_000, async () => (await services()).length === 0);
    await c.until('no stack', ({ status }) => status.stacks === undefined);
    // Docker keeps a network on a node until the last task there has ended.
    await eventually('its network', 30_000, async () => (await names('network')).length === 0);
    expect(await names('config')).toEqual([]);
  });

  describe.runIf(LONG)('in the long suite', () => {
    it('reports a paused update, and continues with a new version', async () => {
      const how = (entrypoint?: readonly string[]) =>
        service({ ...(entrypoint && { entrypoint }), deploy: { update_config: { monitor: '3s' } } });
      await write('stacks/shop/compose.yaml', { services: { web: how(), api: how() } });
      await c.commit(overrides([shop]));
      await until('Healthy');
      await write('stacks/shop/compose.yaml', { services: { web: how(['/nothing']), api: how() } });
      expect((await until('Failed')).because).toMatch(
        /^the update of shop_web stopped: .*; correct the stack's files, or retry the deployment unchanged with skep retry/,
      );
      await deployed({ services: { web: how(), api: how() } });
    });

    it('keeps its tasks when a node is drained during the deployment', async () => {
      const web = (version: string) =>
        service({
          environment: { version },
          deploy: { replicas: 3, ...quick, labels: { 'skep.drain': 'surge' }, placement: { max_replicas_per_node: 3 } },
        });
      await deployed({ services: { web: web('1') } });
      // Earlier cases leave volumes on the workers, which would hold the removal.
      for (const node of await c.nodes()) await c.swarm('node', 'update', '--label-add', 'skep.data=discard', node);
      const api = createSwarmApi(c.engine, c.name);
      const least = countLeast(api, 'shop_web');
      const before = (await c.workspace.statusOf('st'))?.status.stacks?.[0]?.hash;
      await write('stacks/shop/compose.yaml', { services: { web: web('2') } });
      await c.commit({ ...overrides([shop]), workers: { web: 1 } });
      await until('Healthy', ({ hash }) => hash !== before);
      await c.untilReady(2);
      await until('Healthy');
      expect(await least.stop()).toBe(3);
      api.close();
      expect(await inspect('shop_web', '{{json .Spec}}')).not.toContain('node.id!=');
    });

    it('works as in the example', async () => {
      const examples = fileURLToPath(new URL('../../manifests/examples/stacks', import.meta.url));
      await cp(examples, join(c.workspace.specs, 'stacks'), { recursive: true });
      const file = await readFile(`${examples}/shop/compose.yaml`, 'utf8');
      await write('stacks/shop/compose.yaml', file.replace(/^ *healthcheck: .*\n/m, ''));
      // The engine has no other image than the tests' own.
      const asleep = {
        image: SERVICE_IMAGE,
        entrypoint: ['/entry'],
        command: ['sleep', '100000'],
      };
      await write('stacks/asleep.yaml', { services: { traefik: asleep } });
      await write('stacks/asleep-too.yaml', { services: { web: asleep, db: asleep } });
      const { stacks } = parse(await readFile(`${examples}.yaml`, 'utf8')).spec as { stacks: { compose: string[] }[] };
      const [proxy, market] = stacks;
      await c.commit(
        overrides([
          { ...proxy, compose: [...(proxy?.compose ?? []), 'stacks/asleep.yaml'] },
          { ...market, compose: [...(market?.compose ?? []), 'stacks/asleep-too.yaml'] },
        ]),
      );
      await eventually(
        'all run',
        90_000,
        async () => (await services()).join() === 'proxy_traefik 1/1,shop_db 1/1,shop_web 2/2',
      );
      await until('Healthy');
    });
  });

  it.runIf(LONG)('is deployed once when one commit adds many stacks, and no drift is reported', async () => {
    const names = Array.from({ length: 30 }, (_, i) => `many${i + 1}`);
    await write('stacks/many.yaml', { services: { app: service({ deploy: quick }) } });
    await c.commit(overrides(names.map((name) => ({ name, compose: ['stacks/many.yaml'], drift: 'Report' }))));
    const stacks = await c.until(
      'all are healthy or changed by hand',
      (file) =>
        names.every((name) =>
          file.status.stacks?.some((one) => one.name === name && ['Healthy', 'Drifted'].includes(one.state)),
        ),
      240_000,
    );
    expect(stacks.status.stacks?.filter(({ name, state }) => names.includes(name) && state !== 'Healthy')).toEqual([]);
    const before = await c.swarm(
      'service',
      'inspect',
      '-f',
      '{{json .PreviousSpec}}',
      ...names.map((name) => `${name}_app`),
    );
    expect(new Set(before.split('\n')), 'no service was updated').toEqual(new Set(['null']));
  });
});
