export interface Output {
  write(text: string): void;
  readonly isTTY: boolean;
  /** Read on each use, because the window may be resized. Undefined if there is no terminal. */
  columns(): number | undefined;
  rows(): number | undefined;
  /** Aborted when the reader of a pipe has closed it. */
  readonly closed: AbortSignal;
  /** Set while skep draws on the terminal by itself. See `lendTerminal`. */
  lend?<T>(work: () => Promise<T>): Promise<T>;
  /** Set with `lend`. Shows one line, which the next line of progress or any other output replaces. */
  readonly showProgress?: (text: string) => void;
}

/** skep draws nothing while `work` runs a process that writes to the terminal directly. */
export const lendTerminal = <T>(output: Pick<Output, 'lend'>, work: () => Promise<T>): Promise<T> =>
  output.lend ? output.lend(work) : work();
