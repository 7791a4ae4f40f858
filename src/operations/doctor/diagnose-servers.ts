import { CliError, EXIT } from '../../base/exit.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import { DESTINATION } from '../../model/cluster-spec/ssh-destination.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import type { DoctorFinding } from '../../model/finding.ts';
import type { Paths } from '../../model/paths.ts';
import type { PreviewDeps } from '../preview/deps.ts';
import { checkFreeServers } from './check-free-servers.ts';

/** Checks whether these servers could form a swarm. Read-only. */
export async function diagnoseServers(
  servers: readonly string[],
  ssh: SshSettings,
  paths: Paths,
  context: PreviewDeps,
): Promise<readonly DoctorFinding[]> {
  const invalid = servers.find((server) => !DESTINATION.test(server) || /\.(ya?ml|json)$/i.test(server));
  if (invalid !== undefined)
    throw new CliError(`${invalid} is not an SSH destination: check files and clusters one at a time`, EXIT.badInput);
  const provider = await context.provider('hosts', await ownerOf(null, paths, context), paths);
  try {
    if (!provider.preflightServers) throw new Error('this provider cannot connect to servers');
    return checkFreeServers(await provider.preflightServers([...new Set(servers)], ssh, context.signal));
  } finally {
    await provider.close();
  }
}
