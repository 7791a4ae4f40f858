import { Composer, type CST, type Document, Lexer, LineCounter, Parser } from 'yaml';

/**
 * The maximum nesting of mappings and lists. The schema needs 8. Checked before composing, because the library's
 * composer is recursive, and V8 aborts the whole process (even from a worker thread) if it compiles a regular
 * expression on an exhausted stack.
 */
export const MAX_DEPTH = 50;

export interface Composed {
  readonly documents: readonly Document.Parsed[];
  readonly lines: LineCounter;
  /** The offset at which the nesting limit was exceeded. If set, there are no documents. */
  readonly tooDeepAt: number | null;
}

/**
 * Parses all documents as YAML 1.2 core. `uniqueKeys` is off because the library's check is quadratic; `locate` finds
 * duplicate keys instead.
 */
export function compose(text: string): Composed {
  const lines = new LineCounter();
  const parser = new Parser(lines.addNewLine);
  const tokens: CST.Token[] = [];
  lines.addNewLine(0); // normally done by `Parser.parse`, which is bypassed here
  for (const lexeme of new Lexer().lex(text)) {
    tokens.push(...parser.next(lexeme));
    if (parser.stack.length > MAX_DEPTH + 1) return { documents: [], lines, tooDeepAt: parser.offset };
  }
  tokens.push(...parser.end());
  const composer = new Composer({
    version: '1.2',
    schema: 'core',
    merge: false,
    uniqueKeys: false,
    resolveKnownTags: false,
    prettyErrors: false,
    logLevel: 'error',
    lineCounter: lines,
  });
  return { documents: [...composer.compose(tokens)] as Document.Parsed[], lines, tooDeepAt: null };
}
