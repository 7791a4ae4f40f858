import type { CliContext } from '../context.ts';

/** A step that reports its own progress does so after three seconds, and so comes first. */
const MAX_SILENCE_MS = 4_000;
const TICK_MS = 500;

/** On a terminal, shows a timer whenever `use` has printed nothing for a while. It leaves nothing on the screen. */
export async function withBusyLine<T>(cli: CliContext, use: (context: CliContext) => Promise<T>): Promise<T> {
  const { clock, stdout, stderr } = cli;
  if (!stderr.isTTY) return use(cli);
  const done = new AbortController();
  let shown = '';
  let printedAt = clock.monotonic();
  let suspensions = 0;
  let isInsideLine = false;

  function erase(): void {
    if (shown !== '') stderr.write(`\r${' '.repeat(shown.length)}\r`);
    shown = '';
    printedAt = clock.monotonic();
  }
  const writeTo = (output: CliContext['stderr']) => (text: string) => {
    if (output.isTTY && text !== '') {
      erase();
      isInsideLine = !text.endsWith('\n');
    }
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
      if (silenceMs < MAX_SILENCE_MS || suspensions > 0 || isInsideLine) continue;
      shown = `Working (${Math.floor(silenceMs / 1_000)} s)`;
      stderr.write(`\r${shown}`);
    }
  }

  tick().catch(() => {}); // the command has ended
  const context: CliContext = {
    ...cli,
    stdout: { ...stdout, write: writeTo(stdout) },
    stderr: { ...stderr, write: writeTo(stderr), lend: suspend },
    ask: (question, options) => suspend(() => cli.ask(question, options)),
  };
  try {
    return await use(context);
  } finally {
    done.abort();
    erase();
  }
}
