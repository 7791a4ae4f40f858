import { DESTINATION } from '../../model/cluster-spec/ssh-destination.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import type { Finding } from '../../model/finding.ts';
import type { Paths } from '../../model/paths.ts';
import type { CliContext } from '../context.ts';
import { EXIT, Refusal } from '../exit.ts';
import { ownerOf } from '../files/owner.ts';
import { checkFreeServers } from './check-free-servers.ts';

/** Checks whether these servers could form a swarm. Read-only. */
export async function examineServers(
  servers: readonly string[],
  ssh: SshSettings,
  paths: Paths,
  context: CliContext,
): Promise<readonly Finding[]> {
  const wrong = servers.find((each) => !DESTINATION.test(each) || /\.(ya?ml|json)$/i.test(each));
  if (wrong !== undefined)
    throw new Refusal(`${wrong} is not an SSH destination: check files and clusters one at a time`, EXIT.badInput);
  const provider = await context.provider('hosts', await ownerOf(null, paths, context), paths);
  try {
    if (!provider.lookAtServers) throw new Error('this provider cannot connect to servers');
    return checkFreeServers(await provider.lookAtServers([...new Set(servers)], ssh, context.signal));
  } finally {
    await provider.close();
  }
}
