import { createReadStream } from 'node:fs';
import type { InstalledConfig } from '../../model/installed/layout.ts';
import { knownHostsOf, type SshRoute, sshConfigOf } from '../../model/installed/routes.ts';
import type { ManagerKey } from './access.ts';
import type { SkepRelease } from './release-source.ts';
import { runOnServer, type ServerAccess } from './server-scripts.ts';
import type { ServerFacts } from './survey.ts';

/** The steps that put a copy of skep on one manager, for `skep install` and for the leader. Each is safe to repeat. */

export async function uploadRelease(access: ServerAccess, server: ServerFacts, release: SkepRelease): Promise<void> {
  if (server.copy?.releases.includes(release.id)) return;
  const { path, sha256 } = await release.archive();
  const input = createReadStream(path);
  await runOnServer(access, server.name, 'unpack', { RELEASE: release.id, SHA256: sha256 }, { input }).finally(() =>
    input.destroy(),
  );
}

/** Creates the user, the settings and the SSH key. Starts nothing. */
export async function setUpCopy(
  access: ServerAccess,
  { name, route }: ServerFacts,
  config: Omit<InstalledConfig, 'machine'>,
  routes: readonly SshRoute[],
): Promise<ManagerKey> {
  const output = await runOnServer(access, name, 'set-up', {
    CONFIG: JSON.stringify({ ...config, machine: name }),
    SSH_CONFIG: sshConfigOf(routes),
    KNOWN_HOSTS: knownHostsOf(routes),
  });
  return { route, publicKey: output.value('publicKey') };
}
