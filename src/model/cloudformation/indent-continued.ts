import { Lexer } from 'yaml';

/** Private members of the YAML library's lexer. A test fails if they change. */
interface LexerInternals {
  /** The minimum indentation of a continuation line. */
  indentNext: number;
  parseQuotedScalar(): Generator<string>;
  parseFlowCollection(): Generator<string>;
}

/** Control lexemes that are not part of the text. */
const CONTROL_LEXEMES = ['\x02', '\x18', '\x1f'];

/**
 * Indents the continuation lines of quoted scalars and flow collections as the YAML library requires. CloudFormation
 * accepts them at any column, and their whitespace is not significant.
 */
export function indentContinued(text: string): string {
  const lexer = new Lexer();
  const internals = lexer as unknown as LexerInternals;
  for (const parse of ['parseQuotedScalar', 'parseFlowCollection'] as const) {
    const original = internals[parse];
    internals[parse] = function* () {
      const { indentNext } = internals;
      internals.indentNext = 0;
      const next = yield* original.call(internals);
      internals.indentNext = indentNext;
      return next;
    };
  }
  let indented = '';
  let column = 0;
  let depth = 0;
  let pad = '';
  for (const lexeme of lexer.lex(text)) {
    if (CONTROL_LEXEMES.includes(lexeme)) continue;
    const isOpening = lexeme === '[' || lexeme === '{';
    // Indent past the parent key, wherever that is.
    if (depth === 0) pad = ' '.repeat(column + 1);
    if (isOpening) depth++;
    const isContinued = depth > 0 || /^["']/.test(lexeme);
    indented += isContinued ? lexeme.replaceAll('\n', `\n${pad}`) : lexeme;
    if (lexeme === ']' || lexeme === '}') depth--;
    column = lexeme.length - lexeme.lastIndexOf('\n') - 1 + (lexeme.includes('\n') ? 0 : column);
  }
  return indented;
}
