import { badInput } from '../../base/exit.ts';
import { printable } from '../../report/printable.ts';
import type { Assignment } from '../../spec-files/change-spec.ts';
import { type AddCommand, print } from '../command.ts';
import { type SyncFlags, syncReady, withSync } from '../edit/sync.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { parseSet } from '../flags.ts';

interface Flags extends PathFlags, SyncFlags {
  readonly set: readonly Assignment[];
}

export const addUpdate: AddCommand = ({ register, context, action }) => {
  const command = register('update', { runs: 'onStatusCopy', editsFiles: true })
    .description('Set fields in a cluster spec, preserving comments. Writes nothing if the result would be invalid.')
    .argument('<name>', 'the cluster')
    .option(
      '--set <path=value>',
      'e.g. spec.managers.count=3, workers.web.count=5, metadata.labels.env=prod; may be repeated',
      parseSet,
      [],
    );
  withPaths(withSync(command), 'specs', 'status').action(
    action(async (name: string, flags: Flags) => {
      if (flags.set.length === 0) throw badInput('nothing to set: specify --set path=value');
      const [{ findClusterSpec }, { changeSpec, parseChanges }] = await Promise.all([
        import('../../spec-files/find-spec.ts'),
        import('../../spec-files/change-spec.ts'),
      ]);
      const paths = pathsOf(flags, context);
      const located = await findClusterSpec(name, paths);
      const { spec, lines } = await changeSpec(located, parseChanges(flags.set, located));
      print(context, lines.map(printable));
      return syncReady(spec, flags, paths, context);
    }),
  );
};
