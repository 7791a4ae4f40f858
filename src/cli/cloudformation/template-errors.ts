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
export function locateTemplateErrors(complaints: readonly string[], shown: string, written: string): readonly string[] {
  const text = indentContinued(written);
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, schema: 'failsafe', logLevel: 'silent' });

  /** The offset of an entry's key, and the text from there to the end of the entry. */
  function find(path: readonly string[]): { readonly at: number; readonly text: string } | null {
    const holder = path.length === 1 ? document.contents : document.getIn(path.slice(0, -1), true);
    const pair = isMap(holder) ? holder.items.find(({ key }) => String(key) === path.at(-1)) : undefined;
    const at = isNode(pair?.key) ? pair.key.range?.[0] : undefined;
    const end = isNode(pair?.value) ? pair.value.range?.[1] : undefined;
    return at === undefined ? null : { at, text: text.slice(at, end) };
  }

  function offsetOf(complaint: string): number | null {
    const [, about = '', rest = complaint] = /^([\w. ]+): (.*)$/s.exec(complaint) ?? [];
    const names = rest.match(/\b[A-Z]\w*\b/g) ?? [];
    const [, kind = '', named = ''] = /^(parameter|condition|output) (\w+)/.exec(complaint) ?? [];
    const path = about.split('.');
    const found = [
      ...path.map((_, i) => path.slice(0, path.length - i)),
      [SECTIONS[kind] ?? '', named],
      ...[about, ...names].map((name) => ['Resources', name]),
    ]
      .map(find)
      .find((each) => each !== null);
    if (!found) return null;
    // Within the entry, point to the first name that the error mentions.
    const within = names.map((name) => found.text.search(new RegExp(`\\b${name}\\b`)));
    return found.at + Math.max(0, within.find((at) => at > 0) ?? 0);
  }

  const placed = complaints.map((message) => {
    const [, line, column] = /at line (\d+), column (\d+)/.exec(message) ?? [];
    if (line) return { line: Number(line), column: Number(column), message };
    const offset = offsetOf(message);
    const { line: at, col } = lines.linePos(offset ?? 0);
    return { line: offset === null ? 0 : at, column: col, message };
  });
  return placed
    .sort((a, b) => a.line - b.line)
    .map((each) => (each.line === 0 ? `${shown}: ${each.message}` : formatValidationError({ path: shown, ...each })));
}
