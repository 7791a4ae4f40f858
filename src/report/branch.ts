import type { Paint, Tone } from './paint.ts';
import { columnsOf, wrapAround } from './wrap.ts';

/**
 * One entry of a tree. `sign` and `head` are coloured by the tone, and `tail` is plain. All text must already be
 * escaped.
 */
export interface Branch {
  readonly sign: string;
  readonly head: string;
  readonly tail: string;
  readonly tone: Tone;
  readonly children: readonly Branch[];
  /** Lets a caller select entries without parsing their text. */
  readonly topic?: 'command' | 'last-problem';
}

export function branch(sign: string, head: string, tail = '', tone: Tone = 'plain', children: Branch[] = []): Branch {
  return { sign, head, tail, tone, children };
}

/**
 * Renders lines of at most `width` columns, wrapping with an indent.
 * @param commands each gets one line, however long and without the tree's lines, so that it can be pasted
 */
export function drawTree(
  roots: readonly Branch[],
  width: number,
  paint: Paint,
  commands: readonly string[] = [],
): readonly string[] {
  return roots.flatMap((root) => drawBranch(root, { lead: '', rest: '' }, width, paint, commands));
}

interface Indent {
  /** The prefix of the first line. */
  readonly lead: string;
  /** The prefix of all other lines. */
  readonly rest: string;
}

function drawBranch(
  entry: Branch,
  { lead, rest }: Indent,
  width: number,
  paint: Paint,
  commands: readonly string[],
): string[] {
  const sign = entry.sign === '' ? '' : `${entry.sign} `;
  const continuation = `${rest}${entry.children.length > 0 ? '│' : ' '}`.padEnd(
    rest.length + Math.max(1, columnsOf(sign)),
  );
  const text = [entry.head, entry.tail].filter((part) => part !== '').join(entry.head.endsWith(':') ? ' ' : '  ');
  const available = Math.max(10, width - columnsOf(lead) - columnsOf(sign));
  const lines = wrapAround(commands, text, available).map((line, i) => {
    if (commands.includes(line.trim())) return ' '.repeat(rest.length) + line;
    if (i > 0) return paint('dim', continuation) + colourHead(line, i, entry, paint);
    return paint('dim', lead) + paint(entry.tone, sign) + colourHead(line, i, entry, paint);
  });
  const last = entry.children.length - 1;
  const children = entry.children.flatMap((child, i) =>
    drawBranch(
      child,
      { lead: `${rest}${i === last ? '└─ ' : '├─ '}`, rest: `${rest}${i === last ? '   ' : '│  '}` },
      width,
      paint,
      commands,
    ),
  );
  return [...lines, ...children];
}

/** Colour never spans lines. A wrapped head is coloured only on its first line, unless there is no tail. */
function colourHead(line: string, index: number, entry: Branch, paint: Paint): string {
  if (entry.tail === '') return paint(entry.tone, line);
  if (index > 0 || !line.startsWith(entry.head)) return line;
  return paint(entry.tone, entry.head) + line.slice(entry.head.length);
}
