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
import { type AttributePath, hasConflictingPaths } from './path.ts';
import { RESERVED_WORDS } from './reserved.ts';
import { type Item, ownProperty, validationException } from './value.ts';

/** One action of an update expression. `operand` is null for REMOVE. */
export interface UpdateAction {
  readonly verb: 'SET' | 'REMOVE' | 'ADD' | 'DELETE';
  readonly path: AttributePath;
  readonly operand: Term | null;
}

/** Parses the expressions of one request. */
export interface Expressions {
  condition(text: string): Term;
  paths(text: string): readonly AttributePath[];
  update(text: string): readonly UpdateAction[];
  /** Call this last. Throws if any attribute name or value was not used by an expression. */
  assertAllUsed(): void;
}

const TOKEN = /[#:]?\w+|<[>=]?|>=?|\S/g;
/** Amazon DynamoDB Developer Guide, "Quotas". */
const MAX_EXPRESSION_LENGTH = 4_096;

export function createExpressions(names: Readonly<Record<string, string>> = {}, values: Item = {}): Expressions {
  const unused = new Set([...Object.keys(names), ...Object.keys(values)]);
  const resolvePlaceholder = <T>(placeholders: Readonly<Record<string, T>>, name: string): T => {
    const value = ownProperty(placeholders, name);
    if (value === undefined) throw validationException(`An expression uses ${name}, which is not defined`);
    unused.delete(name);
    return value;
  };

  function createParser(text: string, functions: Readonly<Record<string, number>>) {
    if (text.length > MAX_EXPRESSION_LENGTH)
      throw validationException(`An expression may have at most ${MAX_EXPRESSION_LENGTH} characters`);
    const tokens = text.match(TOKEN) ?? [];
    let position = 0;
    /** Maps the token index of each opening parenthesis to the index after its closing one. */
    const closingParens = new Map<number, number>();
    const next = (): string => tokens[position] ?? '';
    const syntaxError = () => validationException(`Syntax error at "${next()}" in the expression "${text}"`);
    const isNext = (token: string): boolean => next().toUpperCase() === token;
    const skip = (token: string): boolean => {
      if (!isNext(token)) return false;
      position += 1;
      return true;
    };
    const expect = (token: string): void => {
      if (!skip(token)) throw syntaxError();
    };
    function list<T>(parseItem: () => T): T[] {
      const items = [parseItem()];
      while (skip(',')) items.push(parseItem());
      return items;
    }

    function name(): string {
      const token = next();
      if (!/^(#\w|[a-z])/i.test(token)) throw syntaxError();
      position += 1;
      if (token.startsWith('#')) return resolvePlaceholder(names, token);
      if (RESERVED_WORDS.has(token.toUpperCase()))
        throw validationException(`${token} is a reserved word: use an expression attribute name (#name)`);
      return token;
    }
    function path(): AttributePath {
      const steps: (string | number)[] = [name()];
      for (;;) {
        if (skip('.')) steps.push(name());
        else if (skip('[')) {
          if (!/^\d+$/.test(next())) throw syntaxError();
          steps.push(Number(tokens[position++]));
          expect(']');
        } else return steps;
      }
    }

    function apply(op: string, args: readonly Term[]): OperatorTerm {
      const takesBooleans = ['AND', 'OR', 'NOT'].includes(op);
      if (args.some((arg) => isBooleanTerm(arg) !== takesBooleans))
        throw validationException(`Invalid use of ${op}: "${text}"`);
      checkOperands(op, args);
      return { op, args };
    }
    function parsePrimary(): Term {
      if (skip('NOT')) return apply('NOT', [term(PRECEDENCE.NOT)]);
      if (skip('(')) {
        const start = position;
        const inner = term();
        if (closingParens.get(start) === position)
          throw validationException(`The expression has redundant parentheses: "${text}"`);
        expect(')');
        closingParens.set(start - 1, position);
        return inner;
      }
      if (next().startsWith(':')) return { op: 'value', value: resolvePlaceholder(values, tokens[position++] ?? '') };
      if (tokens[position + 1] !== '(') return { op: 'path', path: path() };
      const functionName = next();
      const count = ownProperty(functions, functionName);
      if (count === undefined)
        throw validationException(`The function ${functionName} is not allowed in this kind of expression`);
      position += 2;
      const args = list(() => term());
      expect(')');
      const hasValidArgs = args.length === count && (args[0]?.op === 'path' || !PATH_FUNCTIONS.includes(functionName));
      if (!hasValidArgs) throw validationException(`Invalid arguments for ${functionName}: "${text}"`);
      return apply(functionName, args);
    }
    /** @param minPrecedence stop at operators of this precedence or lower */
    function term(minPrecedence = 0): Term {
      let left = parsePrimary();
      for (;;) {
        const op = next().toUpperCase();
        const precedence = op === 'NOT' ? 0 : (ownProperty(PRECEDENCE, op) ?? 0);
        if (precedence <= minPrecedence) return left;
        position += 1;
        if (op === 'BETWEEN') {
          const lowerBound = term(precedence);
          expect('AND');
          left = apply(op, [left, lowerBound, term(precedence)]);
        } else if (op === 'IN') {
          expect('(');
          left = apply(op, [left, ...list(() => term())]);
          expect(')');
        } else left = apply(op, [left, term(precedence)]);
      }
    }
    const expectEnd = <T>(result: T): T => {
      if (position < tokens.length) throw syntaxError();
      return result;
    };
    return {
      path,
      term,
      list,
      whole: expectEnd,
      skip,
      expect,
      wrong: syntaxError,
      isOver: () => position >= tokens.length,
    };
  }

  const assertDisjoint = <T extends readonly AttributePath[]>(paths: T): T => {
    if (hasConflictingPaths(paths)) throw validationException('Two paths of an expression overlap');
    return paths;
  };

  return {
    condition(text) {
      const { term, whole, wrong } = createParser(text, CONDITION_FUNCTIONS);
      const parsed = whole(term());
      if (!isBooleanTerm(parsed)) throw wrong();
      return parsed;
    },
    paths(text) {
      const { list, path, whole } = createParser(text, {});
      return assertDisjoint(whole(list(path)));
    },
    update(text) {
      const { list, path, term, whole, skip, expect, wrong, isOver } = createParser(text, UPDATE_FUNCTIONS);
      const verbs = new Set<UpdateAction['verb']>(['SET', 'REMOVE', 'ADD', 'DELETE']);
      const actions: UpdateAction[] = [];
      do {
        const verb = [...verbs].find(skip);
        if (!verb) throw wrong();
        verbs.delete(verb);
        actions.push(
          ...list(() => {
            const target = path();
            if (verb === 'REMOVE') return { verb, path: target, operand: null };
            if (verb === 'SET') expect('=');
            const value = term();
            if (isBooleanTerm(value) || (verb !== 'SET' && value.op !== 'value')) throw wrong();
            checkOperands(verb, [value]);
            return { verb, path: target, operand: value };
          }),
        );
      } while (!isOver());
      assertDisjoint(actions.map((action) => action.path));
      return whole(actions);
    },
    assertAllUsed() {
      if (unused.size > 0) throw validationException(`No expression uses ${[...unused].join(', ')}`);
    },
  };
}
