import { isMap, isNode, LineCounter, parseDocument } from 'yaml';
import { indentContinued } from '../../model/cloudformation/indent-continued.ts';
import { formatValidationError } from '../../model/validation-error.ts';

const SECTIONS: Readonly<Record<string, string>> = {
  parameter: 'Parameters',
  condition: 'Conditions',
  output: 'Outputs',
};

/**
 * Adds a file position to each template error whose message identifies one. The CloudFormation API returns errors as
 * text only, so their prefix (`Resource.Path: `, `parameter NAME`, `condition NAME`, `output NAME`) is a protocol.
 */
export function locateTemplateErrors(
  errors: readonly string[],
  displayPath: string,
  source: string,
): readonly string[] {
  const text = indentContinued(source);
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, schema: 'failsafe', logLevel: 'silent' });

  /** The offset of an entry's key, and the text from there to the end of the entry. */
  function find(path: readonly string[]): { readonly offset: number; readonly text: string } | null {
    const parent = path.length === 1 ? document.contents : document.getIn(path.slice(0, -1), true);
    const pair = isMap(parent) ? parent.items.find(({ key }) => String(key) === path.at(-1)) : undefined;
    const start = isNode(pair?.key) ? pair.key.range?.[0] : undefined;
    const end = isNode(pair?.value) ? pair.value.range?.[1] : undefined;
    return start === undefined ? null : { offset: start, text: text.slice(start, end) };
  }

  function offsetOf(error: string): number | null {
    const [, subject = '', rest = error] = /^([\w. ]+): (.*)$/s.exec(error) ?? [];
    const names = rest.match(/\b[A-Z]\w*\b/g) ?? [];
    const [, kind = '', entryName = ''] = /^(parameter|condition|output) (\w+)/.exec(error) ?? [];
    const path = subject.split('.');
    const entry = [
      ...path.map((_, i) => path.slice(0, path.length - i)),
      [SECTIONS[kind] ?? '', entryName],
      ...[subject, ...names].map((name) => ['Resources', name]),
    ]
      .map(find)
      .find((match) => match !== null);
    if (!entry) return null;
    // Within the entry, point to the first name that the error mentions.
    const nameOffsets = names.map((name) => entry.text.search(new RegExp(`\\b${name}\\b`)));
    return entry.offset + Math.max(0, nameOffsets.find((index) => index > 0) ?? 0);
  }

  const located = errors.map((message) => {
    const [position = '', line, column] = / at line (\d+), column (\d+):?/.exec(message) ?? [];
    if (line) return { line: Number(line), column: Number(column), message: message.replace(position, '') };
    const offset = offsetOf(message);
    const { line: lineNumber, col } = lines.linePos(offset ?? 0);
    return { line: offset === null ? 0 : lineNumber, column: col, message };
  });
  return located
    .sort((a, b) => a.line - b.line)
    .map((error) =>
      error.line === 0 ? `${displayPath}: ${error.message}` : formatValidationError({ path: displayPath, ...error }),
    );
}

/** Adds the position at which a template first uses `name` as a type or in a reference. */
export function locateMention(name: string, message: string, path: string, source: string): string {
  const mentions = source.matchAll(/((?:\b(?:Ref|GetAtt|Type)\b|\$\{)[\s"':[-]*)([\w:]+)/g);
  const mention = [...mentions].find(([, , mentioned]) => mentioned === name);
  if (!mention) return `${path}: ${message}`;
  const lines = `${source.slice(0, mention.index)}${mention[1]}`.split('\n');
  return formatValidationError({ path, line: lines.length, column: (lines.at(-1)?.length ?? 0) + 1, message });
}

/** The parameter whose value an error refuses, and the rest of its message. Null for any other error. */
export function refusedParameterOf(error: string): { readonly name: string; readonly reason: string } | null {
  const [, name, reason = ''] = /^parameter (\w+):? (.*)$/s.exec(error) ?? [];
  return name === undefined ? null : { name, reason };
}
