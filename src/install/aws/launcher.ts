import type { Caller } from '../../base/caller.ts';
import type { Clock } from '../../base/clock.ts';
import { badInput, CliError } from '../../base/exit.ts';
import type { Random } from '../../base/random.ts';
import { type ControllerOutputs, controllerStack } from '../../model/aws-controller.ts';
import type { Paths } from '../../model/paths.ts';
import type { AwsAccount, AwsStack } from '../../providers/aws-account.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';

/** What a command needs to create, upgrade or delete one cluster whose controller runs on its own instance. */
export interface Launcher extends Caller {
  readonly cluster: string;
  readonly account: AwsAccount;
  readonly paths: Paths;
  readonly clock: Clock;
  readonly random: Random;
  /** The operator's name. */
  readonly by: string;
  /** Reports progress. Consecutive identical lines are shown once. */
  report(text: string): void;
}

/** CloudFormation has low rate limits, which the controller shares. */
export const POLL_MS = 3_000;

export const findControllerStack = async ({ account, cluster }: Launcher): Promise<AwsStack | null> =>
  (await account.stacks()).get(controllerStack(cluster)) ?? null;

/** Null until the stack has been created. */
export const outputsOf = (stack: AwsStack | null | undefined): ControllerOutputs | null =>
  stack?.outputs.Bucket ? (stack.outputs as unknown as ControllerOutputs) : null;

/** For a cluster whose spec exists, and so whose stack should. */
export async function missingStackError({ account, cluster }: Launcher): Promise<CliError> {
  return new CliError(
    `The stack ${controllerStack(cluster)} does not exist in ${await account.describe()}, region ${account.region}. Check spec.aws.region, and that you use the credentials of the cluster's account. If the cluster was deleted, remove its spec.`,
  );
}

/** Another account may have a cluster with the same name, and so may this one after a deletion. */
export function assertSameCluster({ file, document }: LocatedSpec, { VpcId }: ControllerOutputs): void {
  if (document.spec?.spec.aws?.network.vpcId === VpcId) return;
  throw badInput(
    `${file.shown} belongs to another cluster named ${document.name}: the one in this account has the VPC ${VpcId}. Check your credentials.`,
  );
}

/** The stacks that the controller has created for the cluster. */
export const clusterStacksIn = (stacks: ReadonlyMap<string, AwsStack>, cluster: string): readonly AwsStack[] =>
  [...stacks.values()].filter(({ name }) => new RegExp(`^skep-${cluster}-(Base$|Balancer$|Pool-)`).test(name));

/** The Auto Scaling groups of the controller and the pools. Each has the name of its stack. */
export async function groupsOf({ account, cluster }: Launcher): ReturnType<AwsAccount['groups']> {
  const names = clusterStacksIn(await account.stacks(), cluster).map(({ name }) => name);
  return account.groups([controllerStack(cluster), ...names]);
}
