import type { Clock } from './clock.ts';

/** The environment and the cancellation signal of the command or controller on whose behalf a function runs. */
export interface Caller {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
}

/** The clock and the cancellation signal of a caller, for a function that waits or sets time limits. */
export interface TimedCaller {
  readonly clock: Clock;
  readonly signal: AbortSignal;
}
