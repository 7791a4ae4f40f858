import type { Argument, Command, Option } from 'commander';
import type { CliContext } from '../../../src/cli/context.ts';
import { GROUPS, OTHER_COMMANDS_HEADING } from '../../../src/cli/help.ts';
import { buildProgram } from '../../../src/cli/run-cli.ts';
import { prose } from './reference.ts';

/** Nearly every command has some of them, so none names them. */
const DIRECTORIES = ['--specs', '--status', '--state'];

/** Those that no option names. `test/docs.test.ts` fails when skep reads a variable that the page lacks. */
const VARIABLES: Readonly<Record<string, string>> = {
  SKEP_PROGRAMS:
    'directory of the [programs](../guides/clouds.md#programs) for `provider: cloud`, default `/etc/skep/programs`',
  SKEP_INSTALLED: 'set on a manager on which skep is installed: the directory with its configuration and state',
  SKEP_CONTROLLER_OF: "set on a [controller's own EC2 instance](../guides/aws.md): the name of its cluster",
  SKEP_TABLE: 'name of the [table](../guides/table.md) on AWS, default `skep`',
  DOCKER_HOST: 'engine of [local clusters](../guides/doctor.md#which-engine)',
  AWS_REGION: 'region of clusters on AWS. `AWS_PROFILE` and the other variables of its SDK count too',
  HCLOUD_TOKEN: 'token for [Hetzner Cloud](../guides/clouds.md#hetzner-cloud), or `HCLOUD_TOKEN_FILE`, a file with it',
  HTTPS_PROXY: 'proxy for messages, registries and clouds, as `HTTP_PROXY`; `NO_PROXY` lists the exceptions',
  SSL_CERT_FILE:
    'certificates that skep trusts there, default those of the system. `NODE_EXTRA_CA_CERTS` names further ones',
  NO_COLOR: 'prints without colours',
};

/** docs/reference/commands.md */
export function commandsReference(): string {
  const program = buildProgram({ env: {}, stdout: {}, stderr: {}, version: '0' } as CliContext, () => async () => {});
  const common = commonTo(program.commands);
  const named = Object.values(GROUPS).flatMap((group) => Object.keys(group));
  const rest = program.commands.map((command) => command.name()).filter((name) => !named.includes(name));
  const groups = [...Object.entries(GROUPS).map(([heading, group]) => [heading, Object.keys(group)] as const)];
  const sections = [...groups, [OTHER_COMMANDS_HEADING, rest] as const].flatMap(([heading, names]) => [
    `## ${heading}`,
    ...program.commands
      .filter((command) => names.includes(command.name()))
      .flatMap((command) => [
        sectionOf(command, common),
        ...command.commands.map((inner) => sectionOf(inner, [...common, ...commonTo(command.commands)])),
      ]),
  ]);
  return `${[
    '# Commands',
    'Written by `npm run docs`; do not edit. `skep COMMAND --help` says the same.',
    'Exit codes: 0 as wanted, also with warnings, 1 trouble, 2 bad input; `skep plan --detailed-exitcode` also has 3, changes pending.',
    '## What several commands have',
    'Commands take the directories that they work with. The other options stand after "Also".',
    common.join('\n'),
    ...sections,
    '## Environment variables',
    'An option goes before the variable beside it, and a variable before the default. These have no option:',
    Object.entries(VARIABLES)
      .map(([name, means]) => `- \`${name}\`: ${means}`)
      .join('\n'),
  ].join('\n\n')}\n`;
}

/** What several of these commands have is told once. */
function commonTo(commands: readonly Command[]): readonly string[] {
  const items = commands.flatMap(itemsOf);
  const repeated = new Set(items.filter((item, index) => items.indexOf(item) < index));
  const isOption = (item: string): number => longFlag(item).length;
  return [...repeated].sort((a, b) => isOption(a) - isOption(b));
}

function sectionOf(command: Command, common: readonly string[]): string {
  const parent = command.parent?.parent ? [command.parent.name()] : [];
  const typed = ['skep', ...parent, command.name(), ...command.registeredArguments.map(placeOf)].join(' ');
  const items = itemsOf(command);
  const own = [...items.filter((item) => !common.includes(item)), ...commonTo(command.commands)];
  const shared = items
    .filter((item) => common.includes(item))
    .flatMap(longFlag)
    .filter((flag) => parent.length > 0 || !DIRECTORIES.includes(flag));
  const aliases = command.aliases().map((alias) => ` Short: \`${alias}\`.`);
  return [
    `### \`${typed}\``,
    `${prose(command.description())}${aliases.join('')}`,
    ...(own.length > 0 ? [own.join('\n')] : []),
    ...(shared.length > 0 ? [`Also ${shared.map((flag) => `\`${flag}\``).join(', ')}.`] : []),
  ].join('\n\n');
}

const itemsOf = (command: Command): readonly string[] => [
  ...command.registeredArguments.filter(({ description }) => description !== '').map(argumentItem),
  ...command.options.filter(({ hidden }) => !hidden).map(optionItem),
];

const argumentItem = (argument: Argument): string => `- \`${placeOf(argument)}\`: ${prose(argument.description)}`;

function optionItem({ flags, description, argChoices, defaultValue, defaultValueDescription }: Option): string {
  const choices = argChoices ? `: ${argChoices.map((choice) => `\`${choice}\``).join(', ')}` : '';
  const standard = defaultValueDescription ?? defaultValue;
  const otherwise = standard === undefined || Array.isArray(standard) ? '' : `; default \`${standard}\``;
  return `- \`${flags}\`: ${prose(description)}${choices}${otherwise}`;
}

function placeOf(argument: Argument): string {
  const name = `${argument.name().replace(/^\[(.*)\](.*)$/, '$1$2')}${argument.variadic ? '...' : ''}`;
  return argument.required ? `<${name}>` : `[${name}]`;
}

const longFlag = (item: string): readonly string[] => /^- `(?:-\w, )?(--[a-z-]+)/.exec(item)?.slice(1) ?? [];
