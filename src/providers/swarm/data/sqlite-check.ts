import { execFile } from 'node:child_process';
import { createWriteStream } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { pipeline } from 'node:stream/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { z } from 'zod';
import { timeoutSignal } from '../../../base/limit.ts';
import type { Engine } from '../../../docker/engine.ts';
import { oneLine } from '../../../docker/problems.ts';
import { firstFileOf } from '../../../docker/tar.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import { type FinishingStep, withCaveat } from './finishing.ts';
import { jsonLines, matching } from './result.ts';

/**
 * The last step of a restore test of files. The restic image has no SQLite, so the controller downloads each SQLite
 * file from the exited data container into a private temporary directory, checks it, and deletes it.
 */

const CHECKER = fileURLToPath(new URL('../../../../programs/sqlite/check.js', import.meta.url));
/** Limits for one restore test, which bound the controller's disk and network use. */
const MAX_BYTES = 1_000_000_000;
const MAX_FILES = 200;
const TIMEOUT_MS = 15 * 60_000;

const sqliteFileSchema = z.object({
  /** The path in the backup. */
  sqlite: z.string(),
  /** The path in the container. */
  link: z.string(),
  suffixes: z.array(z.enum(['', '-wal', '-journal'])),
  bytes: z.number(),
});
type SqliteFile = z.output<typeof sqliteFileSchema>;
const verdictSchema = z.object({ verdict: z.enum(['intact', 'corrupt', 'unknown']), detail: z.string() });
type Verdict = z.output<typeof verdictSchema>;

/** A data container that has exited. */
export interface FinishedContainer {
  readonly engine: Engine;
  readonly container: string;
  readonly stdout: string;
  readonly result: DataResult;
}

/** Null if the container has left no SQLite files to check. */
export function sqliteCheck(finished: FinishedContainer, closed: AbortSignal): FinishingStep | null {
  const files = matching(jsonLines(finished.stdout), sqliteFileSchema);
  if (finished.result.problem !== null || files.length === 0) return null;
  return {
    activity: 'checking the integrity of SQLite files',
    run: () => checkAll(finished, files, timeoutSignal(closed, TIMEOUT_MS)),
  };
}

async function checkAll(
  finished: FinishedContainer,
  files: readonly SqliteFile[],
  signal: AbortSignal,
): Promise<DataResult> {
  const unchecked: string[] = [];
  let bytes = 0;
  for (const [index, file] of files.toSorted((a, b) => a.bytes - b.bytes).entries()) {
    bytes += file.bytes;
    const { verdict, detail }: Verdict =
      bytes > MAX_BYTES || index >= MAX_FILES
        ? { verdict: 'unknown', detail: `a restore test checks at most ${MAX_FILES} files and ${MAX_BYTES / 1e9} GB` }
        : await check(finished, file, signal).catch((error: Error) => ({ verdict: 'unknown', detail: error.message }));
    if (verdict === 'corrupt')
      return {
        problem: `the SQLite database ${file.sqlite} is corrupt in this backup (${oneLine(detail)}). If the live database is intact, label the service skep.backup: freeze`,
      };
    if (verdict === 'unknown') unchecked.push(`${file.sqlite} was not checked (${oneLine(detail)})`);
  }
  if (unchecked.length === 0) return finished.result;
  const others = unchecked.length > 1 ? `, nor were ${unchecked.length - 1} more` : '';
  const caveat = `The integrity of the SQLite database ${unchecked[0]}${others}. To check it, use "restic restore" and "PRAGMA integrity_check".`;
  return withCaveat(finished.result, caveat);
}

async function check(
  { engine, container }: FinishedContainer,
  file: SqliteFile,
  signal: AbortSignal,
): Promise<Verdict> {
  // /tmp may be in memory.
  const directory = await mkdtemp(join(process.env.TMPDIR ?? '/var/tmp', 'skep-sqlite-')).catch(() =>
    mkdtemp(join(tmpdir(), 'skep-sqlite-')),
  );
  try {
    const copy = join(directory, 'database');
    for (const suffix of file.suffixes) {
      const call = { path: `/containers/${container}/archive`, query: { path: file.link + suffix }, limitMs: 60_000 };
      const archive = await engine.stream({ method: 'GET', ...call }, signal);
      await pipeline(archive, (tar) => firstFileOf(tar, file.bytes), createWriteStream(copy + suffix), { signal });
    }
    const { stdout } = await promisify(execFile)(process.execPath, [CHECKER, copy], { env: {}, signal });
    return verdictSchema.parse(JSON.parse(stdout));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
