import { printable } from '../report/printable.ts';
import { printStderr } from './command.ts';
import type { CliContext } from './context.ts';

/** In GitHub Actions, shows these lines on the page of the run, because nobody reads the log of a job that has passed. */
export function annotateDifferences(lines: readonly string[], context: CliContext): void {
  if (context.env.GITHUB_ACTIONS !== 'true') return;
  for (const line of lines)
    printStderr(
      context,
      `::warning title=The cluster differs from this commit::${printable(line).replaceAll('%', '%25')}`,
    );
}
