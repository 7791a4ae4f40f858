import type { Command } from 'commander';

export interface LaunchFlags {
  readonly region?: string;
  readonly instanceType?: string;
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
      '--archive <file>',
      'on aws: install this release, such as skep-0.8.0-linux-x64.tgz, instead of the running skep',
      (file: string) => [file],
    )
    .option('--yes-i-know <name>', 'on aws: skip the prompt by repeating the cluster name');

/** CloudFormation and EC2 need more time than the other providers. */
const DEFAULT_TIMEOUT_MS = 30 * 60_000;

/** The time limit for creating or deleting a cluster on AWS. */
export const awsTimeoutOf = (command: Command): number =>
  command.getOptionValueSource('timeout') === 'default' ? DEFAULT_TIMEOUT_MS : command.getOptionValue('timeout');
