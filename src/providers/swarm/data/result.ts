import { z } from 'zod';
import { oneLine } from '../../../docker/problems.ts';
import type { DataResult, Proof } from '../../../model/data/data-work.ts';
import { BACKUP_WAYS, type Snapshot } from '../../../model/data/snapshot.ts';
import { inPlainWords, SILENCE } from './store-answers.ts';

/** What restic prints with `--json`, as far as skep reads it. */
const resticSnapshotSchema = z.object({
  id: z.string(),
  time: z.string(),
  hostname: z.string(),
  tags: z.array(z.string()).nullish(),
  summary: z.object({ total_bytes_processed: z.number() }).nullish(),
});
const summarySchema = z.object({
  message_type: z.literal('summary'),
  snapshot_id: z.string(),
  total_bytes_processed: z.number(),
});
const proofSchema = z.object({ message_type: z.literal('proof'), of: z.enum(['rows', 'files']), count: z.int() });
const errorSchema = z.union([
  z.object({ message_type: z.literal('exit_error'), message: z.string() }).transform(({ message }) => message),
  z
    .object({ message_type: z.literal('error'), error: z.object({ message: z.string() }) })
    .transform(({ error }) => error.message),
]);

/** SIGKILL: its task has ended, or somebody removed it. */
const KILLED = 137;
/** What Docker says of a container that ran when its machine or its engine was lost. */
const LOST = 255;
/** skep ended before the container had its input. EX_TEMPFAIL of sysexits.h. */
export const UNTOLD = 75;

/** Reads how the container ended. Pure. */
export function resultOf(code: number, stdout: string, stderr: string): DataResult {
  const said: string[] = [];
  let proof: Proof | null = null;
  let made: DataResult['copied'] | null = null;
  let backups: readonly Snapshot[] | null = null;
  for (const line of `${stdout}\n${stderr}`.split('\n')) {
    const told = parsed(line);
    const list = z.array(resticSnapshotSchema).safeParse(told);
    if (list.success) backups = list.data.flatMap(backupOf).sort((one, other) => one.at - other.at);
    const summary = summarySchema.safeParse(told);
    if (summary.success) made = { id: summary.data.snapshot_id, bytes: summary.data.total_bytes_processed };
    const counted = proofSchema.safeParse(told);
    if (counted.success) proof = { of: counted.data.of, count: counted.data.count };
    const error = errorSchema.safeParse(told);
    if (error.success) said.push(inPlainWords(error.data));
    if (told === null && !['', SILENCE.isOver].includes(line.trim())) said.push(inPlainWords(line.trim()));
  }
  const isCut = [KILLED, LOST, UNTOLD].includes(code);
  if (code !== 0) return { problem: whyFailed(code, said), ...(isCut && { isCut }), ...(backups && { backups }) };
  const own = backups?.find(({ id }) => id === made?.id);
  return {
    problem: null,
    ...(own && { made: own }),
    ...(made && !backups && { copied: made }),
    ...(proof && { proof }),
    ...(backups && { backups }),
  };
}

function whyFailed(code: number, said: readonly string[]): string {
  if (code === KILLED) return 'the task ended, or its container was removed, before all was copied';
  if (code === LOST && said.length === 0) return 'its node stopped';
  // The database's own words come last, and tell more than what restic says about them.
  const last = said.findLast((line) => !/^Warning: |context canceled|signal terminated/.test(line)) ?? said.at(-1);
  return last ? oneLine(last.replace(/^Fatal: /, '')) : `restic ended with code ${code}`;
}

function parsed(line: string): unknown {
  if (!/^\s*[[{]/.test(line)) return null;
  try {
    return JSON.parse(line);
  } catch {
    return null;
  }
}

/** Others may keep their backups in the same store. */
function backupOf({ id, time, hostname, tags, summary }: z.output<typeof resticSnapshotSchema>): readonly Snapshot[] {
  const way = BACKUP_WAYS.find((one) => tags?.includes(`way=${one}`));
  if (!way) return [];
  const marks = (tags ?? []).filter((tag) => !/^(cluster|way)=/.test(tag));
  return [{ id, service: hostname, at: Date.parse(time), bytes: summary?.total_bytes_processed ?? 0, way, marks }];
}
