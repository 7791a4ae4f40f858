import type { HoldReason } from '../hold.ts';
import type { HostConditionName } from '../hosts/host-conditions.ts';
import type { NETWORK_NOTICES, NetworkFault } from '../network.ts';

/**
 * One row for every reason that skep reports. Headlines, conditions, the web UI, metrics, notifications and
 * docs/reference/problems.md take the severity and the alert policy from here.
 */

/** Worst first. `progress` ends without an operator. `advice` is a recommendation: nothing is wrong yet. */
export const SEVERITIES = ['error', 'warning', 'progress', 'advice'] as const;
export type Severity = (typeof SEVERITIES)[number];

/** `delayed`: after the cluster's alert delay. `urgent`: after 30 seconds at most. */
export type AlertPolicy = 'immediate' | 'urgent' | 'delayed' | 'never';

/** Every error notifies, and everything that notifies is shown as a problem. */
type Policy =
  | { readonly severity: 'error'; readonly alert: Exclude<AlertPolicy, 'never'> }
  | { readonly severity: 'warning'; readonly alert: AlertPolicy }
  | { readonly severity: 'progress' | 'advice'; readonly alert: 'never' };

export type CatalogRow = Policy & {
  /** A heading in the web UI, and the meaning in the manual. */
  readonly title: string;
};

const ERROR = { severity: 'error', alert: 'delayed' } as const;
const WARNING = { severity: 'warning', alert: 'delayed' } as const;
const QUIET_WARNING = { severity: 'warning', alert: 'never' } as const;
const PROGRESS = { severity: 'progress', alert: 'never' } as const;
const ADVICE = { severity: 'advice', alert: 'never' } as const;

const BACKUP_SHRANK = { ...WARNING, title: 'Backup shrank' } as const;
const JOB_MISSED = { ...WARNING, title: 'Missed job' } as const;

/** Stacks, services, backups and jobs. Within a severity, earlier rows are reported first. */
const WORKLOAD_ROWS = {
  StackFailed: { ...ERROR, title: 'A deployment failed' },
  StackRolledBack: { ...ERROR, title: 'A deployment was rolled back' },
  AwaitingRestore: { ...ERROR, title: 'A service does not start until its data is restored' },
  ServiceDown: { ...ERROR, title: 'A service has no running task' },
  SiteDown: { ...ERROR, title: 'An HTTP check fails' },
  RouteRefused: { ...ERROR, title: 'A route cannot be set up' },
  DnsRecordMissing: { ...ERROR, title: 'The domain does not lead to the cluster' },
  CertificateMissing: { ...ERROR, title: 'A route has no certificate' },
  CertificateRenewalFailed: { ...WARNING, title: 'A certificate cannot be renewed' },
  SiteCertificateExpires: { ...ERROR, title: 'The certificate of a site expires within 14 days' },
  NotRestored: { ...ERROR, title: 'A service started without its backed-up data' },
  BackupOverdue: { ...ERROR, title: 'A backup is overdue' },
  OpenToWorld: { ...WARNING, title: 'An undeclared security group rule admits the whole internet' },
  RuleMissing: { ...WARNING, title: 'A declared security group rule is missing' },
  StackHeld: { ...WARNING, title: 'A change to a stack is held' },
  StackDrifted: { ...QUIET_WARNING, title: 'A stack was changed outside skep' },
  StackDegraded: { ...WARNING, title: 'A deployed stack is unhealthy' },
  ServiceDegraded: { ...WARNING, title: 'A service lacks tasks, is in a crash loop, or its update failed' },
  BackupFailed: { ...QUIET_WARNING, title: 'The latest backup failed' },
  RestoreTestFailed: { ...QUIET_WARNING, title: 'The latest restore test failed' },
  BackupShrank: BACKUP_SHRANK,
  JobFailed: { ...WARNING, title: 'The latest run of a job failed' },
  JobMissed: JOB_MISSED,
  Drifted: { ...QUIET_WARNING, title: 'A node, a swarm option or the infrastructure was changed outside skep' },
  StackDeploying: { ...PROGRESS, title: 'A stack is being deployed' },
  StackWaiting: { ...PROGRESS, title: 'A deployment is waiting for the cluster or for another stack' },
  StackRemoving: { ...PROGRESS, title: 'A stack is being removed' },
  ServiceUpdating: { ...PROGRESS, title: 'A service lacks tasks while it is updated' },
  PlannedDowntime: { ...PROGRESS, title: 'skep stopped a service for a drain, a backup, a restore or a move' },
} as const satisfies Record<string, CatalogRow>;

/** The reason in notifications and in `skep_cluster_trouble` for a stack that failed, is degraded or is held. */
export const STACKS_NOT_READY = 'StacksNotReady';

