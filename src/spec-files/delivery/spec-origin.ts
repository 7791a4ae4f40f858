import { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { canonicalJson, sha256 } from '../../model/hash.ts';
import { type FileSet, type Files, layerDigest } from '../../model/installed/file-set.ts';
import { decodeFile, encodeFile, filterFiles, isProjectPath } from './cluster-files.ts';

/** A release replaces the pushed layer, but not its project files. This file records where those came from. */
const SPEC_ORIGIN_PATH = 'spec-origin.json';
const MAX_EARLIER_SPECS = 20;

const specOriginSchema = z.object({
  /** Omitted if the publication that wrote this file also sent the project files. */
  sender: z
    .object({
      /** The digest of the project files that this describes. A push from skep 0.9 changes them, and keeps this file. */
      project: z.string(),
      by: z.string(),
      /** In ms since the epoch. */
      at: z.number(),
    })
    .optional(),
  earlier: z.array(z.string()),
});

/** Who sent the controller's spec and project files. */
export interface SpecOrigin {
  readonly by: string;
  /** In ms since the epoch. */
  readonly at: number;
  /** The specs that the controller had before, newest first: see `specDigestOf`. */
  readonly earlier: readonly string[];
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
  const sender = stored?.sender?.project === projectDigestOf(files) ? stored.sender : { by, at };
  return { commit, by: sender.by, at: sender.at, earlier: stored?.earlier ?? [] };
}

/**
 * The origin file for the layer that replaces `pushed`.
 * @param files the new layer. If its project files are new, the layer itself names their sender
 * @param replaced the controller's spec until now
 * @param merged the sender's own spec, if the new one has all of its edits, and other parts too. Unless it counts as
 * earlier, skep 0.11 refuses to release from that repository, and offers a forced push
 */
export function specOriginFile(
  pushed: NonNullable<FileSet['pushed']>,
  files: Files,
  replaced: ClusterSpec | null,
  merged: ClusterSpec | null = null,
): Files {
  const before = specOriginOf(pushed);
  const isKept = projectDigestOf(files) === projectDigestOf(pushed.files);
  const sender = isKept && { sender: { project: projectDigestOf(files), by: before.by, at: before.at } };
  const superseded = isKept ? [] : [merged, replaced].filter((spec) => spec !== null);
  const digests = [...superseded.map(specDigestOf), ...before.earlier];
  const earlier = [...new Set(digests)].slice(0, MAX_EARLIER_SPECS);
  return { [SPEC_ORIGIN_PATH]: encodeFile(JSON.stringify({ ...sender, earlier })) };
}
