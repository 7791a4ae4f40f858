import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { MANAGERS_SERVICE_IMAGE, type ManagersSite, startManagersSite } from './managers.ts';
import { openTerminal, type Terminal } from './terminal.ts';

const REMOVE_DOCKER = [
  'systemctl stop docker.socket docker containerd',
  'dpkg --purge docker-ce docker-ce-cli containerd.io >/dev/null',
  'find /var/lib/docker /var/lib/containerd -mindepth 1 -delete; rm -rf /etc/docker /run/docker.sock',
  'groupdel docker',
  'systemctl daemon-reload',
].join(' && ');

/** Servers that are in no swarm, and a laptop whose working directory is an empty project. */
export interface NewcomerSite extends Pick<ManagersSite, 'engine' | 'hosts' | 'laptop' | 'read' | 'down'>, Terminal {
  /** Gives a server that was bare the image of the services, since there is no registry. */
  loadImage(server: string): Promise<void>;
}

/**
 * @param bare the servers that have no Docker. The others have 28.5.2
 * @param offered the only Docker that apt offers. By default, the one that `skep init` would install
 */
export async function startNewcomerSite(
  name: string,
  servers: readonly string[],
  bare: readonly string[],
  offered: '28.5' | '29' = bare.length === servers.length ? '29' : '28.5',
): Promise<NewcomerSite> {
  const site = await startManagersSite(name, servers, { managers: 0, offered });
  try {
    rmSync(join(site.laptop, 'clusters'), { recursive: true });
    const save = `docker save -o /service.tar ${MANAGERS_SERVICE_IMAGE}`;
    await Promise.all(bare.map((server) => site.hosts.on(server, 'sh', '-c', `${save} && ${REMOVE_DOCKER}`)));
    return {
      ...site,
      ...(await openTerminal(site)),
      loadImage: async (server) => void (await site.hosts.docker(server, 'load', '-qi', '/service.tar')),
    };
  } catch (error) {
    await site.down();
    throw error;
  }
}
