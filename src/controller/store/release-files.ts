import { join } from 'node:path';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';

/** The specs directory of an installed controller is in its current file set. */
const IN_FILE_SET = new RegExp(`^(.*/files/current)/${FILE_SET_PATHS.project}(/|$)`);

/** The directory that has a cluster's releases on this host, each as `STACK.json`. */
export function releaseDirectoryOf({ specs, state }: Pick<Paths, 'specs' | 'state'>, cluster: string): string {
  const fileSet = IN_FILE_SET.exec(specs)?.[1];
  return fileSet === undefined ? join(state, FILE_SET_PATHS.releases, cluster) : join(fileSet, FILE_SET_PATHS.releases);
}
