import { badInput, CliError } from '../../base/exit.ts';
import { controllerStack, tableOf } from '../../model/aws-controller.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { AwsAccount } from '../../providers/aws-account.ts';
import { findControllerStack, resourcesOf } from './launcher.ts';

/** Names are unique only within an account, so these checks keep a command away from another account's namesake. */

/** Rejects unless the credentials are for the account that the spec names, if it names one. */
export async function assertSameAccount({ metadata, spec }: ClusterSpec, account: AwsAccount): Promise<void> {
  const declared = spec.aws?.accountId;
  if (declared === undefined) return;
  const actual = await account.id();
  if (actual === null)
    throw new CliError(
      `AWS did not confirm that your credentials are for the account ${declared} of ${metadata.name}.`,
    );
  if (actual !== declared)
    throw badInput(
      `${metadata.name} belongs to the account ${declared} (spec.aws.accountId), but your credentials are for the account ${actual}. Nothing was done. Use the credentials of the cluster's account, for example with AWS_PROFILE.`,
    );
}

/** The VPC tells namesakes apart without an account ID, and also after a deletion in the same account. */
export async function assertSameVpc({ metadata, spec }: ClusterSpec, vpc: string, account: AwsAccount): Promise<void> {
  if (spec.aws?.network.vpcId === vpc) return;
  throw badInput(
    `This spec belongs to another cluster named ${metadata.name}: the one in ${await account.describe()} has the VPC ${vpc}. Nothing was done. Check your credentials, and spec.aws.network.vpcId, which cannot change.`,
  );
}

/**
 * Both checks, for a command that uses only the table of a controller on its own instance. Credentials that cannot read
 * the VPC from the stack or the record are not refused for that.
 */
export async function assertOwnCluster(spec: ClusterSpec, account: AwsAccount): Promise<void> {
  await assertSameAccount(spec, account);
  const cluster = spec.metadata.name;
  const table = () => account.table(tableOf(spec).table);
  const fromStack = async () => (await resourcesOf(await findControllerStack({ account, cluster }), account)).VpcId;
  async function fromRecord() {
    const record = await table().record(cluster);
    return record?.owner === controllerStack(cluster) ? deployedSpecOf(record).spec.aws?.network.vpcId : undefined;
  }
  const vpc = (await fromStack().catch(unknown)) ?? (await fromRecord().catch(unknown));
  if (vpc) return assertSameVpc(spec, vpc, account);
  if ((await table().exists().catch(unknown)) === false)
    throw new CliError(
      `${cluster} was not found: there is no table ${tableOf(spec).table} in ${await account.describe()}, region ${account.region}. Check that your credentials are for the cluster's account. If the cluster was deleted, remove its spec.`,
    );
}

const unknown = (error: unknown): undefined => {
  if (!(error instanceof CliError)) throw error;
};

/** Undefined if the spec leaves the account to the controller's credentials. */
const declaredAccountOf = ({ spec: { aws } }: ClusterSpec): string | undefined =>
  aws?.accountId ?? aws?.roleArn?.split(':')[4];

/** Whether a spec has anything by which its cluster differs from a namesake. */
export const isIdentifiable = (spec: ClusterSpec): boolean =>
  Boolean(declaredAccountOf(spec) ?? spec.spec.aws?.network.vpcId);

/**
 * Both checks, for a cluster of a controller that its operator runs. With `roleArn`, the credentials are for the
 * controller's account, which the spec does not name. The record in that account's table then tells which cluster a command
 * would reach.
 * @returns false if there was nothing to compare the spec with
 */
export async function confirmRecordedCluster(spec: ClusterSpec, table: string, account: AwsAccount): Promise<boolean> {
  const { name } = spec.metadata;
  const id = () => account.id().catch(unknown);
  // While AWS is unreachable, commands fall back to the last local status, so a failed request is no refusal.
  if (spec.spec.aws?.accountId && !spec.spec.aws.roleArn && (await id()))
    return assertSameAccount(spec, account).then(() => true);
  const record = await account.table(table).record(name).catch(unknown);
  if (!record) return false;
  const deployed = deployedSpecOf(record);
  const declared = declaredAccountOf(spec);
  const actual = declared && (declaredAccountOf(deployed) ?? (await id()));
  if (actual && actual !== declared)
    throw badInput(
      `${name} belongs to the account ${declared} (spec.aws.${spec.spec.aws?.roleArn ? 'roleArn' : 'accountId'}), but your credentials lead to a cluster of that name in the account ${actual}. Nothing was done. Use the credentials of the controller's account. A cluster's account cannot change.`,
    );
  const vpc = spec.spec.aws?.network.vpcId && deployed.spec.aws?.network.vpcId;
  if (vpc) await assertSameVpc(spec, vpc, account);
  return Boolean(actual || vpc);
}

/** The spec that the controller applied last. */
export const deployedSpecOf = (record: { readonly text: string }): ClusterSpec =>
  (JSON.parse(record.text) as { readonly spec: ClusterSpec }).spec;
