import { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { canonicalJson, sha256 } from '../../model/hash.ts';
import { type FileSet, type Files, layerDigest } from '../../model/installed/file-set.ts';
import { decodeFile, encodeFile, filterFiles, isProjectPath } from './cluster-files.ts';

/** A release replaces the pushed layer, but not its project files. This file records where those came from. */
export const SPEC_ORIGIN_PATH = 'spec-origin.json';
const MAX_EARLIER_SPECS = 20;

const specOriginSchema = z.object({
  /** The digest of the project files that this describes. A push from skep 0.9 changes them, and keeps this file. */
  project: z.string(),
  by: z.string(),
  /** In ms since the epoch. */
  at: z.number(),
  /** The specs that the controller had before, newest first: see `specDigestOf`. */
  earlier: z.array(z.string()),
});

/** Who sent the controller's spec and project files. */
export interface SpecOrigin extends Omit<z.infer<typeof specOriginSchema>, 'project'> {
  /** Null if they had uncommitted changes. */
  readonly commit: string | null;
}

const projectDigestOf = (files: Files): string => layerDigest(filterFiles(files, isProjectPath));

/** Ignores comments, formatting, and the fields that an earlier `skep deploy` wrote as its result. */
export function specDigestOf(spec: ClusterSpec): string {
  const stacks = spec.spec.stacks?.map(
    ({ built, imageVolumes, imageChecks, privateFiles, released, ...choices }) => choices,
  );
  return sha256(canonicalJson({ ...spec, spec: { ...spec.spec, stacks: stacks ?? [] } })).slice(0, 32);
}

export function specOriginOf({ files, commit, by, at }: NonNullable<FileSet['pushed']>): SpecOrigin {
  const stored = parseJson(specOriginSchema, decodeFile(files[SPEC_ORIGIN_PATH]));
  const sender = stored?.project === projectDigestOf(files) ? stored : { by, at };
  return { commit, by: sender.by, at: sender.at, earlier: stored?.earlier ?? [] };
}

/**
 * The origin file for the layer that replaces `pushed`.
 * @param sent the new layer's files, and who sends them when
 * @param replaced the controller's spec until now
 */
export function specOriginFile(
  pushed: FileSet['pushed'],
  sent: { readonly files: Files; readonly by: string; readonly at: number },
  replaced: ClusterSpec | null,
): Files {
  const before = pushed && specOriginOf(pushed);
  const project = projectDigestOf(sent.files);
  const isKept = before !== null && project === projectDigestOf(pushed?.files ?? {});
  const { by, at } = isKept ? before : sent;
  const digests = [...(replaced && !isKept ? [specDigestOf(replaced)] : []), ...(before?.earlier ?? [])];
  const earlier = [...new Set(digests)].slice(0, MAX_EARLIER_SPECS);
  return { [SPEC_ORIGIN_PATH]: encodeFile(JSON.stringify({ project, by, at, earlier })) };
}
