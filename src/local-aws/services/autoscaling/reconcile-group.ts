import { sha256 } from '../../../model/hash.ts';
import { type Group, isCounted, type Member, newest, type Rolling, runs, type Subnet } from './group.ts';
import { withAnswer, withEnding } from './lifecycle.ts';

/** How long EC2 still lists a terminated instance (User Guide: about an hour). */
const TOLD_MS = 3_600_000;
/** The backoff after a failed launch doubles with each further failure, up to one minute. */
const AGAIN_MS = 1_000;
const LONGEST_MS = 60_000;

/**
 * Decides which instances to terminate and launch, without side effects. Decisions are recorded as the states `Pending`
 * and `Terminating`, so they are not made twice.
 */
export function reconcileGroup(group: Group, now: number): Group {
  const members = group.members.filter(({ goneAt }) => goneAt === null || now - goneAt < TOLD_MS);
  return resize(replaceIll(endHolds({ ...group, members }, now), now), now);
}

function endHolds(group: Group, now: number): Group {
  const overdue = group.members.flatMap(({ id, holds, isRunning }) =>
    // An instance that is not running cannot complete its lifecycle action.
    holds.filter(({ until }) => until <= now || !isRunning).map((hold) => ({ id, hold })),
  );
  return overdue.reduce((next, { id, hold }) => withAnswer(next, id, hold.name, hold.result, now), group);
}

function replaceIll(group: Group, now: number): Group {
  if (!runs(group, 'ReplaceUnhealthy') || !runs(group, 'Terminate')) return group;
  const ill = group.members.filter((member) => isCounted(member) && !member.isHealthy);
  return withEnding(group, idsOf(ill), now);
}

function resize(group: Group, now: number): Group {
  const counted = group.members.filter(isCounted);
  const surplus = counted.length - group.desired;
  if (surplus < 0) return launch(group, -surplus, now);
  const old = counted.filter((member) => (group.rolling ? isOutdated(group, member) : isMoved(group, member)));
  if (old.length > 0) return roll(group, group.rolling ?? MOVING, { counted, old }, now);
  return runs(group, 'Terminate') ? withEnding(group, idsOf(firstToGo(group).slice(0, surplus)), now) : group;
}

/** Rebalancing moves one instance at a time, and launches the new one first. */
const MOVING: Rolling = {
  batch: 1,
  leastInService: Number.POSITIVE_INFINITY,
  awaitsSignals: false,
  pauseMs: 0,
  suspends: [],
};

interface Replaced {
  readonly counted: readonly Member[];
  /** The counted instances that must be replaced. */
  readonly old: readonly Member[];
}

/**
 * Replaces the next batch once the previous one is ready. If all instances must stay in service, launches the new ones
 * first.
 */
function roll(group: Group, rolling: Rolling, { counted, old }: Replaced, now: number): Group {
  const fresh = counted.filter((member) => !old.includes(member));
  if (!fresh.every((member) => isOfUse(member, rolling, now))) return group;
  const batch = Math.min(Math.max(rolling.batch, 1), old.length);
  const spare = counted.length - Math.min(rolling.leastInService, group.desired);
  return spare > 0 ? withEnding(group, idsOf(old.slice(0, Math.min(batch, spare))), now) : launch(group, batch, now);
}

const isOfUse = ({ state, isAwaited, startedAt }: Member, { awaitsSignals, pauseMs }: Rolling, now: number): boolean =>
  state === 'InService' && (!isAwaited || (!awaitsSignals && now - (startedAt ?? now) >= pauseMs));

/** Whether an instance uses outdated launch settings, or is in a subnet that the group no longer uses. */
export const isOutdated = (group: Group, member: Member): boolean =>
  member.launch !== newest(group) || !isInPlace(group, member);

const isInPlace = ({ subnets }: Group, { subnet }: Member): boolean =>
  subnets.some(({ id, zone }) => id === subnet.id && zone === subnet.zone);

/**
 * Whether Auto Scaling itself moves an instance out of a removed subnet. Otherwise the instance's network could not be
 * deleted.
 */
const isMoved = (group: Group, member: Member): boolean =>
  !isInPlace(group, member) && !member.isProtected && runs(group, 'AZRebalance') && runs(group, 'Terminate');

function launch(group: Group, count: number, now: number): Group {
  if (!runs(group, 'Launch') || now < launchesAgainAt(group)) return group;
  const members = [...group.members];
  for (let i = 0; i < count; i++) {
    const subnet = emptiest(group.subnets, members.filter(isCounted));
    if (!subnet) break;
    members.push({
      id: `i-${sha256(`${group.key} ${group.serial + i}`).slice(0, 17)}`,
      launch: newest(group),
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
function emptiest(subnets: readonly Subnet[], members: readonly Member[]): Subnet | undefined {
  const score = ({ id, zone }: Subnet): number => {
    const near = members.filter(({ subnet }) => subnet.zone === zone);
    return near.length * 1_000 + near.filter(({ subnet }) => subnet.id === id).length;
  };
  return subnets.toSorted((a, b) => score(a) - score(b))[0];
}

/** The launches that failed since the last successful one, newest first. */
export function failuresIn({ members }: Group): readonly Member[] {
  const decided = members.filter(({ state, failure }) => failure !== null || !state.startsWith('Pending')).reverse();
  const good = decided.findIndex(({ failure }) => failure === null);
  return good < 0 ? decided : decided.slice(0, good);
}

function launchesAgainAt(group: Group): number {
  const failures = failuresIn(group);
  const last = Math.max(0, ...failures.map(({ endingAt }) => endingAt ?? 0));
  return failures.length === 0 ? 0 : last + Math.min(AGAIN_MS * 2 ** (failures.length - 1), LONGEST_MS);
}

/**
 * Scale-in candidates in termination order: from the zones with the most instances, then with the oldest launch
 * settings (User Guide, "default termination policy"), then the newest instance.
 */
function firstToGo(group: Group): readonly Member[] {
  const left = group.members.filter(isCounted);
  const age = (member: Member): number => group.launches.findIndex(({ key }) => key === member.launch);
  const inOrder: Member[] = [];
  for (;;) {
    const near = ({ subnet }: Member): number => left.filter((one) => one.subnet.zone === subnet.zone).length;
    const [first] = left
      .filter(({ isProtected }) => !isProtected)
      .reverse()
      .toSorted((a, b) => near(b) - near(a) || age(a) - age(b));
    if (!first) return inOrder;
    inOrder.push(first);
    left.splice(left.indexOf(first), 1);
  }
}

const idsOf = (members: readonly Member[]): readonly string[] => members.map(({ id }) => id);
