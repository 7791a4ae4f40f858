import { readFileSync } from 'node:fs';
import type { z } from 'zod';
import { hostBits, ingressOf, MAX_INGRESS } from '../../../model/cluster-spec/aws-network.ts';
import type { awsSchema } from '../../../model/cluster-spec/aws-schema.ts';
import { type DesiredPool, expand } from '../../../model/desired.ts';
import type { ClusterRef } from '../../refs.ts';
import type { DesiredStack } from '../cloudformation/desired-stack.ts';
import type { Outputs } from '../cloudformation/stacks.ts';
import { baseStack, poolStack, tagsOf } from '../names.ts';
import type { DesiredImage } from '../ssm/images.ts';

/**
 * Computes a cluster's desired stacks from its spec. Values are passed as parameters, so there are no cross-stack
 * references.
 */

/** Seven managers or 1000 workers, doubled to allow for replacements. */
const MAX_SIZE = { manager: '14', worker: '2000' } as const;

export interface StackOptions {
  readonly owner: string;
  readonly table: string;
  /** ARN of the permissions boundary for node roles. Undefined if the account was set up before that policy existed. */
  readonly nodeBoundary?: string | undefined;
}

/** Adds the values that are not in the cluster spec. */
export interface PoolOptions extends StackOptions {
  readonly image: Pick<DesiredImage, 'id' | 'fault'>;
}

export function desiredBase({ cluster, spec }: ClusterRef, { owner, table, nodeBoundary }: StackOptions): DesiredStack {
  const { aws, swarm } = spec.spec;
  const ingress = aws ? ingressOf(aws) : [];
  return {
    name: baseStack(cluster),
    template: builtInTemplate(aws?.templateVersion ?? 1, 'base'),
    parameters: {
      ClusterName: cluster,
      TableName: table,
      Cidr: aws?.network.cidr ?? '',
      SubnetBits: String(hostBits(aws?.network.cidr)),
      VpcId: aws?.network.vpcId ?? '',
      SubnetIds: aws?.network.subnetIds.join(',') ?? '',
      DataPathPort: String(swarm.dataPathPort),
      EnableCloudWatchLogs: String(aws?.enableCloudWatchLogs ?? false),
      // An existing permissions boundary is never removed.
      ...(nodeBoundary && { NodeBoundary: nodeBoundary }),
      ...(aws?.templateVersion === 2 && { NodePolicies: aws.nodePolicies.join(',') }),
      ...Object.fromEntries(Array.from({ length: MAX_INGRESS }, (_, i) => [`Allow${i + 1}`, ingress[i] ?? ''])),
    },
    tags: tagsOf({ cluster, spec }, owner),
    keepsFailure: aws?.onStackFailure === 'Keep',
  };
}

/** @param base the outputs of the base stack */
export function desiredPools(
  { cluster, spec }: ClusterRef,
  base: Outputs,
  { owner, table, image }: PoolOptions,
): readonly DesiredStack[] {
  const { aws, engine } = spec.spec;
  if (!aws?.image || !aws.agent) return []; // a custom template has no pool stacks
  const { agent } = aws;
  const { rootDevice } = aws.image;
  const template = builtInTemplate(aws.templateVersion, 'pool');
  const config = { ...engine.config, ...(aws.enableCloudWatchLogs && cloudWatchLogs(cluster, aws.region)) };
  return poolsOf(spec).map(({ name, role, zones, machine, machineHash }) => ({
    name: poolStack(cluster, name),
    template,
    fault: image.fault ?? zoneError(name, zones, base),
    parameters: {
      ClusterName: cluster,
      PoolName: name,
      TableName: table,
      Subnets: subnetsIn(zones, base).join(','),
      SecurityGroups: [
        (role === 'manager' ? base.ManagerSecurityGroups : base.WorkerSecurityGroups) ?? '',
        ...aws.network.securityGroupIds,
      ].join(','),
      InstanceProfile: (role === 'manager' ? base.ManagerProfile : base.WorkerProfile) ?? '',
      MaxSize: MAX_SIZE[role],
      MachineHash: machineHash,
      ImageId: image.id,
      RootDevice: rootDevice,
      InstanceType: machine.instanceType,
      DiskSize: String(machine.disk.sizeGiB),
      DiskType: machine.disk.type,
      Spot: String(machine.spot),
      KeyName: aws.keyName ?? '',
      EngineConfig: Object.keys(config).length > 0 ? base64(JSON.stringify(config)) : '',
      EngineVersion: engine.version ?? '',
      UserDataBefore: base64(aws.userData.before ?? ''),
      UserDataAfter: base64(aws.userData.after ?? ''),
      AgentSource: agent.source,
      AgentSha256: agent.sha256,
    },
    tags: tagsOf({ cluster, spec }, owner),
    keepsFailure: aws.onStackFailure === 'Keep',
  }));
}

/**
 * Settings for daemon.json. The base stack creates the log group. Stream names include the container ID, because
 * container names can repeat.
 */
const cloudWatchLogs = (cluster: string, region: string) => ({
  'log-driver': 'awslogs',
  'log-opts': { 'awslogs-region': region, 'awslogs-group': `/skep/${cluster}`, tag: '{{.Name}}/{{.ID}}' },
});

const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** The subnets in these zones; all subnets when no zone is given. */
function subnetsIn(zones: readonly string[], { Subnets = '', Zones = '' }: Outputs): readonly string[] {
  const networkZones = Zones.split(',');
  return Subnets.split(',').filter((_, i) => zones.length === 0 || zones.includes(networkZones[i] ?? ''));
}

function zoneError(pool: string, zones: readonly string[], { Zones = '' }: Outputs): string | null {
  const networkZones = Zones.split(',');
  const missing = zones.filter((zone) => !networkZones.includes(zone));
  return missing.length === 0
    ? null
    : `pool ${pool}: the cluster's network is in ${networkZones.join(', ')}, not in ${missing.join(', ')}`;
}

const poolsOf = (spec: ClusterRef['spec']): readonly DesiredPool[] =>
  expand(spec, { path: '', line: 1, commit: null }).pools;

export type TemplateVersion = z.output<typeof awsSchema>['templateVersion'];
type Part = 'base' | 'pool';

/**
 * The files in manifests/cloudformation for each `templateVersion`. Released templates never change (version 1 since
 * 0.4), because a cluster's stacks are created at different times and must be compatible.
 */
export const BUILT_IN_TEMPLATES: Readonly<Record<TemplateVersion, Readonly<Record<Part, string>>>> = {
  1: { base: 'base.yaml', pool: 'pool.yaml' },
  2: { base: 'base-2.yaml', pool: 'pool-2.yaml' },
};

export const builtInTemplate = (version: TemplateVersion, part: Part): string =>
  readFileSync(
    new URL(`../../../../manifests/cloudformation/${BUILT_IN_TEMPLATES[version][part]}`, import.meta.url),
    'utf8',
  );
