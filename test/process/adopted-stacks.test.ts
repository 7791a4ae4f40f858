import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../src/base/run-program.ts';
import { serviceDifferences } from '../../src/controller/plan/stacks/diff/differences.ts';
import { dialFakeManager } from '../../src/docker/fake-manager.ts';
import { openManagerSocket } from '../../src/docker/manager-socket.ts';
import type { SwarmView } from '../../src/model/swarm/swarm-view.ts';
import { findStacks } from '../../src/operations/adopt/stacks/find-stacks.ts';
import type {
  LiveNetwork,
  LiveSecretOrConfig,
  LiveService,
  LiveSwarm,
} from '../../src/operations/adopt/stacks/live-swarm.ts';
import { readDeclaredStacks } from '../../src/operations/preview/observe-cluster.ts';
import { withTakeovers } from '../../src/operations/preview/takeovers.ts';
import type { Provider } from '../../src/providers/provider.ts';
import type { ApiService } from '../../src/providers/swarm/api.ts';
import { parseService } from '../../src/providers/swarm/service-view.ts';
import { createCliHarness } from '../cli/support/cli-context.ts';
import { aStatus, put } from '../cli/support/status-builder.ts';
import { aRef } from '../support/planner/builders.ts';
import { removeFolder } from '../support/remove-folder.ts';

/** Nearly all that a compose file can say of a service. */
const SHOP = `services:
  web:
    image: shop/web:2
    entrypoint: [/entry, -c]
    command: ["--token=w0rd$$1", --level, info]
    hostname: "{{.Node.Hostname}}"
    user: "1000:1000"
    working_dir: /srv
    environment: {LEVEL: info, DB_PASSWORD: "it's $$HOME \\\\", SWITCH: "yes", TIME: "22:30", EMPTY: "", OPEN: null}
    labels: {org.example.team: shop}
    ports: ["8080:80", "53:53/udp", {target: 9100, published: 9100, mode: host}, "7000"]
    volumes:
      - data:/data
      - shared:/shared:ro
      - /srv/conf:/conf:ro
      - /srv/deep:/deep:rslave
      - /nameless
      - {type: tmpfs, target: /tmp, tmpfs: {size: 67108864}}
      - {type: volume, source: data, target: /copy, volume: {nocopy: true}}
      - {type: volume, source: x, target: /x}
    networks:
      front: {aliases: [shop, www]}
      proxy:
    configs: [{source: conf, target: /etc/shop.conf, uid: "1000", mode: 0440}]
    secrets: [key, {source: other, target: other.pem}]
    healthcheck: {test: [CMD-SHELL, wget -qO- localhost || exit 1], interval: 1m30s, timeout: 1500ms, retries: 3, start_period: 10s}
    init: false
    tty: true
    stdin_open: true
    read_only: true
    stop_signal: SIGQUIT
    stop_grace_period: 1m
    cap_add: [NET_ADMIN]
    cap_drop: [ALL]
    sysctls: {net.core.somaxconn: "1024"}
    ulimits: {nofile: {soft: 1000, hard: 2000}, nproc: 500, core: 0}
    extra_hosts: ["db.example.com:10.0.0.5", "six:::1"]
    dns: [10.0.0.2]
    dns_search: [example.com]
    logging: {driver: json-file, options: {max-size: 10m}}
    deploy:
      replicas: 3
      endpoint_mode: vip
      labels: {skep.data: home, "traefik.http.middlewares.a.basicauth.users": "ada:$$apr1$$x"}
      update_config: {parallelism: 2, delay: 5s, order: start-first, failure_action: rollback, monitor: 30s, max_failure_ratio: 0.2}
      rollback_config: {parallelism: 0}
      restart_policy: {condition: on-failure, delay: 0s, max_attempts: 3, window: 2m}
      placement:
        constraints: [node.role==worker]
        preferences: [{spread: node.labels.zone}]
        max_replicas_per_node: 2
      resources:
        limits: {cpus: "0.505", memory: 512M, pids: 100}
        reservations: {cpus: "0.25", memory: 8000000B, generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]}
  agent: {image: shop/agent, deploy: {mode: global}}
  job: {image: shop/job, healthcheck: {disable: true}, deploy: {mode: replicated-job, replicas: 2}}
networks:
  front: {attachable: true, driver_opts: {encrypted: ""}, ipam: {config: [{subnet: 172.30.9.0/24}]}}
  proxy: {external: true}
volumes:
  data: {driver_opts: {type: nfs, o: "addr=10.0.0.5,rw", device: ":/data"}}
  shared: {external: true, name: all-shops}
  x: {external: true}
configs:
  conf: {external: true, name: shop_conf-0123456789}
secrets:
  key: {external: true, name: shop_key}
  other: {external: true, name: other_v3}
`;

