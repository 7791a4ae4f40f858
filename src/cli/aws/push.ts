import { badInput, EXIT } from '../../base/exit.ts';
import { isNewerMinor } from '../../base/versions.ts';
import { bucketDestination } from '../../install/aws/bucket-files.ts';
import { assertSameVpc } from '../../install/aws/identity.ts';
import { findControllerStack, type Launcher, missingStackError, resourcesOf } from '../../install/aws/launcher.ts';
import { versionOfRelease } from '../../install/managers/release-source.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { hasPathsOrRedirects } from '../../model/sites/route.ts';
import type { FileDestination } from '../../spec-files/delivery/destination.ts';
import { pushFiles } from '../../spec-files/delivery/push.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import type { CliContext } from '../context.ts';
import { offerPush } from '../install/deliver-edit.ts';
import { type PushOptions, printPushResult, printRouteChanges, removalQuestion } from '../install/push.ts';
import { waitUntilReady } from './wait-ready.ts';
import { withLauncher } from './with-launcher.ts';

/** Sends a cluster's files to its controller's bucket. */
export const pushToInstance = (located: LocatedSpec, options: PushOptions, paths: Paths, context: CliContext) =>
  withBucket(located, paths, context, async (destination, launcher) => {
    await push(located, destination, options, launcher, context);
    return EXIT.success;
  });

/** Call after an edit. Offers to push it and, with `--sync`, waits until exactly this version of the spec is Ready. */
export async function syncInstance(
  spec: ClusterSpec,
  flags: { readonly sync?: true; readonly timeout: number },
  paths: Paths,
  context: CliContext,
) {
  const located = await findClusterSpec(spec.metadata.name, paths);
  await offerPush(
    { name: spec.metadata.name, isAwaited: flags.sync === true, receiver: 'controller' },
    context,
    (use) =>
      withBucket(located, paths, context, async (destination, launcher) => {
        await use(destination, (options) => push(located, destination, options, launcher, context));
        if (flags.sync) await waitUntilReady(spec, flags.timeout, launcher);
      }),
  );
  return EXIT.success;
}

export function withBucket<T>(
  located: LocatedSpec,
  paths: Paths,
  context: CliContext,
  use: (destination: FileDestination, launcher: Launcher) => Promise<T>,
): Promise<T> {
  const { name, spec } = located.document;
  return withLauncher(
    { cluster: name ?? '', region: spec?.spec.aws?.region ?? null, spec },
    paths,
    context,
    async (launcher) => {
      const { account } = launcher;
      const stack = await findControllerStack(launcher);
      const { Bucket, VpcId } = await resourcesOf(stack, account);
      if (!Bucket || !VpcId || stack?.status.startsWith('DELETE')) throw await missingStackError(launcher);
      if (!spec) throw badInput(`the spec of ${name} has errors: ${SKEP.validate(located.file.path)}`);
      await assertSameVpc(spec, VpcId, account);
      return use(bucketDestination(account.bucket(Bucket), launcher.clock), launcher);
    },
  );
}

/** An older controller would reject the whole spec. */
async function assertReadsRoutes({ document }: LocatedSpec, launcher: Launcher): Promise<void> {
  if (!document.spec || !hasPathsOrRedirects(document.spec)) return;
  const release = (await findControllerStack(launcher))?.parameters.Release;
  const version = release && versionOfRelease(release);
  if (version && isNewerMinor('0.13', version))
    throw badInput(
      `A route with a path or a redirect needs skep 0.13, and the controller of ${launcher.cluster} runs skep ${version}. Nothing was sent. To upgrade the controller: ${SKEP.install(launcher.cluster)}`,
    );
}

async function push(
  located: LocatedSpec,
  destination: FileDestination,
  { settings, ...options }: PushOptions,
  launcher: Launcher,
  context: CliContext,
): Promise<void> {
  const { cluster, by, paths } = launcher;
  await assertReadsRoutes(located, launcher);
  const request = {
    cluster,
    located,
    settings: settings.files,
    ...options,
    confirmRemoval: removalQuestion(context),
    by,
  };
  const result = await pushFiles(destination, request, paths, context);
  printRouteChanges(result, options, context);
  printPushResult(cluster, result, context, 'the controller already has');
}
