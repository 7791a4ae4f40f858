import { Command } from 'commander';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { managerDestination } from '../../install/managers/manager-files.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import type { ClusterName } from '../../model/ids.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import type { FileDestination } from '../../spec-files/delivery/destination.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import type { CliContext } from '../context.ts';
import { queueIntent } from '../intents/submit-intent.ts';
import { waitForCopy } from '../remote/find-leader.ts';
import { forwardCommand } from '../remote/forward-command.ts';
import { openProvider } from '../swarm/open-cluster.ts';
import { runDocker } from '../swarm/run-docker.ts';
import { withServers } from './open-servers.ts';

/** The effects of `skep push --remove-stack`. Each is what an operator could also do with another command. */
export interface RemovalAccess {
  readonly destination: FileDestination;
  /** As `skep confirm --change`. */
  confirm(change: string): Promise<void>;
  /** As `docker stack rm`. */
  removeServices(stack: string): Promise<void>;
}

/** Connects to the controller that the local spec names: on the managers, or on its own instance. */
export async function withRemovalAccess<T>(
  located: LocatedSpec,
  paths: Paths,
  context: CliContext,
  use: (access: RemovalAccess) => Promise<T>,
): Promise<T> {
  const { spec } = located.document;
  const cluster = located.document.name ?? '';
  if (!spec) throw badInput(`the spec of ${cluster} has errors: ${SKEP.validate(located.file.path)}`);
  if (runsOnInstance(spec)) {
    const { withBucket } = await import('../aws/push.ts');
    async function removeServices(stack: string): Promise<void> {
      const { provider } = await openProvider(cluster, paths, context);
      const dial = (signal: AbortSignal) => provider.dial(cluster as ClusterName, signal);
      const args = ['stack', 'rm', stack];
      assertSuccess(await runDocker({ name: cluster, dial }, args, context).finally(() => provider.close()), args);
    }
    const confirm = async (change: string) =>
      void (await queueIntent(cluster, { kind: 'confirm-change', change, reason: null, until: null }, paths, context));
    return withBucket(located, paths, context, (destination) => use({ destination, confirm, removeServices }));
  }
  if (!runsOnManagers(spec))
    throw badInput(
      `${cluster} has no installed controller, so its controller reads the specs directory or follows git. Delete the stack's entry from ${located.file.shown}.`,
    );
  const installed = { name: cluster, document: { spec, path: located.file.path } };
  // The leader has a docker client, which this computer may lack.
  async function onLeader(name: string, ...args: readonly string[]): Promise<void> {
    const code = await forwardCommand(installed, new Command(name), [name, cluster, ...args], paths, context);
    assertSuccess(code, [name, ...args]);
  }
  return withServers(cluster, paths, context, async (opened) =>
    use({
      destination: managerDestination(opened, (await waitForCopy(opened, context)).machine),
      confirm: (change) => onLeader('confirm', '--change', change),
      removeServices: (stack) => onLeader('docker', '--', 'stack', 'rm', stack),
    }),
  );
}

function assertSuccess(code: number, args: readonly string[]): void {
  if (code !== EXIT.success) throw new CliError(`"${args.join(' ')}" exited with ${code}.`);
}
