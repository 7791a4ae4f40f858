import { createHash } from 'node:crypto';
import { z } from 'zod';
import { isContainedPath } from './layout.ts';

/** Maximum size of a file set as JSON. Every copy holds one in memory while it is transferred. */
export const MAX_FILE_SET_BYTES = 32 * 1024 * 1024;

/** Relative path → content in base64. */
const filesSchema = z.record(z.string().refine(isContainedPath, 'not a relative path'), z.base64());
export type Files = Readonly<z.infer<typeof filesSchema>>;

const originSchema = z.object({
  /** See `layerDigest`. */
  digest: z.string(),
  /** The git commit that the files came from, or null. */
  commit: z.string().nullable(),
  /** Who pushed the files, or the commit's author. */
  by: z.string(),
  /** In ms since the epoch. */
  at: z.number(),
});
type LayerOrigin = Readonly<z.infer<typeof originSchema>>;

const layerSchema = originSchema.extend({ files: filesSchema });

/** Identifies a file set without its contents. The swarm stores the current one. */
export const fileSetHeadSchema = z.object({
  /** Incremented by each publication. */
  sequence: z.int().positive(),
  git: originSchema.nullable(),
  pushed: originSchema.nullable(),
});
export type FileSetHead = Readonly<z.infer<typeof fileSetHeadSchema>>;

/** An immutable snapshot of a cluster's files. `git` overrides `pushed` where both have a path. */
export const fileSetSchema = fileSetHeadSchema.extend({ git: layerSchema.nullable(), pushed: layerSchema.nullable() });
export type FileSet = Readonly<z.infer<typeof fileSetSchema>>;

/** Replaces one layer of the current file set. */
export const publishRequestSchema = z.object({
  layer: z.enum(['git', 'pushed']),
  files: filesSchema,
  commit: z.string().max(64).nullable(),
  by: z.string().max(200),
  /** The layer's digest as the sender last saw it, or null for no layer. If omitted, any layer is replaced. */
  base: z.exactOptional(z.string().nullable()),
});
export type PublishRequest = Readonly<z.infer<typeof publishRequestSchema>>;

export type PublishResult =
  | { readonly kind: 'published' | 'unchanged'; readonly head: FileSetHead }
  /** The layer is not the one in `base`. */
  | { readonly kind: 'conflict'; readonly current: LayerOrigin | null }
  | { readonly kind: 'failed'; readonly reason: string };

const sha256 = (value: unknown): string => createHash('sha256').update(JSON.stringify(value)).digest('hex');

/** Depends only on paths and contents. */
export const layerDigest = (files: Files): string => sha256(Object.entries(files).sort(([a], [b]) => (a < b ? -1 : 1)));

/** Safe as a file name. Two concurrent publications may have the same sequence, so the ID includes the contents. */
export const fileSetId = ({ sequence, git, pushed }: FileSetHead): string =>
  `${sequence}-${sha256([git?.digest, git?.commit, pushed?.digest, pushed?.commit]).slice(0, 16)}`;

export const headOf = (set: FileSet): FileSetHead => fileSetHeadSchema.parse(set);

export const filesOf = ({ git, pushed }: FileSet): Files => ({ ...pushed?.files, ...git?.files });

/** Whether the contents are those that the set's ID stands for. */
export const isIntact = ({ git, pushed }: FileSet): boolean =>
  [git, pushed].every((layer) => layer === null || layerDigest(layer.files) === layer.digest);

export const commitOf = (head: FileSetHead | null): string | null => head?.git?.commit ?? head?.pushed?.commit ?? null;
