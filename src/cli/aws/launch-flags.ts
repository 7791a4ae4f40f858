import { type Command, InvalidArgumentError } from 'commander';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';

export interface LaunchFlags {
  readonly region?: string;
  readonly instanceType?: string;
  readonly tag?: Readonly<Record<string, string>>;
  readonly loadBalancer?: true;
  readonly archive?: readonly string[];
  readonly yesIKnow?: string;
  /** See `awsTimeoutOf`. */
  readonly awsTimeout?: number;
}

/** The options of `create` and `up` for a new cluster on AWS. */
export const withLaunchOptions = (command: Command): Command =>
  command
    .option('--region <name>', 'on aws: the region (default: that of your AWS configuration)')
    .option('--instance-type <type>', 'on aws: the EC2 instance type of all nodes (default t3.medium)')
    .option(
      '--tag <key=value>',
      "on aws: tag the cluster's resources, including its controller; may be repeated",
      parseTag,
    )
    .option('--load-balancer', 'on aws: forward every published port from a public Network Load Balancer')
    .option(
      '--archive <file>',
      'on aws: install this release, such as skep-0.13.0-linux-x64.tgz, instead of the running skep',
      // The first archive that fits the processor is used, and a later flag overrides an earlier one.
      (file: string, before: readonly string[] = []) => [file, ...before],
    )
    .option('--yes-i-know <name>', 'on aws: skip the prompt by repeating the cluster name');

function parseTag(text: string, previous: LaunchFlags['tag']): LaunchFlags['tag'] {
  const index = text.indexOf('=');
  if (index < 1) throw new InvalidArgumentError('Allowed: key=value, e.g. team=shop.');
  return { ...previous, [text.slice(0, index)]: text.slice(index + 1) };
}

/** Whether an existing spec has what `--tag` and `--load-balancer` ask for. */
export const hasAwsSettings = ({ spec: { aws } }: ClusterSpec, { tag = {}, loadBalancer }: LaunchFlags): boolean =>
  Object.entries(tag).every(([key, value]) => aws?.tags[key] === value) &&
  (!loadBalancer || aws?.balancer !== undefined);

/** CloudFormation and EC2 need more time than the other providers. */
const DEFAULT_TIMEOUT_MS = 30 * 60_000;
export const AWS_TIMEOUT_NOTE = '; on aws, 30m by default';

/** The time limit for creating or deleting a cluster on AWS. */
export const awsTimeoutOf = (command: Command): number =>
  command.getOptionValueSource('timeout') === 'default' ? DEFAULT_TIMEOUT_MS : command.getOptionValue('timeout');