const RUNS_AGAIN = 'the takeover reruns the job shop_job: Docker reruns jobs on every deployment';

/** `docker stack deploy` tells it to a swarm that is not there. Engines add little to that: see `specDifferences`. */
async function deployed(folder: string, name: string): Promise<LiveSwarm> {
  const services: LiveService[] = [];
  const networks = new Map<string, LiveNetwork>();
  const files = { secrets: new Map<string, LiveSecretOrConfig>(), configs: new Map<string, LiveSecretOrConfig>() };
  const dial = dialFakeManager(({ method, kind, name: one, filter, body }) => {
    if (method === 'POST') {
      const made = body as LiveNetwork & LiveService['Spec'];
      if (kind === 'services') services.push({ ID: `id-${made.Name}`, Version: { Index: 1 }, Spec: made });
      else networks.set(made.Name, { ...made, Id: `id-${made.Name}`, Scope: 'swarm' });
      return [201, { ID: `id-${made.Name}`, Id: `id-${made.Name}` }];
    }
    if (kind === 'networks' && one) {
      networks.set(one, { Id: `id-${one}`, Name: one, Scope: 'swarm' });
      return [200, networks.get(one)];
    }
    const found = (filter('name') ?? []).map((of) => ({ ID: `id-${of}`, Version: { Index: 1 }, Spec: { Name: of } }));
    if (kind === 'secrets' || kind === 'configs') for (const file of found) files[kind].set(file.Spec.Name, file);
    return [200, found];
  });
  const socket = await openManagerSocket(dial, AbortSignal.timeout(60_000));
  const args = ['--host', `unix://${socket.path}`, '--config', '/nonexistent', 'stack', 'deploy'];
  const how = { env: {}, limitMs: 60_000 };
  const all = [...args, '--detach=true', '--resolve-image=never', '-c', join(folder, 'shop.yaml'), name];
  const ran = await runProgram('docker', all, how, AbortSignal.timeout(60_000));
  await socket.close();
  expect(ran.code, ran.stderrSummary).toBe(0);
  return {
    services,
    networks: [...networks.values()],
    secrets: [...files.secrets.values()],
    configs: [...files.configs.values()],
  };
}

