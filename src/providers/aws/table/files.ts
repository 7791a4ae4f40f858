import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import type { WriteCondition } from './condition.ts';
import { folderOf } from './keys.ts';
import type { Row } from './row.ts';
import type { Table } from './table.ts';

/**
 * Stores small files in the table, so that a controller on any host can take over. The limit is 390 KB after
 * compression.
 */
export interface TableFiles {
  /** All files of a folder, by name. */
  all(folder: string): Promise<ReadonlyMap<string, string>>;
  /** Null if the file does not exist. */
  read(folder: string, name: string): Promise<string | null>;
  /** @param term fences the write: a file from a later term is not overwritten. Null disables the check */
  write(folder: string, name: string, text: string, term: number | null): Promise<void>;
  /** Removing a file that does not exist succeeds. `term` works as for `write`. */
  remove(folder: string, name: string, term: number | null): Promise<void>;
}

const compress = promisify(gzip);
const decompress = promisify(gunzip);
const textOf = async ({ body }: Row): Promise<string> =>
  typeof body === 'string' ? body : String(await decompress(body));
/** The table applies its own timeout to each call. */
const signal = new AbortController().signal;

/** Rejects when a later term has already written the file. */
async function rejectIfFenced(written: Promise<{ readonly taken: boolean }>, name: string): Promise<void> {
  if (!(await written).taken) throw new Error(`${name} was written under a later term`);
}
const fencingCondition = (term: number | null): WriteCondition | null =>
  term === null ? null : { atMost: { term }, orAbsent: true };

export function createTableFiles(table: Table, owner: string): TableFiles {
  return {
    async all(folder) {
      const rows = await table.list(folderOf(owner, folder), '', signal);
      return new Map(await Promise.all(rows.map(async (row) => [row.sk, await textOf(row)] as const)));
    },
    async read(folder, name) {
      const [row] = await table.read([{ pk: folderOf(owner, folder), sk: name }], signal);
      return row ? textOf(row) : null;
    },
    async write(folder, name, text, term) {
      const columns = { writer: table.writer, ...(term === null ? {} : { term }) };
      const row = { columns, body: await compress(text) };
      await rejectIfFenced(
        table.write({ pk: folderOf(owner, folder), sk: name }, row, fencingCondition(term), signal),
        name,
      );
    },
    async remove(folder, name, term) {
      await rejectIfFenced(
        table.remove({ pk: folderOf(owner, folder), sk: name }, fencingCondition(term), signal),
        name,
      );
    },
  };
}
