import {
  type AutoScalingClient,
  type AutoScalingGroup,
  DescribeAutoScalingGroupsCommand,
} from '@aws-sdk/client-auto-scaling';

/**
 * The settings that a pool's stack applies to its group. CloudFormation compares only the stack's inputs, so a manual
 * change to the group persists until skep detects the drift.
 */
export interface GroupSettings {
  readonly minSize: number;
  readonly maxSize: number;
  readonly healthCheckType: string;
  readonly protectsNewInstances: boolean;
  /** Sorted, since AWS lists them in any order. */
  readonly subnets: readonly string[];
  /** Launch template version for new instances. Empty if the group has no launch template. */
  readonly launchTemplateVersion: string;
}

/** The observed state of an Auto Scaling group. */
export interface Group {
  readonly name: string;
  readonly desired: number;
  /** A deleted group is listed until its instances are gone, and accepts no change meanwhile. */
  readonly isDeleting?: true;
  /** Suspended scaling processes. */
  readonly suspended: readonly string[];
  /** The subset that Auto Scaling suspended itself (administrative suspension). */
  readonly autoSuspended: readonly string[];
  readonly settings: GroupSettings;
  /** The name of its launch template. Omitted if Auto Scaling reports none. */
  readonly launchTemplate?: string;
  /** The zones of its subnets. */
  readonly zones?: readonly string[];
  /** ARNs of the attached load balancer target groups. */
  readonly targetGroups: readonly string[];
  /** Instances that are not terminating or detaching, including those in Standby. */
  readonly instances: readonly GroupInstance[];
  /** Terminating instances that the lifecycle hook still holds. They no longer count toward `desired`. */
  readonly terminating: readonly GroupInstance[];
}

export interface GroupInstance {
  readonly id: string;
  readonly zone: string;
  /** Launch template version. Null if the instance was launched without a template. */
  readonly version: string | null;
  /** False while the instance is pending. */
  readonly isInService: boolean;
  /** False if the instance fails its health check. skep's groups do not replace such instances automatically. */
  readonly isHealthy: boolean;
  /** True if an operator put the instance in Standby. It keeps running, and does not count toward `desired`. */
  readonly isStandby?: true;
  /** True if the instance is in service without scale-in protection. */
  readonly isUnprotected?: true;
  /**
   * True while Auto Scaling deregisters a terminating instance from its target groups, and waits for their delay. The
   * lifecycle hook starts only afterwards.
   */
  readonly isDeregistering?: true;
}

/** Maximum names per DescribeAutoScalingGroups call (API reference: 50, or 100 with MaxRecords). */
const NAMES_PER_CALL = 100;
const LEAVING = /^(Terminat|Detach)/;
/** Any state that is neither one of these nor `LEAVING` is treated as Standby, which launches nothing. */
const COUNTED = /^(Pending|InService)/;
/** States in which the instance is still in its swarm. In `Terminating:Proceed` the hook has released it. */
const HELD = /^Terminating(:Wait)?$/;

/** Returns the named groups that exist, keyed by name. Rejects with SDK errors. */
export async function listGroups(
  client: AutoScalingClient,
  names: readonly string[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, Group>> {
  const groups = new Map<string, Group>();
  for (let i = 0; i < names.length; i += NAMES_PER_CALL) {
    const AutoScalingGroupNames = names.slice(i, i + NAMES_PER_CALL);
    let NextToken: string | undefined;
    do {
      const input = { AutoScalingGroupNames, MaxRecords: NAMES_PER_CALL, ...(NextToken ? { NextToken } : {}) };
      const page = await client.send(new DescribeAutoScalingGroupsCommand(input), { abortSignal: signal });
      for (const sdkGroup of page.AutoScalingGroups ?? []) {
        const group = groupOf(sdkGroup);
        groups.set(group.name, group);
      }
      NextToken = page.NextToken;
    } while (NextToken);
  }
  return groups;
}

const groupOf = (group: AutoScalingGroup): Group => ({
  name: group.AutoScalingGroupName ?? '',
  desired: group.DesiredCapacity ?? 0,
  ...(group.Status === 'Delete in progress' && { isDeleting: true }),
  suspended: suspendedIn(group, () => true),
  autoSuspended: suspendedIn(group, isAdministrativeSuspension),
  settings: settingsOf(group),
  ...(group.LaunchTemplate?.LaunchTemplateName && { launchTemplate: group.LaunchTemplate.LaunchTemplateName }),
  zones: group.AvailabilityZones ?? [],
  targetGroups: group.TargetGroupARNs ?? [],
  instances: instancesIn(group, (state) => !LEAVING.test(state)),
  terminating: instancesIn(group, (state) => HELD.test(state)),
});

/**
 * Whether Auto Scaling suspended a process itself, as it does after a day of failed launches (User Guide, "Suspend and
 * resume processes"). A user's suspension has a reason that starts with `User suspended at …`. A missing reason counts
 * as a user's.
 */
const isAdministrativeSuspension = (reason: string): boolean => reason !== '' && !reason.startsWith('User suspended');

const suspendedIn = ({ SuspendedProcesses = [] }: AutoScalingGroup, predicate: (reason: string) => boolean): string[] =>
  SuspendedProcesses.flatMap(({ ProcessName: name, SuspensionReason = '' }) =>
    name && predicate(SuspensionReason) ? name : [],
  );

const instancesIn = (
  { Instances = [], TargetGroupARNs = [] }: AutoScalingGroup,
  predicate: (state: string) => boolean,
): GroupInstance[] =>
  Instances.flatMap((instance): GroupInstance[] => {
    const { InstanceId: id, AvailabilityZone: zone = '', LaunchTemplate, LifecycleState: state = '' } = instance;
    if (!id || !predicate(state)) return [];
    const isHealthy = instance.HealthStatus !== 'Unhealthy';
    const standby = COUNTED.test(state) || LEAVING.test(state) ? {} : { isStandby: true as const };
    const deregistering = state === 'Terminating' && TargetGroupARNs.length > 0 && { isDeregistering: true as const };
    const unprotected = state === 'InService' &&
      instance.ProtectedFromScaleIn === false && { isUnprotected: true as const };
    const version = LaunchTemplate?.Version ?? null;
    return [
      {
        id,
        zone,
        version,
        isInService: !state.startsWith('Pending'),
        isHealthy,
        ...standby,
        ...deregistering,
        ...unprotected,
      },
    ];
  });

const settingsOf = (group: AutoScalingGroup): GroupSettings => ({
  minSize: group.MinSize ?? 0,
  maxSize: group.MaxSize ?? 0,
  healthCheckType: group.HealthCheckType ?? '',
  protectsNewInstances: group.NewInstancesProtectedFromScaleIn ?? false,
  subnets: (group.VPCZoneIdentifier ?? '').split(',').sort(),
  launchTemplateVersion: group.LaunchTemplate?.Version ?? '',
});