describe('the compose file generated from a running stack', () => {
  let folder = '';
  let living: LiveSwarm;
  const find = (swarm: LiveSwarm) => findStacks(swarm, aRef(), runProgram, AbortSignal.timeout(60_000));
  const changed = (change: (spec: LiveService['Spec']) => LiveService['Spec'], name = 'shop_web'): LiveSwarm => ({
    ...living,
    services: living.services.map((one) => (one.Spec.Name === name ? { ...one, Spec: change(one.Spec) } : one)),
  });

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'skep-'));
    writeFileSync(join(folder, 'shop.yaml'), SHOP);
    living = await deployed(folder, 'shop');
  });
  afterAll(() => removeFolder(folder));

  it('describes the whole stack idiomatically, and contains no secrets', async () => {
    const { stacks, skipped } = await find(living);
    expect(skipped).toEqual([]);
    expect(stacks).toMatchObject([
      { name: 'shop', isStack: true, services: 3, warnings: [RUNS_AGAIN], takeover: null },
    ]);
    expect(stacks[0]?.compose).toMatchSnapshot();
    expect(stacks[0]?.env).toMatchSnapshot();
  });

  /** `shop`, and a stack `db` whose service has this password. */
  function withPassword(password: string, inShop: object): LiveSwarm {
    const withContainer = ({ TaskTemplate, ...spec }: LiveService['Spec'], fields: object) => ({
      ...spec,
      TaskTemplate: { ...TaskTemplate, ContainerSpec: { ...TaskTemplate.ContainerSpec, ...fields } },
    });
    const swarm = changed((spec) => withContainer(spec, inShop), 'shop_agent');
    const agent = living.services.find(({ Spec }) => Spec.Name === 'shop_agent') as LiveService;
    const Spec = { ...agent.Spec, Name: 'db_main', Labels: { 'com.docker.stack.namespace': 'db' } };
    const db = { ...agent, ID: 'db', Spec: withContainer(Spec, { Env: [`WEBPASSWORD=${password}`] }) };
    return { ...swarm, services: [...swarm.services, db] };
  }

  it("does not contain another stack's password, even in a harmless-looking field", async () => {
    const { stacks } = await find(withPassword('sunflower', { Env: ['REPLICAS=http://pihole|sunflower'] }));
    const shop = stacks.find(({ name }) => name === 'shop');
    expect(shop?.compose).not.toContain('sunflower');
    expect(shop?.env).toContain("REPLICAS='http://pihole|sunflower'");
  });

  it('is not written when a path contains a password', async () => {
    const { stacks, skipped } = await find(withPassword('hG7kq0x9', { Dir: '/srv/hG7kq0x9' }));
    expect(stacks.map(({ name }) => name)).not.toContain('shop');
    expect(skipped).toContain(
      'shop: the password in WEBPASSWORD is also part of a name or path, and would be exposed in git',
    );
  });

  it('is written with a warning when the password is a plain word that is also a name', async () => {
    const { stacks } = await find(withPassword('agent', {}));
    expect(stacks.find(({ name }) => name === 'shop')?.warnings).toContainEqual(expect.stringContaining('WEBPASSWORD'));
  });

  it("omits the labels and constraints that skep added, and preserves the user's own", async () => {
    const notes = { 'skep.deployed': 'a1', 'skep.fields': '{}', 'skep.home': 'w1', 'skep.drain.from': 'n1' };
    const kept = changed(({ Labels, TaskTemplate, ...spec }) => ({
      ...spec,
      Labels: { ...Labels, ...notes },
      TaskTemplate: {
        ...TaskTemplate,
        Placement: {
          ...TaskTemplate.Placement,
          Constraints: ['node.role==worker', 'node.hostname==w1', 'node.id!=n1'],
        },
      },
    }));
    const [before, after] = await Promise.all([find(living), find(kept)]);
    expect(after).toEqual(before);
  });

  it('declares zero replicas for a swarm-cronjob job, which leaves a task behind', async () => {
    const labels = { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '0 3 * * *' };
    const job = changed((spec) => ({
      ...spec,
      Labels: { ...spec.Labels, ...labels },
      Mode: { Replicated: { Replicas: 1 } },
    }));
    const { stacks, skipped } = await find(job);
    expect(skipped).toEqual([]);
    expect(stacks[0]?.compose).toMatch(/replicas: 0\n {6}labels:\n(.*\n){2} {8}swarm.cronjob.enable/);
  });

  it('is not written when the compose format cannot express a setting', async () => {
    const odd = changed(({ TaskTemplate, ...spec }) => ({
      ...spec,
      TaskTemplate: { ...TaskTemplate, ContainerSpec: { ...TaskTemplate.ContainerSpec, Groups: ['video'] } as never },
    }));
    expect(await find(odd)).toEqual({
      stacks: [],
      skipped: ['shop: a compose file cannot express TaskTemplate.ContainerSpec.Groups of shop_web'],
    });
  });

  it('is not written for an invalid stack name, or without a docker client', async () => {
    const [web] = living.services;
    const long = { ...web, Spec: { ...web?.Spec, Name: 'a'.repeat(41), Labels: {} } } as LiveService;
    const { skipped } = await find({ ...living, services: [long] });
    expect(skipped).toEqual([
      `${'a'.repeat(41)}: invalid stack name: expected 1–40 letters, digits, - and _, beginning and ending with a letter or digit`,
    ]);
    const none = () =>
      Promise.reject(Object.assign(new Error('spawn docker ENOENT'), { code: 'ENOENT', path: 'docker' }));
    await expect(findStacks(living, aRef(), none, AbortSignal.timeout(60_000))).rejects.toThrow('install docker-cli');
  });

  it('is written with a warning about tasks that restart because Docker sorts variables', async () => {
    const other = changed(({ TaskTemplate, ...spec }) => ({
      ...spec,
      TaskTemplate: { ...TaskTemplate, ContainerSpec: { ...TaskTemplate.ContainerSpec, Env: ['B=1', 'A=1'] } },
    }));
    const { stacks } = await find(other);
    expect(stacks[0]?.warnings).toEqual([
      'the takeover restarts the tasks of shop_web: TaskTemplate.ContainerSpec.Env is equivalent but written differently',
      RUNS_AGAIN,
    ]);
  });

  it('omits the image digest and platforms that were resolved from a registry', async () => {
    const told = changed(({ TaskTemplate, ...spec }) => ({
      ...spec,
      TaskTemplate: {
        ...TaskTemplate,
        ContainerSpec: { ...TaskTemplate.ContainerSpec, Image: `shop/web:2@sha256:${'0'.repeat(64)}` },
        Placement: { ...TaskTemplate.Placement, Platforms: [{ Architecture: 'amd64', OS: 'linux' }] } as never,
      },
    }));
    const [before, after] = await Promise.all([find(living), find(told)]);
    expect(after).toEqual(before);
  });

  it('uses the image name from the original file when Docker has shortened it', async () => {
    const short = changed(({ Labels, TaskTemplate, ...spec }) => ({
      ...spec,
      Labels: { ...Labels, 'com.docker.stack.image': 'docker.io/library/web' },
      TaskTemplate: {
        ...TaskTemplate,
        ContainerSpec: { ...TaskTemplate.ContainerSpec, Image: `web:latest@sha256:${'0'.repeat(64)}` },
      },
    }));
    const { stacks, skipped } = await find(short);
    expect(skipped).toEqual([]);
    expect(stacks[0]?.compose).toContain('image: docker.io/library/web\n');
  });

  it('includes an image digest that was set manually on the running service', async () => {
    const image = `shop/web:3@sha256:${'0'.repeat(64)}`;
    const other = changed(({ TaskTemplate, ...spec }) => ({
      ...spec,
      TaskTemplate: { ...TaskTemplate, ContainerSpec: { ...TaskTemplate.ContainerSpec, Image: image } },
    }));
    const { stacks, skipped } = await find(other);
    expect(skipped).toEqual([]);
    expect(stacks[0]?.compose).toContain(`image: ${image}`);
  });
});

