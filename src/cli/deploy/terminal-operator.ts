import { confirm } from '../../base/confirm.ts';
import type { DeployRequest } from '../../operations/deploy/deploy-plan.ts';
import type { Operator, Suggestion } from '../../operations/deploy/operator.ts';
import type { Redactor } from '../../operations/deploy/redaction.ts';
import { printable } from '../../report/printable.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';

/** Asks each question once, although a run may draft its deployment again. */
export function operatorAt(
  cli: CliContext,
  { isPrompted }: DeployRequest,
  { conceal, exempt }: Redactor,
): Operator & { suggestion(): Suggestion | undefined } {
  const confirmations = new Map<string, boolean>();
  const selections = new Map<string, number | null>();
  const secrets = new Map<string, string | null>();
  const warnings = new Set<string>();
  let suggestion: Suggestion | undefined;
  return {
    async confirm(question) {
      if (!isPrompted || !cli.isStdinTTY) return null;
      const answer = confirmations.get(question) ?? (await confirm(cli, question)) === 'confirmed';
      cli.signal.throwIfAborted();
      confirmations.set(question, answer);
      return answer;
    },
    async choose(question, choices, preferred) {
      if (!isPrompted || !cli.isStdinTTY) return null;
      const answer = selections.get(question) ?? (await select(cli, question, choices, preferred));
      selections.set(question, answer);
      return answer;
    },
    async askSecret(name) {
      if (!secrets.has(name)) secrets.set(name, await cli.ask(`Value of ${name}: `, { isHidden: true }));
      return secrets.get(name) ?? null;
    },
    suggest(offered) {
      suggestion ??= offered;
    },
    suggestion: () => suggestion,
    conceal,
    exempt,
    warn(text) {
      if (!warnings.has(text)) printStderr(cli, printable(`Warning: ${text}`));
      warnings.add(text);
    },
  };
}

async function select(cli: CliContext, question: string, choices: readonly string[], preferred: number) {
  for (const line of [question, ...choices.map((choice, index) => `  ${index + 1}. ${choice}`)])
    printStderr(cli, printable(line));
  for (;;) {
    const answer = await cli.ask(`Enter a number from 1 to ${choices.length} [${preferred + 1}]: `);
    cli.signal.throwIfAborted();
    if (answer === null) return null;
    const index = answer.trim() === '' ? preferred : Number(answer) - 1;
    if (index in choices) return index;
  }
}
