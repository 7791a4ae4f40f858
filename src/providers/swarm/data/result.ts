import { z } from 'zod';
import { oneLine } from '../../../docker/problems.ts';
import type { DataHelper, DataResult } from '../../../model/data/data-work.ts';
import { replicationSchema } from '../../../model/data/version-change.ts';
import { explainError, isRejectedUpload, persistentErrorIn, resultOfAbandoning } from './restic-errors.ts';
import { backupsAmong, resticSnapshotsSchema } from './snapshots.ts';

/** Parses the output of the data container: restic's JSON messages, and what the functions of common.sh print. */

const summarySchema = z.object({
  message_type: z.literal('summary'),
  snapshot_id: z.string(),
  total_bytes_processed: z.number(),
});
const proofSchema = z.object({
  of: z.enum(['rows', 'files']),
  count: z.int(),
  tables: z.record(z.string(), z.number()).exactOptional(),
});
/** The fields of `DataResult` that a script can set with `report`. */
const reportSchema = z.object({
  message_type: z.literal('skep'),
  isCut: z.literal(true).exactOptional(),
  isUnchanged: z.literal(true).exactOptional(),
  usedLegacyPassword: z.literal(true).exactOptional(),
  databaseFiles: z.array(z.object({ engine: z.string(), path: z.string() })).exactOptional(),
  caveat: z.string().exactOptional(),
  replaced: z.array(z.string()).exactOptional(),
  proof: proofSchema.exactOptional(),
  loadErrors: z.object({ count: z.int(), lines: z.array(z.string()) }).exactOptional(),
  replication: replicationSchema.exactOptional(),
  volatileDirectory: z.string().exactOptional(),
});
const errorSchema = z.union([
  z.object({ message_type: z.literal('exit_error'), message: z.string() }).transform(({ message }) => message),
  z
    .object({ message_type: z.literal('error'), error: z.object({ message: z.string() }) })
    .transform(({ error }) => error.message),
]);

const PROGRESS = 'skep-progress: ';
/** SIGKILL and SIGTERM: the service's task exited, or the container was stopped. */
const KILLED = [137, 143];
/** Docker reports this for a container that was running when its node or its engine went down. */
const NODE_STOPPED = 255;
/** start.sh received no input. */
const NO_INPUT = 75;
/** Consequences of an error, which restic prints after the error itself. */
const CONSEQUENCE =
  /^Warning: |context canceled|signal terminated|^Terminated$|^There were \d+ errors|^at least one source file|the `unlock` command/;

/** The result of a container that has exited. Pure. */
export function resultOf(code: number, stdout: string, stderr: string): DataResult {
  const messages = jsonLines(`${stdout}\n${stderr}`);
  const listed = matching(messages, resticSnapshotsSchema).at(-1);
  const backups = listed && backupsAmong(listed);
  const { isCut, ...reported } = reportedFields(messages);
  const common = { ...reported, ...(backups && { backups }) };
  if (code !== 0) {
    const isInterrupted = isCut || [...KILLED, NODE_STOPPED, NO_INPUT].includes(code);
    // restic does not retry every error. A line that it has retried may have succeeded afterwards.
    const isFull = stderr.split('\n').some((line) => line.includes('unable to save') && isRejectedUpload(line));
    const flags: Partial<DataResult> = {
      ...(isInterrupted && { isCut: true }),
      ...(isFull && { isRepositoryFull: true }),
    };
    return { problem: failureOf(code, `${stdout}\n${stderr}`), ...flags, ...common };
  }
  const summary = matching(messages, summarySchema).at(-1);
  const created = backups?.find(({ id }) => id === summary?.snapshot_id);
  const proof = matching(messages, proofSchema).at(-1);
  return {
    problem: null,
    ...(proof && { proof }),
    ...common,
    ...(created && { made: created }),
    ...(summary && !backups && { copied: { id: summary.snapshot_id, bytes: summary.total_bytes_processed } }),
  };
}

/** The state of a running container, from the last lines of its standard error. Pure. */
export function runningStateOf(stderr: string): Omit<DataHelper, 'id'> {
  const lines = stderr.trimEnd().split('\n');
  const last = lines.at(-1) ?? '';
  const result = resultOfAbandoning(last);
  if (result) return { result };
  const persistentError = persistentErrorIn(last);
  const progress = lines.findLast((line) => line.startsWith(PROGRESS))?.slice(PROGRESS.length);
  return {
    result: null,
    ...(persistentError !== null && { lastError: persistentError }),
    ...(progress !== undefined && { progress }),
  };
}

/** Why a script exited with this code. */
export function failureOf(code: number, output: string): string {
  if (KILLED.includes(code)) return "the service's task exited or the data container was stopped before it finished";
  const errors = output.split('\n').flatMap((line) => {
    const message = parseJson(line);
    const text = message === undefined ? line.trim() : errorSchema.safeParse(message).data;
    return text && !text.startsWith(PROGRESS) ? [text] : [];
  });
  if (code === NODE_STOPPED && errors.length === 0) return 'the node or its Docker engine stopped';
  const causes = errors.filter((error) => !CONSEQUENCE.test(error));
  const last = (causes.length > 0 ? causes : errors).map(explainError).findLast((error) => error !== null);
  return last ? oneLine(last) : `the data container exited with code ${code}`;
}

/** The lines of the output that are JSON objects or arrays. */
export const jsonLines = (output: string): readonly unknown[] =>
  output
    .split('\n')
    .map(parseJson)
    .filter((message) => message !== undefined);

/** The messages that have the shape of the schema. */
export const matching = <T>(messages: readonly unknown[], schema: z.ZodType<T>): readonly T[] =>
  messages.flatMap((message) => {
    const parsed = schema.safeParse(message);
    return parsed.success ? [parsed.data] : [];
  });

function reportedFields(messages: readonly unknown[]): Omit<DataResult, 'problem'> {
  let fields: Omit<DataResult, 'problem'> = {};
  for (const { message_type: _, caveat, replaced, databaseFiles, ...others } of matching(messages, reportSchema))
    fields = {
      ...fields,
      ...others,
      ...(caveat && { caveat: fields.caveat ? `${fields.caveat} ${caveat}` : caveat }),
      ...(replaced && { replaced: [...(fields.replaced ?? []), ...replaced] }),
      ...(databaseFiles && { databaseFiles: [...(fields.databaseFiles ?? []), ...databaseFiles] }),
    };
  return fields;
}

function parseJson(line: string): unknown {
  if (!/^\s*[[{]/.test(line)) return undefined;
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}
