import { mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { ignoreState } from '../../controller/store/ignore-in-git.ts';
import { type HostEntry, hostsSchema } from '../../model/cluster-spec/hosts-schema.ts';
import type { Paths } from '../../model/paths.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { readStatus } from '../../report/status-files.ts';

/** What this directory knows about a swarm that was lost with its only server. Commands must not take it for the new swarm's. */

const lostServerSchema = z.object({
  entry: hostsSchema.shape.machines.element,
  /** The SSH destination of its replacement. */
  destination: z.string(),
});
type LostServer = { readonly entry: HostEntry; readonly destination: string };

const directoryOf = (cluster: string, { state }: Paths): string => join(state, 'lost', cluster);
const serverFileOf = (cluster: string, paths: Paths): string => join(directoryOf(cluster, paths), 'server');

/** The server that this directory replaced last, whose entry the spec no longer has. Null if there is none. */
export const readLostServer = async (cluster: string, paths: Paths): Promise<LostServer | null> =>
  parseJson(lostServerSchema, await readFile(serverFileOf(cluster, paths), 'utf8').catch(() => ''));

/** @param isSetAside the status directory may have the new swarm's status by now */
export async function readLastStatus(
  cluster: string,
  isSetAside: boolean,
  paths: Paths,
): Promise<ClusterStatus | null> {
  const file = await readStatus(isSetAside ? directoryOf(cluster, paths) : paths.status, cluster);
  return file?.status ?? null;
}

/** The directories of the state that have files named `CLUSTER` or `CLUSTER.*`: the record, the routes, and what was sent and mirrored. */
const STATE_DIRECTORIES = ['hosts', 'managers', 'mirrored', 'pushed'];

/** Safe to repeat until the new swarm has its record. */
export async function setAsideLostSwarm(cluster: string, lost: LostServer, paths: Paths): Promise<void> {
  const directory = directoryOf(cluster, paths);
  await mkdir(directory, { recursive: true });
  ignoreState(paths);
  for (const name of STATE_DIRECTORIES)
    for (const file of await readdir(join(paths.state, name)).catch(() => []))
      if (file.split('.')[0] === cluster)
        await rename(join(paths.state, name, file), join(directory, `${name}-${file}`));
  // The status directory may be on another file system.
  const status = join(paths.status, `${cluster}.json`);
  const text = await readFile(status, 'utf8').catch(() => null);
  if (text !== null) await replaceFile(join(directory, `${cluster}.json`), text);
  await rm(status, { force: true });
  await replaceFile(serverFileOf(cluster, paths), `${JSON.stringify(lost)}\n`);
}
