import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { ignoreState } from '../../controller/store/ignore-in-git.ts';
import { type HostEntry, hostsSchema } from '../../model/cluster-spec/hosts-schema.ts';
import { MANAGERS } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import type { ServerEntry } from '../../providers/servers.ts';
import type { ServerAccess } from './server-scripts.ts';

/**
 * The entries of the managers that ran the controller when this directory last reached its leader. An edit may delete
 * them from the spec, and only they can receive that edit.
 */

export interface KnownServers extends ServerAccess {
  readonly machines: readonly ({ readonly name: string; readonly pool: string | null } & Partial<ServerEntry>)[];
  /** If omitted, only `machines` are known, and nothing is stored. */
  readonly paths?: Paths | undefined;
}

const lastManagersSchema = z.array(hostsSchema.shape.machines.element);

export const lastManagersFile = (cluster: string, { state }: Pick<Paths, 'state'>): string =>
  join(state, 'managers', `${cluster}.json`);

const readText = (file: string): Promise<string> => readFile(file, 'utf8').catch(() => '');

/** Empty if this directory has not reached the controller. */
export const readLastManagers = async (cluster: string, paths: Pick<Paths, 'state'>): Promise<readonly HostEntry[]> =>
  parseJson(lastManagersSchema, await readText(lastManagersFile(cluster, paths))) ?? [];

/** Never rejects, because a read-only checkout must not make a command fail. */
export async function saveLastManagers(cluster: string, entries: readonly ServerEntry[], paths: Paths): Promise<void> {
  const stored = entries.map(({ name, ssh, hostKey }) => ({ name, ssh, pool: MANAGERS, ...(hostKey && { hostKey }) }));
  const [file, text] = [lastManagersFile(cluster, paths), `${JSON.stringify(stored, null, 2)}\n`];
  if ((await readText(file)) === text) return;
  await replaceFile(file, text).then(
    () => ignoreState(paths),
    () => {},
  );
}

/** The managers that this directory last reached and that the spec no longer lists. Makes them reachable. */
export async function formerManagers({
  cluster,
  machines,
  servers,
  paths,
}: KnownServers): Promise<readonly HostEntry[]> {
  const last = paths ? await readLastManagers(cluster, paths) : [];
  // A new server may have taken over the destination.
  const former = last.filter(({ name, ssh }) => machines.every((entry) => entry.name !== name && entry.ssh !== ssh));
  for (const entry of former) servers.add({ ...entry, isFormer: true });
  return former;
}