const CLUSTER_ROWS = {
  // A deletion proceeds without a response.
  DocumentMissing: { ...ERROR, alert: 'immediate', title: 'The spec is missing, and the cluster will be deleted' },
  NodeDown: { ...ERROR, title: 'A node is down, stopped or unreachable' },
  Degraded: { ...ERROR, title: 'The phase is Degraded' },
  StepRefused: { ...WARNING, title: 'The provider rejects a step while the cluster is created' },
  SpecWarning: { ...ADVICE, title: 'Discouraged spec settings' },
} as const satisfies Record<string, CatalogRow>;

/** See docs/holds.md. A hold that an operator requested never notifies. */
const HOLD_ROWS = {
  Paused: { ...QUIET_WARNING, title: 'The cluster is paused' },
  DeletionHeld: { ...WARNING, title: 'A deletion awaits confirmation' },
  ReplacementHeld: { ...WARNING, title: 'A replacement of nodes is held' },
  DrainTimedOut: { ...WARNING, title: 'A drain timed out' },
  LocalDataHeld: { ...WARNING, title: 'A node with local data is not removed' },
  DataMissing: { ...ERROR, title: 'The server of a pinned service has lost its data' },
  Unplaceable: { ...WARNING, title: 'The tasks of a node fit nowhere else' },
  CanaryFailed: { ...WARNING, title: 'The first node of a rollout failed' },
  Braked: { ...WARNING, title: 'The circuit breaker stopped repairs' },
  // skep cannot repair a lost quorum.
  QuorumLost: { ...ERROR, alert: 'urgent', title: 'The swarm has lost its quorum' },
  OutsideWindow: { ...QUIET_WARNING, title: 'A change waits for the maintenance window' },
  SpecInvalid: { ...WARNING, title: 'The spec is invalid' },
  NameConflict: { ...WARNING, title: 'Several specs declare the same name' },
  IdentityConflict: { ...WARNING, title: 'The machines belong to another cluster or swarm' },
  Locked: { ...WARNING, title: 'A manager waits for the unlock key' },
  NewerWriter: { ...WARNING, title: 'A newer version of skep manages the cluster' },
  ManagedElsewhere: { ...WARNING, title: 'Another controller manages the cluster' },
  SourceBehind: { ...WARNING, title: 'The specs directory is older than the spec in effect' },
  StartupFailed: { ...WARNING, title: 'New machines fail to start' },
  StackNeedsHuman: { ...WARNING, title: 'A CloudFormation stack needs an operator' },
  HostNeeded: { ...WARNING, title: 'A server is needed, or needs an operator' },
  MembershipUnsettled: { ...WARNING, title: 'A change of managers has not finished' },
  SwarmUnreachable: { ...ERROR, title: 'No manager is reachable' },
} as const satisfies Record<HoldReason, CatalogRow>;

type NetworkNotice = (typeof NETWORK_NOTICES)[number];