describe('skep adopt --stacks', () => {
  /** A cluster that skep keeps, in which `shop` runs and so does a service that no stack has. */
  async function kept() {
    const folder = mkdtempSync(join(tmpdir(), 'skep-'));
    onTestFinished(() => removeFolder(folder));
    writeFileSync(join(folder, 'shop.yaml'), 'services: {web: {image: web, environment: {PASSWORD: word}}}');
    const swarm = await deployed(folder, 'shop');
    const [web] = swarm.services;
    const alone = { ID: 'alone', Version: { Index: 1 }, Spec: { ...web?.Spec, Name: 'alone', Labels: {} } };
    const all = { ...swarm, services: [...swarm.services, alone] };
    const provider = {
      dial: dialFakeManager(({ kind }) => [200, all[kind as keyof LiveSwarm] ?? {}]),
      close: async () => {},
    } as unknown as Provider;
    const harness = await createCliHarness({ provider: async () => provider, env: process.env });
    await put(harness.dir, 'status/demo.json', aStatus('demo'));
    const document = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: demo}
spec:
  provider: local # ours
  managers: {count: 1}
`;
    await put(harness.dir, 'clusters/demo.yaml', document);
    const read = (path: string) => readFileSync(join(harness.dir, 'clusters', path), 'utf8');
    return { harness, document, read, at: (path: string) => join(harness.dir, 'clusters', path) };
  }
  const ADOPT = ['adopt', 'demo', '--stacks'];

  it('writes the stacks of a managed cluster, and writes nothing without confirmation', async () => {
    const { harness, document, read, at } = await kept();
    expect(await harness.run(...ADOPT)).toBe(1);
    expect(await harness.run(...ADOPT, '--show')).toBe(0);
    expect([read('demo.yaml'), existsSync(at('stacks'))]).toEqual([document, false]);
    expect(harness.stdout.text()).toMatch(/PASSWORD: \$\{PASSWORD:\?\}/);
    expect(harness.stdout.text()).not.toContain('word\n');
    const inbox = join(harness.dir, '.skep/intents');
    expect(existsSync(inbox)).toBe(false);
    expect(await harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(0);
    expect(readdirSync(inbox).map((name) => JSON.parse(readFileSync(join(inbox, name), 'utf8')).intent)).toMatchObject([
      { kind: 'confirm-change', reason: 'take over shop', takeovers: [expect.any(String)] },
    ]);
    expect(read('demo.yaml')).toBe(
      `${document}  stacks:\n    - name: shop\n      compose:\n        - stacks/shop/compose.yaml\n      env: stacks/shop/secrets.env\n`,
    );
    expect([read('stacks/shop/secrets.env'), statSync(at('stacks/shop/secrets.env')).mode & 0o777]).toEqual([
      'PASSWORD=word\n',
      0o600,
    ]);
    expect(read('stacks/.gitignore')).toBe('secrets.env\n');
    expect(read('stacks/alone/compose.yaml')).toContain('To have skep manage it, remove the service');
    expect(await harness.run('validate', 'clusters')).toBe(0);
    expect(await harness.run(...ADOPT)).toBe(0);
    expect(harness.stdout.text()).toContain('Nothing runs in demo that is missing from its spec.');
  });

  it('never overwrites a file, and resumes after an interruption', async () => {
    const { harness, read, at } = await kept();
    mkdirSync(at('stacks/shop'), { recursive: true });
    writeFileSync(at('stacks/shop/compose.yaml'), 'mine');
    writeFileSync(at('stacks/.gitignore'), '*.bak');
    expect(await harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(0);
    expect([read('stacks/shop/compose.yaml'), read('stacks/.gitignore')]).toEqual(['mine', '*.bak\nsecrets.env\n']);
    expect(read('demo.yaml')).toContain('stacks/demo/shop/compose.yaml');
    writeFileSync(at('demo.yaml'), read('demo.yaml').replace(/ {2}stacks:[\s\S]*/, ''));
    expect(await harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(0);
    expect(read('demo.yaml')).toContain('stacks/demo/shop/compose.yaml');
  });
});

it('the plan for a takeover reports which services restart and why, without showing values', async () => {
  const { dir, context } = await createCliHarness({ env: process.env });
  const file = (word: string, more: object = {}) => ({
    services: {
      same: { image: 'web', environment: { KEY: 'hunter1' }, deploy: { labels: { word } } },
      other: { image: 'web', environment: { KEY: word }, command: ['serve', word] },
      vault: { image: 'web', ...more },
    },
  });
  await put(dir, 'shop.yaml', file('hunter1'));
  const swarm = await deployed(dir, 'shop');
  await put(dir, 'key.txt', 'hunter3');
  await put(dir, 'shop.yaml', { ...file('hunter2', { secrets: ['key'] }), secrets: { key: { file: './key.txt' } } });
  const ref = {
    ...aRef({ spec: { stacks: [{ name: 'shop', compose: ['shop.yaml'] }] } }),
    path: join(dir, 'demo.yaml'),
  };
  const dial = dialFakeManager(({ kind }) => [200, swarm[kind as keyof LiveSwarm] ?? {}]);
  const stacks = await withTakeovers(
    await readDeclaredStacks(ref, {}, dir, context),
    ['shop'],
    ref,
    { dial },
    dir,
    context,
  );
  const services = swarm.services.map((service) => parseService(service as ApiService));
  expect(serviceDifferences(stacks, { services } as unknown as SwarmView)).toMatchObject([
    { subject: 'service shop_other', change: 'taken over and restarted: changes in command, environment' },
    { subject: 'service shop_same', change: 'taken over without a restart' },
    { subject: 'service shop_vault', change: 'taken over and restarted: new names for secret key' },
  ]);
});
