import type { Command } from 'commander';
import { badInput } from '../base/exit.ts';
import { registrationOf } from './registration.ts';
import { scanArguments } from './scan-arguments.ts';

/** These options select the cluster or the task. Passed on by mistake, they would make skep act on another one. */
const SELECTORS = ['--node', '--specs', '--status', '--state'];

/**
 * Inserts `--` before the command that `skep exec` or `skep docker` runs, so that the command keeps its own options:
 * `skep exec prod db df -h` runs `df -h`. Throws if an option could belong to either.
 */
export function separateCommand(argv: readonly string[], program: Command): string[] {
  const [name = ''] = argv;
  const command = program.commands.find((candidate) => candidate.name() === name);
  const start = command ? startOfCommand(argv, command) : null;
  if (!command || start === null) return [...argv];
  const [firstArgument, ...rest] = argv.slice(start);
  const options = rest.filter((arg) => arg.startsWith('-')).map((arg) => arg.split('=')[0] ?? '');
  const isSelector = (option: string): boolean =>
    SELECTORS.includes(option) && command.options.some(({ long }) => long === option);
  const selector = options.find(isSelector);
  if (selector === undefined) return argv.toSpliced(start, 0, '--');
  // `skep docker prod node ls --status DIR` is supported: docker has no such options.
  if (name === 'docker' && options.every(isSelector)) return [...argv];
  throw badInput(
    `${selector} is ambiguous after "${firstArgument}": it could be an option of skep or of the command. Nothing was run.\n` +
      `Put skep's options before "--" and the command after it. Usage: skep ${name} ${command.usage().replace(/\S+$/, '-- $&')}`,
  );
}

/** The index of the first argument after the command's own. Null if there is none, or if `--` comes first. */
function startOfCommand(argv: readonly string[], command: Command): number | null {
  const { ownArguments } = registrationOf(command);
  if (ownArguments === undefined) return null;
  const { positions, dashesAt } = scanArguments(argv, command);
  return dashesAt === null ? (positions[ownArguments] ?? null) : null;
}
