import { columnsOf, cut } from '../../report/wrap.ts';

/** Draws columns two spaces apart and truncates each row to `width`. Cells must already be printable text. */
export function drawTable(header: readonly string[], rows: readonly (readonly string[])[], width: number): string[] {
  const all = [header, ...rows];
  const widths = header.map((_, column) => Math.max(...all.map((row) => columnsOf(row[column] ?? ''))));
  return all.map((row) =>
    cut(
      row
        .map((cell, column) => cell + ' '.repeat(Math.max(0, (widths[column] ?? 0) - columnsOf(cell))))
        .join('  ')
        .trimEnd(),
      width,
    ),
  );
}
