import type { Clock } from '../../base/clock.ts';
import { CliError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { SKEP } from '../../model/commands.ts';
import { type FileSet, type FileSetHead, filesOf } from '../../model/installed/file-set.ts';
import { LEASE_CONFIG_NAME } from '../../model/installed/layout.ts';
import { sharedStateSchema } from '../../model/installed/shared-state.ts';
import type { Paths } from '../../model/paths.ts';
import {
  collectClusterFiles,
  describeChanges,
  filterFiles,
  isProjectPath,
} from '../../spec-files/delivery/cluster-files.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import type { ManagerCopy } from './find-copies.ts';
import { readFileSet } from './manager-files.ts';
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

/** Whether a copy leads a swarm that has several managers. */
export async function isLeaseRenewed(
  access: ServerAccess,
  manager: string,
  { clock }: { readonly clock: Clock },
): Promise<boolean> {
  const before = await leaseVersion(access, manager);
  if (before === '') return false;
  await clock.sleep(LEASE_WATCH_MS, access.signal);
  return (await leaseVersion(access, manager)) !== before;
}

/** Call after all known units have stopped. */
export async function assertLeaseIdle(
  access: ServerAccess,
  manager: string,
  context: { readonly clock: Clock },
): Promise<void> {
  if (await isLeaseRenewed(access, manager, context)) throw stillRunning(access.cluster);
}

const unreadable = (error: unknown) => (error instanceof CliError ? null : Promise.reject(error));

/** The best of the stored file sets. */
export interface StoredFiles {
  /** The server whose files are saved. Undefined if none has any. */
  readonly source: string | undefined;
  readonly fileSet: FileSet | null;
  /** The current files, if no server that responds has their pushed layer, which exists nowhere else. */
  readonly missing: FileSetHead | null;
}

/**
 * Finds the copy that has the files which the swarm names as current, or else the newest files.
 * @param candidates the servers with a copy. Of equal ones, the first is chosen
 * @param manager one that has a quorum
 */
export async function findStoredFiles(
  access: ServerAccess,
  candidates: readonly string[],
  manager: string | undefined,
): Promise<StoredFiles> {
  const lease =
    manager === undefined ? null : await runOnServer(access, manager, 'read-lease', { NAME: LEASE_CONFIG_NAME });
  const head = parseJson(sharedStateSchema, lease?.value('state') ?? '')?.files ?? null;
  const sets = await Promise.all(
    candidates.map(async (name) => ({ name, set: await readFileSet(access, name).catch(unreadable) })),
  );
  const isCurrent = (set: FileSet): number => Number(head !== null && set.pushed?.digest === head.pushed?.digest);
  const [best] = sets
    .flatMap(({ name, set }) => (set ? { name, set } : []))
    .sort((a, b) => isCurrent(b.set) - isCurrent(a.set) || b.set.sequence - a.set.sequence);
  // A push may have arrived since the lease was read.
  const isFound = best !== undefined && (isCurrent(best.set) === 1 || best.set.sequence > (head?.sequence ?? 0));
  return { source: best?.name, fileSet: best?.set ?? null, missing: head?.pushed && !isFound ? head : null };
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
