import { outputsOf } from '../../template/outputs.ts';
import type { Stack } from '../../template/stack.ts';
import { rootOf, type StackRecord } from './record.ts';

interface Exported {
  readonly name: string;
  readonly value: string;
  readonly by: StackRecord;
}

const exportsOf = (stack: Stack) => outputsOf(stack).filter(({ exported }) => exported !== '');

/** The exports of all stacks, except stacks that are being deleted. */
export const exportsIn = (records: readonly StackRecord[]): readonly Exported[] =>
  records.flatMap((by) =>
    by.stack?.desired ? exportsOf(by.stack).map(({ exported: name, value }) => ({ name, value, by })) : [],
  );

/** The names of the stacks that import an export. */
export const importersOf = (name: string, records: readonly StackRecord[]): readonly string[] =>
  records
    .filter(({ stack }) => [stack?.desired, stack?.before].some((design) => design?.imports.includes(name)))
    .map((record) => record.name);

/**
 * Why a stack cannot be deleted: another stack imports one of its exports, or an export of one of its nested stacks.
 */
export function reasonCannotDelete({ id }: StackRecord, all: readonly StackRecord[]): string | null {
  const isOfIt = (record: StackRecord): boolean => rootOf(record, all) === id;
  const others = all.filter((record) => !isOfIt(record));
  const objections = all.filter(isOfIt).map((record) => exportConflictOf(record, null, others));
  return objections.find((each) => each !== null) ?? null;
}

/**
 * Why a stack's exports cannot change: another stack imports an affected export, or already exports the same name.
 *
 * @param end the resulting stack, or null for a deletion
 */
export function exportConflictOf(
  { id, stack }: StackRecord,
  end: Stack | null,
  all: readonly StackRecord[],
): string | null {
  const others = all.filter((record) => record.id !== id);
  const after = end ? exportsOf(end) : [];
  for (const { exported, value } of stack ? exportsOf(stack) : []) {
    const kept = after.find((one) => one.exported === exported);
    const [user] = kept?.value === value ? [] : importersOf(exported, others);
    const what = kept ? 'updated' : 'deleted';
    if (user !== undefined) return `Export ${exported} cannot be ${what} as it is in use by ${user}`;
  }
  const taken = exportsIn(others).find(({ name }) => after.some(({ exported }) => exported === name));
  return taken ? `Export with name ${taken.name} is already exported by stack ${taken.by.name}` : null;
}
