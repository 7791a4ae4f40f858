import type { Argument, Command, Option } from 'commander';
import type { CliContext } from '../context.ts';
import { pathsOf } from '../files/paths.ts';
import { summaryOf } from '../help.ts';
import { type NameKind, namesOf } from './names.ts';

/** What the placeholder of an argument or of an option's value stands for. */
const PLACEHOLDERS: Readonly<Record<string, NameKind | 'file'>> = {
  service: 'service',
  task: 'service',
  '[pool=]n': 'pool',
  node: 'node',
  server: 'node',
  machine: 'node',
  file: 'file',
  dir: 'file',
  path: 'file',
  template: 'file',
};
/** Options whose placeholder is just `name`. */
const OPTIONS: Readonly<Record<string, NameKind>> = { '--node': 'node', '--lost': 'node', '--from-cluster': 'cluster' };

/** Names come from files and from the swarm. A shell inserts them into the command line, so others are not offered. */
const SAFE_VALUE = /^[\w@%+=,./-]+$/;
const FILES = ':files';

type Candidate = readonly [value: string, description?: string];

interface ParsedLine {
  readonly command: Command;
  readonly operands: readonly string[];
  /** By attribute name. */
  readonly values: Readonly<Record<string, string>>;
  /** The option whose value comes next. */
  readonly pending: Option | undefined;
  /** After `--`, the words belong to another program. */
  readonly isForeign: boolean;
}

/**
 * Serves the scripts in manifests/completion. Returns one line for each candidate, with a tab before its description, or
 * the line `:files`. Never rejects because of the user's files.
 * @param words the words after the program's name. The last one is being completed, and may be empty
 */
export async function complete(
  words: readonly string[],
  program: Command,
  context: CliContext,
): Promise<readonly string[]> {
  const current = words.at(-1) ?? '';
  const line = parseLine(words.slice(words[0] === 'help' && words.length > 1 ? 1 : 0, -1), program);
  const candidates = await candidatesFor(line, current, context).catch(() => []);
  if (candidates === FILES) return [FILES];
  const matching = new Map(
    candidates
      .filter(([value]) => value.startsWith(current) && SAFE_VALUE.test(value))
      .map(([value, text]) => [value, text]),
  );
  return [...matching].map(([value, description]) => (description ? `${value}\t${description}` : value));
}

function parseLine(words: readonly string[], program: Command): ParsedLine {
  let command = program;
  let pending: Option | undefined;
  const operands: string[] = [];
  const values: Record<string, string> = {};
  for (const word of words) {
    const subcommand = command.commands.find((other) => [other.name(), ...other.aliases()].includes(word));
    if (pending) {
      values[pending.attributeName()] = word;
      pending = undefined;
    } else if (word === '--') return { command, operands, values, pending, isForeign: true };
    else if (word.startsWith('-')) {
      const { option, value } = splitOption(word, command);
      if (option && value !== undefined) values[option.attributeName()] = value;
      else if (option?.required) pending = option;
    } else if (subcommand && operands.length === 0) command = subcommand;
    else operands.push(word);
  }
  return { command, operands, values, pending, isForeign: false };
}

function splitOption(word: string, { options }: Command) {
  const [, flag, value] = /^([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
  return { flag, value, option: options.find(({ long, short }) => flag === long || flag === short) };
}

async function candidatesFor(
  line: ParsedLine,
  current: string,
  context: CliContext,
): Promise<readonly Candidate[] | typeof FILES> {
  const { command, operands, values, pending, isForeign } = line;
  const help = command.createHelp();

  async function valuesOf(choices: readonly string[] | undefined, kind: NameKind | 'file' | undefined, prefix = '') {
    if (kind === 'file' && !choices) return FILES;
    const names =
      choices ?? (kind && kind !== 'file' ? await namesOf(kind, operands[0], pathsOf(values, context)) : []);
    return names.map((name): Candidate => [`${prefix}${name}${kind === 'pool' ? '=' : ''}`]);
  }

  if (isForeign) return [];
  if (pending) return valuesOf(pending.argChoices, kindOfOption(pending));
  if (current.startsWith('-')) {
    const { flag, option, value } = splitOption(current, command);
    if (value !== undefined) return option ? valuesOf(option.argChoices, kindOfOption(option), `${flag}=`) : [];
    return help
      .visibleOptions(command)
      .flatMap(({ long, description }): Candidate[] => (long ? [[long, description]] : []));
  }
  if (command.commands.length > 0)
    return operands.length > 0 ? [] : help.visibleCommands(command).map((other) => [other.name(), summaryOf(other)]);
  const last = command.registeredArguments.at(-1);
  const argument = command.registeredArguments[operands.length] ?? (last?.variadic ? last : undefined);
  return argument ? valuesOf(argument.argChoices, kindOfArgument(argument, command)) : [];
}

const kindOfOption = ({ long = '', flags }: Option) => OPTIONS[long] ?? PLACEHOLDERS[/<(.*)>/.exec(flags)?.[1] ?? ''];

/** In nested commands, such as those for CloudFormation, `name` is not a cluster. */
const kindOfArgument = (argument: Argument, { parent }: Command) =>
  argument.name() === 'name' && !parent?.parent ? 'cluster' : PLACEHOLDERS[argument.name()];
