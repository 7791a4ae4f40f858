import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { decodeText } from '../../../base/text-file.ts';
import { diskEntries, withFallback } from '../../../compose/project/entries.ts';
import type { Paths } from '../../../model/paths.ts';
import { referencedFilesOf, secretFilesOf } from '../../secret-files.ts';
import { collectClusterFiles, entriesIn, projectPath, specsPath, usesSops } from '../cluster-files.ts';
import { ignoredAmong } from '../git/work-tree.ts';
import { entryIn } from '../releases.ts';
import { historyOf } from './history.ts';
import type { TwoSpecs } from './judge-part.ts';
import { withoutFilesOf } from './merge-files.ts';
import { entryPart, stackOf } from './spec-parts.ts';

/**
 * Which of a spec's files differ from the controller's. The result is only reported: it decides nothing that a command sends or deletes.
 * Secrets are not compared: a file that git ignores, that sops has encrypted or that is used as a secret, and an env file that is not committed.
 */

interface DifferingFiles {
  /** The controller has another version of these files, or none. */
  readonly changed: readonly string[];
  /** The controller uses these files for a part of the local spec. They may have been deleted here, or not be checked out. */
  readonly lacking: readonly string[];
}

/** Throws if the local spec refers to a file that cannot be sent. */
export async function differingFilesOf(
  { local, remote, pushed }: TwoSpecs,
  { specs }: Paths,
  caller: Caller,
): Promise<DifferingFiles> {
  const { files } = collectClusterFiles(local, specs, pushed.files);
  const available = { ...pushed.files, ...files };
  const read = (file: string): string => decodeText(Buffer.from(available[projectPath(specs, file)] ?? '', 'base64'));
  const readPushed = (file: string) => decodeText(Buffer.from(pushed.files[projectPath(specs, file)] ?? '', 'base64'));
  const entries = entriesIn(pushed.files, specs);
  const lackingFor = (isCompared: (part: string) => boolean): readonly string[] =>
    referencedFilesOf(
      withoutFilesOf((part) => !isCompared(part), remote),
      readPushed,
      entries,
    )
      .flatMap((file) => (existsSync(file) ? [] : projectPath(specs, file)))
      .filter((path) => path in pushed.files);

  const { stacks = [], backups } = local.document.spec?.spec ?? {};
  const listed = [...stacks.flatMap(({ name, released }) => (released ? [] : entryPart(name))), backups && 'backups'];
  const specFile = projectPath(specs, local.file.path);
  const changed = Object.keys(files).filter((path) => path !== specFile && files[path] !== pushed.files[path]);
  const lacking = lackingFor((part) => listed.includes(part));
  if (changed.length + lacking.length === 0) return { changed, lacking };

  const ignored = await ignoredAmong(specs, [...changed, ...lacking], caller);
  const secrets = [
    ...secretFilesOf(local, read, withFallback(diskEntries(specs), entries)),
    ...secretFilesOf(remote, readPushed, entries),
  ];
  // A repository may list another one's entry without having any of its files.
  const hasComposeFile = (part: string): boolean =>
    entryIn(local, stackOf(part) ?? '')?.compose.some((path) => existsSync(resolve(dirname(local.file.path), path))) ===
    true;
  const expected = lackingFor(hasComposeFile);
  const compared: string[] = [];
  for (const path of [...changed, ...lacking]) {
    const file = join(specs, specsPath(path));
    const secret = secrets.find((one) => one.path === file);
    if (secret?.isEnvFile === false || ignored.includes(path) || usesSops({ content: available[path] ?? '' })) continue;
    const history = historyOf(file, () => true, caller);
    const isCompared = changed.includes(path)
      ? !secret || (await history.at('HEAD'))
      : (!secret && expected.includes(path)) || (await history.hadSince(0, () => true));
    if (isCompared) compared.push(path);
  }
  const isCompared = (path: string): boolean => compared.includes(path);
  return { changed: changed.filter(isCompared), lacking: lacking.filter(isCompared) };
}
