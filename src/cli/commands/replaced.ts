import type { ReplacedFlags } from '../backup/replaced.ts';
import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { outputOption } from '../flags.ts';

export const addReplaced: AddCommand = ({ register, context, action }) => {
  const command = register('replaced', { runs: 'onLeader' })
    .description(
      'List the data that restores and moves have left on the nodes, show how to read it, or remove it. Needs no controller.',
    )
    .argument('<name>', 'the cluster')
    .argument('[id]', 'show where this data is and how to read it')
    .option('--remove', 'permanently delete the data with this ID')
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name')
    .addOption(outputOption('table', 'json'));
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, id: string | undefined, flags: ReplacedFlags & PathFlags) => {
      const { runReplaced } = await import('../backup/replaced.ts');
      return runReplaced(name, id, flags, pathsOf(flags, context), context);
    }),
  );
};
