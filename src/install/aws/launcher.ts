import type { Caller } from '../../base/caller.ts';
import type { Clock } from '../../base/clock.ts';
import { CliError } from '../../base/exit.ts';
import type { Random } from '../../base/random.ts';
import { type ControllerOutputs, controllerStack } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import type { AwsAccount, AwsStack } from '../../providers/aws-account.ts';

/** What a command needs to create, upgrade or delete one cluster whose controller runs on its own instance. */
export interface Launcher extends Caller {
  readonly cluster: string;
  readonly account: AwsAccount;
  readonly paths: Paths;
  readonly clock: Clock;
  readonly random: Random;
  /** The version of the skep that runs the command. */
  readonly version: string;
  /** The operator's name. */
  readonly by: string;
  /** Reports progress. Consecutive identical lines are shown once. */
  report(text: string): void;
}

/** CloudFormation has low rate limits, which the controller shares. */
export const POLL_MS = 3_000;

export const findControllerStack = ({ account, cluster }: Pick<Launcher, 'account' | 'cluster'>) =>
  account.stack(controllerStack(cluster));

/** Null while CloudFormation reports none. */
export const outputsOf = (stack: AwsStack | null | undefined): ControllerOutputs | null =>
  stack?.outputs?.Bucket ? (stack.outputs as unknown as ControllerOutputs) : null;

/** A field is undefined if CloudFormation says that the resource does not exist. */
export type ControllerResources = Partial<Pick<ControllerOutputs, 'Bucket' | 'VpcId'>>;

/** The bucket and the VPC of a controller's stack in any state. No update replaces them. */
export async function resourcesOf(stack: AwsStack | null, account: AwsAccount): Promise<ControllerResources> {
  if (stack === null) return {};
  const outputs = stack.status.startsWith('DELETE') ? null : outputsOf(stack);
  if (outputs) return outputs;
  const { Bucket, Vpc } = await account.resourcesOf(stack);
  return { ...(Bucket && { Bucket }), ...(Vpc && { VpcId: Vpc }) };
}

/** For a cluster whose spec exists, and so whose controller's stack should. */
export async function missingStackError(launcher: Launcher): Promise<CliError> {
  const { account, cluster } = launcher;
  const name = controllerStack(cluster);
  if (clusterStacksIn(await account.stacks(), cluster).some((stack) => isOwnStack(stack, cluster)))
    return new CliError(
      `The stack ${name} was deleted, or its deletion has started. The nodes of ${cluster} still run, and are billed, but nothing manages them. To give them a new controller: ${SKEP.install(cluster)}. To delete them: ${SKEP.rm(cluster)}`,
    );
  return new CliError(
    `The stack ${name} does not exist in ${await account.describe()}, region ${account.region}. Check spec.aws.region, and that you use the credentials of the cluster's account. If the cluster was deleted, remove its spec.`,
  );
}

/** Whether the cluster's own controller created this stack. One that is in review has neither tags nor resources. */
export const isOwnStack = ({ status, tags }: AwsStack, cluster: string): boolean =>
  tags['skep:owner'] === undefined
    ? status === 'REVIEW_IN_PROGRESS'
    : tags['skep:owner'] === controllerStack(cluster) && tags['skep:cluster'] === cluster;

/** The stacks that the controller has created for the cluster. */
export const clusterStacksIn = (stacks: ReadonlyMap<string, AwsStack>, cluster: string): readonly AwsStack[] =>
  [...stacks.values()].filter(({ name }) => new RegExp(`^skep-${cluster}-(Base$|Balancer$|Pool-)`).test(name));

/** The Auto Scaling groups of the controller and the pools. Each has the name of its stack. */
export async function groupsOf({ account, cluster }: Launcher): ReturnType<AwsAccount['groups']> {
  const names = clusterStacksIn(await account.stacks(), cluster).map(({ name }) => name);
  return account.groups([controllerStack(cluster), ...names]);
}
