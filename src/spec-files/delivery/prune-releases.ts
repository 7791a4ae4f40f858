import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { describeError, type EventSink } from '../../base/events.ts';
import { parseJson } from '../../base/parse-json.ts';
import { specHashOf } from '../../model/desired.ts';
import { filesOf } from '../../model/installed/file-set.ts';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import { stackSourceSchema } from '../../model/stack-source.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { readStatus } from '../../report/status-files.ts';
import { type LocatedSpec, readSpecDirectory, specsNamed } from '../spec-files.ts';
import { decodeFile, filterFiles, specIn } from './cluster-files.ts';
import type { FileDestination } from './destination.ts';
import { readLocalReleases, writeLocalRelease } from './local-release-store.ts';
import { entryIn, isReleasePath } from './releases.ts';
import { specOriginFile } from './spec-origin.ts';

/** Deletes the release of a stack that has left the spec and the swarm. It may have the only copy of a secret. */

const PRUNE_INTERVAL_MS = 10 * 60_000;
/** A release may arrive before its entry does. */
const MIN_AGE_MS = 60 * 60_000;

interface Evidence {
  readonly located: LocatedSpec | null;
  readonly file: StatusFile | null;
  readonly now: number;
}

/** Only a current status of a Ready cluster, for exactly this spec, shows that a stack is gone. */
function isAbandoned(stack: string, text: string, { located, file, now }: Evidence): boolean {
  const spec = located?.document.spec;
  if (!spec || !file || entryIn(located, stack)) return false;
  const { phase, staleSince, observedSpecHash, stacks = [] } = file.status;
  if (phase !== 'Ready' || staleSince || observedSpecHash !== specHashOf(spec)) return false;
  const releasedAt = parseJson(stackSourceSchema, text)?.releasedAt ?? now;
  return now - releasedAt > MIN_AGE_MS && !stacks.some(({ name }) => name === stack);
}

export async function pruneFileSet(
  destination: FileDestination,
  cluster: string,
  paths: Paths,
  now: number,
): Promise<void> {
  const set = await destination.read();
  if (!set?.pushed || !Object.keys(set.pushed.files).some(isReleasePath)) return;
  const { files: before, commit, digest } = set.pushed;
  const located = specIn(filesOf(set), cluster, paths.specs);
  const evidence = { located, file: await readStatus(paths.status, cluster), now };
  const kept = filterFiles(
    before,
    (path) => !isReleasePath(path) || !isAbandoned(basename(path, '.json'), decodeFile(before[path]), evidence),
  );
  if (Object.keys(kept).length === Object.keys(before).length) return;
  const files = { ...kept, ...specOriginFile(set.pushed, kept, null) };
  // After a conflict, the next run decides again.
  const result = await destination.publish({ layer: 'pushed', files, commit, by: 'skep', base: digest });
  if (result.kind === 'failed') throw new Error(result.reason);
}

export async function pruneLocalReleases(paths: Paths, now: number): Promise<void> {
  const clusters = await readdir(join(paths.state, FILE_SET_PATHS.releases)).catch(() => []);
  const files = clusters.length > 0 ? await readSpecDirectory(paths.specs) : [];
  for (const cluster of clusters) {
    const [located = null] = specsNamed(files, cluster);
    const evidence = { located, file: await readStatus(paths.status, cluster), now };
    for (const [stack, text] of readLocalReleases(paths, cluster))
      if (isAbandoned(stack, text, evidence))
        await writeLocalRelease(paths, { cluster, stack, text: null }, (stored) => stored === text);
  }
}

/** Runs until `signal` aborts. Never rejects. */
export async function keepPruning(
  prune: (now: number) => Promise<void>,
  { clock, sink }: { readonly clock: Clock; readonly sink: EventSink },
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    await clock.sleep(PRUNE_INTERVAL_MS, signal).catch(() => {});
    if (signal.aborted) return;
    await prune(clock.now()).catch((error) =>
      sink.emit('SKP412', { what: `cannot delete the releases of removed stacks: ${describeError(error)}` }),
    );
  }
}
