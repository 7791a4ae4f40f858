import type { Span } from './yaml-text.ts';

/**
 * Returns the text without one YAML document, or null if none would be left. Preserves the other documents' comments
 * and the file header: an editor modeline, or a comment block followed by a blank line.
 */
export function removeDocument(text: string, spans: readonly Span[], span: Span): string | null {
  if (spans.length <= 1) return null;
  const index = spans.indexOf(span);
  const after = text.slice(span.end);
  if (index > 0) return text.slice(0, span.start) + after;
  const head = text.slice(0, span.start);
  // Text above the first `---` belongs to the whole file. The next document has a `---` of its own.
  return text.startsWith('---', span.start) ? head + after : fileHeaderOf(head) + after;
}

/** The comments above the first document that belong to the whole file. */
function fileHeaderOf(head: string): string {
  const gap = /^[\s\S]*\n\r?\n/.exec(head);
  if (gap) return gap[0];
  return head
    .split(/(?<=\n)/)
    .filter((line) => line.startsWith('# yaml-language-server:'))
    .join('');
}
