import { printable } from '../report/printable.ts';
import { print } from './command.ts';
import type { CliContext } from './context.ts';
import { EXIT, Refusal } from './exit.ts';

export interface ConfirmationRequest {
  readonly name: string;
  /** The steps that skep will run, in order, one line each. */
  readonly steps: readonly string[];
  /** The value of `--yes-i-know`, which must equal `name`. */
  readonly said: string | undefined;
}

/**
 * Prints the steps and asks for confirmation. Rejects unless the operator confirms at the terminal or with
 * `--yes-i-know`.
 */
export async function confirmSteps({ name, steps, said }: ConfirmationRequest, context: CliContext): Promise<void> {
  print(
    context,
    steps.map((step, i) => printable(`  ${i + 1}. ${step}`)),
  );
  if (said !== undefined) {
    if (said === name) return;
    throw new Refusal(`--yes-i-know ${said} does not match ${name}. Nothing was done.`, EXIT.badInput);
  }
  const answer = await context.ask(`Apply these steps to ${name}? Type yes to continue: `);
  if (answer?.trim() === 'yes') return;
  const how = answer === null ? ` In a script, pass --yes-i-know ${name}.` : '';
  throw new Refusal(`You did not answer yes. Nothing was done.${how}`);
}
