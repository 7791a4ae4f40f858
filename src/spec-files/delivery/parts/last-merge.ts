import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { parseJson } from '../../../base/parse-json.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { ignoreState } from '../../../controller/store/ignore-in-git.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { specHashOf } from '../../../model/desired.ts';
import type { Paths } from '../../../model/paths.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import { namesIn, partsOf, versionOf } from './spec-parts.ts';

/** How this directory's spec related to the controller's after its last push or release. */
const lastMergeSchema = z.object({
  /** See `specHashOf`. */
  localHash: z.string(),
  sentHash: z.string(),
  /** By part: the last version that both had, when that was, and whether it came from this directory. */
  agreed: z.record(z.string(), z.object({ version: z.string(), at: z.number(), isSent: z.boolean() })),
  /** By part: the local version, where the controller kept another one. */
  kept: z.record(z.string(), z.string()),
});

const fileOf = (cluster: string, { state }: Paths): string => join(state, 'pushed', `${cluster}.parts`);

/** Null if this directory has sent nothing. */
export const readLastMerge = async (cluster: string, paths: Paths) =>
  parseJson(lastMergeSchema, await readFile(fileOf(cluster, paths), 'utf8').catch(() => ''));

interface Outcome {
  /** The spec in this directory, as the command leaves it. */
  readonly local: LocatedSpec;
  /** The controller's spec afterwards. */
  readonly remote: LocatedSpec;
  /** The parts that the command has changed to this directory's own version. */
  readonly sent: readonly string[];
  /** In ms since the epoch. */
  readonly at: number;
}

export async function rememberMerge({ local, remote, sent, at }: Outcome, paths: Paths): Promise<void> {
  const { name, spec } = local.document;
  if (!name || !spec || !remote.document.spec) return;
  const agreed = { ...(await readLastMerge(name, paths))?.agreed };
  const kept: Record<string, string> = {};
  for (const part of new Set([...namesIn(partsOf(local), partsOf(remote)), ...sent, ...Object.keys(agreed)])) {
    const version = versionOf(partsOf(local), part);
    const isSent = sent.includes(part) || (agreed[part]?.version === version && agreed[part].isSent);
    if (version === versionOf(partsOf(remote), part)) agreed[part] = { version, at, isSent };
    else kept[part] = version;
  }
  const last = { localHash: specHashOf(spec), sentHash: specHashOf(remote.document.spec), agreed, kept };
  await replaceFile(fileOf(name, paths), `${JSON.stringify(last)}\n`);
  ignoreState(paths);
}

/** The hash of the spec that the controller had once this one was sent. If it was not sent from here, its own hash. */
export async function sentSpecHashOf(spec: ClusterSpec, paths: Paths): Promise<string> {
  const hash = specHashOf(spec);
  const last = spec.spec.controller ? await readLastMerge(spec.metadata.name, paths) : null;
  return last?.localHash === hash ? last.sentHash : hash;
}
