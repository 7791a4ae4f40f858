import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import { ignoreState } from '../../controller/store/ignore-in-git.ts';
import type { Paths } from '../../model/paths.ts';

/**
 * A cluster has a stack but no spec early in its creation, and late in its deletion. A file in the state directory then
 * stores its region, so that `skep rm NAME` finds it.
 */
const fileOf = (cluster: string, { state }: Paths): string => join(state, 'aws', encodeURIComponent(cluster));

export async function rememberRegion(cluster: string, region: string, paths: Paths): Promise<void> {
  await replaceFile(fileOf(cluster, paths), `${region}\n`);
  ignoreState(paths);
}

export const rememberedRegion = (cluster: string, paths: Paths): Promise<string | null> =>
  readFile(fileOf(cluster, paths), 'utf8').then(
    (text) => text.trim(),
    () => null,
  );

export const forgetRegion = (cluster: string, paths: Paths): Promise<void> =>
  rm(fileOf(cluster, paths), { force: true });
