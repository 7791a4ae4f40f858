import { CliError } from '../../base/exit.ts';
import { controllerStack } from '../../model/aws-controller.ts';
import type { AwsStack, AwsTable } from '../../providers/aws-account.ts';
import { clusterStacksIn, isOwnStack, type Launcher, POLL_MS } from './launcher.ts';
import { deleteStack, settle } from './stacks.ts';

/** The cluster's stacks according to two listings. Rejects if one of them lacks the tags of the cluster's own controller. */
export async function ownNodeStacks({ account, cluster }: Launcher): Promise<readonly AwsStack[]> {
  const stacks = clusterStacksIn(new Map([...(await account.stacks()), ...(await account.stacks())]), cluster);
  const foreign = stacks.find((stack) => !isOwnStack(stack, cluster));
  if (!foreign) return stacks;
  const owner = foreign.tags['skep:owner'];
  throw new CliError(
    `The stack ${foreign.name} ${owner ? `belongs to the controller ${owner}` : 'has no tag skep:owner'}, so this command does not delete ${cluster}. Its instances keep running.`,
  );
}

/**
 * Deletes the nodes, their stacks and the record when no controller does. Nothing is drained. Every step is safe to repeat.
 * @param deadline on the monotonic clock. It limits only the wait for instances
 */
export async function deleteNodesDirectly(table: AwsTable, deadline: number, launcher: Launcher): Promise<void> {
  const { account, cluster, clock, signal, report } = launcher;

  async function deleteGroups(names: readonly string[]): Promise<void> {
    for (const name of names) await account.deleteGroup(name);
    const limit = Math.max(deadline, clock.monotonic() + MIN_TERMINATION_WAIT_MS);
    while (names.length > 0) {
      const running = (await account.groups(names)).filter(({ instances }) => instances.length > 0);
      if (running.length === 0) return;
      const progress = `terminating the instances of ${running.map(({ name }) => name).join(', ')}`;
      if (clock.monotonic() >= limit) throw new CliError(`${cluster} is not deleted yet: AWS is still ${progress}.`);
      report(progress);
      await clock.sleep(POLL_MS, signal);
    }
  }

  // A controller that recovered would create the nodes again.
  await deleteGroups([controllerStack(cluster)]);
  for (let stacks = await ownNodeStacks(launcher); stacks.length > 0; stacks = await ownNodeStacks(launcher)) {
    report(`no controller of ${cluster} responds, so this command deletes the nodes`);
    const names = stacks.map(({ name }) => name);
    const base = names.filter((name) => name.endsWith('-Base'));
    const pools = names.filter((name) => name.includes('-Pool-'));
    // An operation that is in progress may still create a group.
    for (const name of pools) await settle(name, launcher);
    // CloudFormation alone would time out on instances with scale-in protection.
    await deleteGroups(pools);
    for (const name of [...names.filter((each) => !base.includes(each)), ...base]) await deleteStack(name, launcher);
  }
  if ((await table.exists()) && (await table.record(cluster))?.owner === controllerStack(cluster))
    await table.deleteRecord(cluster);
}

/** The wait for the controller may have used up the command's time. */
const MIN_TERMINATION_WAIT_MS = 5 * 60_000;
