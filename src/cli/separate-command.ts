import type { Command } from 'commander';
import { badInput } from '../base/exit.ts';

/** How many arguments of their own these commands take before the command that they run. */
const OWN_ARGUMENTS = new Map([
  ['exec', 2],
  ['docker', 1],
]);

/** These options select the cluster or the task. Passed on by mistake, they would make skep act on another one. */
const SELECTORS = ['--node', '--specs', '--status', '--state'];

/**
 * Inserts `--` before the command that `skep exec` or `skep docker` runs, so that the command keeps its own options:
 * `skep exec prod db df -h` runs `df -h`. Throws if an option could belong to either.
 */
export function separateCommand(argv: readonly string[], program: Command): string[] {
  const [name = ''] = argv;
  const command = program.commands.find((candidate) => candidate.name() === name);
  const ownArgumentCount = OWN_ARGUMENTS.get(name);
  const start = command && ownArgumentCount ? startOfCommand(argv, ownArgumentCount, command) : null;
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
function startOfCommand(argv: readonly string[], ownArgumentCount: number, command: Command): number | null {
  let positionalCount = 0;
  for (let index = 1; index < argv.length; index++) {
    const arg = argv[index] ?? '';
    if (arg === '--') return null;
    if (arg.startsWith('-') && arg !== '-') index += isFollowedByValue(arg, command) ? 1 : 0;
    else if (positionalCount++ === ownArgumentCount) return index;
  }
  return null;
}

/** True for `--user` and `-itu`, false for `--user=root` and `-uroot`. */
function isFollowedByValue(arg: string, { options }: Command): boolean {
  const takesValue = (flag: string): boolean =>
    options.some(({ short, long, required }) => required && (flag === short || flag === long));
  if (arg.startsWith('--')) return takesValue(arg);
  const letters = [...arg.slice(1)];
  return letters.findIndex((letter) => takesValue(`-${letter}`)) === letters.length - 1;
}
