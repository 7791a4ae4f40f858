import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { badInput } from '../../base/exit.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { readController } from '../../report/status-files.ts';

export interface OwnerDeps {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The owner when `--owner` is not given: a hash of the absolute specs and status paths. */
  defaultOwner(paths: Pick<Paths, 'specs' | 'status'>): string;
}

/**
 * A cluster's owner: from its status, else from the local controller's status, else the owner that a local controller
 * would use.
 */
export async function ownerOf(status: StatusFile | null, paths: Paths, deps: OwnerDeps): Promise<string> {
  const recordedOwner = status?.status.controller?.owner ?? (await readController(paths.status))?.owner;
  const [instanceOwner] = paths.table === undefined ? [] : Object.keys(paths.instances ?? {});
  return instanceOwner ?? recordedOwner ?? (deps.env.SKEP_OWNER || ownerByPaths(paths, deps));
}

/**
 * The owner for `skep run`. An owner given with `--owner` is persisted for later starts, which would otherwise not find
 * their clusters. A copy of this directory elsewhere ignores the persisted owner, since the original skep may still be
 * running.
 * @param ownerFlag the value of `--owner`
 */
export async function ownerToRunAs(ownerFlag: string | undefined, paths: Paths, deps: OwnerDeps): Promise<string> {
  const owner = ownerFlag || deps.env.SKEP_OWNER;
  // With a shared table, the owner must be specified every time.
  if (paths.table !== undefined) return owner || ownerByPaths(paths, deps);
  const defaultOwner = ownerByPaths(paths, deps);
  const ownerFile = join(paths.state, 'owner');
  if (ownerFlag) await replaceFile(ownerFile, `${defaultOwner}\n${ownerFlag}\n`);
  if (owner) return owner;
  const [savedDefault, savedOwner] = (await readFile(ownerFile, 'utf8').catch(() => '')).split('\n');
  return savedDefault === defaultOwner && savedOwner ? savedOwner : defaultOwner;
}

/** The default owner. Hosts that share a table may have different paths, so there the operator must name the owner. */
function ownerByPaths(paths: Paths, deps: OwnerDeps): string {
  if (paths.table !== undefined)
    throw badInput(`--state dynamodb:// requires an owner name: set SKEP_OWNER, or use ${SKEP.runAs()}`);
  return deps.defaultOwner(paths);
}