/** The kinds of `status.notices`. */
const NOTICE_ROWS = {
  RecurringCrashes: { ...WARNING, title: 'Recurring crashes' },
  SiteStopped: { ...WARNING, title: 'Site stopped' },
  NoMargin: { ...QUIET_WARNING, title: 'No manager fault tolerance' },
  RootCertificate: { ...WARNING, title: 'Root certificate expires' },
  Autolock: { ...ADVICE, title: 'Autolock is enabled' },
  NewerImage: { ...ADVICE, title: 'A newer node image is available' },
  BuiltImageLost: { ...WARNING, title: 'Built image is on no node' },
  RollbackImageLost: { ...WARNING, title: 'Rollback image is on no node' },
  ProxyOutdated: { ...ADVICE, title: 'The proxy runs a former default image' },
  RoutesOutdated: { ...WARNING, title: 'A node serves outdated routes' },
  InstanceInStandby: { ...ADVICE, title: 'An instance is in Standby' },
  InstanceEvent: { ...WARNING, title: 'Scheduled EC2 event' },
  InstanceUnprotected: { ...QUIET_WARNING, title: 'No termination protection' },
  DiskKept: { ...WARNING, title: 'Disk of a terminated instance' },
  ZoneMajority: { ...QUIET_WARNING, title: 'Most managers are in one zone' },
  NoHealthyTarget: { ...ERROR, title: 'Load balancer port is down' },
  NotCompared: { ...ADVICE, title: 'Resources not compared' },
  SecurityGroupAdded: { ...WARNING, title: 'Added security group' },
  HookAdded: { ...ADVICE, title: 'Added lifecycle hook' },
  CrossZoneOff: { ...ADVICE, title: 'No cross-zone load balancing' },
  OtherEngine: { ...ADVICE, title: 'Docker version differs from the spec' },
  HarmfulEngine: { ...ADVICE, title: 'Docker version has a known bug' },
  NetworksLost: { ...WARNING, title: 'Overlay networks disconnected' },
  MachineHashUnknown: { ...ADVICE, title: 'Machines that rollouts skip' },
  OlderAgent: { ...ADVICE, title: 'Outdated agents' },
  LeftDisk: { ...ADVICE, title: 'Leftover disks' },
  NoHome: { ...ADVICE, title: 'Services not pinned to their data' },
  VolumeLeft: { ...ERROR, title: 'Volume left behind' },
  MoveDiverged: { ...ADVICE, title: 'The source of a move has writes that its service lacks' },
  TwoWriters: { ...ERROR, title: 'Two database servers use one data directory' },
  VolumeSplit: { ...WARNING, title: 'A volume has separate data on several nodes' },
  HostAside: { ...ADVICE, title: 'Excluded hosts' },
  PortClosed: { ...WARNING, title: 'Published port unreachable' },
  DiskLow: { ...WARNING, title: 'Disk nearly full' },
  InotifyLow: { ...ADVICE, title: 'Low inotify limits' },
  JobMissed: JOB_MISSED,
  NotBackedUp: { ...ADVICE, title: 'Volumes without backups' },
  BackupOld: { ...ERROR, title: 'Backup overdue' },
  BackupShrank: BACKUP_SHRANK,
  RestoreOld: { ...WARNING, title: 'Restore tests fail' },
  AnonymousVolume: { ...WARNING, title: 'Databases on anonymous volumes' },
  BackupWarning: { ...ADVICE, title: 'Backup warnings' },
  BackupRepositoryFull: { ...WARNING, title: 'Backup repository rejects uploads' },
  RecordNearlyFull: { ...WARNING, title: 'Cluster record nearly full' },
  DataNodeLost: { ...ERROR, title: 'Data node lost' },
  RebootsByItself: { ...ADVICE, title: 'Servers reboot automatically' },
  EngineMayRestart: { ...ADVICE, title: 'Automatic updates may restart Docker' },
  RebootNeeded: { ...ADVICE, title: 'Reboot required' },
  UpdatesWait: { ...ADVICE, title: 'Pending updates' },
  HostSick: { ...WARNING, title: 'Unhealthy host' },
  AddressesLow: { ...ADVICE, title: 'Few free network addresses' },
  PacketsTooLarge: { ...WARNING, title: 'MTU mismatch' },
  PortFiltered: { ...ADVICE, title: 'Published ports that a firewall blocks' },
  PortNotListening: { ...ADVICE, title: 'Published ports without a listener' },
  FirewallFlushesRules: { ...ADVICE, title: "A firewall reload would remove Docker's rules" },
  VirtualIpsUnsupported: { ...ADVICE, title: 'Virtual IPs are unsupported' },
  BackendsIncomplete: { ...ADVICE, title: 'Load balancers that lack a task' },
  LeftoverEntry: { ...ADVICE, title: 'Leftover neighbor entries' },
  ConntrackLow: { ...WARNING, title: 'Conntrack table nearly full' },
  SubnetOverlap: { ...WARNING, title: "An overlay subnet overlaps the servers' network" },
  GossipPortBlocked: { ...WARNING, title: 'TCP 7946 is blocked between servers' },
  PortLost: { ...ERROR, title: 'A published port no longer answers on any server' },
  PortShadowed: { ...WARNING, title: 'A published port takes the clients of a process on a server' },
  ReversePathDrops: { ...WARNING, title: 'rp_filter drops packets' },
  NetworkFaultUnverified: { ...WARNING, title: 'A possible network fault on a newer Docker' },
  SwarmPortsOpen: { ...ADVICE, title: 'Swarm ports on a public address' },
  DatabasePublished: { ...ADVICE, title: 'Databases with a published port' },
  OverlayUnencrypted: { ...ADVICE, title: 'Unencrypted traffic between public addresses' },
  CheckSkipped: { ...ADVICE, title: 'Checks that cannot run' },
  NoLeader: { ...ERROR, title: 'No leading controller' },
  StandbyUnavailable: { ...WARNING, title: 'Standby controller unavailable' },
  ControllerDisk: { ...WARNING, title: 'A controller cannot write to its disk' },
  NoHeartbeat: { ...ADVICE, title: 'No heartbeat monitor' },
  BucketObjectMissing: { ...ERROR, title: "The controller's bucket lacks a release or the cluster's files" },
  ControllerTask: { ...WARNING, title: 'Controller has a problem' },
  ReceiverFailing: { ...WARNING, title: 'A notification receiver or heartbeat fails' },
} as const satisfies Record<string, CatalogRow> & Record<NetworkNotice, CatalogRow>;

