import { basename, dirname, join, relative, sep } from 'node:path';
import { z } from 'zod';
import { CliError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import type { ReadEntry } from '../../compose/project/entries.ts';
import { readProject } from '../../compose/read-project.ts';
import { startProbesPathOf } from '../../compose/start-probes.ts';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import { type FileSet, type Files, filesOf } from '../../model/installed/file-set.ts';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import {
  isReleased,
  releasedFieldsOf,
  type StackSource,
  stackSourceSchema,
  withEntryImages,
} from '../../model/stack-source.ts';
import type { LocatedSpec } from '../spec-files.ts';
import { decodeFile, encodeFile, entriesIn, projectPath, specIn } from './cluster-files.ts';
import { replacedSecretsOf, withStoredSecrets } from './stored-secrets.ts';

/** The releases in a file set. They are outside of `project/`, so every push keeps them. */

export const releasePath = (stack: string): string => `${FILE_SET_PATHS.releases}/${stack}.json`;
export const isReleasePath = (path: string): boolean => path.startsWith(`${FILE_SET_PATHS.releases}/`);

/** Those that can be read. */
export const releasesIn = (files: Files): readonly StackSource[] =>
  Object.keys(files)
    .filter(isReleasePath)
    .flatMap((path) => parseJson(stackSourceSchema, decodeFile(files[path])) ?? []);

/** The files of the releases among `files`, under the paths that their copies have in a file set. */
export const filesOfReleases = (files: Files, { file }: LocatedSpec, specs: string): Files =>
  Object.fromEntries(
    releasesIn(files)
      .flatMap((release) => Object.entries(release.files))
      .map(([path, content]) => [projectPath(specs, join(dirname(file.path), path)), content]),
  );

export const entryIn = (located: LocatedSpec | null, stack: string): StackDeclaration | undefined =>
  located?.document.spec?.spec.stacks?.find(({ name }) => name === stack);

/** The text of each release among `files`, by stack. */
export const releaseTextsIn = (files: Files): ReadonlyMap<string, string> =>
  new Map(
    Object.keys(files)
      .filter(isReleasePath)
      .map((path) => [basename(path, '.json'), decodeFile(files[path])]),
  );

/**
 * Every release is written through this function, which retains the secrets that it replaces. A mistake elsewhere can
 * then deploy a wrong value, but cannot destroy the right one.
 * @param entry the stack's entry in the spec that the controller has once the release is published
 * @param storedText the release that this one replaces
 * @param deployments see `ReplacedSecret`
 */
export function releaseText(
  source: StackSource,
  entry: StackDeclaration | undefined,
  storedText: string | undefined,
  deployments: readonly string[] = [],
): string {
  const stored = parseJson(stackSourceSchema, storedText ?? '');
  const versions = stored ? replacedSecretsOf(stored, source, deployments) : [];
  const replaced = versions.length > 0 ? versions : undefined;
  return `${JSON.stringify({ ...source, supersedes: entry?.built, replaced } satisfies StackSource)}\n`;
}

/** `replaced`: the earlier versions of a stack's secrets. `release`: all that is stored for the stack. */
export type PurgeScope = 'replaced' | 'release';

/** Null if nothing remains. Retains the keys of later versions of skep. */
export const purgedText = (text: string | undefined, scope: PurgeScope): string | null =>
  text === undefined || scope === 'release'
    ? null
    : `${JSON.stringify({ ...JSON.parse(text), replaced: undefined })}\n`;

/** No version of skep can read the release, so only a new one repairs the stack. */
export class DamagedRelease extends CliError {}

const laterFormatSchema = z.object({ format: z.number().gt(1) });

/** Never quotes the text, which has secrets. */
export function parseRelease(stack: string, text: string, entry: StackDeclaration | undefined): StackSource {
  const source = parseJson(stackSourceSchema, text);
  if (source) return entry ? withEntryImages(source, entry) : source;
  if (parseJson(laterFormatSchema, text))
    throw new CliError(`The release of stack ${stack} was written by a newer version of skep. Upgrade this one.`);
  throw new DamagedRelease(
    `The release of stack ${stack} is damaged. To make a new one, deploy with --replace from a directory that has production's secrets, and name each with --secret.`,
  );
}

/**
 * The release that renders to the same stack as an entry and its copy do. Null unless the copy is complete.
 * @param located the spec that has the entry
 */
export function releaseFromCopy(
  located: LocatedSpec,
  entry: StackDeclaration,
  read: ReadEntry,
  sender: { readonly by: string; readonly at: number },
): StackSource | null {
  if (entry.format !== 'Compose') return null;
  const directory = dirname(located.file.path);
  const files: Record<string, string> = {};
  const { project, startProbes, files: used } = readProject(entry, directory, read);
  for (const [path, { bytes }] of used) {
    if (path === startProbesPathOf(project)) continue;
    if (!bytes) return null;
    files[relative(directory, path).split(sep).join('/')] = encodeFile(bytes);
  }
  const known = { format: 1, entry: releasedFieldsOf(entry, startProbes), files } as const;
  return { ...known, origin: {}, commit: null, imageCommits: {}, releasedBy: sender.by, releasedAt: sender.at };
}

/**
 * The releases for the entries that gain `released: true` in `next`. They have the images and secrets that the
 * controller uses now, which the new files no longer include.
 */
export function convertedReleases(current: FileSet, next: LocatedSpec | null): Files {
  const released = (next?.document.spec?.spec.stacks ?? []).filter(isReleased);
  const origin = current.git ?? current.pushed;
  if (released.length === 0 || origin === null) return {};
  const root = join(sep, 'specs');
  const files = filesOf(current);
  const before = specIn(files, next?.document.name ?? '', root);
  const converted: Record<string, string> = {};
  for (const entry of released) {
    const old = entryIn(before, entry.name);
    if (!before || !old || isReleased(old)) continue;
    // With git, a job may have published the first release before the controller fetched the field.
    const text = decodeFile(files[releasePath(entry.name)]);
    const stored = parseJson(stackSourceSchema, text);
    if (current.git && stored && stored.releasedAt >= current.git.at) continue;
    const source = releaseFromCopy(before, old, entriesIn(files, root), origin);
    if (source)
      converted[releasePath(entry.name)] = encodeFile(releaseText(withStoredSecrets(source, stored), entry, text));
  }
  return converted;
}
