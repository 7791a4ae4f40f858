import { readFile } from 'node:fs/promises';
import { Argument } from 'commander';
import { EXIT } from '../../base/exit.ts';
import { type AddCommand, print } from '../command.ts';

const SCRIPTS = { bash: 'bash.sh', zsh: 'zsh.zsh', fish: 'fish.fish' } as const;

export const addCompletion: AddCommand = ({ register, context, action }) => {
  register('completion', { runs: 'here' })
    .description(
      'Print the completion script for a shell. It completes commands, options, and the names of clusters, services and nodes. Its first lines say how to load it.',
    )
    .addArgument(new Argument('<shell>', 'bash, zsh or fish').choices(Object.keys(SCRIPTS)))
    .action(
      action(async (shell: keyof typeof SCRIPTS) => {
        print(
          context,
          await readFile(new URL(`../../../manifests/completion/${SCRIPTS[shell]}`, import.meta.url), 'utf8'),
        );
        return EXIT.success;
      }),
    );
};
