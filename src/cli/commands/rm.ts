import { CliError, EXIT } from '../../base/exit.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import { printable } from '../../report/printable.ts';
import { type LocatedSpec, readSpecDirectory, specsNamed } from '../../spec-files/spec-files.ts';
import { AWS_TIMEOUT_NOTE, awsTimeoutOf } from '../aws/launch-flags.ts';
import { type AddCommand, print } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type SyncFlags, withSync } from '../edit/sync.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { assertInboxExists } from '../intents/expect-inbox.ts';

interface Flags extends PathFlags, SyncFlags {
  readonly yesIKnow?: string;
  readonly region?: string;
  readonly deleteAccountStack?: true;
}

export const addRm: AddCommand = ({ register, context, action }) => {
  const command = register('rm', { runs: 'onLeader', editsFiles: true, lifecycle: 'deletes' })
    .description(
      'Delete a cluster: remove its spec from the file, and confirm the deletion. If its controller has its own EC2 instance, wait, and then delete that too.',
    )
    .argument('<name>', 'the cluster')
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name')
    .option('--region <name>', 'on aws: delete the cluster in this region although its spec is not here')
    .option('--delete-account-stack', 'on aws: also delete the stack skep-account and its table, if nothing uses them');
  withPaths(withSync(command, 'gone', AWS_TIMEOUT_NOTE), 'specs', 'status', 'state').action(
    action(async (name: string, flags: Flags) => {
      const paths = pathsOf(flags, context);
      const onAws = await findOnAws(name, flags, paths);
      if (onAws) {
        const { removeCluster } = await import('../aws/remove.ts');
        return removeCluster(onAws, { ...flags, timeout: awsTimeoutOf(command) }, paths, context);
      }
      const { assertClusterKnown, submitIntent } = await import('../intents/submit-intent.ts');
      const { remainingSpecOf } = await import('../intents/expect-deletion.ts');
      const { confirmDeletion } = await import('../intents/confirm-deletion.ts');
      await assertClusterKnown(name, paths);
      await assertInboxExists(paths, context); // before the spec is removed
      const located = await findSpecIfDeclared(name, paths);
      const remaining = located === null ? await remainingSpecOf(name, paths) : null;
      if (remaining !== null)
        throw new CliError(
          `cannot remove the spec of ${name} from ${paths.specs}: ${remaining}. Fix that file, or set --specs to the controller's directory. Nothing was done.`,
          EXIT.badInput,
        );
      const isRetained = located?.document.spec?.spec.deletionPolicy === 'Retain';
      if (!isRetained) await confirmDeletion(name, flags.yesIKnow, paths, context);
      await removeFromFile(name, located, context);
      // Remove the spec first. A crash in between then leaves an unconfirmed deletion, never a confirmed deletion whose
      // spec still exists.
      await submitIntent(name, { kind: 'confirm', reason: SKEP.rm(name), until: null }, paths, context);
      print(context, `${name}: ${isRetained ? retainedMessage(name, located) : 'deletion confirmed.'}`);
      if (!flags.sync) return EXIT.success;
      const { waitFor } = await import('../wait/wait-for.ts');
      const target = { for: 'Deleted', specHash: null } as const;
      return waitFor({ name, target, statusDir: paths.status, timeoutMs: flags.timeout }, context);
    }),
  );
};

/** Null unless the cluster's controller has, or was about to get, its own EC2 instance. */
async function findOnAws(cluster: string, flags: Flags, paths: Paths) {
  const located = await findSpecIfDeclared(cluster, paths);
  const spec = located?.document.spec;
  const { rememberedRegion } = await import('../../install/aws/unfinished.ts');
  const declared = spec && runsOnInstance(spec) ? spec.spec.aws?.region : undefined;
  const region = located ? declared : (flags.region ?? (await rememberedRegion(cluster, paths)));
  if (located && !spec && /runsOn\W+Instance/.test(located.file.text))
    throw new CliError(`the spec of ${cluster} has errors: ${SKEP.validate(located.file.path)}`, EXIT.badInput);
  if (flags.region !== undefined && flags.region !== region)
    throw new CliError(`The spec of ${cluster} declares no controller instance in ${flags.region}.`, EXIT.badInput);
  if (!region && flags.deleteAccountStack)
    throw new CliError(
      '--delete-account-stack requires --region, or a cluster with its own controller.',
      EXIT.badInput,
    );
  return region ? { cluster, region, located } : null;
}

const retainedMessage = (name: string, located: LocatedSpec | null): string => {
  const message = 'its deletionPolicy is Retain, so it keeps running, but skep no longer manages it.';
  const isOnExistingServers = usesExistingMachines(located?.document.spec?.spec.provider ?? null);
  return isOnExistingServers
    ? `${message} To also remove what skep added to the swarm: ${SKEP.release(name)}`
    : message;
};

/** Null if no spec declares the cluster any more. */
async function findSpecIfDeclared(name: string, paths: Paths): Promise<LocatedSpec | null> {
  if (specsNamed(await readSpecDirectory(paths.specs), name).length === 0) return null;
  const { findClusterSpec } = await import('../../spec-files/find-spec.ts');
  return findClusterSpec(name, paths);
}

async function removeFromFile(name: string, located: LocatedSpec | null, context: CliContext): Promise<void> {
  if (located === null) return print(context, `${name}: no longer declared in any spec.`);
  const { dropDocument } = await import('../../spec-files/drop-document.ts');
  const removed = await dropDocument(located);
  print(
    context,
    printable(
      removed === 'file' ? `${located.file.shown}: removed.` : `${located.file.shown}: removed the spec of ${name}.`,
    ),
  );
}
