import { isSameJson } from '../../model/same-json.ts';
import { type EvaluationScope, evaluate } from './evaluate.ts';
import { isMap, type Json, type JsonMap, listAt, ownProperty } from './json.ts';

/** Evaluates all conditions of a template. Conditions can reference parameters and mappings, but not resources. */
export function evaluateConditions(
  definitions: JsonMap,
  scope: Omit<EvaluationScope, 'isMet' | 'resources'>,
): EvaluationScope['isMet'] {
  /** Null while a condition is being evaluated, to detect cycles. */
  const results = new Map<string, boolean | null>();

  function isMet(name: string): boolean {
    const cached = results.get(name);
    if (typeof cached === 'boolean') return cached;
    const condition = ownProperty(definitions, name);
    const problem = cached === null ? 'depends on itself' : condition === undefined ? 'is not defined' : null;
    if (problem !== null) scope.reportError(`condition ${name} ${problem}`);
    results.set(name, null);
    const result = problem === null && evaluateCondition(condition ?? '', name);
    results.set(name, result);
    return result;
  }

  function evaluateCondition(condition: Json, name: string): boolean {
    const [[key, argument] = ['', ''], extraEntry] = isMap(condition) ? Object.entries(condition) : [];
    const parts = listAt(argument);
    if (extraEntry === undefined && key === 'Condition' && typeof argument === 'string') return isMet(argument);
    if (extraEntry === undefined && key === 'Fn::Not' && parts.length === 1)
      return !evaluateCondition(parts[0] ?? '', name);
    // Do not short-circuit, so that errors in every operand are reported.
    if (extraEntry === undefined && key === 'Fn::And' && parts.length > 1)
      return parts.map((part) => evaluateCondition(part, name)).every(Boolean);
    if (extraEntry === undefined && key === 'Fn::Or' && parts.length > 1)
      return parts.map((part) => evaluateCondition(part, name)).some(Boolean);
    if (extraEntry === undefined && key === 'Fn::Equals' && parts.length === 2) {
      const operandScope = { ...scope, resources: new Map(), isMet };
      const [a, b] = parts.map((part) => evaluate(part, operandScope));
      return isSameJson(a, b);
    }
    scope.reportError(
      `condition ${name} is not a condition function (allowed: Fn::Equals, Fn::And, Fn::Or, Fn::Not, Condition)`,
    );
    return false;
  }

  for (const name of Object.keys(definitions)) isMet(name);
  return isMet;
}
