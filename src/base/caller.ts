/** The environment and the cancellation signal of the command or controller on whose behalf a function runs. */
export interface Caller {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
}
