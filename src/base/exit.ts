import { constants } from 'node:os';

/** Process exit codes. `plan --detailed-exitcode` uses 3 for pending changes, where Terraform uses 2. */
export const EXIT = { success: 0, failure: 1, badInput: 2, pending: 3 } as const;

/** Fails a command with a message on stderr. Thrown by commands and caught in `runCli`. */
export class CliError extends Error {
  readonly exitCode: number;

  constructor(message: string, exitCode: number = EXIT.failure) {
    super(message);
    this.name = 'CliError';
    this.exitCode = exitCode;
  }
}

export const badInput = (message: string): CliError => new CliError(message, EXIT.badInput);

/** The abort reason of `CliContext.signal`: the signal that skep received. */
export class Interrupted extends Error {
  /** 128 plus the signal's number, as shells report it. */
  readonly exitCode: number;

  constructor(signal: NodeJS.Signals) {
    super(`Interrupted by ${signal}`);
    this.name = 'AbortError';
    this.exitCode = 128 + constants.signals[signal];
  }
}
