import type { Command } from 'commander';
import { registrationOf } from './registration.ts';

export interface ScannedArguments {
  /** The indexes of the arguments that are neither options nor their values. */
  readonly positions: readonly number[];
  /** How many of those precede `--`. Null if there is none. */
  readonly dashesAt: number | null;
  /** The values of long options, by name without the dashes. */
  readonly values: Readonly<Record<string, string>>;
  /** The index of the word that ends each long option, which is its value if it has one. */
  readonly optionEnds: Readonly<Record<string, number>>;
}

/**
 * Reads a command line before commander parses it. For a command that runs another program, the scan ends with that
 * program's first word.
 * @param argv starts with the command's name
 */
export function scanArguments(argv: readonly string[], command: Command): ScannedArguments {
  const { ownArguments = Number.POSITIVE_INFINITY } = registrationOf(command);
  const positions: number[] = [];
  const values: Record<string, string> = {};
  const optionEnds: Record<string, number> = {};
  let dashesAt: number | null = null;
  for (let index = 1; index < argv.length && positions.length <= ownArguments; index++) {
    const arg = argv[index] ?? '';
    if (dashesAt !== null || !arg.startsWith('-') || arg === '-') positions.push(index);
    else if (arg === '--') dashesAt = positions.length;
    else {
      const [, name, attached] = /^--([^=]+)(?:=(.*))?$/s.exec(arg) ?? [];
      const value = isFollowedByValue(arg, command) ? argv[++index] : attached;
      if (name !== undefined && value !== undefined) values[name] = value;
      if (name !== undefined) optionEnds[name] = index;
    }
  }
  return { positions, dashesAt, values, optionEnds };
}

/** True for `--user` and `-itu`, false for `--user=root` and `-uroot`. */
function isFollowedByValue(arg: string, { options }: Command): boolean {
  const takesValue = (flag: string): boolean =>
    options.some(({ short, long, required }) => required && (flag === short || flag === long));
  if (arg.startsWith('--')) return takesValue(arg);
  const letters = [...arg.slice(1)];
  return letters.findIndex((letter) => takesValue(`-${letter}`)) === letters.length - 1;
}
