import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { StatusFile } from '../../src/model/status/status.ts';
import { importServer } from './databases/servers.ts';
import { IMAGES, NODE_IMAGES, SERVICE_IMAGE, startEngine } from './engine/real-engine.ts';
import { type Hosts, startHosts } from './hosts/hosts.ts';
import { createWorkspace, launcher, startController } from './real-cluster/controller-process.ts';

/** Nothing listens there, so Docker's attempts to resolve these images fail at once and never leave the server. */
const REGISTRY = '127.0.0.1:1';
export const APP_IMAGE = `${REGISTRY}/app:1`;
const POSTGRES_IMAGE = `${REGISTRY}/postgres:17`;
/** Values of variables, which must appear in no output of skep. */
export const PASSWORDS = { right: 'correct-horse-41', wrong: 'battery-staple-97' } as const;
const SERVERS = ['m1', 'w1'];

/** For each failing service: its reason in the status, and the text that must be on the screen. */
export const SIX_FAILURES = {
  shop_password: { reason: 'Crashed', shows: 'password authentication failed for user "postgres"' },
  shop_memory: { reason: 'OutOfMemory', shows: 'out of memory: the kernel killed a task that has a limit of 16 MiB' },
  shop_health: { reason: 'HealthCheckFailed', shows: 'its health check fails' },
  shop_image: { reason: 'ImageUnavailable', shows: `the image ${REGISTRY}/app:missing does not exist` },
  shop_port: { reason: 'PortInUse', shows: 'port 8080 is already in use on w1' },
  shop_constraint: { reason: 'ConstraintUnsatisfied', shows: 'placement constraint node.labels.gpu==true' },
} as const;

/** A compose service that runs a shell script. `dnsrr` works on kernels without IPVS. */
export const scripted = (script: string, deploy: object = {}, more: object = {}) => ({
  image: APP_IMAGE,
  entrypoint: ['sh', '-c', script],
  stop_grace_period: '1s',
  ...more,
  deploy: { endpoint_mode: 'dnsrr', update_config: { monitor: '2s' }, restart_policy: { delay: '15s' }, ...deploy },
});

const IDLE = 'echo started; exec sleep 100000';
const onWorker = { placement: { constraints: ['node.hostname==w1'] } };

/** `web` logs HTML and an escape sequence once, then a numbered line each second. */
export const HEALTHY_SERVICES = {
  web: scripted(
    `printf '<script>alert(1)</script> \\033]0;title\\007\\n'; i=0; while :; do i=$$((i+1)); echo "request $$i"; sleep 1; done`,
    { replicas: 2 },
  ),
  db: {
    image: POSTGRES_IMAGE,
    environment: { POSTGRES_PASSWORD: PASSWORDS.right },
    volumes: ['db:/var/lib/postgresql/data'],
    deploy: { endpoint_mode: 'dnsrr', ...onWorker },
  },
};

export const FAILING_SERVICES = {
  password: scripted(
    'until pg_isready -qh db; do sleep 1; done; echo connecting; exec psql -h db -U postgres -c "select 1"',
    onWorker,
    { image: POSTGRES_IMAGE, environment: { PGPASSWORD: PASSWORDS.wrong } },
  ),
  // The buffer is larger than the limit, and bounded in case the limit is not enforced.
  memory: scripted('echo loading the catalog; exec dd if=/dev/zero of=/dev/null bs=128M count=1', {
    resources: { limits: { memory: '16M' } },
  }),
  health: scripted(
    IDLE,
    {},
    { healthcheck: { test: ['CMD-SHELL', 'echo queue is stuck; exit 1'], interval: '1s', retries: 2 } },
  ),
  image: scripted(IDLE, {}, { image: `${REGISTRY}/app:missing` }),
  port: scripted(IDLE, onWorker, { ports: [{ target: 80, published: 8080, mode: 'host' }] }),
  constraint: scripted(IDLE, { placement: { constraints: ['node.platform.os==linux', 'node.labels.gpu==true'] } }),
};

export type FailingSite = Awaited<ReturnType<typeof startFailingSite>>;

/**
 * The cluster `prod` on two servers (m1, w1) that skep reaches by SSH, with a running controller and a git repository.
 * Its stack `shop` has no services until `deploy` or `deploySixFailures` is called.
 * @param name a name for the engine that no other test uses, of at most 12 characters
 * @param runArgs further arguments of `skep run`, such as `--web`
 */
