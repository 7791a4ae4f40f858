import { addOrThrow, evaluateOperand } from './evaluate.ts';
import type { UpdateAction } from './expression.ts';
import type { AttributePath } from './path.ts';
import { type Item, kindOf, ownProperty, type Value, validationException } from './value.ts';

/** Applies an update expression to an item. All operands are evaluated against the original item. */
export function changeItem(item: Item, actions: readonly UpdateAction[]): Item {
  const changes = actions.map(({ verb, path, operand: to }) => {
    const operand = to ? evaluateOperand(to, item) : undefined;
    if (to && !operand) throw validationException('An update uses an attribute that the item does not have');
    return { path, change: (old: Value | undefined) => (operand ? COMBINE[verb](operand, old) : undefined) };
  });
  // List indexes refer to the original list, so set entries in ascending order, then remove entries in descending
  // order.
  const assignments = changes.filter((_, i) => actions[i]?.operand);
  const removals = changes.filter((_, i) => !actions[i]?.operand);
  const ordered = [
    ...assignments.sort((a, b) => comparePaths(a.path, b.path)),
    ...removals.sort((a, b) => comparePaths(b.path, a.path)),
  ];
  return ordered.reduce<Value>((value, { path, change }) => changeAt(value, path, change), { M: item }).M ?? {};
}

function comparePaths(a: AttributePath, b: AttributePath): number {
  const index = a.findIndex((step, depth) => step !== b[depth]);
  const first = a[index];
  const second = b[index];
  return typeof first === 'number' && typeof second === 'number' ? first - second : 0;
}

/** @param change maps the old value to the new one; undefined means absent */
function changeAt(value: Value, path: AttributePath, change: (old: Value | undefined) => Value | undefined): Value {
  const [step, ...rest] = path;
  const inner = (old: Value | undefined): Value | undefined => {
    if (rest.length === 0) return change(old);
    if (!old) throw invalidUpdatePathError();
    return changeAt(old, rest, change);
  };
  if (typeof step === 'number' && value.L) {
    const next = inner(value.L[step]);
    return { L: value.L.toSpliced(step, 1, ...(next ? [next] : [])) };
  }
  if (typeof step !== 'string' || !value.M) throw invalidUpdatePathError();
  const { [step]: _, ...others } = value.M;
  const next = inner(ownProperty(value.M, step));
  return { M: next ? { ...others, [step]: next } : others };
}

const invalidUpdatePathError = () =>
  validationException('The update path refers to an attribute that the item does not have');

/** Combines an update action's operand with the existing value. */
const COMBINE: Readonly<Record<UpdateAction['verb'], (operand: Value, old: Value | undefined) => Value | undefined>> = {
  SET: (operand) => operand,
  REMOVE: () => undefined,
  ADD(operand, old) {
    if (operand.N !== undefined && (!old || old.N !== undefined)) return { N: addOrThrow(old?.N ?? '0', operand.N) };
    const added = entriesOf(operand, 'ADD');
    return old ? setOf(operand, [...new Set([...entriesOf(old, 'ADD', operand), ...added])].sort()) : operand;
  },
  DELETE(operand, old) {
    const removed = entriesOf(operand, 'DELETE');
    const remaining = old ? entriesOf(old, 'DELETE', operand).filter((entry) => !removed.includes(entry)) : [];
    return remaining.length > 0 ? setOf(operand, remaining) : undefined;
  },
};

const setOf = (template: Value, entries: readonly string[]): Value => ({ [kindOf(template)]: entries });

function entriesOf(set: Value, verb: string, template: Value = set): readonly string[] {
  const entries = set.SS ?? set.NS ?? set.BS;
  if (!entries || kindOf(set) !== kindOf(template))
    throw validationException(`${verb} cannot be used with ${kindOf(set)} and ${kindOf(template)}`);
  return entries;
}
