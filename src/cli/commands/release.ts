import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';

interface Flags extends PathFlags {
  readonly yesIKnow?: string;
}

export const addRelease: AddCommand = ({ program, context, action }) => {
  const command = program
    .command('release')
    .alias('unmanage')
    .description(
      'Stop managing a swarm on your own servers. Removes the cluster spec and what skep added to the swarm. The swarm keeps running.',
    )
    .argument('<name>', 'the cluster')
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, flags: Flags) => {
      const { release } = await import('../adopt/release.ts');
      return release(name, flags.yesIKnow, pathsOf(flags, context), context);
    }),
  );
};