export async function startFailingSite(name: string, runArgs: readonly string[] = []) {
  const engine = await startEngine(name, ['--images', IMAGES]);
  const workspace = await createWorkspace();
  let started: Hosts | undefined;
  const down = async (): Promise<void> => {
    await workspace.remove();
    await started?.remove();
    await engine.down();
  };
  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'user.name=Ada Lovelace', '-c', 'user.email=ada@example.com', ...args], {
      cwd: workspace.specs,
      encoding: 'utf8',
    }).trim();
  try {
    started = await startHosts(engine, SERVERS, { image: NODE_IMAGES.newest, subnet: 1 });
    await provision(started);
    git('init', '-q');
    mkdirSync(join(workspace.specs, 'stacks'));
    await workspace.commit('prod.yaml', clusterSpec(started, false));
  } catch (error) {
    await down();
    throw error;
  }
  const hosts = started;
  const controller = startController(workspace, engine.dockerHost, { SKEP_RESYNC: '5s' }, runArgs);
  const until = (what: string, check: (status: StatusFile['status']) => boolean, limitMs = 120_000) =>
    workspace.until('prod', what, ({ status }) => check(status), limitMs);

  async function provision({ docker }: Hosts): Promise<void> {
    const archive = join(workspace.specs, '../app.tar');
    await engine.docker('tag', SERVICE_IMAGE, APP_IMAGE);
    await engine.docker('save', '-o', archive, APP_IMAGE);
    for (const server of SERVERS) {
      await engine.docker('cp', archive, `${server}:/image.tar`);
      await docker(server, 'load', '-qi', '/image.tar');
    }
    const importImage = async (tar: string, image: string, changes: readonly string[]): Promise<void> => {
      await engine.docker('cp', tar, 'w1:/image.tar');
      await docker(
        'w1',
        'import',
        ...changes.flatMap((change) => ['--change', change]),
        '/image.tar',
        `${REGISTRY}/${image}`,
      );
    };
    await importServer({ importImage }, 'postgres-17');
  }

  /** Commits these services as the stack `shop`, and returns the commit. */
  async function deploy(services: object, subject = 'Deploy the shop'): Promise<string> {
    // Committed before the controller sees the files, as with `git pull`.
    controller.child.kill('SIGSTOP');
    try {
      await workspace.commit(
        'compose.tmp',
        stringify({ services, volumes: { db: {}, files: {} } }, { aliasDuplicateObjects: false }),
      );
      execFileSync('mv', ['compose.tmp', 'stacks/shop.yaml'], { cwd: workspace.specs });
      await workspace.commit('prod.yaml', clusterSpec(hosts, true));
      git('add', '.');
      git('commit', '-qm', subject);
    } finally {
      controller.child.kill('SIGCONT');
    }
    return git('rev-parse', 'HEAD');
  }

  /** Starts a command. Its output so far is in `output`. */
  function start(...args: readonly string[]) {
    const env = {
      ...process.env,
      SKEP_SPECS: workspace.specs,
      SKEP_STATUS: workspace.status,
      SKEP_STATE: workspace.state,
    };
    const child = spawn(process.execPath, [launcher, ...args], { env: { ...env, COLUMNS: '200' } });
    workspace.host(child);
    const output = { stdout: '', stderr: '' };
    for (const stream of ['stdout', 'stderr'] as const)
      child[stream].setEncoding('utf8').on('data', (text) => {
        output[stream] += text;
      });
    return {
      child,
      output,
      result: once(child, 'close').then(([code]) => ({ code: code as number | null, ...output })),
    };
  }

  return {
    engine,
    hosts,
    workspace,
    controller,
    until,
    deploy,
    start,
    skep: (...args: readonly string[]) => start(...args).result,
    /** Deploys `HEALTHY_SERVICES` and `FAILING_SERVICES`, and waits until the status has all six causes. */
    async deploySixFailures(): Promise<StatusFile> {
      await until('Ready', ({ phase }) => phase === 'Ready');
      await hosts.docker('w1', 'run', '-d', '--name', 'squatter', '-p', '8080:80', APP_IMAGE, 'sleep', '100000');
      await deploy({ ...HEALTHY_SERVICES, ...FAILING_SERVICES }, 'Add six services');
      const isDiagnosed = ({ services = [] }: StatusFile['status']): boolean =>
        Object.entries(SIX_FAILURES).every(([failing, { reason }]) =>
          services.some((service) => service.name === failing && service.cause?.reason === reason),
        );
      return until('diagnosed', isDiagnosed);
    },
    down,
  };
}

function clusterSpec(hosts: Hosts, hasStack: boolean): string {
  const machines = SERVERS.map((name, i) => ({ name, ssh: hosts.addressOf(name), pool: i === 0 ? 'managers' : 'web' }));
  return stringify({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'prod' },
    spec: {
      provider: 'hosts',
      managers: { count: 1 },
      workers: [{ name: 'web', count: 1 }],
      hosts: { ssh: { config: hosts.sshConfig }, machines },
      ...(hasStack && { stacks: [{ name: 'shop', compose: ['stacks/shop.yaml'], timeout: '45s' }] }),
    },
  });
}
