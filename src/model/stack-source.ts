import { resolve } from 'node:path';
import { z } from 'zod';
import { imageCheckSchema, type StackDeclaration } from './cluster-spec/stacks-schema.ts';
import { isShippedImage } from './shipped-images.ts';
import { type StartProbes, startProbesSchema } from './start-probes.ts';

/**
 * The current release of a stack with `released: true`: everything that the controller renders the stack from. It
 * contains secrets. The code's `Release` is something else, a rollback target.
 */

const sourceCommitSchema = z.object({
  /** The full hash. */
  commit: z.string(),
  subject: z.string(),
  author: z.string(),
  /** The work tree had uncommitted changes. */
  isDirty: z.boolean(),
  /** The commit date, in ms since the epoch. */
  committedAt: z.number().optional(),
  /** The hash of the commit's tree, which identifies it after a squash. */
  tree: z.string().optional(),
});
export type SourceCommit = Readonly<z.infer<typeof sourceCommitSchema>>;

/** What a commit has changed since it left another branch. The changes are IDs from `git patch-id`. */
const branchChangesSchema = z.object({
  /** The last commit that both branches have. */
  base: z.string(),
  /** The changed files, relative to the repository. */
  paths: z.array(z.string()),
  /** All changes as one patch. */
  squashed: z.string(),
  /** One for each commit. */
  patches: z.array(z.string()),
});
export type BranchChanges = Readonly<z.infer<typeof branchChangesSchema>>;

/** What the build contexts had beyond a plain clone. Paths are relative to the project's directory. */
const buildInputsSchema = z.object({
  submodules: z.array(z.string()),
  lfsFiles: z.array(z.string()),
  /** Those that git does not track. */
  envFiles: z.array(z.string()),
});
export type BuildInputs = Readonly<z.infer<typeof buildInputsSchema>>;

const imagesSchema = z.record(z.string(), z.string());

/** These replace the fields of the stack's entry. Paths are relative to the spec file, as they are there. */
const releasedFieldsSchema = z.object({
  compose: z.array(z.string()).min(1),
  env: z.string().nullable(),
  profiles: z.array(z.string()).optional(),
  data: z.array(z.string()).optional(),
  built: imagesSchema.optional(),
  imageVolumes: z.record(z.string(), z.array(z.string())).optional(),
  imageChecks: z.record(z.string(), z.object(imageCheckSchema.shape)).optional(),
  privateFiles: z.array(z.string()).optional(),
  /** No field of a spec, because skep 0.11 would reject it there. */
  startProbes: startProbesSchema.optional(),
});
type ReleasedFields = z.infer<typeof releasedFieldsSchema>;

/** An earlier version of a secret file. */
const replacedSecretSchema = z.object({
  path: z.string(),
  content: z.base64(),
  /** When a release replaced or removed it, in ms since the epoch, and who published that release. */
  at: z.number(),
  by: z.string(),
  /** The hashes of the stack's deployments until then. A deployment has the oldest version that lists it. */
  deployments: z.array(z.string()),
});
export type ReplacedSecret = Readonly<z.infer<typeof replacedSecretSchema>>;

/** `releases/STACK.json`. Unknown keys are ignored, so that a downgraded controller can read it. */
export const stackSourceSchema = z.object({
  format: z.literal(1),
  entry: releasedFieldsSchema,
  /** Path relative to the spec file, with `/` → content in base64. */
  files: z.record(z.string(), z.base64()),
  /** The project's identity: see `Origin`. */
  origin: z.object({
    repository: z.string().optional(),
    aliases: z.string().optional(),
    directory: z.string().optional(),
    name: z.string().optional(),
  }),
  /** Null if the project was not in git, or the release was converted from a copy. */
  commit: sourceCommitSchema.nullable(),
  /** Set if the remote's default branch did not have `commit`. */
  branch: branchChangesSchema.optional(),
  /** Of the last run that built images. skep 0.10 did not record them. */
  buildInputs: buildInputsSchema.optional(),
  /** By Compose service: the commit from which its image in `entry.built` was built. */
  imageCommits: z.record(z.string(), sourceCommitSchema),
  releasedBy: z.string(),
  /** In ms since the epoch. */
  releasedAt: z.number(),
  /** Identifies the state directory of the command that published it. */
  releasedFrom: z.string().optional(),
  /** The entry's own `built` when this was published. The store sets it: see `withEntryImages`. */
  supersedes: imagesSchema.optional(),
  /** The paths among `files` that are secrets, whether or not the stack reads them. If omitted, see `secretPathsOf`. */
  secrets: z.array(z.string()).optional(),
  /** Oldest first. The store sets it: see `releaseText`. */
  replaced: z.array(replacedSecretSchema).optional(),
});
export type StackSource = Readonly<z.infer<typeof stackSourceSchema>>;

export const isReleased = (entry: Pick<StackDeclaration, 'released'> | null | undefined): boolean =>
  entry?.released === true;

/** The secrets of an earlier deployment that the release has since changed or removed. */
export const earlierSecretsOf = (
  { replaced = [], files }: StackSource,
  deployment: string,
): readonly ReplacedSecret[] =>
  replaced
    .filter(({ deployments }) => deployments.includes(deployment))
    .filter(({ path, content }, i, all) => all.findIndex((one) => one.path === path) === i && content !== files[path]);

/** The fields of an entry that a release stores. */
export const releasedFieldsOf = (entry: StackDeclaration, startProbes: StartProbes = {}): ReleasedFields =>
  releasedFieldsSchema.parse({ ...entry, ...(Object.keys(startProbes).length > 0 && { startProbes }) });

/**
 * Applies the images that `skep set-image` has written to the entry's `built` since the release. Any other value there
 * is a leftover from before the release, and so is every shipped image.
 */
export function withEntryImages(source: StackSource, entry: Pick<StackDeclaration, 'built'>): StackSource {
  const newer = Object.entries(entry.built ?? {}).filter(
    ([key, image]) => image !== source.supersedes?.[key] && !isShippedImage(image),
  );
  if (newer.length === 0) return source;
  const images = Object.fromEntries(newer);
  return {
    ...source,
    entry: { ...source.entry, built: { ...source.entry.built, ...images } },
    imageCommits: Object.fromEntries(Object.entries(source.imageCommits).filter(([key]) => !(key in images))),
  };
}

/** The entry that is rendered: the spec's choices, with the release's files and images. */
export function entryWithRelease(entry: StackDeclaration, source: StackSource): StackDeclaration {
  const { compose, env, profiles, data, built, imageVolumes, imageChecks, privateFiles, ...choices } = entry;
  return { ...choices, ...source.entry };
}

/** @param directory the directory of the spec file. Returns the files by absolute path, for `memoryEntries`. */
export const releaseFilesIn = (directory: string, { files }: Pick<StackSource, 'files'>): Map<string, Buffer> =>
  new Map(Object.entries(files).map(([path, content]) => [resolve(directory, path), Buffer.from(content, 'base64')]));
