import { CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { ClusterName } from '../../model/ids.ts';
import { isSwarmLeasePlace } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { changeRecord } from '../../operations/adopt/change-record.ts';
import { valueOrThrow } from '../../operations/adopt/swarm-labels.ts';
import type { Provider } from '../../providers/provider.ts';
import { isAlive, readController } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';
import type { OpenServers } from './open-servers.ts';

async function withProvider<T>(
  { spec, located }: OpenServers,
  owner: string,
  paths: Paths,
  context: CliContext,
  use: (provider: Provider) => Promise<T>,
): Promise<T> {
  const provider = await context.provider(spec.spec.provider, owner, paths);
  provider.registerSpec?.({ spec, path: located.file.path });
  return use(provider).finally(() => provider.close());
}

export const readRecord = (opened: OpenServers, owner: string, paths: Paths, context: CliContext) =>
  withProvider(opened, owner, paths, context, async ({ records }) =>
    valueOrThrow(await records.read(opened.cluster as ClusterName, context.signal)),
  );

/** Lets a controller outside the swarm manage the cluster again. Call it after all copies have stopped. */
export const clearManagingController = (opened: OpenServers, owner: string, paths: Paths, context: CliContext) =>
  withProvider(opened, owner, paths, context, (provider) =>
    changeRecord(provider, opened.cluster as ClusterName, context, (record) => {
      const { keeper, ...rest } = record;
      return { ...(isSwarmLeasePlace(keeper?.place) ? rest : record), revision: record.revision + 1 };
    }),
  );

/** A controller's ID is `HOST-PID-RANDOM`. */
const hostOf = (controller: string): string => controller.replace(/-\d+-\w+$/, '');

/**
 * An installed copy takes a cluster over without asking, so no other controller may be managing it. Only a controller
 * that uses this status directory can be observed; for any other, the operator must confirm that it is stopped.
 */
export async function assertNoOtherController(
  { cluster, owner, keeper }: ClusterRecord,
  isTakeOver: boolean,
  paths: Paths,
  { clock }: CliContext,
): Promise<void> {
  if (isSwarmLeasePlace(keeper?.place)) return;
  const local = await readController(paths.status);
  if (local?.owner === owner && isAlive(local, clock.now()))
    throw new CliError(
      `Another controller manages ${cluster}: ${SKEP.run()} on ${hostOf(local.id)}, process ${local.pid}. Stop it, and run this again. Nothing was changed.`,
    );
  if (keeper === undefined || isTakeOver || (local && hostOf(local.id) === hostOf(keeper.controller))) return;
  throw new CliError(
    `${cluster} was last managed by a controller on ${hostOf(keeper.controller)}, and skep cannot tell from here whether it still runs. Stop that controller, and run this again with --take-over. Nothing was changed.`,
  );
}
