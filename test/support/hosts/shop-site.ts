import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { stringify } from 'yaml';
import { importServer, type Server } from '../databases/servers.ts';
import { NODE_IMAGES, type RealEngine, startEngine } from '../engine/real-engine.ts';
import {
  type ControllerProcess,
  createWorkspace,
  launcher,
  startController,
  startProgram,
  type Workspace,
} from '../real-cluster/controller-process.ts';
import { removeFolder } from '../remove-folder.ts';
import { type Hosts, startHosts } from './hosts.ts';

/** Nothing listens there, so Docker's attempts to resolve these images fail at once and never leave the server. */
const REGISTRY = '127.0.0.1:1';
export const SHOP_IMAGES = { restic: `${REGISTRY}/restic:1`, postgres: `${REGISTRY}/postgres:17` } as const;
export const SHOP_PASSWORD = 'k9$$Tr4';
/** The commands that do not accept all of the workspace's directories. */
const DIRECTORIES: Readonly<Record<string, Parameters<typeof startProgram>[4]>> = {
  wait: ['specs', 'status'],
  events: ['status', 'state'],
};
const NETWORK = 'hosts-1';
const dataImage = fileURLToPath(new URL('../../env/data-image', import.meta.url));

/**
 * A cluster `prod` on servers that skep reaches by SSH, with a git repository and a restic repository that survive them.
 * Its stack has a database, a client that inserts rows, and a service that appends lines to a file.
 */
export interface ShopSite {
  readonly engine: RealEngine;
  readonly repository: string;
  hosts: Hosts;
  /** The machine that runs skep. */
  workspace: Workspace;
  controller: ControllerProcess | null;
  /** Destroys all servers and skep's directories, provides new servers, and clones the git repository. The first is the manager. */
  replaceEverything(names: readonly string[]): Promise<void>;
  /** Gives a server the restic image and these database images. */
  importImages(server: string, databases: readonly Server[]): Promise<void>;
  startController(env?: Readonly<Record<string, string>>): ControllerProcess;
  skep(...args: readonly string[]): ControllerProcess;
  /** Runs a command in the task of a service. Rejects if no task runs. */
  exec(service: string, ...command: readonly string[]): Promise<string>;
  /** The servers that have a container of the service, in any state. */
  serversWith(service: string): Promise<readonly string[]>;
  /** The IDs in the database and in the file. */
  rows(): Promise<{ readonly db: readonly string[]; readonly files: readonly string[] }>;
  /** One entry, `db` or `files`, for each time that the application found its data missing. */
  emptyStarts(): Promise<readonly string[]>;
  /** The snapshot IDs, according to restic itself. */
  snapshots(): Promise<readonly string[]>;
  down(): Promise<void>;
}

