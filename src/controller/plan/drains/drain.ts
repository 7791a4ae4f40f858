import { describeDuration } from '../../../model/cluster-spec/duration.ts';
import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import type { Hold } from '../../../model/hold.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { Machine } from '../../../model/observed.ts';
import type { Wait } from '../../../model/plan.ts';
import type { Step } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { intentOf } from '../nodes.ts';
import { setNode } from '../set-node.ts';
import { recheckAfter } from '../situation.ts';
import { leftBehindHold } from './left-behind.ts';
import { localDataHold } from './local-data.ts';
import { drainModeOf, isJob } from './placement.ts';
import { planSurge } from './surge.ts';
import { allowsDowntime, degradedServices, servicesAwaitedOn, taskCountsLabel, withHeldBack } from './task-counts.ts';
import { unplaceable } from './unplaceable.ts';

/**
 * Node drains (safety.md 5). Before starting, skep reports any service that the drain would stop permanently. The node
 * is paused until jobs, updating services and start-first services have left it, and is then drained. The drain
 * completes when every service is back to its previous number of running tasks.
 */

export type Drain =
  /** The next step of the drain or its preparation. */
  | { readonly kind: 'begin'; readonly step: Step }
  | { readonly kind: 'running'; readonly wait: Wait }
  | { readonly kind: 'over' }
  | { readonly kind: 'held'; readonly hold: Hold };

interface DrainRequest {
  readonly machine: Machine;
  readonly member: Member;
  readonly swarm: SwarmView;
  readonly pool: DrainPolicy;
  readonly now: number;
  readonly term: number;
  readonly why: string;
  /** Persisted in a node label, so that the next controller can continue the drain. */
  readonly intent: 'remove' | 'replace';
  /** Other nodes that are leaving at the same time and cannot receive tasks. */
  readonly leaving?: readonly Member[];
  /**
   * True if the provider will reclaim the node within minutes. The node is drained immediately, without safety checks
   * or moving services first.
   */
  readonly isUrgent?: boolean;
  /** True if the node retains its disk and returns to service. */
  readonly comesBack?: true;
  /** True if the spec accepts downtime, until the node returns, for services that fit nowhere else. */
  readonly maySpare?: true;
}
export type DrainPolicy = Pick<DesiredPool, 'localData' | 'rollout'>;

export function planDrain(ask: DrainRequest): Drain {
  const { member, swarm } = ask;
  const intent = intentOf(member);
  const isOurs = intent === 'remove' || intent === 'replace';
  if (isOurs && member.availability === 'drain') {
    const here = servicesAwaitedOn(member, swarm).map((service) => ({
      service,
      what: describeRemainingTasks(service),
    }));
    return waitUntilTimeout(ask, here.length > 0 ? here : degradedServices(member, swarm, ask.maySpare), {
      kind: 'over',
    });
  }
  if (ask.isUrgent) return { kind: 'begin', step: drainStep(ask, 'drain', member.labels[LABEL.strength]) };
  const hold = drainSafetyHold(ask);
  if (hold) return { kind: 'held', hold };
  const first = servicesAwaitedOn(member, swarm).filter(mustLeaveBeforeDrain);
  if (isOurs && member.availability === 'pause') {
    const surge = planSurge(member, swarm);
    if (surge) return { kind: 'begin', step: surge };
    return waitUntilTimeout(ask, pendingBeforeDrain(ask, first), drainNow(ask, member.labels[LABEL.strength]));
  }
  if (first.length === 0) return drainNow(ask);
  return {
    kind: 'begin',
    step: drainStep(ask, 'pause', undefined, `${first.map(({ name }) => name).join(', ')} first`),
  };
}

/** Jobs that are no longer awaited would also restart on another node, so their data is checked too. */
function drainNow(ask: DrainRequest, strength?: string): Drain {
  const { member, swarm, pool, intent, comesBack } = ask;
  const isKept = comesBack && pool.localData === 'Protect';
  const hold = isKept ? leftBehindHold(ask, swarm, `${intent} ${member.hostname}`, 'complete') : null;
  return hold ? { kind: 'held', hold } : { kind: 'begin', step: drainStep(ask, 'drain', strength) };
}

/** A task that moves during an update gets the new spec, which may be broken. */
const mustLeaveBeforeDrain = (service: ServiceView): boolean =>
  isJob(service) || service.updating || drainModeOf(service) === 'surge';

interface Awaited {
  readonly service: ServiceView;
  readonly what: string;
}

const describeRemainingTasks = ({ name }: ServiceView): string => `tasks of ${name} are still running on the node`;

