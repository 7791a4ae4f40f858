import { isSameJson } from '../../../model/same-json.ts';
import type { AttributePath } from './path.ts';
import { compare, kindOf, type Value, type ValueKind, validationException } from './value.ts';

/** A node of an expression's syntax tree. */
export type Term =
  | { readonly op: 'path'; readonly path: AttributePath }
  | { readonly op: 'value'; readonly value: Value }
  | OperatorTerm;
export interface OperatorTerm {
  readonly op: string;
  readonly args: readonly Term[];
}

/** Operator precedence. Higher values bind more tightly. */
export const PRECEDENCE: Readonly<Record<string, number>> = {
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
const BOOLEAN_FUNCTIONS = {
  attribute_exists: 1,
  attribute_not_exists: 1,
  attribute_type: 2,
  begins_with: 2,
  contains: 2,
};
export const CONDITION_FUNCTIONS: Readonly<Record<string, number>> = { ...BOOLEAN_FUNCTIONS, size: 1 };
export const UPDATE_FUNCTIONS: Readonly<Record<string, number>> = { if_not_exists: 2, list_append: 2 };
/** Functions whose first argument must be a document path. */
export const PATH_FUNCTIONS = ['attribute_exists', 'attribute_not_exists', 'attribute_type', 'size', 'if_not_exists'];

export const isBooleanTerm = ({ op }: Term): boolean =>
  (PRECEDENCE[op] ?? 5) < 5 || Object.hasOwn(BOOLEAN_FUNCTIONS, op);

/** The value types that each operator accepts. Unlisted operators accept any type. */
const ORDERED: readonly ValueKind[] = ['S', 'N', 'B'];
const SETS: readonly ValueKind[] = ['SS', 'NS', 'BS'];
const OPERAND_TYPES: Readonly<Record<string, readonly ValueKind[]>> = {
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
  const kinds = args.flatMap((arg) => ('value' in arg ? [kindOf(arg.value)] : []));
  const invalidKind = kinds.find((kind) => !(OPERAND_TYPES[op] ?? [kind]).includes(kind));
  if (invalidKind !== undefined) throw validationException(`${op} cannot be used with a value of type ${invalidKind}`);
  const [first, from, to] = args;
  const isComparing = PRECEDENCE[op] === PRECEDENCE.IN || op === 'contains';
  if (isComparing && args.some((arg, index) => index > 0 && isSameJson(arg, first)))
    throw validationException(`${op} has the same operand twice`);
  const isRange = op === 'BETWEEN' && from && to && 'value' in from && 'value' in to;
  if (isRange && !(compare(from.value, to.value) <= 0))
    throw validationException('BETWEEN requires the lower bound first');
}
