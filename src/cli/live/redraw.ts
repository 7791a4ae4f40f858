import { SKEP } from '../../model/commands.ts';
import type { Output } from '../../report/output.ts';

/** Terminal output that is redrawn in place. */
export interface Redraw {
  /** Replaces the previous frame with `lines`. Does nothing if they are unchanged. */
  draw(lines: readonly string[]): void;
  /** Leaves the last frame on the terminal and restores the cursor. */
  finish(): void;
}

export function createRedraw(output: Output): Redraw {
  let shown: readonly string[] = [];
  let columns = output.columns();
  let begun = false;

  function draw(all: readonly string[]): void {
    const lines = cropped(all, output.rows());
    const resized = columns !== output.columns();
    if (begun && !resized && lines.join('\n') === shown.join('\n')) return;
    const home = resized ? '\x1b[2J\x1b[H' : shown.length > 0 ? `\x1b[${shown.length}A` : '';
    const hide = begun ? '' : '\x1b[?25l';
    output.write(`${hide}${home}${lines.map((line) => `${line}\x1b[K\n`).join('')}\x1b[J`);
    shown = lines;
    columns = output.columns();
    begun = true;
  }

  return {
    draw,
    finish: () => {
      if (begun) output.write('\x1b[?25h');
    },
  };
}

/** Crops the frame to the window, since lines that scroll out of it cannot be redrawn. */
function cropped(lines: readonly string[], rows: number | undefined): readonly string[] {
  const room = Math.max(2, (rows ?? 24) - 1);
  if (lines.length <= room) return lines;
  return [...lines.slice(0, room - 1), `… ${lines.length - room + 1} more lines (${SKEP.status()})`];
}
