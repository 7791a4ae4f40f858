import { confirm } from '../../base/confirm.ts';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import type { Launcher } from '../../install/aws/launcher.ts';
import {
  deleteAccountStack,
  planRemoval,
  type Removal,
  remove,
  usersOfAccountStack,
} from '../../install/aws/remove.ts';
import { ACCOUNT_STACK } from '../../install/aws/stacks.ts';
import { forgetRegion } from '../../install/aws/unfinished.ts';
import { controllerStack } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import { describeKeptDisk } from '../../model/instance.ts';
import type { Paths } from '../../model/paths.ts';
import { describeDeletionImpact } from '../../report/deletion-impact.ts';
import { printable } from '../../report/printable.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { print } from '../command.ts';
import type { CliContext } from '../context.ts';
import { withBillingNote, withLauncher } from './with-launcher.ts';

export interface RemoveFlags {
  readonly timeout: number;
  readonly yesIKnow?: string;
  readonly deleteAccountStack?: true;
}

/** Deletes a cluster together with its controller. Always waits, because the controller must be deleted last. */
export function removeCluster(
  {
    cluster,
    region,
    located,
  }: { readonly cluster: string; readonly region: string; readonly located: LocatedSpec | null },
  flags: RemoveFlags,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  if (flags.yesIKnow !== undefined && flags.yesIKnow !== cluster)
    throw badInput(`--yes-i-know ${flags.yesIKnow} does not match ${cluster}. Nothing was done.`);
  return withLauncher({ cluster, region, spec: located?.document.spec }, paths, context, async (launcher) => {
    const removal = await planRemoval(located, launcher);
    const where = `${await launcher.account.describe()}, region ${region}`;
    if (removal.hasStack && flags.yesIKnow === undefined) await confirmRemoval(removal, where, cluster, context);
    const repeated = (flags.deleteAccountStack ? SKEP.rmAccountStack : SKEP.rmInRegion)(cluster, region);
    const advice = `To continue the deletion: ${repeated}`;
    const retained = await withBillingNote(launcher, advice, context, () => remove(removal, flags.timeout, launcher));
    const others =
      retained.length === 0
        ? ', network and bucket'
        : `. The deletion of its stack retained these resources, which you must delete yourself: ${retained.join(', ')}`;
    print(
      context,
      removal.hasStack
        ? `${cluster} is deleted, with its controller${others}. Backups of its services were not changed.`
        : `There is no stack ${controllerStack(cluster)} in ${where}. If you expected one, check the region and the credentials: a cluster elsewhere is still billed.`,
    );
    await offerAccountStack(removal.table, flags, launcher, context);
    await forgetRegion(cluster, paths);
    return EXIT.success;
  });
}

async function confirmRemoval(
  { status, isAbandoned, keptDisks }: Removal,
  where: string,
  cluster: string,
  context: CliContext,
): Promise<void> {
  const effects = [
    ...(isAbandoned ? [`${cluster} is paused, and no controller is running that could resume it.`] : []),
    ...(status && status.status.nodes.length > 0 ? [describeDeletionImpact(status)] : []),
    ...keptDisks.map(
      (disk) => `The EBS volume ${describeKeptDisk(disk)}, which has the data of ${disk.machine}, is deleted too.`,
    ),
    `In ${where}, skep deletes the nodes of ${cluster} with their disks, and then the stack ${controllerStack(cluster)}: the controller, the VPC, the SSH key, and the bucket with the pushed files. This cannot be undone.`,
  ];
  const answer = await confirm(
    context,
    `${effects.map(printable).join('\n')}\nTo delete ${cluster}, type its name`,
    cluster,
  );
  if (answer === 'confirmed') return;
  const hint = answer === 'no-terminal' ? ` In a script, pass --yes-i-know ${cluster}.` : '';
  throw new CliError(`You did not type ${cluster}. Nothing was done.${hint}`);
}

async function offerAccountStack(table: string, flags: RemoveFlags, launcher: Launcher, context: CliContext) {
  const users = await usersOfAccountStack(table, launcher);
  const shared = `stack ${ACCOUNT_STACK} and the table ${table}`;
  if (users === null || (users.length > 0 && !flags.deleteAccountStack)) return;
  if (users.length > 0) return print(context, printable(`The ${shared} are still used by ${users.join(', ')}.`));
  const question = `No other cluster uses the ${shared}. Delete them too?`;
  const isConfirmed =
    flags.deleteAccountStack || (flags.yesIKnow === undefined && (await confirm(context, question)) === 'confirmed');
  if (!isConfirmed) {
    const command = SKEP.rmAccountStack(launcher.cluster, launcher.account.region);
    return print(context, `The ${shared} remain, and cost nothing while unused. To delete them: ${command}`);
  }
  await deleteAccountStack(table, launcher);
  print(context, `The ${shared} are deleted.`);
}
