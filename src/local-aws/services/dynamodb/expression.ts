import {
  type Applied,
  checkOperands,
  IN_CONDITIONS,
  IN_UPDATES,
  isTruth,
  OF_PATHS,
  STRENGTH,
  type Term,
} from './operators.ts';
import { doClash, type Path } from './path.ts';
import { RESERVED } from './reserved.ts';
import { type Item, invalid, own } from './value.ts';

/** One action of an update expression. `to` is null for REMOVE. */
export interface Act {
  readonly verb: 'SET' | 'REMOVE' | 'ADD' | 'DELETE';
  readonly path: Path;
  readonly to: Term | null;
}

/** Parses the expressions of one request. */
export interface Expressions {
  condition(text: string): Term;
  paths(text: string): readonly Path[];
  update(text: string): readonly Act[];
  /** Call this last. Throws if any attribute name or value was not used by an expression. */
  end(): void;
}

const TOKEN = /[#:]?\w+|<[>=]?|>=?|\S/g;
/** Amazon DynamoDB Developer Guide, "Quotas". */
const LONGEST = 4_096;

export function createExpressions(names: Readonly<Record<string, string>> = {}, values: Item = {}): Expressions {
  const open = new Set([...Object.keys(names), ...Object.keys(values)]);
  const taken = <T>(from: Readonly<Record<string, T>>, name: string): T => {
    const found = own(from, name);
    if (found === undefined) throw invalid(`An expression uses ${name}, which is not defined`);
    open.delete(name);
    return found;
  };

  function createParser(text: string, functions: Readonly<Record<string, number>>) {
    if (text.length > LONGEST) throw invalid(`An expression may have at most ${LONGEST} characters`);
    const tokens = text.match(TOKEN) ?? [];
    let at = 0;
    /** Maps the token index of each opening parenthesis to the index after its closing one. */
    const closed = new Map<number, number>();
    const next = (): string => tokens[at] ?? '';
    const wrong = () => invalid(`Syntax error at "${next()}" in the expression "${text}"`);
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
      if (RESERVED.has(token.toUpperCase())) throw invalid(`${token} is a reserved word: use a name with a #`);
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

    function apply(op: string, args: readonly Term[]): Applied {
      const takesTruths = ['AND', 'OR', 'NOT'].includes(op);
      if (args.some((each) => isTruth(each) !== takesTruths))
        throw invalid(`${op} cannot be used like that: "${text}"`);
      checkOperands(op, args);
      return { op, args };
    }
    function first(): Term {
      if (skip('NOT')) return apply('NOT', [term(STRENGTH.NOT)]);
      if (skip('(')) {
        const from = at;
        const inner = term();
        if (closed.get(from) === at) throw invalid(`There are parentheses too many in "${text}"`);
        expect(')');
        closed.set(from - 1, at);
        return inner;
      }
      if (next().startsWith(':')) return { op: 'value', value: taken(values, tokens[at++] ?? '') };
      if (tokens[at + 1] !== '(') return { op: 'path', path: path() };
      const called = next();
      const count = own(functions, called);
      if (count === undefined) throw invalid(`There is no function ${called} in this kind of expression`);
      at += 2;
      const args = list(() => term());
      expect(')');
      const isFitting = args.length === count && (args[0]?.op === 'path' || !OF_PATHS.includes(called));
      if (!isFitting) throw invalid(`${called} takes other arguments: "${text}"`);
      return apply(called, args);
    }
    /** @param bound stop at operators of this precedence or lower */
    function term(bound = 0): Term {
      let left = first();
      for (;;) {
        const op = next().toUpperCase();
        const strength = op === 'NOT' ? 0 : (own(STRENGTH, op) ?? 0);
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
    if (doClash(paths)) throw invalid('Two paths of an expression overlap');
    return paths;
  };

  return {
    condition(text) {
      const { term, whole, wrong } = createParser(text, IN_CONDITIONS);
      const read = whole(term());
      if (!isTruth(read)) throw wrong();
      return read;
    },
    paths(text) {
      const { list, path, whole } = createParser(text, {});
      return apart(whole(list(path)));
    },
    update(text) {
      const { list, path, term, whole, skip, expect, wrong, isOver } = createParser(text, IN_UPDATES);
      const verbs = new Set<Act['verb']>(['SET', 'REMOVE', 'ADD', 'DELETE']);
      const acts: Act[] = [];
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
            if (isTruth(value) || (verb !== 'SET' && value.op !== 'value')) throw wrong();
            checkOperands(verb, [value]);
            return { verb, path: to, to: value };
          }),
        );
      } while (!isOver());
      apart(acts.map((act) => act.path));
      return whole(acts);
    },
    end() {
      if (open.size > 0) throw invalid(`No expression uses ${[...open].join(', ')}`);
    },
  };
}
