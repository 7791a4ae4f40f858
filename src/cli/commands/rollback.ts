import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { timeoutFlag } from '../flags.ts';

export const addRollback: AddCommand = ({ program, context, action }) => {
  const command = program
    .command('rollback')
    .description(
      'Return a stack to its last healthy deployment, and wait until its services run. The stack stays there until its files change. Jobs do not run again.',
    )
    .argument('<name>', 'the cluster')
    .argument('[stack]', 'the stack; by default, the only one, or the only one that is failing')
    .addOption(timeoutFlag('stop waiting after this long; the rollback continues'));
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (cluster: string, stack: string | undefined, flags: PathFlags & { readonly timeout: number }) => {
      const { runRollback } = await import('../releases/run-rollback.ts');
      return runRollback({ cluster, stack, timeoutMs: flags.timeout }, pathsOf(flags, context), context);
    }),
  );
};
