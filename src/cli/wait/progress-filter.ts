import { CRASH_LOOP_MS } from '../../model/service/failure.ts';

/**
 * Returns a function that says whether to print a progress line. In a crash loop, a few lines alternate for minutes, so a
 * line that was printed before is printed again only once it has lasted.
 * @param quietMs how long any line must last before it is printed
 * @param printsFirst the first line is printed at once
 */
export function createProgressFilter(quietMs = 0, printsFirst = false): (line: string, nowMs: number) => boolean {
  const printed = new Set<string>();
  let lastPrinted: string | null = null;
  let current = { line: '', sinceMs: 0 };
  return (line, nowMs) => {
    if (line !== current.line) current = { line, sinceMs: nowMs };
    if (nowMs - current.sinceMs < quietMs && !(printsFirst && lastPrinted === null)) return false;
    if (line === lastPrinted || (printed.has(line) && nowMs - current.sinceMs < CRASH_LOOP_MS)) return false;
    printed.add(line);
    lastPrinted = line;
    return true;
  };
}
