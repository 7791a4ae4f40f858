import { join } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { decodeText } from '../../../base/text-file.ts';
import { diskEntries, withFallback } from '../../../compose/project/entries.ts';
import type { Files } from '../../../model/installed/file-set.ts';
import type { Paths } from '../../../model/paths.ts';
import { secretFilesOf } from '../../secret-files.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import { collectClusterFiles, entriesIn, filterFiles, projectPath, specsPath, usesSops } from '../cluster-files.ts';
import { ignoredPaths } from '../git/work-tree.ts';
import { historyOf } from './history.ts';

/**
 * The files that a spec refers to, and that this directory has with another content than the controller. Secrets are not
 * compared: a file that git ignores, that sops has encrypted or that is used as a secret, and an env file that is not committed.
 * Throws if the spec refers to a file that cannot be sent.
 */
export async function differingFilesOf(local: LocatedSpec, pushed: Files, { specs }: Paths, caller: Caller) {
  const { files } = collectClusterFiles(local, specs, pushed);
  const specFile = projectPath(specs, local.file.path);
  const changed = Object.entries(files).flatMap(([path, content]) =>
    path === specFile || content === pushed[path] || usesSops({ content }) ? [] : path,
  );
  if (changed.length === 0) return {};
  const available = { ...pushed, ...files };
  const read = (path: string): string => decodeText(Buffer.from(available[projectPath(specs, path)] ?? '', 'base64'));
  const secrets = secretFilesOf(local, read, withFallback(diskEntries(specs), entriesIn(pushed, specs)));
  // Outside of a work tree, nothing is ignored.
  const hidden = new Set(await ignoredPaths(specs, changed, caller).catch(() => []));
  for (const path of changed) {
    const file = join(specs, specsPath(path));
    const secret = secrets.find((one) => one.path === file);
    if (secret && !(secret.isEnvFile && (await historyOf(file, () => true, caller).at('HEAD')))) hidden.add(path);
  }
  return filterFiles(files, (path) => changed.includes(path) && !hidden.has(path));
}
