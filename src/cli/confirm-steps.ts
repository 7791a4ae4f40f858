import { confirm } from '../base/confirm.ts';
import { CliError, EXIT } from '../base/exit.ts';
import { printable } from '../report/printable.ts';
import { print } from './command.ts';
import type { CliContext } from './context.ts';

export interface ConfirmationRequest {
  readonly name: string;
  /** The steps that skep will run, in order, one line each. */
  readonly steps: readonly string[];
  /** Printed below the steps. */
  readonly note?: string | null;
  /** The value of `--yes-i-know`, which must equal `name`. */
  readonly confirmation: string | undefined;
}

/**
 * Prints the steps and asks for confirmation. Rejects unless the operator confirms at the terminal or with
 * `--yes-i-know`.
 */
export async function confirmSteps(
  { name, steps, note, confirmation }: ConfirmationRequest,
  context: CliContext,
): Promise<void> {
  print(
    context,
    steps.map((step, i) => printable(`  ${i + 1}. ${step}`)),
  );
  if (note) print(context, note);
  if (confirmation !== undefined) {
    if (confirmation === name) return;
    throw new CliError(`--yes-i-know ${confirmation} does not match ${name}. Nothing was done.`, EXIT.badInput);
  }
  const answer = await confirm(context, `Apply these steps to ${name}? Type yes to continue`, 'yes');
  if (answer === 'confirmed') return;
  const hint = answer === 'no-terminal' ? ` In a script, pass --yes-i-know ${name}.` : '';
  throw new CliError(`You did not answer yes. Nothing was done.${hint}`);
}
