import { CliError } from '../../base/exit.ts';
import { controllerStack } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import type { AwsStack, AwsTable } from '../../providers/aws-account.ts';
import { type ControllerState, INSTANCE_FILES, readControllerState } from './controller-state.ts';
import { type Launcher, missingStackError, outputsOf, POLL_MS } from './launcher.ts';
import { remedyFor, withRemedy } from './remedies.ts';
import { settle, stackError, templateOf, updateStack } from './stacks.ts';

/** The parameters of the controller's stack that select what its instance runs. */
export type ControllerVersion = Readonly<Record<'Release' | 'ReleaseSha256' | 'ImageId', string>>;

/** A new instance takes over once the old one has been terminated, and its lease has expired. */
const TAKEOVER_TIMEOUT_MS = 5 * 60_000;

/**
 * Cancels the stack's update once EC2 refuses to launch the controller. CloudFormation would wait for many minutes while
 * Auto Scaling retries a launch that cannot succeed.
 */
export function watchLaunch({ account }: Launcher) {
  const startedAt = account.now();
  let refusal: string | null = null;
  return {
    refusal: (): string | null => refusal,
    async watch(stack: AwsStack): Promise<void> {
      if (stack.status !== 'UPDATE_IN_PROGRESS') return;
      const failure = (await account.groups([stack.name]))[0]?.launchFailure;
      if (!failure || failure.at < startedAt || remedyFor(failure.message) === null) return;
      refusal = failure.message;
      await account.cancelUpdate(stack);
    },
  };
}

/**
 * The parameter that fixes the zones of a stack which took them from `Fn::GetAZs`. Every update evaluates that function
 * again, and another result would replace the subnets. Empty if the zones are fixed already, or EC2 does not tell.
 */
async function currentZonesOf(stack: AwsStack, { account }: Launcher): Promise<{ readonly Zones?: string }> {
  const subnets = outputsOf(stack)?.SubnetIds.split(',');
  if (stack.parameters.Zones || !subnets) return {};
  return account.limits.zonesOfSubnets(subnets).then(
    (zones) => ({ Zones: zones.join(',') }),
    (error: unknown) => (error instanceof CliError ? {} : Promise.reject(error)),
  );
}

/**
 * Launches or replaces the controller's instance, and waits until it leads. If the new instance fails, CloudFormation
 * rolls the stack back, and the previous release continues.
 * @param lacksGroup the stack's group was deleted or emptied outside CloudFormation
 */
export async function startController(
  { wanted, lacksGroup }: { readonly wanted: ControllerVersion; readonly lacksGroup: boolean },
  table: AwsTable,
  launcher: Launcher,
): Promise<void> {
  const { account, cluster } = launcher;
  const name = controllerStack(cluster);
  const { watch, refusal } = watchLaunch(launcher);
  async function update(stack: AwsStack, values: Partial<ControllerVersion>): Promise<AwsStack | null> {
    const parameters = { ...values, ...(await currentZonesOf(stack, launcher)) };
    return updateStack(stack, { template: templateOf('controller'), parameters, watch }, launcher);
  }
  /** A heartbeat is not enough: a release may crash in its first reconciliation. */
  const hasTakenOver: LeaderCheck = async ({ instance, heartbeat }, status) => {
    const [group] = await account.groups([name]);
    return String(group?.instances) === instance && status?.status.controller?.id === heartbeat.id;
  };
  const isWanted = (stack: AwsStack | null): boolean =>
    /^UPDATE_(ROLLBACK_)?COMPLETE$/.test(stack?.status ?? '') &&
    Object.entries(wanted).every(([key, value]) => stack?.parameters[key] === value);

  let stack = await settle(name, launcher, { watch });
  if (stack !== null && lacksGroup) {
    // CloudFormation does not notice the loss. Without a release, the template has no group, so the next update adds one.
    stack = await update(stack, { Release: '' });
    if (stack?.parameters.Release) throw await stackError(name, 'updated', launcher);
  }
  if (stack === null) throw await missingStackError(launcher);
  const installed = stack.parameters.Release;
  if (!isWanted(stack) && refusal() === null) {
    await table.writeFile(name, INSTANCE_FILES.bootFailure, null);
    stack = await update(stack, wanted);
  }
  if (!isWanted(stack)) {
    const cause = refusal()
      ? withRemedy(`EC2 refused to launch the controller's instance: ${refusal()}`, cluster)
      : ((await describeBootFailure(table, cluster)) ?? (await stackError(name, 'updated', launcher)).message);
    const previous = stack?.status === 'UPDATE_ROLLBACK_COMPLETE' && stack.parameters.Release;
    if (!previous) throw new CliError(cause);
    const outcome = await awaitLeader(table, launcher, hasTakenOver).then(
      () => `CloudFormation rolled the controller back to skep ${previous}, which is running.`,
      (error: Error) => error.message,
    );
    throw new CliError(`${cause}\n${outcome}`);
  }
  await awaitLeader(table, launcher, hasTakenOver).catch((error: unknown) => {
    if (!(error instanceof CliError) || !installed || installed === wanted.Release) throw error;
    throw new CliError(
      `${error.message}\nCloudFormation has completed the upgrade to skep ${wanted.Release}, and does not roll it back. If that release crashes, install another one: ${SKEP.install(cluster)}`,
    );
  });
}

