import process from 'node:process';
import type { ReadStream } from 'node:tty';

/** Implements `CliContext.ask`. */
export async function promptUser(
  question: string,
  signal: AbortSignal,
  input: Pick<ReadStream, 'isTTY'> & NodeJS.ReadableStream = process.stdin,
  output: NodeJS.WritableStream = process.stderr,
  isHidden = false,
): Promise<string | null> {
  if (!input.isTTY) return null;
  const { createInterface } = await import('node:readline/promises');
  // Without an output, readline puts the terminal into raw mode, and echoes nothing.
  const terminal = createInterface(isHidden ? { input, terminal: true } : { input, output });
  if (isHidden) output.write(question);
  // During a prompt, Ctrl-C closes `terminal` and does not reach the process.
  const closed = new Promise<string>((resolve) => terminal.once('close', () => resolve('')));
  try {
    return await Promise.race([terminal.question(question, { signal }).catch(() => ''), closed]);
  } finally {
    terminal.close();
    if (isHidden) output.write('\n');
  }
}
