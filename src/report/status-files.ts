import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { mapLimit } from '../base/concurrency.ts';
import type { ControllerFile, SourceFile } from '../model/status/fleet-status.ts';
import { isStatusFile } from '../model/status/is-status-file.ts';
import { parseStatusText } from '../model/status/parse-status.ts';
import type { StatusFile } from '../model/status/status.ts';

/** The contents of the status directory. Reading it needs no controller. */
export interface Fleet {
  /** Sorted by name. */
  readonly clusters: readonly StatusFile[];
  readonly source: SourceFile | null;
  readonly controller: ControllerFile | null;
  /** Invalid status files, as `path: reason`. */
  readonly unreadable: readonly string[];
  /** True if the directory or a file is unreadable or corrupt, so clusters may be missing. */
  readonly isIncomplete?: true;
}

/** A controller counts as dead after this long without a heartbeat, which is three heartbeat intervals. */
const HEARTBEAT_TIMEOUT_MS = 15_000;

export function isAlive(controller: ControllerFile | null, now: number): boolean {
  return (
    controller !== null && controller.role !== 'stopped' && now - Date.parse(controller.beatAt) < HEARTBEAT_TIMEOUT_MS
  );
}

export async function readFleet(statusDir: string): Promise<Fleet> {
  const listed = await namesIn(statusDir);
  if ('why' in listed)
    return { clusters: [], source: null, controller: null, unreadable: [`*.json: ${listed.why}`], isIncomplete: true };
  const names = listed.filter((name) => /^[^._].*\.json$/.test(name) && name !== 'index.json').sort();
  const results = await mapLimit(names, 16, (name) => readJson(join(statusDir, name)));
  const clusters: StatusFile[] = [];
  const unreadable: string[] = [];
  for (const [i, result] of results.entries()) {
    if (result !== null && isStatusFile(result.value)) clusters.push(result.value);
    else if (result !== null) unreadable.push(`${names[i]}: ${result.why ?? 'not a skep/v1alpha1 status file'}`);
  }
  const [source, controller] = await Promise.all([
    readFileOfKind<SourceFile>(statusDir, '_source.json', 'SourceStatus'),
    readController(statusDir),
  ]);
  return {
    clusters,
    source,
    controller,
    unreadable,
    ...(results.some((result) => result?.why) && { isIncomplete: true }),
  };
}

export async function readController(statusDir: string): Promise<ControllerFile | null> {
  return readFileOfKind<ControllerFile>(statusDir, '_controller.json', 'ControllerStatus');
}

/** Null if there is no valid status file. */
export async function readStatus(statusDir: string, name: string): Promise<StatusFile | null> {
  const result = await readJson(join(statusDir, `${name}.json`), parseStatusText);
  return result !== null && isStatusFile(result.value) ? result.value : null;
}

/** Any file that holds a status, e.g. one saved from another machine. */
export async function readStatusFile(path: string): Promise<StatusFile | { readonly why: string }> {
  const result = await readJson(path, parseStatusText);
  if (result === null) return { why: 'file not found' };
  return isStatusFile(result.value) ? result.value : { why: result.why ?? 'not a skep/v1alpha1 status file' };
}

export async function readFileOfKind<T>(dir: string, name: string, kind: string): Promise<T | null> {
  const value = (await readJson(join(dir, name)))?.value as { readonly kind?: unknown } | null | undefined;
  return value?.kind === kind ? (value as T) : null;
}

/** A directory that does not exist is empty. */
async function namesIn(dir: string): Promise<string[] | { readonly why: string }> {
  try {
    return await readdir(dir);
  } catch (error) {
    const { code = String(error) } = error as NodeJS.ErrnoException;
    return code === 'ENOENT' ? [] : { why: code };
  }
}

async function readJson(
  path: string,
  parse: (text: string) => unknown = JSON.parse,
): Promise<{ readonly value: unknown; readonly why: string | null } | null> {
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    return code === 'ENOENT' ? null : { value: null, why: code ?? String(error) };
  }
  try {
    return { value: parse(text), why: null };
  } catch {
    return { value: null, why: 'not valid JSON' };
  }
}
