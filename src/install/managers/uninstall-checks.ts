import type { Clock } from '../../base/clock.ts';
import { CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import { type FileSet, filesOf } from '../../model/installed/file-set.ts';
import { LEASE_CONFIG_NAME } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import {
  collectClusterFiles,
  describeChanges,
  filterFiles,
  isProjectPath,
} from '../../spec-files/delivery/cluster-files.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import type { ManagerCopy } from './find-copies.ts';
import { routesIn } from './routes.ts';
import { runOnServer, type ServerAccess } from './server-scripts.ts';

/** What an uninstallation would miss if it relied on the local files alone. */

/** Longer than a handover after a clean stop, and than two renewals of the lease. */
const LEASE_WATCH_MS = 10_000;
/** A running controller recreates a missing lease within a second. */
const LEASE_RECREATION_MS = 3_000;

/** The servers that the managers know and the local spec lacks. `removed` ones have left the managers' spec too. Pure. */
export function serversOutsideSpec(
  declared: readonly string[],
  fileSet: FileSet | null,
  copies: readonly Pick<ManagerCopy, 'report'>[],
): { readonly inUse: readonly string[]; readonly removed: readonly string[] } {
  const routes = routesIn(fileSet?.pushed?.files ?? {});
  const registered = copies.flatMap(({ report }) => report?.copies.map(({ machine }) => machine) ?? []);
  const current = routes.filter(({ removedAt }) => removedAt === undefined).map(({ name }) => name);
  const inUse = [...new Set([...registered, ...current])].filter((name) => !declared.includes(name));
  const removed = routes.map(({ name }) => name).filter((name) => !declared.includes(name) && !inUse.includes(name));
  return { inUse, removed };
}

/** What a controller on this computer would change, compared with the files that the managers deploy. */
export function localChanges(fileSet: FileSet | null, located: LocatedSpec, { specs }: Paths): readonly string[] {
  if (fileSet === null) return [];
  try {
    return describeChanges(filterFiles(filesOf(fileSet), isProjectPath), collectClusterFiles(located, specs).files);
  } catch (error) {
    if (error instanceof CliError) return [`not compared: ${error.message}`];
    throw error;
  }
}

const leaseVersion = async (access: ServerAccess, manager: string): Promise<string> =>
  (await runOnServer(access, manager, 'read-lease', { NAME: LEASE_CONFIG_NAME })).value('version');

const stillRunning = (cluster: string): CliError =>
  new CliError(
    `skep still runs on a manager that this computer did not reach: the lease (the config ${LEASE_CONFIG_NAME}) keeps changing. Make sure that the spec lists every manager and that each is reachable, and run again: ${SKEP.uninstall(cluster)}. To restart the stopped units instead: ${SKEP.install(cluster)}`,
  );

/** Call after all known units have stopped. */
export async function assertLeaseIdle(
  access: ServerAccess,
  manager: string,
  { clock }: { readonly clock: Clock },
): Promise<void> {
  const before = await leaseVersion(access, manager);
  if (before === '') return;
  await clock.sleep(LEASE_WATCH_MS, access.signal);
  if ((await leaseVersion(access, manager)) !== before) throw stillRunning(access.cluster);
}

/** Removes the lease, and observes that nothing recreates it. */
export async function removeLease(
  access: ServerAccess,
  manager: string,
  { clock }: { readonly clock: Clock },
): Promise<void> {
  await runOnServer(access, manager, 'remove-lease', { NAME: LEASE_CONFIG_NAME });
  await clock.sleep(LEASE_RECREATION_MS, access.signal);
  if ((await leaseVersion(access, manager)) !== '') throw stillRunning(access.cluster);
}
