import { execFileSync } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { RESTIC_IMAGE } from '../engine/backup-harness.ts';
import { eventually } from '../engine/docker-oracle.ts';
import { IMAGES, NODE_FLAGS, SERVICE_IMAGE } from '../engine/real-engine.ts';
import { startSkep } from './controller-process.ts';
import { type RealCluster, startRealCluster } from './real-cluster.ts';

const script = fileURLToPath(new URL('../../env/data-image', import.meta.url));

/** Two workers and a store of restic beside them, between which services move with their data. */
export interface MovingCluster extends RealCluster {
  /** Beside the backups it has what is posted to port 9000, below `/told`. */
  readonly storeAddress: string;
  /** Names another store in the document. */
  storeAt(to: string): Promise<unknown>;
  /** `skep move`, with the agreement that scripts give. */
  move(service: string, node: string, ...args: readonly string[]): ReturnType<typeof startSkep>;
  /** Where the task of a service runs. */
  nodeOf(service: string): Promise<string>;
}

/**
 * @param databases what `test/env/data-image` makes besides restic, by the names of the images
 * @param binds more bind mounts of every node
 * @param firstProgram another version of skep, which creates the cluster
 */
export async function movingCluster(
  name: string,
  subnet: number,
  databases: Readonly<Record<string, string>> = {},
  binds: readonly string[] = [],
  firstProgram?: string,
): Promise<MovingCluster> {
  // Without it nobody gets into a task whose first process is not root: neither `docker exec` nor a dump.
  const local = {
    ...(Object.keys(databases).length > 0 && { capAdd: [...NODE_FLAGS.capAdd, 'SYS_PTRACE'] }),
    ...(binds.length > 0 && { binds: [...NODE_FLAGS.binds, ...binds] }),
  };
  const overrides = { managers: 1, workers: { web: 2 }, local } as const;
  const c = await startRealCluster(name, subnet, overrides, IMAGES, { firstProgram });
  const { engine, workspace } = c;
  for (const [kind, image] of Object.entries({ restic: RESTIC_IMAGE, ...databases })) {
    const tar = execFileSync(script, [kind], { encoding: 'utf8' }).trim();
    await engine.docker('import', '--change', 'ENTRYPOINT ["/entry"]', tar, image);
  }
  const [node = ''] = await c.nodes('web');
  const network = await engine.docker(
    'inspect',
    '-f',
    '{{range $k, $v := .NetworkSettings.Networks}}{{$k}}{{end}}',
    node,
  );
  const serve = 'rclone serve restic --addr :9000 /told & exec rclone serve restic --addr :8000 /data';
  await engine.docker('run', '-d', '--name', 'store', '--network', network, RESTIC_IMAGE, 'sh', '-c', serve);
  const address = await engine.docker(
    'inspect',
    '-f',
    '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}',
    'store',
  );
  const env = join(workspace.specs, 'backup.env');
  await mkdir(dirname(env), { recursive: true });
  await writeFile(env, 'RESTIC_PASSWORD=secret\n');
  const preloadImages = [SERVICE_IMAGE, RESTIC_IMAGE, ...Object.values(databases)];
  const storeAt = (to: string) =>
    c.commit({
      ...overrides,
      spec: { backups: { to, env: 'backup.env', image: RESTIC_IMAGE } },
      local: { ...local, preloadImages },
    });
  await storeAt(`rest:http://${address}:8000/`);
  for (const id of await c.nodes('web'))
    await eventually(`${id} has the images`, 120_000, async () => {
      const images = await engine.inNode(id, 'images', '--format', '{{.Repository}}:{{.Tag}}');
      return preloadImages.every((image) => images.includes(image));
    });
  const said = ['--yes-i-know', name];
  return Object.assign(c, {
    storeAddress: address,
    storeAt,
    move: (service: string, to: string, ...args: readonly string[]) =>
      startSkep(workspace, ['move', name, service, to, ...said, ...args], { DOCKER_HOST: engine.dockerHost }),
    nodeOf: (service: string) =>
      c.swarm('service', 'ps', '-f', 'desired-state=running', '--format', '{{.Node}}', service),
  });
}
