import { isSameJson } from '../../../model/same-json.ts';
import type { Path } from './path.ts';
import { compare, invalid, type Kind, kindOf, type Value } from './value.ts';

/** A node of an expression's syntax tree. */
export type Term =
  | { readonly op: 'path'; readonly path: Path }
  | { readonly op: 'value'; readonly value: Value }
  | Applied;
export interface Applied {
  readonly op: string;
  readonly args: readonly Term[];
}

/** Operator precedence. Higher values bind more tightly. */
export const STRENGTH: Readonly<Record<string, number>> = {
  OR: 1,
  AND: 2,
  NOT: 3,
  '=': 4,
  '<>': 4,
  '<': 4,
  '<=': 4,
  '>': 4,
  '>=': 4,
  BETWEEN: 4,
  IN: 4,
  '+': 5,
  '-': 5,
};

/** The number of arguments of each function. */
const TRUTHS = { attribute_exists: 1, attribute_not_exists: 1, attribute_type: 2, begins_with: 2, contains: 2 };
export const IN_CONDITIONS: Readonly<Record<string, number>> = { ...TRUTHS, size: 1 };
export const IN_UPDATES: Readonly<Record<string, number>> = { if_not_exists: 2, list_append: 2 };
/** Functions whose first argument must be a document path. */
export const OF_PATHS = ['attribute_exists', 'attribute_not_exists', 'attribute_type', 'size', 'if_not_exists'];

export const isTruth = ({ op }: Term): boolean => (STRENGTH[op] ?? 5) < 5 || Object.hasOwn(TRUTHS, op);

/** The value types that each operator accepts. Unlisted operators accept any type. */
const ORDERED: readonly Kind[] = ['S', 'N', 'B'];
const SETS: readonly Kind[] = ['SS', 'NS', 'BS'];
const KINDS: Readonly<Record<string, readonly Kind[]>> = {
  '<': ORDERED,
  '<=': ORDERED,
  '>': ORDERED,
  '>=': ORDERED,
  BETWEEN: ORDERED,
  attribute_type: ['S'],
  begins_with: ['S', 'B'],
  '+': ['N'],
  '-': ['N'],
  list_append: ['L'],
  ADD: ['N', ...SETS],
  DELETE: SETS,
};

/** Throws for operands that are invalid regardless of the item. */
export function checkOperands(op: string, args: readonly Term[]): void {
  const kinds = args.flatMap((each) => ('value' in each ? [kindOf(each.value)] : []));
  const wrong = kinds.find((kind) => !(KINDS[op] ?? [kind]).includes(kind));
  if (wrong !== undefined) throw invalid(`${op} cannot be used with a value of type ${wrong}`);
  const [first, from, to] = args;
  const isComparing = STRENGTH[op] === STRENGTH.IN || op === 'contains';
  if (isComparing && args.some((each, index) => index > 0 && isSameJson(each, first)))
    throw invalid(`${op} has the same operand twice`);
  const isRange = op === 'BETWEEN' && from && to && 'value' in from && 'value' in to;
  if (isRange && !(compare(from.value, to.value) <= 0)) throw invalid('BETWEEN takes the lower bound first');
}
