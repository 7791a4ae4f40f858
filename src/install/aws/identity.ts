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
    `This spec belongs to another cluster named ${metadata.name}: the one in ${await account.describe()} has the VPC ${vpc}. Nothing was done. Check your credentials.`,
  );
}

/**
 * Both checks, for a command that uses only the table of a controller on its own instance. Credentials that cannot read
 * the VPC from the stack or the record are not refused for that.
 */
export async function assertOwnCluster(spec: ClusterSpec, account: AwsAccount): Promise<void> {
  await assertSameAccount(spec, account);
  const cluster = spec.metadata.name;
  const unknown = (error: unknown): undefined => {
    if (!(error instanceof CliError)) throw error;
  };
  const fromStack = async () => (await resourcesOf(await findControllerStack({ account, cluster }), account)).VpcId;
  async function fromRecord() {
    const record = await account.table(tableOf(spec).table).record(cluster);
    return record?.owner === controllerStack(cluster) ? deployedSpecOf(record).spec.aws?.network.vpcId : undefined;
  }
  const vpc = (await fromStack().catch(unknown)) ?? (await fromRecord().catch(unknown));
  if (vpc) await assertSameVpc(spec, vpc, account);
}

/** The spec that the controller applied last. */
export const deployedSpecOf = (record: { readonly text: string }): ClusterSpec =>
  (JSON.parse(record.text) as { readonly spec: ClusterSpec }).spec;
