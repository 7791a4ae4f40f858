import {
  CONDITION_FUNCTIONS,
  checkOperands,
  isBooleanTerm,
  type OperatorTerm,
  PATH_FUNCTIONS,
  PRECEDENCE,
  type Term,
  UPDATE_FUNCTIONS,
} from './operators.ts';
import { hasConflictingPaths, type Path } from './path.ts';
import { RESERVED } from './reserved.ts';
import { type Item, own, validationException } from './value.ts';

/** One action of an update expression. `to` is null for REMOVE. */
export interface UpdateAction {
  readonly verb: 'SET' | 'REMOVE' | 'ADD' | 'DELETE';
  readonly path: Path;
  readonly to: Term | null;
}

/** Parses the expressions of one request. */
export interface Expressions {
  condition(text: string): Term;
  paths(text: string): readonly Path[];
  update(text: string): readonly UpdateAction[];
  /** Call this last. Throws if any attribute name or value was not used by an expression. */
  end(): void;
}

const TOKEN = /[#:]?\w+|<[>=]?|>=?|\S/g;
/** Amazon DynamoDB Developer Guide, "Quotas". */
const MAX_EXPRESSION_LENGTH = 4_096;

export function createExpressions(names: Readonly<Record<string, string>> = {}, values: Item = {}): Expressions {
  const open = new Set([...Object.keys(names), ...Object.keys(values)]);
  const taken = <T>(from: Readonly<Record<string, T>>, name: string): T => {
    const found = own(from, name);
    if (found === undefined) throw validationException(`An expression uses ${name}, which is not defined`);
    open.delete(name);
    return found;
  };

  function createParser(text: string, functions: Readonly<Record<string, number>>) {
    if (text.length > MAX_EXPRESSION_LENGTH)
      throw validationException(`An expression may have at most ${MAX_EXPRESSION_LENGTH} characters`);
    const tokens = text.match(TOKEN) ?? [];
    let at = 0;
    /** Maps the token index of each opening parenthesis to the index after its closing one. */
    const closed = new Map<number, number>();
    const next = (): string => tokens[at] ?? '';
    const wrong = () => validationException(`Syntax error at "${next()}" in the expression "${text}"`);
    const isNext = (token: string): boolean => next().toUpperCase() === token;
    const skip = (token: string): boolean => {
      if (!isNext(token)) return false;
      at += 1;
      return true;
    };
    const expect = (token: string): void => {
      if (!skip(token)) throw wrong();
    };
    function list<T>(one: () => T): T[] {
      const all = [one()];
      while (skip(',')) all.push(one());
      return all;
    }

    function name(): string {
      const token = next();
      if (!/^(#\w|[a-z])/i.test(token)) throw wrong();
      at += 1;
      if (token.startsWith('#')) return taken(names, token);
      if (RESERVED.has(token.toUpperCase()))
        throw validationException(`${token} is a reserved word: use an expression attribute name (#name)`);
      return token;
    }
    function path(): Path {
      const steps: (string | number)[] = [name()];
      for (;;) {
        if (skip('.')) steps.push(name());
        else if (skip('[')) {
          if (!/^\d+$/.test(next())) throw wrong();
          steps.push(Number(tokens[at++]));
          expect(']');
        } else return steps;
      }
    }

    function apply(op: string, args: readonly Term[]): OperatorTerm {
      const takesTruths = ['AND', 'OR', 'NOT'].includes(op);
      if (args.some((each) => isBooleanTerm(each) !== takesTruths))
        throw validationException(`Invalid use of ${op}: "${text}"`);
      checkOperands(op, args);
      return { op, args };
    }
    function first(): Term {
      if (skip('NOT')) return apply('NOT', [term(PRECEDENCE.NOT)]);
      if (skip('(')) {
        const from = at;
        const inner = term();
        if (closed.get(from) === at) throw validationException(`The expression has redundant parentheses: "${text}"`);
        expect(')');
        closed.set(from - 1, at);
        return inner;
      }
      if (next().startsWith(':')) return { op: 'value', value: taken(values, tokens[at++] ?? '') };
      if (tokens[at + 1] !== '(') return { op: 'path', path: path() };
      const called = next();
      const count = own(functions, called);
      if (count === undefined)
        throw validationException(`The function ${called} is not allowed in this kind of expression`);
      at += 2;
      const args = list(() => term());
      expect(')');
      const isFitting = args.length === count && (args[0]?.op === 'path' || !PATH_FUNCTIONS.includes(called));
      if (!isFitting) throw validationException(`Invalid arguments for ${called}: "${text}"`);
      return apply(called, args);
    }
    /** @param bound stop at operators of this precedence or lower */
    function term(bound = 0): Term {
      let left = first();
      for (;;) {
        const op = next().toUpperCase();
        const strength = op === 'NOT' ? 0 : (own(PRECEDENCE, op) ?? 0);
        if (strength <= bound) return left;
        at += 1;
        if (op === 'BETWEEN') {
          const from = term(strength);
          expect('AND');
          left = apply(op, [left, from, term(strength)]);
        } else if (op === 'IN') {
          expect('(');
          left = apply(op, [left, ...list(() => term())]);
          expect(')');
        } else left = apply(op, [left, term(strength)]);
      }
    }
    const whole = <T>(read: T): T => {
      if (at < tokens.length) throw wrong();
      return read;
    };
    return { path, term, list, whole, skip, expect, wrong, isOver: () => at >= tokens.length };
  }

  const apart = <T extends readonly Path[]>(paths: T): T => {
    if (hasConflictingPaths(paths)) throw validationException('Two paths of an expression overlap');
    return paths;
  };

  return {
    condition(text) {
      const { term, whole, wrong } = createParser(text, CONDITION_FUNCTIONS);
      const read = whole(term());
      if (!isBooleanTerm(read)) throw wrong();
      return read;
    },
    paths(text) {
      const { list, path, whole } = createParser(text, {});
      return apart(whole(list(path)));
    },
    update(text) {
      const { list, path, term, whole, skip, expect, wrong, isOver } = createParser(text, UPDATE_FUNCTIONS);
      const verbs = new Set<UpdateAction['verb']>(['SET', 'REMOVE', 'ADD', 'DELETE']);
      const acts: UpdateAction[] = [];
      do {
        const verb = [...verbs].find(skip);
        if (!verb) throw wrong();
        verbs.delete(verb);
        acts.push(
          ...list(() => {
            const to = path();
            if (verb === 'REMOVE') return { verb, path: to, to: null };
            if (verb === 'SET') expect('=');
            const value = term();
            if (isBooleanTerm(value) || (verb !== 'SET' && value.op !== 'value')) throw wrong();
            checkOperands(verb, [value]);
            return { verb, path: to, to: value };
          }),
        );
      } while (!isOver());
      apart(acts.map((act) => act.path));
      return whole(acts);
    },
    end() {
      if (open.size > 0) throw validationException(`No expression uses ${[...open].join(', ')}`);
    },
  };
}
