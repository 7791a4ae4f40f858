import { linkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Manner, startRelay } from '../engine/engine-relay.ts';
import type { Hosts } from './hosts.ts';

const MOVE_SOCKET = `set -e
systemctl stop docker.socket docker
mkdir -p /etc/systemd/system/docker.socket.d
printf '[Socket]\\nListenStream=\\nListenStream=/host/docker.sock\\n' >/etc/systemd/system/docker.socket.d/relay.conf
systemctl daemon-reload
systemctl start docker
chgrp docker /host/relay.sock
chmod 660 /host/relay.sock
ln -sf /host/relay.sock /run/docker.sock`;

/** Puts a relay between the Docker of a server with systemd and all of its clients, until the server restarts. */
export async function relayDockerOf(hosts: Hosts, server: string, manner: Manner): Promise<{ end(): void }> {
  // The server mounts this directory at /host.
  const shared = join(dirname(hosts.key), server);
  const relay = await startRelay(`unix://${shared}/docker.sock`, manner);
  linkSync(relay.dockerHost.slice('unix://'.length), join(shared, 'relay.sock'));
  await hosts.on(server, 'sh', '-c', MOVE_SOCKET);
  return relay;
}
