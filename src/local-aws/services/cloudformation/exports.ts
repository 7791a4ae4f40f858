import { outputsOf } from '../../template/outputs.ts';
import type { Stack } from '../../template/stack.ts';
import { type EmulatedStackRecord, rootOf } from './record.ts';

interface StackExport {
  readonly name: string;
  readonly value: string;
  readonly exporter: EmulatedStackRecord;
}

const exportsOf = (stack: Stack) => outputsOf(stack).filter(({ exported }) => exported !== '');

/** The exports of all stacks, except stacks that are being deleted. */
export const exportsIn = (records: readonly EmulatedStackRecord[]): readonly StackExport[] =>
  records.flatMap((exporter) =>
    exporter.stack?.desired
      ? exportsOf(exporter.stack).map(({ exported: name, value }) => ({ name, value, exporter }))
      : [],
  );

/** The names of the stacks that import an export. */
export const importersOf = (name: string, records: readonly EmulatedStackRecord[]): readonly string[] =>
  records
    .filter(({ stack }) => [stack?.desired, stack?.before].some((design) => design?.imports.includes(name)))
    .map((record) => record.name);

/**
 * Why a stack cannot be deleted: another stack imports one of its exports, or an export of one of its nested stacks.
 */
export function reasonCannotDelete(
  { id }: EmulatedStackRecord,
  records: readonly EmulatedStackRecord[],
): string | null {
  const isInTree = (record: EmulatedStackRecord): boolean => rootOf(record, records) === id;
  const others = records.filter((record) => !isInTree(record));
  const conflicts = records.filter(isInTree).map((record) => exportConflictOf(record, null, others));
  return conflicts.find((conflict) => conflict !== null) ?? null;
}

/**
 * Why a stack's exports cannot change: another stack imports an affected export, or already exports the same name.
 *
 * @param resultingStack the resulting stack, or null for a deletion
 */
export function exportConflictOf(
  { id, stack }: EmulatedStackRecord,
  resultingStack: Stack | null,
  records: readonly EmulatedStackRecord[],
): string | null {
  const others = records.filter((record) => record.id !== id);
  const nextExports = resultingStack ? exportsOf(resultingStack) : [];
  for (const { exported, value } of stack ? exportsOf(stack) : []) {
    const nextExport = nextExports.find((candidate) => candidate.exported === exported);
    const [importer] = nextExport?.value === value ? [] : importersOf(exported, others);
    const action = nextExport ? 'updated' : 'deleted';
    if (importer !== undefined) return `Export ${exported} cannot be ${action} as it is in use by ${importer}`;
  }
  const duplicate = exportsIn(others).find(({ name }) => nextExports.some(({ exported }) => exported === name));
  return duplicate
    ? `Export with name ${duplicate.name} is already exported by stack ${duplicate.exporter.name}`
    : null;
}