export type NoticeKind = keyof typeof NOTICE_ROWS;
export const NOTICE_KINDS = Object.keys(NOTICE_ROWS) as [NoticeKind, ...NoticeKind[]];

/** The conditions that a `HostSick` notice reports. `RebootBarred` is part of the notice `RebootNeeded`. */
const HOST_ROWS = {
  DiskFull: { ...WARNING, title: 'Disk nearly full' },
  InodesFull: { ...WARNING, title: 'Disk nearly out of inodes' },
  DiskReadOnly: { ...ERROR, title: 'Read-only file system' },
  DiskFails: { ...ERROR, title: 'Failing disk' },
  // A service that runs out of memory has its own alert.
  MemoryLow: { ...QUIET_WARNING, title: 'Low memory' },
  ClockOff: { ...WARNING, title: 'Clock skew' },
  UnitFailed: { ...WARNING, title: 'Failed systemd unit' },
  ContainersOff: { ...WARNING, title: 'Containers not restarted' },
  CertificateEnds: { ...WARNING, title: 'Node certificate expires' },
  FileSystemErrors: { ...WARNING, title: 'File system errors' },
  HostChecksFail: { ...ERROR, title: 'No check can run on a server' },
} as const satisfies Record<Exclude<HostConditionName, NoticeKind | 'RebootBarred'>, CatalogRow>;

/** The kinds of `status.unreached`. */
const NETWORK_ROWS = {
  PacketsLost: { ...ERROR, title: 'VXLAN traffic between servers is dropped' },
  EncryptedLost: { ...ERROR, title: 'IPsec traffic between servers is dropped' },
  ConnectionsLost: { ...ERROR, title: 'TCP connections fail on overlay networks' },
  WayLost: { ...ERROR, title: 'An FDB or neighbor entry is missing' },
  NameLost: { ...ERROR, title: 'A DNS record is missing' },
  // Every second exposes more data.
  TrafficUnencrypted: { ...ERROR, alert: 'immediate', title: 'An encrypted network sends cleartext' },
  FirewallRulesMissing: { ...ERROR, title: "Docker's firewall rules are missing" },
  IpvsUnavailable: { ...ERROR, title: 'IPVS is unavailable' },
  ForwardingDisabled: { ...ERROR, title: 'IP forwarding is disabled' },
  StaleBackend: { ...ERROR, title: 'A load balancer has a stale backend' },
  MissingBackend: { ...ERROR, title: 'A load balancer has no backend' },
  ConntrackFull: { ...ERROR, title: 'The conntrack table is full' },
  NodeUnresponsive: { ...ERROR, title: 'A Ready node answers on no port' },
} as const satisfies Record<Exclude<NetworkFault['kind'], NetworkNotice>, CatalogRow>;

/** By the section of the manual's page. */
export const CATALOG_SECTIONS = {
  'Stacks, services, backups and jobs': WORKLOAD_ROWS,
  'Cluster and nodes': CLUSTER_ROWS,
  Holds: HOLD_ROWS,
  'Network faults': NETWORK_ROWS,
  'Host conditions': HOST_ROWS,
  Notices: NOTICE_ROWS,
} as const;

const CATALOG = { ...WORKLOAD_ROWS, ...CLUSTER_ROWS, ...HOLD_ROWS, ...NETWORK_ROWS, ...HOST_ROWS, ...NOTICE_ROWS };

export type ProblemReason = keyof typeof CATALOG;
export const PROBLEM_REASONS = Object.keys(CATALOG) as [ProblemReason, ...ProblemReason[]];

export const isProblemReason = (reason: string): reason is ProblemReason => Object.hasOwn(CATALOG, reason);

/** A reason from another version of skep is never assumed to be harmless. */
export const catalogRowOf = (reason: string): CatalogRow =>
  isProblemReason(reason) ? CATALOG[reason] : { ...WARNING, title: reason };

/** Whether the problem makes the condition `Healthy` False. The warnings about hosts and controllers do not. */
export const affectsHealth = (reason: string): boolean =>
  Object.hasOwn(WORKLOAD_ROWS, reason) || catalogRowOf(reason).severity === 'error';

const MAX_LABEL_LENGTH = 30;

/** A few words for a headline: the title of a notice if it is short, and otherwise the reason in words. */
export function labelOf(reason: string): string {
  if (Object.hasOwn(NETWORK_ROWS, reason)) return 'Network fault';
  const { title } = catalogRowOf(reason);
  const hasHeading = !Object.hasOwn(WORKLOAD_ROWS, reason) && (reason in NOTICE_ROWS || reason in HOST_ROWS);
  if (hasHeading && title.length <= MAX_LABEL_LENGTH) return title;
  return reason
    .replace(/\B[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)
    .replace(/^(Dns|Http)\b/, (word) => word.toUpperCase());
}
