import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';

interface Flags extends PathFlags {
  readonly yesIKnow?: string;
}

export const addTrust: AddCommand = ({ register, context, action }) => {
  const command = register('trust', { runs: 'onStatusCopy', editsFiles: true, needsPush: true })
    .description(
      'Show the SSH host keys of your own servers, and write them to the spec after you confirm. skep then accepts only these keys. Use this after reinstalling a server.',
    )
    .argument('<name>', 'the cluster')
    .argument('[server...]', 'server names from the spec (default: all)')
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, servers: readonly string[], flags: Flags) => {
      const { trust } = await import('../edit/trust.ts');
      return trust(name, servers, flags.yesIKnow, pathsOf(flags, context), context);
    }),
  );
};
