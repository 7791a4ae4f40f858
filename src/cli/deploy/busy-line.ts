import { printable } from '../../report/printable.ts';
import { columnsOf, truncate } from '../../report/wrap.ts';
import type { CliContext } from '../context.ts';

/** A step that reports its own progress does so after three seconds, and so comes first. */
const MAX_SILENCE_MS = 4_000;
const TICK_MS = 500;

/**
 * On a terminal, shows the progress of `use` in one line, or a timer whenever it has printed nothing for a while. It
 * leaves nothing on the screen.
 */
export async function withBusyLine<T>(cli: CliContext, use: (context: CliContext) => Promise<T>): Promise<T> {
  const { clock, stdout, stderr } = cli;
  if (!stderr.isTTY) return use(cli);
  const done = new AbortController();
  let shown = '';
  let printedAt = clock.monotonic();
  let suspensions = 0;
  let isInsideLine = false;

  function erase(): void {
    if (shown !== '') stderr.write(`\r${' '.repeat(columnsOf(shown))}\r`);
    shown = '';
    printedAt = clock.monotonic();
  }
  function draw(text: string): void {
    // A carriage return cannot reach the start of a line that has wrapped.
    const line = truncate(printable(text), (stderr.columns() || 80) - 1);
    if (suspensions > 0 || isInsideLine || line === shown) return;
    stderr.write(`\r${line}${' '.repeat(Math.max(0, columnsOf(shown) - columnsOf(line)))}`);
    shown = line;
  }
  function showProgress(text: string): void {
    printedAt = clock.monotonic();
    draw(text);
  }
  const writeTo = (output: CliContext['stderr']) => (text: string) => {
    // A pipe, as to tee, may lead to the same terminal.
    if (text !== '') erase();
    if (output.isTTY && text !== '') isInsideLine = !text.endsWith('\n');
    output.write(text);
  };
  async function suspend<R>(work: () => Promise<R>): Promise<R> {
    erase();
    suspensions += 1;
    try {
      return await work();
    } finally {
      suspensions -= 1;
      erase();
    }
  }
  async function tick(): Promise<void> {
    for (;;) {
      await clock.sleep(TICK_MS, done.signal);
      if (done.signal.aborted) return;
      const silenceMs = clock.monotonic() - printedAt;
      if (silenceMs >= MAX_SILENCE_MS) draw(`Working (${Math.floor(silenceMs / 1_000)} s)`);
    }
  }

  tick().catch(() => {}); // the command has ended
  const context: CliContext = {
    ...cli,
    stdout: { ...stdout, write: writeTo(stdout) },
    stderr: { ...stderr, write: writeTo(stderr), lend: suspend, showProgress },
    ask: (question, options) => suspend(() => cli.ask(question, options)),
  };
  try {
    return await use(context);
  } finally {
    done.abort();
    erase();
  }
}
