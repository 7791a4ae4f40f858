import { isSameJson } from '../../model/same-json.ts';
import { evaluate, type Scope } from './evaluate.ts';
import { isMap, type Json, type JsonMap, listAt, own } from './json.ts';

/** Evaluates all conditions of a template. Conditions can reference parameters and mappings, but not resources. */
export function evaluateConditions(written: JsonMap, scope: Omit<Scope, 'isMet' | 'resources'>): Scope['isMet'] {
  /** Null while a condition is being evaluated, to detect cycles. */
  const decided = new Map<string, boolean | null>();

  function isMet(name: string): boolean {
    const known = decided.get(name);
    if (typeof known === 'boolean') return known;
    const condition = own(written, name);
    const wrong = known === null ? 'depends on itself' : condition === undefined ? 'is not defined' : null;
    if (wrong !== null) scope.complain(`condition ${name} ${wrong}`);
    decided.set(name, null);
    const answer = wrong === null && judge(condition ?? '', name);
    decided.set(name, answer);
    return answer;
  }

  function judge(condition: Json, name: string): boolean {
    const [[key, given] = ['', ''], more] = isMap(condition) ? Object.entries(condition) : [];
    const parts = listAt(given);
    if (more === undefined && key === 'Condition' && typeof given === 'string') return isMet(given);
    if (more === undefined && key === 'Fn::Not' && parts.length === 1) return !judge(parts[0] ?? '', name);
    // Do not short-circuit, so that errors in every operand are reported.
    if (more === undefined && key === 'Fn::And' && parts.length > 1)
      return parts.map((part) => judge(part, name)).every(Boolean);
    if (more === undefined && key === 'Fn::Or' && parts.length > 1)
      return parts.map((part) => judge(part, name)).some(Boolean);
    if (more === undefined && key === 'Fn::Equals' && parts.length === 2) {
      const inner = { ...scope, resources: new Map(), isMet };
      const [a, b] = parts.map((part) => evaluate(part, inner));
      return isSameJson(a, b);
    }
    scope.complain(
      `condition ${name} is not a condition function (allowed: Fn::Equals, Fn::And, Fn::Or, Fn::Not, Condition)`,
    );
    return false;
  }

  for (const name of Object.keys(written)) isMet(name);
  return isMet;
}
