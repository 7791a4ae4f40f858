import { sha256 } from '../../../model/hash.ts';
import {
  countsTowardCapacity,
  currentLaunchKey,
  type GroupMember,
  type GroupRecord,
  isProcessActive,
  type RollingUpdateConfig,
  type Subnet,
} from './group.ts';
import { withDeregistered, withLifecycleResult, withTerminating } from './lifecycle.ts';

/** How long EC2 still lists a terminated instance (User Guide: about an hour). */
const TERMINATED_RETENTION_MS = 3_600_000;
/** The backoff after a failed launch doubles with each further failure, up to one minute. */
const INITIAL_LAUNCH_BACKOFF_MS = 1_000;
const MAX_LAUNCH_BACKOFF_MS = 60_000;

/**
 * Decides which instances to terminate and launch, without side effects. Decisions are recorded as the states `Pending`
 * and `Terminating`, so they are not made twice.
 */
export function reconcileGroup(group: GroupRecord, now: number): GroupRecord {
  const members = group.members.filter(({ goneAt }) => goneAt === null || now - goneAt < TERMINATED_RETENTION_MS);
  return resize(replaceUnhealthy(expireLifecycleActions(withDeregistered({ ...group, members }, now), now), now), now);
}

function expireLifecycleActions(group: GroupRecord, now: number): GroupRecord {
  const overdue = group.members.flatMap(({ id, holds, isRunning }) =>
    // An instance that is not running cannot complete its lifecycle action.
    holds.filter(({ until }) => until <= now || !isRunning).map((action) => ({ id, hold: action })),
  );
  return overdue.reduce(
    (next, { id, hold: action }) => withLifecycleResult(next, id, action.name, action.result, now),
    group,
  );
}

function replaceUnhealthy(group: GroupRecord, now: number): GroupRecord {
  if (!isProcessActive(group, 'ReplaceUnhealthy') || !isProcessActive(group, 'Terminate')) return group;
  const unhealthy = group.members.filter((member) => countsTowardCapacity(member) && !member.isHealthy);
  return withTerminating(group, idsOf(unhealthy), now);
}

function resize(group: GroupRecord, now: number): GroupRecord {
  const counted = group.members.filter(countsTowardCapacity);
  const surplus = counted.length - group.desired;
  if (surplus < 0) return launch(group, -surplus, now);
  const outdated = counted.filter((member) =>
    group.rolling ? isOutdated(group, member) : needsRebalance(group, member),
  );
  if (outdated.length > 0)
    return replaceNextBatch(group, group.rolling ?? REBALANCE_CONFIG, { counted, outdated }, now);
  return isProcessActive(group, 'Terminate')
    ? withTerminating(group, idsOf(terminationOrder(group).slice(0, surplus)), now)
    : group;
}

/** Rebalancing moves one instance at a time, and launches the new one first. */
const REBALANCE_CONFIG: RollingUpdateConfig = {
  batch: 1,
  leastInService: Number.POSITIVE_INFINITY,
  awaitsSignals: false,
  pauseMs: 0,
  suspends: [],
};

interface ReplacementState {
  readonly counted: readonly GroupMember[];
  /** The counted instances that must be replaced. */
  readonly outdated: readonly GroupMember[];
}

/**
 * Replaces the next batch once the previous one is ready. If all instances must stay in service, launches the new ones
 * first.
 */
function replaceNextBatch(
  group: GroupRecord,
  rolling: RollingUpdateConfig,
  { counted, outdated }: ReplacementState,
  now: number,
): GroupRecord {
  const replacements = counted.filter((member) => !outdated.includes(member));
  if (!replacements.every((member) => isMemberReady(member, rolling, now))) return group;
  const batch = Math.min(Math.max(rolling.batch, 1), outdated.length);
  const spare = counted.length - Math.min(rolling.leastInService, group.desired);
  return spare > 0
    ? withTerminating(group, idsOf(outdated.slice(0, Math.min(batch, spare))), now)
    : launch(group, batch, now);
}

const isMemberReady = (
  { state, isAwaited, startedAt }: GroupMember,
  { awaitsSignals, pauseMs }: RollingUpdateConfig,
  now: number,
): boolean => state === 'InService' && (!isAwaited || (!awaitsSignals && now - (startedAt ?? now) >= pauseMs));

