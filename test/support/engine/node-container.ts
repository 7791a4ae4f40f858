import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from './docker-oracle.ts';
import { IMAGES, NODE_FLAGS, NODE_IMAGES, type RealEngine, startEngine } from './real-engine.ts';

/**
 * A Docker engine in a container with its own root file system. The data scripts run as root and mount directories of
 * their node, so tests run them only here: the root directory of a test engine is that of the machine.
 */
interface NodeContainer {
  /** The test engine, on which the container is named `node`. */
  readonly outer: RealEngine;
  /** The socket of the engine inside. */
  readonly socket: string;
  down(): Promise<void>;
}

export interface NodeOptions {
  /** Directories that the test has created, which the node gets at the same paths. */
  readonly binds?: readonly string[];
  /** More arguments for dockerd. */
  readonly dockerd?: readonly string[];
}

export async function startNodeContainer(name: string, options: NodeOptions = {}): Promise<NodeContainer> {
  const outer = await startEngine(name, ['--images', IMAGES]);
  const sockets = mkdtempSync(join(tmpdir(), 'skep-node-'));
  const binds = [...NODE_FLAGS.binds, `${sockets}:/sockets`, ...(options.binds ?? []).map((path) => `${path}:${path}`)];
  await outer.docker(
    ...['run', '-d', '--name=node', '--hostname=node', '--cgroupns=host', '--volume=/var/lib/docker', '--tmpfs=/run'],
    ...[...NODE_FLAGS.capAdd, 'SYS_PTRACE'].map((capability) => `--cap-add=${capability}`),
    ...NODE_FLAGS.securityOpt.map((option) => `--security-opt=${option}`),
    ...binds.map((bind) => `--volume=${bind}`),
    ...[NODE_IMAGES.newest, 'dockerd', '-H', 'unix:///var/run/docker.sock', '-H', 'unix:///sockets/docker.sock'],
    ...(options.dockerd ?? []),
  );
  await eventually('the engine of the node responds', 60_000, () => outer.inNode('node', 'version'));
  return {
    outer,
    socket: join(sockets, 'docker.sock'),
    async down() {
      await outer.down();
      rmSync(sockets, { recursive: true, force: true });
    },
  };
}
