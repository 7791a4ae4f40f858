import type { Intent } from '../model/record.ts';
import type { PreviewDeps } from './preview/deps.ts';

/** An intent before it gets its ID, author and time. */
export type IntentRequest = Omit<Intent, 'id' | 'by' | 'at'>;

/** What an operation needs to show its steps to the operator, and to hand the confirmed ones to the controller. */
export interface DialogDeps extends PreviewDeps {
  /** Prints results. */
  print(lines: readonly string[] | string): void;
  /** Prints progress and warnings. */
  printStderr(lines: readonly string[] | string): void;
  /** Asks a y/N question, or for `word` to be typed. */
  confirm(question: string, word?: string): Promise<'confirmed' | 'declined' | 'no-terminal'>;
  /** Lists the steps, and rejects unless the operator confirms them. `confirmation` is the value of `--yes-i-know`. */
  confirmSteps(request: {
    readonly name: string;
    readonly steps: readonly string[];
    readonly confirmation: string | undefined;
  }): Promise<void>;
  /** Queues an intent in the controller's inbox, and returns its ID. */
  queueIntent(name: string, request: IntentRequest): Promise<string>;
  /** Whether the intent is still in the inbox. */
  isIntentQueued(name: string, id: string): Promise<boolean>;
  warnIfNoController(): Promise<void>;
}
