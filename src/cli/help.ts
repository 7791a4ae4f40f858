import type { Command, Help } from 'commander';
import { badInput } from '../base/exit.ts';
import { wrap } from '../report/wrap.ts';

/** Every command with its one-line summary, grouped by task. A test fails if a command is missing. */
export const GROUPS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'Set up': {
    init: 'turn your servers into a managed cluster, or add servers',
    create: 'declare a new cluster',
    up: 'declare a cluster of a given size, or resize it',
    adopt: 'start managing an existing swarm',
    install: "run the controller on the cluster's servers, or upgrade it",
    run: 'run the controller on this computer',
    trust: "record your servers' SSH host keys in the spec",
    uninstall: "remove the controller from the swarm's managers",
    release: 'stop managing a swarm and leave it running',
    rm: 'delete a cluster',
  },
  Deploy: {
    deploy: 'run a Compose project on a cluster',
    validate: 'check spec files and list all errors',
    plan: 'preview changes',
    push: 'send changed files to the installed controller',
    wait: 'wait until a cluster is ready, deployed or deleted',
    'set-image': "set a service's image in its compose or env file",
    rollback: 'return a stack to its last healthy deployment',
    restart: "restart a service's tasks",
    scale: 'change the number of nodes in a pool',
    update: 'set fields in a cluster spec',
  },
  Inspect: {
    status: 'show cluster status, problems first',
    ls: 'list clusters',
    ps: "list services, or a service's tasks",
    explain: 'explain the state of a cluster, or why a service fails',
    deployments: 'list recent deployments and their results',
    volumes: 'list volumes with their nodes, services and backups',
    secrets: 'list or save the secrets of released stacks',
    events: 'list events',
    logs: "print the logs of a service's tasks",
    exec: 'run a command in a task on any node',
    forward: 'forward a local port to a task',
    docker: 'run docker on any reachable manager',
    connect: 'provide a docker context for a cluster',
    web: 'open the web UI of an installed controller',
  },
  Maintain: {
    confirm: 'approve a held change, or delete a cluster whose spec is gone',
    pause: 'temporarily stop changes to a cluster',
    resume: 'unpause a cluster',
    retry: 'retry a failed stack, job or rollout',
    reboot: 'drain and reboot servers one at a time',
    rollout: 'continue a rollout of nodes immediately',
    abort: 'stop a rollout of nodes',
    rebalance: 'redistribute services across the nodes',
    move: 'move a service and its volumes to another node',
  },
  'Troubleshoot and recover': {
    doctor: 'diagnose problems on this computer or on servers',
    backup: "back up a swarm's keys and state, or a service's data",
    backups: 'list the backups of services',
    restore: "restore a service's database or files from a backup",
    replaced: 'list or remove data left behind by restores and moves',
    recover: 'recover a swarm that lost manager quorum',
  },
  'Test and develop': {
    simulate: "test a cluster's fault tolerance with simulated failures",
    crash: 'destroy a node of a simulated cluster',
    cloudformation: 'run CloudFormation templates in local containers',
    provider: 'test a cloud provider plugin',
    schema: 'print the JSON Schema of a spec, a status or a report',
    completion: 'print the completion script for a shell',
  },
  Internal: {
    agent: 'run the agent on a node of an AWS cluster',
    installed: 'query the controller on this manager',
  },
};

/** The commands that most users need. With their headings, they must fit one screen. */
const COMMON = new Set(
  'init create install run rm deploy validate plan push wait rollback status ps explain logs exec web doctor restore recover'.split(
    ' ',
  ),
);

/** Commands of kubectl, and those that do their job here. Their spelling suggests no command, or a wrong one. */
const EQUIVALENTS = new Map([
  ['get', 'status, ls or ps'],
  ['describe', 'explain'],
  ['diff', 'plan'],
]);

export function assertNoForeignCommand(name = ''): void {
  const equivalent = EQUIVALENTS.get(name);
  if (equivalent) throw badInput(`error: unknown command '${name}'\n(Did you mean ${equivalent}?)`);
}

const NAME_WIDTH = 20;

/** One line for a command: its entry in `GROUPS` or, for a subcommand, the first sentence of its description. */
export function summaryOf(command: Command): string {
  const isTopLevel = command.parent?.parent === null;
  const listed = isTopLevel ? Object.values(GROUPS).find((group) => Object.hasOwn(group, command.name())) : undefined;
  const [sentence = ''] = command.description().split(/\.(?: |$)/);
  return listed?.[command.name()] ?? sentence.charAt(0).toLowerCase() + sentence.slice(1);
}

/** The output of `skep --help`: the common commands. */
export const commonHelp = (program: Command, help: Help): string =>
  [
    `${program.description()} Usage: skep COMMAND`,
    ...groupLines(program, (name) => COMMON.has(name), Math.max(40, help.helpWidth ?? 80)),
    '',
    'Run skep help COMMAND for one command, or skep help --all for all commands.\n',
  ].join('\n');

/** The output of `skep help --all`. */
export const allCommandsHelp = (program: Command): readonly string[] => [
  `${program.description()} Usage: skep COMMAND`,
  ...groupLines(program, () => true, 80),
  '',
  'Options:',
  ...program
    .createHelp()
    .visibleOptions(program)
    .flatMap(({ flags, description }) => entry(flags, description, 80)),
  '',
  'Run skep help COMMAND for one command.',
];

function groupLines(program: Command, isShown: (name: string) => boolean, width: number): readonly string[] {
  const aliasesOf = (name: string) => program.commands.find((command) => command.name() === name)?.aliases() ?? [];
  return Object.entries(GROUPS).flatMap(([heading, group]) => {
    const lines = Object.entries(group)
      .filter(([name]) => isShown(name))
      .flatMap(([name, summary]) => entry([name, ...aliasesOf(name)].join('|'), summary, width));
    return lines.length === 0 ? [] : ['', `${heading}:`, ...lines];
  });
}

const entry = (name: string, text: string, width: number): readonly string[] =>
  wrap(text, width - NAME_WIDTH - 2).map((line, i) => `  ${(i === 0 ? `${name} ` : '').padEnd(NAME_WIDTH)}${line}`);
