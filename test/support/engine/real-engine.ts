import { execFile, execFileSync } from 'node:child_process';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { imitateDocker29 } from './docker-29.ts';
import { type Manner, startRelay } from './engine-relay.ts';

const run = promisify(execFile);
const engineScript = fileURLToPath(new URL('../../env/engine', import.meta.url));

/** What nodes need inside the tests' engines; `privileged` is refused there. */
export const NODE_FLAGS = {
  privileged: false,
  capAdd: ['SYS_ADMIN', 'NET_ADMIN'],
  securityOpt: ['seccomp=unconfined', 'systempaths=unconfined'],
  cgroup: 'host',
  binds: ['/sys/fs/cgroup:/sys/fs/cgroup:rw'],
} as const;

/** Docker in the nodes: the newest there is, or what SKEP_TEST_NODES says (20.10, 26.1). */
const NODES = process.env.SKEP_TEST_NODES ?? '28.5';
export const NODE_IMAGES = { oldest: 'skep-node:20.10', newest: `skep-node:${NODES}` } as const;
/** What an engine holds, for test/env/engine. */
export const IMAGES = `${NODES},service`;
/** How the version of Docker begins that an image of nodes has. Programs of another one take the place of 28.5, see test/env/engine. */
export function engineIn(image: string): string {
  const [, version = ''] = image.split(':');
  const { SKEP_TEST_DOCKER: folder } = process.env;
  if (!folder || version !== '28.5') return version;
  if (folder === '29') return folder;
  return /\d[\w.-]+/.exec(execFileSync(join(folder, 'dockerd'), ['--version'], { encoding: 'utf8' }))?.[0] ?? '';
}
export const SERVICE_IMAGE = 'skep-test-service:1';

/** A Docker engine that only this test file uses. Tests ask it for the facts that they assert, not skep. */
export interface RealEngine {
  /** `unix:///…` */
  readonly dockerHost: string;
  /** daemon.json of the nodes on it. */
  readonly nodeConfig: Readonly<Record<string, unknown>>;
  /** The n-th /24 that only this engine uses: engines on one host share its address space. */
  subnet(n: number): string;
  /** Runs the docker client against this engine; answers stdout, trimmed. */
  docker(...args: string[]): Promise<string>;
  /** Asks this engine's own API, at most for things that `filters` let through. A docker client would cost 0.06 s of CPU for each question. */
  ask<T>(path: string, filters?: Readonly<Record<string, readonly string[]>>): Promise<T>;
  /** Runs the docker client inside a node container. */
  inNode(machine: string, ...args: string[]): Promise<string>;
  /** Names of containers, volumes and networks that carry this label. */
  labelled(label: string): Promise<readonly string[]>;
  restart(): Promise<void>;
  down(): Promise<void>;
}

/**
 * `docker29`: the engine and those in its nodes look like Docker 29 to skep, and keep images in containerd, as a new Docker 29 does. Those
 * of SKEP_TEST_DOCKER are what they are. `manner`: another proxy between skep and all of these engines.
 */
export async function startEngine(
  name: string,
  args: readonly string[] = ['--images', IMAGES],
  overrides: { readonly docker29?: boolean; readonly manner?: Manner } = {},
): Promise<RealEngine> {
  const docker29 = overrides.docker29 === true && !process.env.SKEP_TEST_DOCKER;
  const store = docker29 ? ['--containerd-store'] : [];
  const { stdout } = await run(engineScript, ['up', name, ...args, ...store]);
  const dockerHost = /DOCKER_HOST=(\S+)/.exec(stdout)?.[1];
  if (!dockerHost) throw new Error(`engine ${name} did not say where it listens: ${stdout}`);
  const told = await run(engineScript, ['env', name]);
  const base = /SUBNETS=(\d+\.\d+)\./.exec(told.stdout)?.[1];
  if (!base) throw new Error(`engine ${name} has no subnets: ${told.stdout}`);
  const docker = async (...command: string[]): Promise<string> => {
    const { stdout: out } = await run(engineScript, ['docker', name, ...command], { maxBuffer: 64 << 20 });
    return out.trim();
  };
  const manner = docker29 ? imitateDocker29() : overrides.manner;
  const relay = manner && (await startRelay(dockerHost, manner));
  return {
    dockerHost: relay?.dockerHost ?? dockerHost,
    nodeConfig: docker29 ? { features: { 'containerd-snapshotter': true } } : {},
    subnet: (n) => `${base}.${128 + n}.0/24`,
    docker,
    ask: (path, filters) => askSocket(dockerHost.slice('unix://'.length), path, filters),
    inNode: (machine, ...command) => docker('exec', machine, 'docker', ...command),
    async labelled(label) {
      const filter = ['--filter', `label=${label}`];
      const lists = await Promise.all([
        docker('ps', '-a', ...filter, '--format', 'container {{.Names}}'),
        docker('volume', 'ls', ...filter, '--format', 'volume {{.Name}}'),
        docker('network', 'ls', ...filter, '--format', 'network {{.Name}}'),
      ]);
      return lists.flatMap((list) => list.split('\n').filter(Boolean));
    },
    restart: async () => void (await run(engineScript, ['restart', name])),
    async down() {
      relay?.end();
      await run(engineScript, ['down', name]);
    },
  };
}

async function askSocket<T>(socketPath: string, path: string, filters = {}): Promise<T> {
  const query = `filters=${encodeURIComponent(JSON.stringify(filters))}`;
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    request({ socketPath, path: `${path}${path.includes('?') ? '&' : '?'}${query}`, agent: false }, resolve)
      .on('error', reject)
      .end();
  });
  const said = await text(answer);
  if (answer.statusCode !== 200) throw new Error(`${path}: ${answer.statusCode} ${said}`);
  return JSON.parse(said) as T;
}