/**
 * What must finish before the drain starts: jobs, updates, and surge services that have not moved or not recovered
 * their task count.
 */
function pendingBeforeDrain({ member, swarm }: DrainRequest, first: readonly ServiceView[]): readonly Awaited[] {
  const weaker = degradedServices(member, swarm).filter(({ service }) => drainModeOf(service) === 'surge');
  const whatOf = (service: ServiceView): string =>
    isJob(service) || drainModeOf(service) === 'surge'
      ? describeRemainingTasks(service)
      : `${service.name} is being updated`;
  return [...first.map((service) => ({ service, what: whatOf(service) })), ...weaker];
}

/** Waits for these services as long as the pool's policy and each service's label require, then returns `next`. */
function waitUntilTimeout(
  { machine, member, pool, now }: DrainRequest,
  awaited: readonly Awaited[],
  next: Drain,
): Drain {
  if (awaited.length === 0) return next;
  const say = (some: readonly Awaited[]): string => some.map(({ what }) => what).join(', ');
  const since = sinceOf(member, now);
  const until = since + pool.rollout.drainTimeoutMs;
  if (now <= until) {
    const what = `draining ${machine.id}: ${say(awaited)}${now - since < SLOW_DRAIN_MS ? '' : describeDeadline(awaited, until)}`;
    return { kind: 'running', wait: { what, recheckMs: recheckAfter(now - since) } };
  }
  const kept = awaited.filter(({ service }) => !mayForce(service, pool));
  if (kept.length === 0) return next;
  return {
    kind: 'held',
    hold: {
      reason: 'DrainTimedOut',
      what: `remove ${member.hostname}`,
      why: `the drain has taken longer than ${describeDuration(pool.rollout.drainTimeoutMs)}, since ${formatUtcTime(since)}: ${say(kept)}`,
      release:
        'the tasks exit or move; or set onDrainTimeout: Force, a longer drainTimeout, or the previous count in the spec, or label the service skep.drain=force',
    },
  };
}

/** Most drains finish within this time. Only slower ones show the command that ends the wait. */
const SLOW_DRAIN_MS = 30_000;

const describeDeadline = (awaited: readonly Awaited[], until: number): string =>
  `, until ${formatUtcTime(until)} at most; to stop waiting: ${[...new Set(awaited.map(({ service }) => REMEDIATION_COMMANDS.skipInDrain(service.name)))].join('; ')}`;

function mayForce(service: ServiceView, pool: DrainPolicy): boolean {
  const manner = drainModeOf(service);
  return manner === 'force' || (manner !== 'wait' && pool.rollout.onDrainTimeout === 'Force');
}

/** When the drain started. Defaults to now if the label is not a number. */
function sinceOf(member: Member, now: number): number {
  const since = Number(member.labels[LABEL.since] || Number.NaN);
  return Number.isFinite(since) ? since : now;
}

/** Returns the hold that forbids draining the node, or null. */
export function drainSafetyHold({
  machine,
  member,
  swarm,
  pool,
  intent,
  leaving,
  comesBack,
  maySpare,
}: Omit<DrainRequest, 'now' | 'term' | 'why' | 'isUrgent'>): Hold | null {
  const what = `${intent} ${member.hostname}`;
  const data = comesBack
    ? leftBehindHold({ machine, member }, swarm, what)
    : localDataHold({ machine, member }, swarm, intent);
  if (data && pool.localData === 'Protect') return data;
  const lost = unplaceable(member, withHeldBack(swarm), leaving).filter(
    ({ service, isOnlyRoom = false }) => !allowsDowntime(service, maySpare === true && isOnlyRoom),
  );
  if (lost.length === 0) return null;
  return {
    reason: 'Unplaceable',
    what,
    why: lost.map(({ service, why }) => `service ${service.name} could not run on any node: ${why}`).join('; '),
    release: `${[...new Set(lost.map((u) => u.release))].join('; ')}; or let skep stop it: ${lost.map(({ service }) => REMEDIATION_COMMANDS.stopInDrain(service.name)).join('; ')}`,
  };
}

function drainStep(ask: DrainRequest, availability: 'pause' | 'drain', strength?: string, first?: string): Step {
  const { member, swarm, now, term, why, intent } = ask;
  const labels = {
    ...member.labels,
    [LABEL.intent]: `${intent}:${term}`,
    [LABEL.since]: String(now),
    [LABEL.strength]: strength ?? taskCountsLabel(member, swarm),
  };
  return setNode(member, { availability, labels, why: first === undefined ? why : `${why}; ${first}` });
}
