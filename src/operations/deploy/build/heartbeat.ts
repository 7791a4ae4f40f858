import type { DeployContext } from '../deploy-context.ts';

/** The longest silence of a step. A log needs fewer lines, but some pipelines stop a job that prints nothing. */
const MAX_SILENCE_MS = { terminal: 3_000, log: 30_000 } as const;

/**
 * Runs a step that may be slow, and prints what it is doing whenever it has been silent for a while.
 * @param work calls `onOutput` after it has printed something itself
 */
export async function withHeartbeat<T>(
  { clock, warn, isTerminal, showProgress }: Pick<DeployContext, 'clock' | 'warn' | 'isTerminal' | 'showProgress'>,
  describe: () => readonly string[],
  work: (onOutput: () => void) => Promise<T>,
): Promise<T> {
  const silenceMs = isTerminal ? MAX_SILENCE_MS.terminal : MAX_SILENCE_MS.log;
  const done = new AbortController();
  const startedAt = clock.monotonic();
  let printedAt = startedAt;
  async function beat(): Promise<void> {
    for (;;) {
      await clock.sleep(Math.max(0, printedAt + silenceMs - clock.monotonic()), done.signal);
      if (done.signal.aborted) return;
      if (clock.monotonic() < printedAt + silenceMs) continue;
      printedAt = clock.monotonic();
      const lines = describe().map((line) => `${line} (${Math.round((printedAt - startedAt) / 1_000)} s)`);
      if (showProgress) showProgress(lines.join('; '));
      else warn(lines);
    }
  }
  beat().catch(() => {}); // the step has ended
  try {
    return await work(() => {
      printedAt = clock.monotonic();
    });
  } finally {
    done.abort();
  }
}
