import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { type AddCommand, print } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type SyncFlags, syncReady, withSync } from '../edit/sync.ts';
import { badInput } from '../exit.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { allLocatedSpecs, readSpecDirectory, specsNamed } from '../files/spec-files.ts';
import { type ProviderFlag, parseCount, providerOption } from '../flags.ts';

interface Flags extends PathFlags, SyncFlags, ProviderFlag {
  readonly size?: number;
}

const isNumber = (word: string): boolean => /^\d+$/.test(word);

export const addUp: AddCommand = ({ program, context, action }) => {
  const command = program
    .command('up')
    .description('Create or resize a cluster: write its spec, or set the size of its first worker pool.')
    .argument('[name]', 'name of the cluster (default: the only declared one, else demo)')
    .allowExcessArguments() // so that the error for an extra number can suggest --size
    .option('--size <n>', 'size of the first worker pool', parseCount)
    .addOption(providerOption().default(undefined, 'local'));
  withPaths(withSync(command), 'specs', 'status').action(
    action(async (given: string | undefined, flags: Flags) => {
      const [, more] = command.args;
      if (more !== undefined)
        throw badInput(`unexpected argument ${more}${isNumber(more) ? `. To set the node count: --size ${more}` : ''}`);
      const paths = pathsOf(flags, context);
      const name = given ?? (await defaultClusterName(paths));
      const isThere = specsNamed(await readSpecDirectory(paths.specs), name).length > 0;
      if (!isThere && isNumber(name))
        throw badInput(`${name} would be the name of a new cluster. To set the node count: --size ${name}`);
      return isThere ? resize(name, flags, paths, context) : declareCluster(name, flags, paths, context);
    }),
  );
};

async function defaultClusterName({ specs }: Paths): Promise<string> {
  const names = allLocatedSpecs(await readSpecDirectory(specs)).flatMap(({ document }) => document.name ?? []);
  if (names.length > 1) throw badInput(`several clusters are declared: specify one of ${names.join(', ')}`);
  return names[0] ?? 'demo';
}

async function declareCluster(name: string, flags: Flags, paths: Paths, context: CliContext): Promise<number> {
  const { createCluster } = await import('../edit/create-cluster.ts');
  const { provider = null, size = null } = flags;
  return createCluster({ name, provider, size, managers: null, from: null, changes: [] }, flags, paths, context);
}

async function resize(name: string, flags: Flags, paths: Paths, context: CliContext): Promise<number> {
  const [{ findClusterSpec }, { changeSpec, expectNoRange, sizeChange }] = await Promise.all([
    import('../edit/find-spec.ts'),
    import('../edit/change-spec.ts'),
  ]);
  const place = await findClusterSpec(name, paths);
  const { spec } = place.document;
  if (spec === null) throw badInput(`the spec of ${name} has errors: ${SKEP.validate(place.file.path)}`);
  if (flags.provider && flags.provider !== spec.spec.provider) {
    throw badInput(`${name} has provider ${spec.spec.provider}, which cannot change to ${flags.provider}`);
  }
  if (flags.size !== undefined) expectNoRange(spec, flags.size);
  const changes = flags.size === undefined ? [] : [sizeChange(spec, flags.size)];
  const { spec: after, lines } = await changeSpec(place, changes);
  print(context, lines.length > 0 ? lines.map(printable) : `${name} is already declared.`);
  return syncReady(after, flags, paths, context);
}
