import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { ignoreState } from '../../controller/store/ignore-in-git.ts';
import { type FileSetHead, type Files, layerDigest } from '../../model/installed/file-set.ts';
import type { Paths } from '../../model/paths.ts';
import { filterFiles, isProjectPath } from './cluster-files.ts';

/** What this directory pushed last, as digests. */
const lastPushSchema = z.object({
  /** The digest of the whole pushed layer. */
  layer: z.string(),
  /** When the controller stored it, in ms since the epoch. */
  at: z.number(),
  /** The project files that this directory had, by path. */
  own: z.record(z.string(), z.string()),
  /** Those that it lacked, and that kept their earlier version. */
  retained: z.record(z.string(), z.string()),
});
type LastPush = z.infer<typeof lastPushSchema>;

export const digestOf = (content: string): string => createHash('sha256').update(content).digest('hex');
const digestsOf = (files: Files) =>
  Object.fromEntries(Object.entries(files).map(([path, content]) => [path, digestOf(content)]));
const fileOf = (cluster: string, { state }: Paths): string => join(state, 'pushed', cluster);

/** @param pushed the whole layer, and those of its files that came from this directory */
export async function rememberPush(
  cluster: string,
  { files, own, head }: { readonly files: Files; readonly own: Files; readonly head: FileSetHead },
  paths: Paths,
): Promise<void> {
  const retained = filterFiles(files, (path) => isProjectPath(path) && !(path in own));
  const last: LastPush = {
    layer: layerDigest(files),
    at: head.pushed?.at ?? 0,
    own: digestsOf(own),
    retained: digestsOf(retained),
  };
  await replaceFile(fileOf(cluster, paths), `${JSON.stringify(last)}\n`);
  ignoreState(paths);
}

/**
 * Null if this directory has not pushed.
 * @param pushed the current layer. skep 0.7.0 stored only one digest, which identifies the files if it is still current.
 */
export async function readLastPush(cluster: string, paths: Paths, pushed: Files = {}): Promise<LastPush | null> {
  const text = await readFile(fileOf(cluster, paths), 'utf8').catch(() => '');
  const project = filterFiles(pushed, isProjectPath);
  if (text.trim() === layerDigest(project))
    return { layer: layerDigest(pushed), at: 0, own: digestsOf(project), retained: {} };
  return parseJson(lastPushSchema, text);
}

const lastReleaseSchema = z.object({ digest: z.string(), at: z.number() });
const releaseFileOf = (cluster: string, paths: Paths): string => `${fileOf(cluster, paths)}.release`;

/** Lets `skep wait` tell whether the controller has seen the release. */
export async function rememberRelease(cluster: string, { pushed }: FileSetHead, paths: Paths): Promise<void> {
  await replaceFile(releaseFileOf(cluster, paths), `${JSON.stringify(lastReleaseSchema.parse(pushed))}\n`);
  ignoreState(paths);
}

/** Null if this directory has not published a release. */
export const readLastRelease = async (cluster: string, paths: Paths) =>
  parseJson(lastReleaseSchema, await readFile(releaseFileOf(cluster, paths), 'utf8').catch(() => ''));
