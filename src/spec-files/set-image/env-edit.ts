import { envAssignments } from '../../compose/env-file.ts';

/**
 * Sets one variable in the text of an env file, preserving its quotes, its comment and all other lines. Appends it if
 * the file lacks it. Pure.
 * @param value needs no quoting
 */
export function withVariable(text: string, file: string, name: string, value: string): string {
  const assignment = [...envAssignments(Buffer.from(text), file)].findLast((other) => other.name === name);
  if (!assignment) {
    const newline = text.includes('\r\n') ? '\r\n' : '\n';
    return `${text}${text === '' || text.endsWith('\n') ? '' : newline}${name}=${value}${newline}`;
  }
  const { rawValue, quote, valueAt } = assignment;
  const lines = text.split('\n');
  const line = lines[valueAt.line - 1] ?? '';
  const start = valueAt.column - 1 + quote.length;
  const old = quote ? rawValue : (rawValue.split(' #')[0] ?? '').trimEnd();
  return lines.with(valueAt.line - 1, line.slice(0, start) + value + line.slice(start + old.length)).join('\n');
}
