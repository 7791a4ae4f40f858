import { badInput } from '../../base/exit.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { allLocatedSpecs, readSpecDirectory, specsNamed } from '../../spec-files/spec-files.ts';
import {
  AWS_TIMEOUT_NOTE,
  awsTimeoutOf,
  hasAwsSettings,
  type LaunchFlags,
  withLaunchOptions,
} from '../aws/launch-flags.ts';
import { type AddCommand, print } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type SyncFlags, syncReady, withSync } from '../edit/sync.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { type ProviderFlag, parseCount, providerOption } from '../flags.ts';

interface Flags extends PathFlags, SyncFlags, ProviderFlag, LaunchFlags {
  readonly size?: number;
}

const isNumber = (text: string): boolean => /^\d+$/.test(text);

export const addUp: AddCommand = ({ register, context, action }) => {
  const command = register('up', { runs: 'onStatusCopy', editsFiles: true, needsNoSpec: true, lifecycle: 'creates' })
    .description('Create or resize a cluster: write its spec, or set the size of its first worker pool.')
    .argument('[name]', 'name of the cluster (default: the only declared one, else demo)')
    .allowExcessArguments() // so that the error for an extra number can suggest --size
    .option('--size <n>', 'size of the first worker pool', parseCount)
    .addOption(providerOption().default(undefined, 'local'));
  withPaths(withSync(withLaunchOptions(command), 'Ready', AWS_TIMEOUT_NOTE), 'specs', 'status', 'state').action(
    action(async (nameArgument: string | undefined, options: Flags) => {
      const flags = { ...options, awsTimeout: awsTimeoutOf(command) };
      const [, extraArgument] = command.args;
      if (extraArgument !== undefined)
        throw badInput(
          `unexpected argument ${extraArgument}${isNumber(extraArgument) ? `. To set the node count: --size ${extraArgument}` : ''}`,
        );
      const paths = pathsOf(flags, context);
      const name = nameArgument ?? (await defaultClusterName(paths));
      const isDeclared = specsNamed(await readSpecDirectory(paths.specs), name).length > 0;
      if (!isDeclared && isNumber(name))
        throw badInput(`${name} would be the name of a new cluster. To set the node count: --size ${name}`);
      return isDeclared ? resize(name, flags, paths, context) : declareCluster(name, flags, paths, context);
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
  const [{ findClusterSpec }, { changeSpec, assertNotAutoscaled, sizeChange }] = await Promise.all([
    import('../../spec-files/find-spec.ts'),
    import('../../spec-files/change-spec.ts'),
  ]);
  const located = await findClusterSpec(name, paths);
  const { spec } = located.document;
  if (spec === null) throw badInput(`the spec of ${name} has errors: ${SKEP.validate(located.file.path)}`);
  if (flags.provider && flags.provider !== spec.spec.provider) {
    throw badInput(`${name} has provider ${spec.spec.provider}, which cannot change to ${flags.provider}`);
  }
  if (flags.instanceType !== undefined && spec.spec.managers.machine?.instanceType !== flags.instanceType)
    throw badInput(`--instance-type applies only to a new cluster. For ${name}, set machine.instanceType in its spec.`);
  if (!hasAwsSettings(spec, flags))
    throw badInput(`--tag and --load-balancer apply only to a new cluster. For ${name}, edit spec.aws in its spec.`);
  if (flags.size !== undefined) assertNotAutoscaled(spec, flags.size);
  const changes = flags.size === undefined ? [] : [sizeChange(spec, flags.size)];
  const { spec: updatedSpec, lines } = await changeSpec(located, changes);
  print(context, lines.length > 0 ? lines.map(printable) : `${name} is already declared.`);
  if (!runsOnInstance(spec)) return syncReady(updatedSpec, flags, paths, context);
  const { finishLaunch } = await import('../aws/launch.ts');
  await finishLaunch(await findClusterSpec(name, paths), flags, paths, context);
  return syncReady(updatedSpec, { ...flags, timeout: flags.awsTimeout ?? flags.timeout }, paths, context);
}