type LeaderCheck = (
  leader: NonNullable<ControllerState['leader']>,
  status: ControllerState['status'],
) => Promise<boolean> | boolean;

/** Waits until a running controller satisfies `isReady`. */
export async function awaitLeader(
  table: AwsTable,
  { account, cluster, clock, signal, report }: Launcher,
  isReady: LeaderCheck,
): Promise<void> {
  for (const deadline = clock.monotonic() + TAKEOVER_TIMEOUT_MS; clock.monotonic() < deadline;) {
    const { leader, status } = await readControllerState(table, cluster, account.now);
    if (leader && (await isReady(leader, status))) return;
    report('waiting for the controller');
    await clock.sleep(POLL_MS, signal);
  }
  throw new CliError(await describeMissingController(table, cluster));
}

/** The controller polls the repository every 30 s, and a first clone may be slow. */
const FETCH_TIMEOUT_MS = 90_000;

/** Waits until the controller has fetched the repository since this call, and returns the branch and its commit. */
export async function awaitFetch(
  table: AwsTable,
  { account, cluster, clock, signal, report }: Launcher,
): Promise<string> {
  const read = () => readControllerState(table, cluster, account.now);
  const before = (await read()).leader?.heartbeat.git?.fetchedAt;
  for (const deadline = clock.monotonic() + FETCH_TIMEOUT_MS; ; await clock.sleep(POLL_MS, signal)) {
    const { leader, status } = await read();
    const { branch, commit, fetchedAt } = leader?.heartbeat.git ?? {};
    if (commit && fetchedAt && fetchedAt !== before) return `the branch ${branch}, now at commit ${commit.slice(0, 8)}`;
    report('waiting for the controller to fetch the repository');
    if (clock.monotonic() < deadline) continue;
    const notice = status?.status.notices?.find(({ kind }) => kind === 'ControllerTask');
    throw new CliError(
      notice
        ? `${notice.what}. To resolve this, ${notice.cure}.`
        : 'The controller has not fetched the repository yet.',
    );
  }
}

export async function describeMissingController(table: AwsTable, cluster: string): Promise<string> {
  const advice = `The controller of ${cluster} is not responding. To replace it, terminate the instance of the Auto Scaling group ${controllerStack(cluster)} in the EC2 console. If that group is gone or empty, run: ${SKEP.install(cluster)}`;
  return [advice, (await describeBootFailure(table, cluster)) ?? []].flat().join('\n');
}

async function describeBootFailure(table: AwsTable, cluster: string): Promise<string | null> {
  const log = await table.readFile(controllerStack(cluster), INSTANCE_FILES.bootFailure);
  return log && `The controller's instance failed to start. Its log ends with:\n${log.trimEnd().replace(/^/gm, '  ')}`;
}