export async function startShopSite(name: string, servers: readonly string[]): Promise<ShopSite> {
  const engine = await startEngine(name, ['--images', NODE_IMAGES.newest.split(':')[1] ?? '']);
  const origin = mkdtempSync(join(tmpdir(), 'skep-origin-'));
  const address = engine.subnet(1).replace(/\.0\/\d+$/, '.200');
  const repository = `rest:http://${address}:8000/`;
  const resticTar = execFileSync(dataImage, ['restic'], { encoding: 'utf8' }).trim();
  const live = async (): Promise<readonly string[]> => {
    const running = (await engine.docker('ps', '--format', '{{.Names}}')).split('\n');
    return site.hosts.names.filter((server) => running.includes(server));
  };
  const taskFilter = (service: string) => ['-q', '-f', `label=com.docker.swarm.service.name=${service}`];

  async function provide(names: readonly string[]): Promise<void> {
    const hosts = await startHosts(engine, names, { image: NODE_IMAGES.newest, subnet: 1 });
    site.hosts = hosts;
    await engine.docker('network', 'connect', '--ip', address, NETWORK, 'store');
    for (const server of names.length > 1 ? names.slice(1) : names) await site.importImages(server, ['postgres-17']);
    site.workspace = await createWorkspace();
    execFileSync('git', ['clone', '-q', origin, site.workspace.specs]);
    await site.workspace.commit('backup.env', `RESTIC_PASSWORD=${SHOP_PASSWORD}\n`);
    await site.workspace.commit('prod.yaml', clusterSpec(hosts, repository));
  }

  async function destroy(): Promise<void> {
    await site.controller?.kill();
    site.controller = null;
    await site.hosts?.remove();
    await site.workspace?.remove();
  }

  const site: ShopSite = {
    engine,
    repository,
    hosts: undefined as never,
    workspace: undefined as never,
    controller: null,
    async replaceEverything(names) {
      await destroy();
      await engine.docker('network', 'disconnect', NETWORK, 'store');
      await engine.docker('network', 'rm', NETWORK);
      await provide(names);
    },
    async importImages(server, databases) {
      const importImage = async (tar: string, image: string, changes: readonly string[]): Promise<void> => {
        await engine.docker('cp', tar, `${server}:/image.tar`);
        const flags = changes.flatMap((change) => ['--change', change]);
        await site.hosts.docker(server, 'import', ...flags, '/image.tar', `${REGISTRY}/${image}`);
        await site.hosts.on(server, 'rm', '/image.tar');
      };
      await importImage(resticTar, 'restic:1', ['ENTRYPOINT ["/entry"]']);
      for (const database of databases) await importServer({ importImage }, database);
    },
    startController(env = {}) {
      site.controller = startController(site.workspace, engine.dockerHost, { SKEP_RESYNC: '5s', ...env });
      return site.controller;
    },
    skep: (...args) => startProgram(launcher, site.workspace, args, {}, DIRECTORIES[args[0] ?? '']),
    async exec(service, ...command) {
      for (const server of await live()) {
        const task = await site.hosts.docker(server, 'ps', ...taskFilter(service));
        if (task) return site.hosts.docker(server, 'exec', task, ...command);
      }
      throw new Error(`no task of ${service} is running`);
    },
    async serversWith(service) {
      const servers = await live();
      const found = await Promise.all(servers.map((one) => site.hosts.docker(one, 'ps', '-a', ...taskFilter(service))));
      return servers.filter((_, i) => found[i] !== '');
    },
    rows: async () => ({
      db: (await site.exec('shop_db', 'psql', '-U', 'postgres', '-Atc', 'select id from orders')).split('\n'),
      files: (await site.exec('shop_files', 'cat', '/data/rows')).split('\n'),
    }),
    async emptyStarts() {
      const names = await engine.docker('exec', 'store', 'sh', '-c', 'ls /reports/keys 2>/dev/null || true');
      return names.split('\n').flatMap((one) => one.split('-')[0] || []);
    },
    async snapshots() {
      const restic = ['restic', '--no-cache', '--no-lock', '-r', 'rest:http://127.0.0.1:8000/', 'list', 'snapshots'];
      return (await engine.docker('exec', '-e', `RESTIC_PASSWORD=${SHOP_PASSWORD}`, 'store', ...restic)).split('\n');
    },
    async down() {
      await destroy();
      await engine.down();
      await removeFolder(origin);
    },
  };
  try {
    mkdirSync(join(origin, 'stacks'));
    writeFileSync(join(origin, 'stacks/shop.yaml'), composeFile(`${address}:9000`, servers.length > 1));
    writeFileSync(join(origin, '.gitignore'), 'backup.env\n');
    const commit = 'git init -q && git add . && git -c user.name=test -c user.email=test@example.com commit -qm shop';
    execFileSync('sh', ['-c', commit], { cwd: origin });
    await engine.docker('import', '--change', 'ENTRYPOINT ["/entry"]', resticTar, SHOP_IMAGES.restic);
    const serve = 'rclone serve restic --addr :9000 /reports & exec rclone serve restic --addr :8000 /data';
    await engine.docker('run', '-d', '--name', 'store', SHOP_IMAGES.restic, 'sh', '-c', serve);
    await provide(servers);
  } catch (error) {
    await site.down();
    throw error;
  }
  return site;
}

function clusterSpec(hosts: Hosts, to: string): string {
  const { names } = hosts;
  const machines = names.map((name, i) => ({ name, ssh: hosts.addressOf(name), pool: i === 0 ? 'managers' : 'web' }));
  return stringify({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'prod' },
    spec: {
      provider: 'hosts',
      managers: { count: 1 },
      ...(names.length > 1 && { workers: [{ name: 'web', count: names.length - 1 }] }),
      swarm: { dispatcherHeartbeat: '2s' },
      hosts: { ssh: { config: hosts.sshConfig }, machines },
      backups: { to, env: 'backup.env', image: SHOP_IMAGES.restic },
      stacks: [{ name: 'shop', compose: ['stacks/shop.yaml'] }],
    },
  });
}

/** @param reports where the application reports that it found no data */
function composeFile(reports: string, hasWorkers: boolean): string {
  const uuid = '$$(cat /proc/sys/kernel/random/uuid)';
  const report = (what: string) => `busybox wget -qO- --post-data 1 http://${reports}/keys/${what}-${uuid}`;
  // A task's own address works on kernels without IPVS.
  const psql = 'psql -h tasks.db -U postgres -qc';
  const client = `while :; do ${psql} "insert into orders values ('${uuid}')" || { ${psql} 'create table orders (id text)' && ${report('db')}; }; sleep 1; done`;
  const files = `[ -s /data/rows ] || ${report('files')}; while :; do echo ${uuid} >>/data/rows; sleep 1; done`;
  const deploy = (labels: Readonly<Record<string, string>>) => ({
    labels,
    update_config: { monitor: '1s' },
    restart_policy: { delay: '1s' },
    ...(hasWorkers && { placement: { constraints: ['node.role==worker'] } }),
  });
  const loop = (script: string) => ({ entrypoint: ['sh', '-c', script], stop_grace_period: '1s' });
  return stringify({
    services: {
      db: {
        image: SHOP_IMAGES.postgres,
        environment: { POSTGRES_PASSWORD: 'shop' },
        volumes: ['db:/var/lib/postgresql/data'],
        deploy: deploy({ 'skep.data': 'home' }),
      },
      files: {
        image: SHOP_IMAGES.restic,
        ...loop(files),
        volumes: ['files:/data'],
        deploy: deploy({ 'skep.data': 'home', 'skep.backup': 'files' }),
      },
      client: {
        image: SHOP_IMAGES.postgres,
        ...loop(client),
        environment: { PGPASSWORD: 'shop', PGCONNECT_TIMEOUT: '3' },
        deploy: deploy({ 'skep.backup': 'none', 'skep.data': 'discard' }),
      },
    },
    volumes: { db: {}, files: {} },
  });
}
