import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';

/** The specs directory of an installed controller is in its current file set. */
const IN_FILE_SET = new RegExp(`^(.*/files/current)/${FILE_SET_PATHS.project}(/|$)`);

export const isInFileSet = (specs: string): boolean => IN_FILE_SET.test(specs);

/** The directory that has a cluster's releases on this host, each as `STACK.json`. */
export function releaseDirectoryOf({ specs, state }: Pick<Paths, 'specs' | 'state'>, cluster: string): string {
  const fileSet = IN_FILE_SET.exec(specs)?.[1];
  return fileSet === undefined ? join(state, FILE_SET_PATHS.releases, cluster) : join(fileSet, FILE_SET_PATHS.releases);
}

export const releaseFileOf = (paths: Pick<Paths, 'specs' | 'state'>, cluster: string, stack: string): string =>
  join(releaseDirectoryOf(paths, cluster), `${stack}.json`);

/** The directories in the state directory that have releases. A change there is a reason to reconcile. */
export async function localReleaseDirectories({ state }: Pick<Paths, 'state'>): Promise<readonly string[]> {
  const root = join(state, FILE_SET_PATHS.releases);
  const clusters = await readdir(root).catch(() => null);
  return clusters ? [root, ...clusters.map((cluster) => join(root, cluster))] : [];
}
