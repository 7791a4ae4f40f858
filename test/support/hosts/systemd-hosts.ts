import { join } from 'node:path';
import { buildOnce } from '../engine/build-once.ts';
import { type RealEngine, SERVICE_IMAGE, startEngine } from '../engine/real-engine.ts';
import { type Hosts, startHosts } from './hosts.ts';

/**
 * Servers of Debian 12 with systemd and Docker 20.10 from packages, and an apt that has 28.5 on offer.
 *
 * @param name of the engine on which they run
 * @param serving those that have the image of services already: the others cannot fetch it
 */
export async function startSystemdHosts(
  name: string,
  names: readonly string[],
  serving: readonly string[] = names,
): Promise<{ readonly engine: RealEngine; readonly hosts: Hosts }> {
  const engine = await startEngine(name, ['--images', 'service']);
  const image = join(await buildOnce('instance-image'), 'engine.tar');
  await engine.docker('import', '--change', 'CMD ["/sbin/init"]', image, 'host');
  const hosts = await startHosts(engine, names, {
    image: 'host',
    subnet: 1,
    packages: await buildOnce('host-packages'),
  });
  const tar = `/tmp/skep-${name}.tar`;
  await engine.docker('save', '-o', tar, SERVICE_IMAGE);
  for (const each of serving) {
    await engine.docker('cp', tar, `${each}:/service.tar`);
    await hosts.docker(each, 'load', '-qi', '/service.tar');
  }
  return { engine, hosts };
}
