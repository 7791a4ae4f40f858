import { z } from 'zod';
import { gitLines } from '../../../base/ask-git.ts';
import type { Caller, TimedCaller } from '../../../base/caller.ts';
import { parseJson } from '../../../base/parse-json.ts';
import type { FileSet, Files } from '../../../model/installed/file-set.ts';
import type { Paths } from '../../../model/paths.ts';
import { repositoryDigestsOf } from '../../git-remote.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import { decodeFile, encodeFile, isProjectPath, projectPath, specIn } from '../cluster-files.ts';
import { cleanCommitOf } from '../git/work-tree.ts';
import { digestOf } from '../last-push.ts';
import { specOriginOf } from '../spec-origin.ts';
import { specHistoryOf } from './history.ts';
import { ABSENT, entryPart, namesIn, partsOf, stackOf, versionOf } from './spec-parts.ts';

/** Where each part of the spec, and each project file, came from. skep 0.11 would drop this from `spec-origin.json`. */
const ORIGINS_PATH = 'spec-parts.json';

const partOriginSchema = z.object({
  /** See `versionOf`. For a file, the digest of its content. */
  version: z.string(),
  by: z.string(),
  /** In ms since the epoch. */
  at: z.number(),
  /** The digests of the remote of the sender's specs. Empty if that is unknown. */
  repository: z.array(z.string()),
  /** Null unless a commit had this version when it was sent. */
  commit: z.string().nullable(),
  /** Always empty for a file, which may be a secret. */
  earlier: z.array(z.string()),
  /** Like `repository`, for the specs that last released the stack, or else added its entry. */
  owner: z.array(z.string()).optional(),
  /** Of the stack's last release by a command that merges. */
  releasedAt: z.number().optional(),
});
export type PartOrigin = Readonly<z.infer<typeof partOriginSchema>>;

const originsSchema = z.object({ parts: z.record(z.string(), partOriginSchema) });

export type PushedLayer = NonNullable<FileSet['pushed']>;

const storedOriginsIn = (files: Files) => parseJson(originsSchema, decodeFile(files[ORIGINS_PATH]))?.parts ?? {};

function versionIn(files: Files, spec: LocatedSpec | null, part: string): string {
  if (!isProjectPath(part)) return versionOf(partsOf(spec), part);
  return files[part] === undefined ? ABSENT : digestOf(files[part]);
}

/**
 * Returns the origin of a part, or of a file by its path. One that skep 0.11 has sent takes the origin of the layer.
 * @param remote the spec in that layer
 */
export function originsIn(pushed: PushedLayer, remote: LocatedSpec | null): (part: string) => PartOrigin {
  const stored = storedOriginsIn(pushed.files);
  const { by, at, commit } = specOriginOf(pushed);
  return (part) => {
    const version = versionIn(pushed.files, remote, part);
    const known = stored[part];
    if (known?.version === version) return known;
    return { ...known, version, by, at, commit, repository: [], earlier: earlierThan(version, known, part) };
  };
}

const earlierThan = (version: string, before: PartOrigin | undefined, part: string): string[] =>
  before && !isProjectPath(part)
    ? [...new Set([...before.earlier, before.version])].filter((one) => one !== version && one !== ABSENT)
    : [];

interface Publication {
  readonly cluster: string;
  /** The layer until now. */
  readonly pushed: PushedLayer | null;
  readonly layer: Files;
  readonly by: string;
  /** See `SpecMerge`. */
  readonly earlier?: Readonly<Record<string, string>> | undefined;
  /** `repository` is that of the released project. */
  readonly release?: { readonly stack: string; readonly at: number; readonly repository: string | undefined };
}

/** The file of origins for a new layer. Only the parts that it changes get a new origin. */
export async function originsFile(
  { cluster, pushed, layer, by, earlier = {}, release }: Publication,
  { specs }: Paths,
  caller: Caller & TimedCaller,
): Promise<Files> {
  const sent = specIn(layer, cluster, specs);
  if (!sent) return {};
  const specFile = projectPath(specs, sent.file.path);
  const remote = pushed?.files[specFile] === layer[specFile] ? sent : specIn(pushed?.files ?? {}, cluster, specs);
  const originOf = pushed ? originsIn(pushed, remote) : () => undefined;
  const names = new Set([
    ...Object.keys({ ...storedOriginsIn(pushed?.files ?? {}), ...earlier }).filter((part) => !isProjectPath(part)),
    ...namesIn(partsOf(remote), partsOf(sent)),
    ...Object.keys(layer).filter((path) => isProjectPath(path) && path !== specFile),
  ]);
  const changed = [...names].filter((part) => originOf(part)?.version !== versionIn(layer, sent, part));
  if (changed.length + Object.keys(earlier).length === 0 && !release) return {};
  // This spares a routine release a git process.
  const owner = release && changed.length === 0 ? originOf(entryPart(release.stack))?.owner : undefined;
  const [repository, commitOf] = await Promise.all([
    owner?.includes(release?.repository ?? '') ? owner : repositoryDigestsOf(specs, caller),
    commitsOf(changed, sent, specs, caller),
  ]);
  const at = caller.clock.now();

  function nextOrigin(part: string): PartOrigin {
    const before = originOf(part);
    const version = versionIn(layer, sent, part);
    const released = release && part === entryPart(release.stack) && { owner: repository, releasedAt: release.at };
    if (before?.version === version)
      return { ...before, earlier: [...new Set(before.earlier.concat(earlier[part] ?? []))], ...released };
    const added = stackOf(part) !== null && (before?.version ?? ABSENT) === ABSENT && { owner: repository };
    const sender = { by, at, repository, commit: commitOf(part) };
    return { ...before, version, ...sender, earlier: earlierThan(version, before, part), ...added, ...released };
  }
  const parts = Object.fromEntries([...names].sort().map((part) => [part, nextOrigin(part)]));
  return { [ORIGINS_PATH]: encodeFile(JSON.stringify(originsSchema.parse({ parts }))) };
}

/** Returns HEAD for each of these parts whose sent version it has. */
async function commitsOf(parts: readonly string[], sent: LocatedSpec, specs: string, caller: Caller) {
  const [head] = (parts.length > 0 && (await gitLines(specs, ['rev-parse', 'HEAD'], caller))) || [];
  if (head === undefined) return () => null;
  const [clean, committed] = await Promise.all([
    parts.some(isProjectPath) ? cleanCommitOf(specs, caller) : null,
    specHistoryOf(sent, caller).at(head),
  ]);
  return (part: string): string | null => {
    if (isProjectPath(part)) return clean;
    return committed && versionOf(committed, part) === versionOf(partsOf(sent), part) ? head : null;
  };
}
