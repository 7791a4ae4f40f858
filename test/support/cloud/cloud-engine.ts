import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildOnce } from '../engine/build-once.ts';
import { NODE_FLAGS, type RealEngine, startEngine } from '../engine/real-engine.ts';
import { makeKey } from '../hosts/sshd.ts';

/** Images of the same machine. A change from one to the other replaces machines. */
export const MACHINE_IMAGES = ['machine:1', 'machine:2'] as const;

/** The same without Docker. */
export const BARE_IMAGE = 'machine:bare';

/** An engine on which the program `docker` makes the machines of one cluster. */
export interface CloudEngine {
  readonly engine: RealEngine;
  /** A private key that logs in to the machines. */
  readonly key: string;
  /** What a document has as `cloud.machine.options`, so that a container is a machine on the cluster's own network. */
  readonly options: readonly string[];
  down(): Promise<void>;
}

/** @param hasPackages there is `BARE_IMAGE` too, and apt on the machines offers Docker 28.5.2 */
export async function startCloudEngine(name: string, cluster: string, hasPackages = false): Promise<CloudEngine> {
  const engine = await startEngine(name, ['--images', 'service']);
  const folder = mkdtempSync(join(tmpdir(), 'skep-cloud-'));
  makeKey(join(folder, 'key'));
  const [first, second] = MACHINE_IMAGES;
  const load = async (image: string, ...args: string[]): Promise<unknown> =>
    engine.docker('import', '--change', 'CMD ["/sbin/init"]', await buildOnce('cloud-image', ...args), image);
  await load(first);
  if (hasPackages) await load(BARE_IMAGE, '--bare');
  const packages = hasPackages ? [`--volume=${await buildOnce('host-packages')}:/srv/packages:ro`] : [];
  await engine.docker('tag', first, second);
  const label = `--label=skep.cluster=${cluster}`;
  await engine.docker('network', 'create', label, '--subnet', engine.subnet(1), `skep-${cluster}`);
  return {
    engine,
    key: join(folder, 'key'),
    options: [
      ...NODE_FLAGS.capAdd.map((cap) => `--cap-add=${cap}`),
      ...NODE_FLAGS.securityOpt.map((option) => `--security-opt=${option}`),
      ...NODE_FLAGS.binds.map((bind) => `--volume=${bind}`),
      ...['--cgroupns=host', '--volume=/var/lib/docker', '--tmpfs=/run', '--tmpfs=/tmp', '--env=container=docker'],
      // By this label the tests find what belongs to a cluster.
      ...[label, `--network=skep-${cluster}`],
      ...packages,
    ],
    async down() {
      await engine.down();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
