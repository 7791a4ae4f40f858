import type { CliContext } from './context.ts';
import type { Register } from './registration.ts';

/** The dependencies that a command module needs to register its command. */
export interface CommandSetup {
  readonly register: Register;
  readonly context: CliContext;
  /** Wraps an action so that the number it returns becomes the exit code. */
  action<A extends readonly unknown[]>(run: (...args: A) => Promise<number>): (...args: A) => Promise<void>;
}

export type AddCommand = (setup: CommandSetup) => void;

/** Writes one line to stderr. Use for progress, warnings and errors. */
export const printStderr = ({ stderr }: CliContext, lines: readonly string[] | string): void =>
  stderr.write(`${[lines].flat().join('\n')}\n`);

/** Writes lines to stdout. Use for results. */
export function print({ stdout }: CliContext, lines: readonly string[] | string): void {
  const text = typeof lines === 'string' ? lines : lines.join('\n');
  if (text !== '') stdout.write(text.endsWith('\n') ? text : `${text}\n`);
}
