import { type Command, Option } from 'commander';
import { parsePositiveDuration } from '../flags.ts';

export interface WaitFlags {
  /** In ms. */
  readonly timeout?: number;
  readonly wait: boolean;
}

/** The options of commands that wait for a backup or a restore. */
export const withWaitOptions = (command: Command): Command =>
  command
    .addOption(
      new Option(
        '--timeout <duration>',
        'stop waiting after this long. A request that has not started by then expires; a running one continues',
      ).argParser(parsePositiveDuration),
    )
    .option('--no-wait', 'queue the request and exit without waiting for its result');
