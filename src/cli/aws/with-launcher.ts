import { CliError, Interrupted } from '../../base/exit.ts';
import { assertSameAccount } from '../../install/aws/identity.ts';
import { findControllerStack, groupsOf, type Launcher } from '../../install/aws/launcher.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { timeOfDay } from '../../report/time.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { operatorOf } from '../operator.ts';

interface Target {
  readonly cluster: string;
  /** Null selects the default of the AWS configuration. */
  readonly region: string | null;
  /** If the cluster has a spec. Credentials for another account than it names are refused. */
  readonly spec?: ClusterSpec | null | undefined;
}

export async function withLauncher<T>(
  { cluster, region, spec }: Target,
  paths: Paths,
  context: CliContext,
  use: (launcher: Launcher) => Promise<T>,
): Promise<T> {
  const { env, signal, clock, random, version } = context;
  const account = await context.awsAccount(region);
  let lastLine = '';
  function report(text: string): void {
    if (text !== lastLine) printStderr(context, `${timeOfDay(clock.now())} ${printable(text)}`);
    lastLine = text;
  }
  try {
    if (spec) await assertSameAccount(spec, account);
    return await use({ cluster, account, paths, env, signal, clock, random, version, by: operatorOf(context), report });
  } finally {
    account.close();
  }
}

/** Runs `work`. If it fails or is interrupted, says what AWS bills meanwhile, followed by `advice`. */
export async function withBillingNote<T>(
  launcher: Launcher,
  advice: string,
  context: CliContext,
  work: () => Promise<T>,
): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (context.signal.reason instanceof Interrupted)
      printStderr(context, `AWS continues the current step, and bills the instances that are running. ${advice}`);
    if (!(error instanceof CliError)) throw error;
    const billed = await describeBilled(launcher).catch(() => 'skep could not check which resources are billed.');
    throw new CliError(`${error.message}\n${billed} ${advice}`, error.exitCode);
  }
}

async function describeBilled(launcher: Launcher): Promise<string> {
  const count = (await groupsOf(launcher)).flatMap(({ instances }) => instances).length;
  if (count > 0)
    return `AWS is billing ${count === 1 ? '1 instance' : `${count} instances`} of ${launcher.cluster}, with disks and public addresses.`;
  return (await findControllerStack(launcher))
    ? 'No instance is running, so AWS bills only the storage in the bucket and the table.'
    : `AWS is billing nothing for ${launcher.cluster}.`;
}
