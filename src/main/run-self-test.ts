import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readIdentity } from '../agent/identity.ts';
import { createMetadata } from '../agent/metadata.ts';
import { runSelfTest } from '../agent/self-test.ts';
import { CliError } from '../base/exit.ts';
import type { AgentRunOptions } from '../cli/context.ts';
import type { ClusterName } from '../model/ids.ts';
import { describeProblem } from '../model/problem.ts';
import type { CheckResult, InstanceRole } from '../model/self-test.ts';
import { createDynamoDb } from '../providers/aws/dynamodb.ts';
import { headObject } from '../providers/aws/self-test/requests.ts';
import { createTable } from '../providers/aws/table/table.ts';
import type { RunDeps } from './run-skep.ts';

const PROGRAM_TIMEOUT_MS = 20_000;

/** `skep agent --self-test`, which `skep doctor` runs on an instance. */
export async function runInstanceSelfTest(
  role: InstanceRole,
  { cluster, table: name, bucket }: AgentRunOptions,
  { clock, random, env }: Pick<RunDeps, 'clock' | 'random'> & { readonly env: NodeJS.ProcessEnv },
  signal: AbortSignal,
): Promise<readonly CheckResult[]> {
  const metadata = createMetadata({ clock, endpoint: env.AWS_EC2_METADATA_SERVICE_ENDPOINT || undefined });
  const identity = await readIdentity(metadata, signal);
  if (!identity.ok) throw new CliError(describeProblem(identity.problem));
  const { arn, region } = identity.value;
  const client = createDynamoDb({ region });
  const options = {
    cluster: cluster as ClusterName,
    arn,
    metadata,
    env,
    table: createTable({ client, name, writer: 'self-test', clock, random }),
    headObject: bucket === undefined ? null : (key: string) => headObject({ region, bucket, key }, signal),
    async run(program: string, args: readonly string[], input = ''): Promise<number | null> {
      const child = spawn(program, args, {
        signal,
        timeout: PROGRAM_TIMEOUT_MS,
        stdio: ['pipe', 'ignore', 'ignore'],
        // A cached token would say nothing about the permission.
        env: { ...env, AWS_ECR_DISABLE_CACHE: 'true' },
      });
      child.stdin?.on('error', () => {}).end(input);
      return (await once(child, 'close'))[0];
    },
  };
  return runSelfTest(role, options, signal).finally(() => client.destroy());
}
