import type { z } from 'zod';
import { fail, ok, type Result } from '../../../base/result.ts';
import type { Problem } from '../../../model/problem.ts';
import { callAws } from '../problems.ts';
import type { Columns, WriteCondition } from './condition.ts';
import type { Key } from './keys.ts';
import type { Row } from './row.ts';
import type { Table } from './table.ts';

/**
 * The format of one kind of item. The agent may be as old as `OLDEST_SUPPORTED_AGENT`, or one minor release ahead. A
 * release may therefore add fields: earlier releases ignore them, and the new one treats them as optional, with a defined
 * default. Any other change needs a new format, which every supported agent must read before a release writes it.
 */
export interface ItemFormat<T> {
  /** Describes the item in messages. */
  readonly what: string;
  readonly format: number;
  readonly schema: z.ZodType<T>;
  /** The columns that conditions compare, taken from the value. */
  readonly columns: (value: T) => Columns;
}

/** Returns null if the item does not exist. */
export async function readItem<T>(
  table: Table,
  key: Key,
  format: ItemFormat<T>,
  signal: AbortSignal,
): Promise<Result<T | null, Problem>> {
  const rows = await callAws(format.what, signal, () => table.read([key], signal));
  if (!rows.ok) return rows;
  const [row] = rows.value;
  return row ? decode(format, row) : ok(null);
}

/** Fails with `conflict` if the condition does not hold. */
export async function writeItem<T>(
  table: Table,
  key: Key,
  format: ItemFormat<T>,
  value: T,
  condition: WriteCondition | null,
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  const row = encode(format, value, table.writer);
  const written = await callAws(format.what, signal, () => table.write(key, row, condition, signal));
  if (!written.ok) return written;
  return written.value.taken ? ok(undefined) : fail({ kind: 'conflict', what: format.what });
}

/** @param writer minor version of the writing skep, e.g. `0.3` */
export function encode<T>(format: ItemFormat<T>, value: T, writer: string): Row {
  return {
    columns: { ...format.columns(value), format: format.format, writer },
    body: JSON.stringify(value),
  };
}

/** An item that cannot be parsed is `unreadable`, and is never treated as missing. */
export function decode<T>({ what, format, schema }: ItemFormat<T>, { columns, body }: Row): Result<T, Problem> {
  const unreadable = (detail: string) => fail<Problem>({ kind: 'unreadable', what, detail });
  const origin = `written by skep ${columns.writer ?? '?'}`;
  if (columns.format !== format)
    return unreadable(`${origin} in format ${columns.format ?? 'unknown'}, but this version reads format ${format}`);
  const parsed = schema.safeParse(parseJson(body));
  if (parsed.success) return ok(parsed.data);
  const [issue] = parsed.error.issues;
  return unreadable(`${origin}; ${issue?.path.join('.')}: ${issue?.message}`);
}

function parseJson(body: Row['body']): unknown {
  try {
    return JSON.parse(typeof body === 'string' ? body : '');
  } catch {
    return null;
  }
}
