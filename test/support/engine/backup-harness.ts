import { execFile, execFileSync } from 'node:child_process';
import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { createEngine, type Engine, type EngineCall } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import type { DataAction, DataResult } from '../../../src/model/data/data-work.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import type { BackupRepository, DataRef, ServiceData } from '../../../src/providers/service-data.ts';
import { createServiceData } from '../../../src/providers/swarm/data/service-data.ts';
import type { ServiceMount } from '../../../src/providers/swarm/data/service-mounts.ts';
import { eventually } from './docker-oracle.ts';
import { type NodeOptions, startNodeContainer } from './node-container.ts';
import type { RealEngine } from './real-engine.ts';

/** Has restic, and rclone as its store. */
export const RESTIC_IMAGE = 'skep-test-restic:1';
export const PASSWORD = "it's a secret";
const DOCKER_ROOT = '{{range .Mounts}}{{if eq .Destination "/var/lib/docker"}}{{.Source}}{{end}}{{end}}';

/** One node container with a store. A container with the label of a task stands for a task. */
export interface BackupHarness {
  readonly docker: RealEngine['docker'];
  readonly dockerHost: string;
  /** The test engine that runs the node container. */
  readonly outer: RealEngine;
  /** The directory on this machine that has the files of one of the node's volumes. */
  volumeDirectory(name: string): Promise<string>;
  /** Runs a shell command on the node itself. */
  onNode(command: string): Promise<string>;
  /** The provider, and the arguments that address this engine. */
  readonly port: {
    readonly data: ServiceData;
    readonly ref: DataRef;
    readonly machine: MachineId;
    readonly store: BackupRepository;
    readonly signal: AbortSignal;
  };
  /** Sets the mounts in a service's spec. The engine is in no swarm, so a stub serves the specs. */
  declare(service: string, ...mounts: readonly ServiceMount[]): void;
  begin(service: string, act: DataAction, store?: Partial<BackupRepository>): Promise<void>;
  /** Starts a standby container for the next work. */
  prepare(service: string, act: DataAction): void;
  ended(): Promise<DataResult>;
  work(service: string, act: DataAction, store?: Partial<BackupRepository>): Promise<DataResult>;
  look(): ReturnType<ServiceData['observe']>;
  /** Ends the work and removes what it needed. */
  end(): Promise<void>;
  /** Starts a container that stands for the service's task. */
  task(service: string, ...args: readonly string[]): Promise<string>;
  restic(...args: readonly string[]): Promise<string>;
  /** Imports an image that `test/env/data-image` makes. */
  image(kind: string, name: string): Promise<void>;
  down(): Promise<void>;
}

export async function startBackupHarness(name: string, options: NodeOptions = {}): Promise<BackupHarness> {
  const { outer, socket, down } = await startNodeContainer(name, options);
  const dockerHost = `unix://${socket}`;
  const docker = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)('docker', ['-H', dockerHost, ...args], { maxBuffer: 64 << 20 })).stdout.trim();
  const closing = new AbortController();
  const { signal } = closing;
  const engine = createEngine({
    clock: systemClock,
    poolSize: 2,
    limitMs: 60_000,
    connect: async () => connect(socket),
  });
  const specs = new Map<string, readonly ServiceMount[]>();
  const manager = {
    async call({ path }: EngineCall) {
      if (!path.startsWith('/services/')) return [];
      const Mounts = specs.get(path.replace('/services/', ''));
      if (!Mounts) throw new EngineError(404, 'no such service');
      return { Spec: { TaskTemplate: { ContainerSpec: { Mounts } } } };
    },
  } as unknown as Engine;
  const data = createServiceData({ engineOf: (_, id) => (id === 'm1' ? manager : engine), closed: signal });
  const ref = { cluster: 'prod' as ClusterName, manager: 'm1' as MachineId };
  const machine = 'w1' as MachineId;
  let works = 0;
  const script = fileURLToPath(new URL('../../env/data-image', import.meta.url));
  const image = async (kind: string, as: string): Promise<void> => {
    const tar = execFileSync(script, [kind], { encoding: 'utf8' }).trim();
    await docker('import', '--change', 'ENTRYPOINT ["/entry"]', tar, as);
  };
  await image('restic', RESTIC_IMAGE);
  await docker('run', '-d', '--name', 'store', RESTIC_IMAGE, 'rclone', 'serve', 'restic', '--addr', ':8000', '/data');
  const to = `rest:http://${await docker('inspect', '-f', '{{.NetworkSettings.IPAddress}}', 'store')}:8000/`;
  const store = { to, env: { RESTIC_PASSWORD: PASSWORD }, image: RESTIC_IMAGE };
  const harness: BackupHarness = {
    port: { data, ref, machine, store, signal },
    declare: (service, ...mounts) => void specs.set(service, mounts),
    docker,
    dockerHost,
    outer,
    volumeDirectory: async (volume) =>
      `${await outer.docker('inspect', '-f', DOCKER_ROOT, 'node')}/volumes/${volume}/_data`,
    onNode: (command) => outer.docker('exec', 'node', 'sh', '-ec', command),
    image,
    async begin(service, act, changes) {
      works += 1;
      const begun = await data.start(
        ref,
        machine,
        { id: String(works), service, act },
        { ...store, ...changes },
        signal,
      );
      expect(begun).toMatchObject({ ok: true });
    },
    prepare: (service, act) => data.prepare?.(ref, machine, { id: String(works + 1), service, act }, store),
    ended: () =>
      eventually('the work has ended', 120_000, async () => {
        const seen = await harness.look();
        return seen.ok && seen.value?.id === String(works) && seen.value.result;
      }),
    async work(service, act, changes) {
      await harness.begin(service, act, changes);
      return harness.ended();
    },
    look: () => data.observe(ref, machine, signal),
    async end() {
      await data.stop(ref, machine, signal);
    },
    task: (service, ...args) =>
      docker('run', '-d', '--name', service, '--label', `com.docker.swarm.service.name=${service}`, ...args),
    restic(...args) {
      const env = ['-e', `RESTIC_PASSWORD=${PASSWORD}`, '-e', `RESTIC_REPOSITORY=${to}`];
      return docker('run', '--rm', '--network', 'host', ...env, RESTIC_IMAGE, 'restic', '--no-cache', ...args);
    },
    async down() {
      closing.abort();
      engine.close();
      await down();
    },
  };
  return harness;
}
