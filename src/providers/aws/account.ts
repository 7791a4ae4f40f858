import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import { ok } from '../../base/result.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { Infrastructure } from '../infrastructure.ts';
import type { Swarm } from '../swarm-control.ts';
import { createTargetHealthReader } from './balancer/target-health.ts';
import { createCloudFormation } from './cloudformation/client.ts';
import { createDriftReader } from './drift/reader.ts';
import { createDynamoDb } from './dynamodb.ts';
import { withEc2 } from './ec2/with-ec2.ts';
import { createAwsInfrastructure } from './infrastructure.ts';
import { createSignedCalls } from './launcher/signed-call.ts';
import { requireAgentReport } from './own-template/require-agent-report.ts';
import { credentialsOf, type IamRole } from './role.ts';
import { createStoredTemplates } from './s3/stored-templates.ts';
import { type AmiResolver, createImages } from './ssm/images.ts';
import { type AgentPoller, createAgentPoller } from './swarm/agent-poller.ts';
import { watchViews } from './swarm/hints.ts';
import { TABLE_SWARM_TIMES } from './swarm/swarm-options.ts';
import { createTableSwarm } from './swarm/table-swarm.ts';
import { createSweeps, type Sweep } from './sweeps.ts';
import { readBootFailures } from './table/boot.ts';
import { DIGEST_KEY_LENGTH, getOrCreateDigestKey } from './table/digest-key.ts';
import { deleteLeftoverItems, listLeftoverItems } from './table/leftovers.ts';
import { withBatchedReads } from './table/shared-reads.ts';
import { createTable, type Table } from './table/table.ts';
import { createAutoScaling } from './termination-hook.ts';

export interface AccountOptions {
  readonly owner: string;
  /** Name of the DynamoDB table. There is one per account and region. */
  readonly table: string;
  /** Defaults to the SDK's region. */
  readonly region?: string;
  /** Minor version of this skep, e.g. `0.4`. */
  readonly writer: string;
  /** Absolute path of the specs directory. */
  readonly specs: string;
  /** Reads an environment variable of the skep process. */
  readonly variable: (name: string) => string | undefined;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * Manages the clusters of one account and region: stacks, Auto Scaling groups and the table, under one AWS identity.
 */
export interface Account {
  readonly infrastructure: Omit<Infrastructure, 'hints'>;
  readonly swarm: Swarm;
  /** The swarm as its managers last reported it. */
  readonly lastView: AgentPoller['lastView'];
  readonly table: Table;
  readonly autoscaling: AutoScalingClient;
  readonly cloudformation: CloudFormationClient;
  readonly secret: AmiResolver['secret'];
  readonly sweep: (signal: AbortSignal) => ReturnType<ReturnType<typeof createSweeps>['read']>;
  readonly hints: Infrastructure['hints'];
  close(): void;
}

/** @param role null uses the SDK's default credential chain (files, environment, instance role) */
export function createAccount(
  { owner, table: name, writer, specs, variable, clock, random, region }: AccountOptions,
  role: IamRole | null,
): Account {
  const identity = { ...(region && { region }), ...(role && { credentials: credentialsOf(role) }) };
  const cloudformation = createCloudFormation(identity);
  const autoscaling = createAutoScaling(identity);
  const dynamodb = createDynamoDb(identity);
  const images = createImages({ clock, ...identity });
  const templates = createStoredTemplates(identity);
  const table = createTable({ client: dynamodb, name, writer, clock, random });
  const sweeps = createSweeps({ cloudformation, autoscaling, clock });
  /**
   * `arn:aws:…:eu-west-3:123456789012`, taken from any stack. Instances have the same partition, region and account.
   */
  let arnPrefix = '';

  const arnOf = (_: ClusterName, machine: MachineId): string => {
    if (arnPrefix === '') throw new Error(`${machine} must be observed before it is contacted`);
    return `${arnPrefix}:instance/${machine}`;
  };
  async function sweep(signal: AbortSignal) {
    const result = await sweeps.read(signal);
    if (result.ok) arnPrefix = arnPrefixOf(result.value) || arnPrefix;
    return result;
  }

  const shared = withBatchedReads(table, clock);
  const swarmOptions = { table: shared, arnOf, clock, random, times: TABLE_SWARM_TIMES };
  const poller = createAgentPoller(swarmOptions);
  const swarm = createTableSwarm(swarmOptions, poller);
  const calls = createSignedCalls(cloudformation, () => clock.now());
  const stacksAndGroups = createAwsInfrastructure({
    owner,
    table: name,
    specs,
    variable,
    cloudformation,
    autoscaling,
    sweep,
    images,
    templates,
    poller,
    clock,
    region: () => cloudformation.config.region(),
    leave: swarm.leave,
    portsWithoutTarget: createTargetHealthReader(calls, clock),
    drift: createDriftReader({ calls, autoscaling, cloudformation }, clock),
    bootFailures: (cluster, machines, signal) => {
      const arns = machines.map((id) => arnOf(cluster, id));
      return readBootFailures(shared, cluster, arns, signal);
    },
    async countLeftovers(cluster, signal) {
      const leftovers = await listLeftoverItems({ table, arnOf }, cluster, signal);
      return leftovers.ok ? ok(leftovers.value.length) : leftovers;
    },
    deleteLeftovers: (ref, signal) => deleteLeftoverItems({ table, arnOf }, ref, signal),
    digestKey: ({ cluster, term }, signal) =>
      getOrCreateDigestKey(shared, cluster, { key: random.id(DIGEST_KEY_LENGTH), term }, signal),
  });
  const infrastructure = withEc2(stacksAndGroups, { calls, autoscaling, clock });
  /**
   * Clusters that have been observed, and whose views are therefore polled. No AWS calls are made while this is empty.
   */
  const watched = new Set<ClusterName>();

  return {
    infrastructure: {
      ...infrastructure,
      observe(ref, signal) {
        watched.add(ref.cluster);
        return infrastructure.observe(ref, signal);
      },
      async destroy(ref, signal) {
        watched.delete(ref.cluster);
        return infrastructure.destroy(ref, signal);
      },
    },
    swarm: requireAgentReport(swarm),
    lastView: poller.lastView,
    table,
    autoscaling,
    cloudformation,
    secret: images.secret,
    sweep,
    hints: (onHint, signal) => {
      watchViews({ table, clock }, async () => [...watched], onHint, signal).catch(() => {}); // runs until `signal` aborts
    },
    close() {
      sweeps.close();
      images.close();
      templates.close();
      shared.close();
      for (const client of [cloudformation, autoscaling, dynamodb]) client.destroy();
    },
  };
}

function arnPrefixOf({ stacks }: Sweep): string {
  const [first] = stacks.values();
  const [, partition, , region, account] = first?.id.split(':') ?? [];
  return account ? `arn:${partition}:ec2:${region}:${account}` : '';
}
