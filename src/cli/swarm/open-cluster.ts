import { badInput, CliError } from '../../base/exit.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import type { ProviderKind } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { isReleased } from '../../model/status/summary.ts';
import type { OpenCluster } from '../../operations/containers/open-cluster.ts';
import type { NodeConnector } from '../../providers/provider.ts';
import { readStatus } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';
import { installedClusters } from '../remote/installed-clusters.ts';

export async function expectStatus(name: string, paths: Paths): Promise<StatusFile> {
  const status = await readStatus(paths.status, name);
  if (status !== null) return status;
  throw badInput(
    `no status for ${name} in ${paths.status}: check that the cluster is declared and that a controller has run`,
  );
}

/** Opens the provider of a cluster, using the provider and owner in its status. The caller closes the provider. */
export const openProvider = (name: string, paths: Paths, context: CliContext, { allowSimulated = false } = {}) =>
  openWith(name, paths, context, allowSimulated, (kind, owner) => context.provider(kind, owner, paths));

/** Like `openProvider`, for commands that only connect to the nodes of a real cluster. */
export const openNodes = (name: string, paths: Paths, context: CliContext) =>
  openWith(
    name,
    paths,
    context,
    false,
    async (kind, owner) => (await context.connector?.(kind, owner, paths)) ?? context.provider(kind, owner, paths),
  );

async function openWith<P extends NodeConnector>(
  name: string,
  paths: Paths,
  context: CliContext,
  allowSimulated: boolean,
  open: (kind: ProviderKind, owner: string) => Promise<P>,
): Promise<OpenCluster<P>> {
  const status = await expectStatus(name, paths);
  const { provider: kind, phase } = status.status;
  if (isSimulated(kind) && !allowSimulated)
    throw new CliError(`${name} is simulated: there is no engine to connect to.`);
  if (isReleased(status.status)) throw new CliError(`${name} was released, so skep no longer manages it.`);
  if (kind === null || phase === 'Deleted') throw new CliError(`${name} does not exist (${phase}).`);
  const provider = await open(kind, await ownerOf(status, paths, context));
  // No controller on this computer stores the servers' addresses for a cluster whose skep runs on its managers.
  for (const installed of await installedClusters(paths.specs, context))
    if (installed.name === name) provider.registerSpec?.(installed.document);
  return { provider, file: status };
}
