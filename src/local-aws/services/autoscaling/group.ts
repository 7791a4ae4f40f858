import type { JsonMap } from '../../template/json.ts';

/** The persisted state of an Auto Scaling group. Times are Unix milliseconds. */
export interface GroupRecord {
  readonly name: string;
  /** Unique, and never reused. */
  readonly key: string;
  readonly createdAt: number;
  readonly min: number;
  readonly max: number;
  readonly desired: number;
  /** The AWS properties that reference the launch template or launch configuration. */
  readonly launched: JsonMap;
  /** The launch settings in use, oldest first. New instances use the last. */
  readonly launches: readonly Launch[];
  /** The subnets for new instances. */
  readonly subnets: readonly Subnet[];
  readonly protectsNew: boolean;
  readonly healthCheck: { readonly type: string; readonly graceS: number };
  /** Suspended processes, with the reason for each. */
  readonly suspended: Readonly<Record<string, string>>;
  /** The target group ARNs and classic load balancer names with which instances are registered. */
  readonly balancers: { readonly targetGroups: readonly string[]; readonly classic: readonly string[] };
  readonly tags: readonly Tag[];
  readonly hooks: readonly Hook[];
  /** In launch order. Terminated instances remain listed for a while, as in EC2. */
  readonly members: readonly GroupMember[];
  /** The number of instances ever launched. */
  readonly serial: number;
  /** How outdated instances are replaced. Null if they are left running. */
  readonly rolling: RollingUpdateConfig | null;
  /** The group is forgotten once its last instance is terminated. */
  readonly isDeleted?: true;
}

export interface Launch {
  readonly key: string;
  /** Null for a launch configuration, whose name is the key. */
  readonly template: { readonly id: string; readonly name: string; readonly version: string } | null;
  /** The instance properties. */
  readonly properties: JsonMap;
}

export interface Subnet {
  /** Empty if the group specifies only availability zones. */
  readonly id: string;
  readonly zone: string;
}

interface Tag {
  readonly key: string;
  readonly value: string;
  readonly isPropagated: boolean;
}

export interface Hook {
  readonly name: string;
  readonly transition: string;
  readonly timeoutMs: number;
  /** The default result, applied when the hook times out. */
  readonly result: 'CONTINUE' | 'ABANDON';
}

export interface RollingUpdateConfig {
  readonly batch: number;
  readonly leastInService: number;
  /** Whether a new instance is ready only after it sends a signal. Otherwise it is ready after `pauseMs`. */
  readonly awaitsSignals: boolean;
  readonly pauseMs: number;
  /** Processes that are suspended during the update. */
  readonly suspends: readonly string[];
}

type State =
  | 'Pending'
  | 'Pending:Wait'
  | 'InService'
  | 'Standby'
  /** The instance runs on, but Auto Scaling no longer lists it. It is terminated with the group. */
  | 'Detached'
  | 'Terminating'
  | 'Terminating:Wait'
  | 'Terminating:Proceed'
  | 'Terminated';

export interface GroupMember {
  readonly id: string;
  /** The key of the launch settings that the instance was created from. */
  readonly launch: string;
  readonly subnet: Subnet;
  readonly state: State;
  /** The lifecycle actions that block the next state transition. */
  readonly holds: readonly LifecycleAction[];
  /** Whether the container was running when last observed. */
  readonly isRunning: boolean;
  /** The instance is not running, but can be started again. Otherwise one that is not running was terminated. */
  readonly isStopped?: boolean;
  /** Once false, only `SetInstanceHealth` resets it (User Guide, "Health checks for instances"). */
  readonly isHealthy: boolean;
  /** EC2's `DisableApiTermination`, which Auto Scaling ignores. */
  readonly isTerminationDisabled?: boolean;
  /** What `ModifyInstanceAttribute` has changed since the launch. */
  readonly modified?: { readonly InstanceType?: string; readonly SecurityGroupIds?: readonly string[] };
  /** EC2's scheduled `instance-stop` event. `notBefore` is an ISO 8601 time. */
  readonly retirement?: { readonly notBefore: string; readonly isCompleted: boolean };
  readonly isProtected: boolean;
  /** Whether a rolling update is waiting for the instance to become ready. */
  readonly isAwaited: boolean;
  /** Empty until the instance is running. */
  readonly address: string;
  readonly begunAt: number;
  readonly startedAt: number | null;
  readonly endingAt: number | null;
  readonly goneAt: number | null;
  /** Set while the instance is being deregistered from its target groups: when its termination continues. */
  readonly deregisteredAt?: number;
  /** Why the launch failed. */
  readonly failure: string | null;
}

/** A pending lifecycle action. */
export interface LifecycleAction extends Hook {
  readonly begunAt: number;
  readonly until: number;
}

export const LAUNCHING = 'autoscaling:EC2_INSTANCE_LAUNCHING';
export const TERMINATING = 'autoscaling:EC2_INSTANCE_TERMINATING';

/** Whether an instance counts toward its group's capacity. */
export const countsTowardCapacity = ({ state }: GroupMember): boolean => /^(Pending|InService)/.test(state);

/** Whether a scaling process, such as `Launch`, is not suspended. */
export const isProcessActive = ({ suspended, rolling }: GroupRecord, process: string): boolean =>
  !Object.hasOwn(suspended, process) && !rolling?.suspends.includes(process);

/** The key of the launch settings for new instances. */
export const currentLaunchKey = ({ launches }: GroupRecord): string => launches.at(-1)?.key ?? '';

/** Applies `change` to every instance in a group. */
export const withMembers = (group: GroupRecord, change: (member: GroupMember) => GroupMember): GroupRecord => ({
  ...group,
  members: group.members.map(change),
});