/** Whether an instance uses outdated launch settings, or is in a subnet that the group no longer uses. */
export const isOutdated = (group: GroupRecord, member: GroupMember): boolean =>
  member.launch !== currentLaunchKey(group) || !isInCurrentSubnet(group, member);

const isInCurrentSubnet = ({ subnets }: GroupRecord, { subnet }: GroupMember): boolean =>
  subnets.some(({ id, zone }) => id === subnet.id && zone === subnet.zone);

/**
 * Whether Auto Scaling itself moves an instance out of a removed subnet. Otherwise the instance's network could not be
 * deleted.
 */
const needsRebalance = (group: GroupRecord, member: GroupMember): boolean =>
  !isInCurrentSubnet(group, member) &&
  !member.isProtected &&
  isProcessActive(group, 'AZRebalance') &&
  isProcessActive(group, 'Terminate');

function launch(group: GroupRecord, count: number, now: number): GroupRecord {
  if (!isProcessActive(group, 'Launch') || now < nextLaunchTime(group)) return group;
  const members = [...group.members];
  for (let i = 0; i < count; i++) {
    const subnet = leastUsedSubnet(group.subnets, members.filter(countsTowardCapacity));
    if (!subnet) break;
    members.push({
      id: `i-${sha256(`${group.key} ${group.serial + i}`).slice(0, 17)}`,
      launch: currentLaunchKey(group),
      subnet,
      state: 'Pending',
      holds: [],
      address: '',
      failure: null,
      isRunning: false,
      isHealthy: true,
      isProtected: group.protectsNew,
      isAwaited: group.rolling !== null,
      begunAt: now,
      startedAt: null,
      endingAt: null,
      goneAt: null,
    });
  }
  return { ...group, members, serial: group.serial + members.length - group.members.length };
}

/** Balances instances across zones, and then across each zone's subnets. */
function leastUsedSubnet(subnets: readonly Subnet[], members: readonly GroupMember[]): Subnet | undefined {
  const score = ({ id, zone }: Subnet): number => {
    const inZone = members.filter(({ subnet }) => subnet.zone === zone);
    return inZone.length * 1_000 + inZone.filter(({ subnet }) => subnet.id === id).length;
  };
  return subnets.toSorted((a, b) => score(a) - score(b))[0];
}

/** The launches that failed since the last successful one, newest first. */
export function failuresIn({ members }: GroupRecord): readonly GroupMember[] {
  const finished = members.filter(({ state, failure }) => failure !== null || !state.startsWith('Pending')).reverse();
  const lastSuccess = finished.findIndex(({ failure }) => failure === null);
  return lastSuccess < 0 ? finished : finished.slice(0, lastSuccess);
}

function nextLaunchTime(group: GroupRecord): number {
  const failures = failuresIn(group);
  const lastFailureAt = Math.max(0, ...failures.map(({ endingAt }) => endingAt ?? 0));
  return failures.length === 0
    ? 0
    : lastFailureAt + Math.min(INITIAL_LAUNCH_BACKOFF_MS * 2 ** (failures.length - 1), MAX_LAUNCH_BACKOFF_MS);
}

/**
 * Scale-in candidates in termination order: from the zones with the most instances, then with the oldest launch
 * settings (User Guide, "default termination policy"), then the newest instance.
 */
function terminationOrder(group: GroupRecord): readonly GroupMember[] {
  const remaining = group.members.filter(countsTowardCapacity);
  const age = (member: GroupMember): number => group.launches.findIndex(({ key }) => key === member.launch);
  const ordered: GroupMember[] = [];
  for (;;) {
    const zoneCount = ({ subnet }: GroupMember): number =>
      remaining.filter((member) => member.subnet.zone === subnet.zone).length;
    const [first] = remaining
      .filter(({ isProtected }) => !isProtected)
      .reverse()
      .toSorted((a, b) => zoneCount(b) - zoneCount(a) || age(a) - age(b));
    if (!first) return ordered;
    ordered.push(first);
    remaining.splice(remaining.indexOf(first), 1);
  }
}

const idsOf = (members: readonly GroupMember[]): readonly string[] => members.map(({ id }) => id);
