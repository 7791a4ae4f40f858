import type { Command } from 'commander';
import { wrap } from '../report/wrap.ts';

/**
 * The common commands, grouped by task. The others are meant for automation, or skep suggests them when they are
 * needed.
 */
export const GROUPS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Keep: {
    run: 'keep all declared clusters as their files say',
    adopt: 'let skep keep a swarm that you have',
    release: 'give it back: skep leaves, the swarm goes on',
  },
  See: {
    status: 'how clusters are, trouble first',
    explain: 'how one is, why, and what you can do',
    events: 'what happened',
    plan: 'what skep would do',
    docker: 'run docker on any manager that answers',
    exec: 'run a command in a task, wherever it runs',
    logs: 'what the tasks of a service print',
    forward: 'reach a port of a task from here',
  },
  Change: {
    up: 'declare a cluster of this size',
    scale: 'change the number of nodes in a pool',
    rm: 'delete a cluster',
    reboot: 'restart servers one after the other, drained',
  },
  Decide: {
    confirm: 'agree to what is held',
    pause: 'change nothing in a cluster for a while',
    resume: 'end the pause',
    retry: 'try again at once what failed',
  },
  'When it burns': {
    doctor: 'what is wrong with this host or with servers',
    backup: 'save the keys and the state of a swarm, or the data of a service',
    backups: 'list the backups of services',
    restore: "restore a service's database or files from a backup",
    replaced: 'list or remove the data that restores and moves have left',
    recover: 'bring back a swarm that lost most managers',
  },
};

/** The output of `skep help`: one line per common command. `skep --help` describes all commands. */
export function groupedHelp(program: Command): readonly string[] {
  const named = Object.values(GROUPS).flatMap((group) => Object.keys(group));
  const others = program.commands.map((command) => command.name()).filter((name) => !named.includes(name));
  return [
    `${program.description()} Usage: skep COMMAND`,
    ...Object.entries(GROUPS).flatMap(([heading, group]) => [
      '',
      `${heading}:`,
      ...Object.entries(group).map(([name, does]) => `  ${name.padEnd(9)}${does}`),
    ]),
    '',
    'For pipelines, programs and rare cases:',
    ...wrap(others.join(' '), 76).map((line) => `  ${line}`),
    '',
    'skep help COMMAND says more about one, and skep --help about all.',
  ];
}
