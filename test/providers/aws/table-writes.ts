import type { WriteCondition } from '../../../src/providers/aws/table/condition.ts';
import type { Key } from '../../../src/providers/aws/table/keys.ts';
import type { Row } from '../../../src/providers/aws/table/row.ts';
import { createMemoryTable } from '../../support/table/memory-table.ts';
import { MACHINE } from './items.ts';
import { ME, type Role } from './policies.ts';
import { NEIGHBOUR, OTHER, SWARM } from './rights.ts';
import { ROLE_CALLS } from './role-calls.ts';

/** One way in which a role changes one kind of item. */
export interface TableWrite {
  readonly role: Role;
  /** Null: it is removed. */
  readonly row: Row | null;
  /** Its keys, with names in the place of what differs: `ask/C machine/ID`. */
  readonly item: string;
  readonly condition: WriteCondition | null;
}

/** Of the cluster `one`, the owner `ours` and the time of the samples. */
const NAMES: readonly (readonly [what: string | RegExp, name: string])[] = [
  [/^(record|lease) .*/, '$1 NAME'],
  [/^(history\/)ours .*/, '$1OWNER TIME'],
  [/^(state\/)ours(\/[a-z]+) .*/, '$1OWNER$2 FILE'],
  [/^([a-z]+\/)one/, '$1C'],
  [ME, 'ARN'],
  [OTHER, 'ARN'],
  [MACHINE, 'ID'],
  [NEIGHBOUR, 'ID'],
  [SWARM, 'SWARM'],
  [/part\/.*/, 'part/NAME/N'],
];

const nameOf = ({ pk, sk }: Key): string => NAMES.reduce((name, [what, by]) => name.replace(what, by), `${pk} ${sk}`);

/** Everything that the program writes into the table, by whom and under which condition, in the order of the items. */
export async function tableWrites(): Promise<readonly TableWrite[]> {
  const writes: TableWrite[] = [];
  for (const role of ['controller', 'manager', 'worker'] as const) {
    const table = createMemoryTable();
    const note = (key: Key, row: Row | null, condition: WriteCondition | null): void =>
      void writes.push({ role, row, item: nameOf(key), condition });
    await ROLE_CALLS[role]({
      ...table,
      write(key, row, condition, signal) {
        note(key, row, condition);
        return table.write(key, row, condition, signal);
      },
      remove(key, condition, signal) {
        note(key, null, condition);
        return table.remove(key, condition, signal);
      },
    });
  }
  return writes.sort((a, b) => (a.item < b.item ? -1 : a.item > b.item ? 1 : 0));
}

/** A condition for people; what it compares with is what the writer saw, or its own term or look. */
export function describeCondition(condition: WriteCondition | null): string {
  if (condition === null) return 'always';
  const { is = {}, lacks = [], atMost = {}, orAbsent } = condition;
  const terms = [
    ...(Object.keys(is).length === 0 ? [] : [`${list(Object.keys(is))} as seen`]),
    ...lacks.map((column) => `no \`${column}\``),
    ...Object.keys(atMost).map((column) => `\`${column}\` not newer`),
  ];
  if (terms.length === 0) return 'there is none';
  return `${terms.join(', ')}${orAbsent ? '; or there is none' : ''}`;
}

const list = (columns: readonly string[]): string => columns.map((column) => `\`${column}\``).join(', ');
