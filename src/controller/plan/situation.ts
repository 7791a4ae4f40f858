import { REMEDIATION_COMMANDS } from '../../model/commands.ts';
import type { ObservedData } from '../../model/data/data-work.ts';
import { withDisplacements } from '../../model/data/volume-locations.ts';
import type { Desired } from '../../model/desired.ts';
import type { Hold } from '../../model/hold.ts';
import type { InfrastructureView, Observed } from '../../model/observed.ts';
import type { Wait } from '../../model/plan.ts';
import type { Problem } from '../../model/problem.ts';
import type { ClusterRecord, ManagingController } from '../../model/record.ts';
import type { ObservedStack } from '../../model/stack.ts';
import type { Step } from '../../model/step.ts';
import type { Member, SwarmView } from '../../model/swarm/swarm-view.ts';
import { withoutOutdated } from './moves/outdated.ts';
import { membersWithoutMachine, type Node, nodesOf } from './nodes.ts';

/** Planner inputs other than the declared and the observed state. */
export interface PlanFacts {
  readonly owner: string;
  /** The lease term under which this reconciliation runs. */
  readonly term: number;
  /** This controller. Undefined when a CLI command runs the planner. */
  readonly keeper?: ManagingController;
  /** True if this controller may take over from one that uses a different lease location. */
  readonly takesOver?: boolean;
  /** Minor version of this skep, e.g. `0.1`. */
  readonly writer: string;
  /** When the specs were listed to produce `declared`, in ms since the epoch. */
  readonly listedAt: number;
  /** Number of deletions of this owner's other clusters that started within the last hour. */
  readonly deletionsLastHour: number;
  readonly maxDeletions: number;
  /**
   * Since when observation has been failing according to the status, in ms since the epoch. Null if it is not failing,
   * or if unknown.
   */
  readonly silentSince: number | null;
  /** True for a forecast, which starts no jobs. */
  readonly isForecast?: true;
  /** The grace period of an unconfirmed deletion. Undefined if there is none, as in a forecast. */
  readonly announced?: DeletionAnnouncement;
}

/** A pending deletion must be announced in the status for the whole grace period. */
interface DeletionAnnouncement {
  readonly graceMs: number;
  /** The deletion time announced in the status, in ms since the epoch, or null. */
  readonly deletesAt: number | null;
}

/** The input of every planner stage. Built once per plan. */
export interface Situation {
  /** The effective spec. */
  readonly desired: Desired;
  readonly record: ClusterRecord;
  readonly infrastructure: InfrastructureView;
  /** The swarm view, corrected by `correctSwarmView`. Null if there is no swarm or it is unreachable. */
  readonly swarm: SwarmView | null;
  /** Why the swarm is unreachable. Null if it responded. */
  readonly silence: Problem | null;
  /** All nodes, with their members as listed by the swarm. */
  readonly nodes: readonly Node[];
  /** Members without a machine, as listed by the swarm. */
  readonly left: readonly Member[];
  readonly now: number;
  /** Stack information from sources other than the swarm. */
  readonly stacks: readonly ObservedStack[];
  /** See `Observed`. */
  readonly data?: ObservedData | undefined;
  readonly facts: PlanFacts;
  readonly isDocumented: boolean;
  /** False if no removal may start, because the spec is missing or the infrastructure does not match it yet. */
  readonly mayShrink: boolean;
}

/** A situation in which the swarm is reachable. */
export interface LiveSituation extends Situation {
  readonly swarm: SwarmView;
}

export const isLive = (at: Situation): at is LiveSituation => at.swarm !== null;

export function situationOf(
  desired: Desired,
  record: ClusterRecord,
  seen: InfrastructureView,
  { swarm: look, now, stacks = [], data }: Pick<Observed, 'swarm' | 'now' | 'stacks' | 'data'>,
  facts: PlanFacts,
  isDocumented: boolean,
): Situation {
  const listed = look.ok ? look.value : null;
  const infrastructure = withoutOutdated(seen, listed, record);
  const nodes = nodesOf(infrastructure, listed, desired.pools);
  const left = listed ? membersWithoutMachine(nodes, listed) : [];
  return {
    desired,
    record,
    infrastructure,
    swarm: listed && withDisplacements(correctSwarmView(listed, nodes, left), record.volumes),
    silence: look.ok ? null : look.problem,
    nodes,
    left,
    now,
    stacks,
    data,
    facts,
    isDocumented,
    mayShrink: isDocumented && isInfrastructureSettled(desired, infrastructure),
  };
}

/** True once the provider has finished changing machines, so that skep can evaluate and remove them. */
export const isInfrastructureSettled = ({ namedBy }: Desired, { shared }: InfrastructureView): boolean =>
  namedBy !== 'provider' || shared.state === 'ready';

/**
 * Corrects the swarm's node list, which lags behind the provider. A manager whose machine is gone or stopped counts as
 * unreachable, so that no manager change relies on it. A worker whose machine is gone counts as down even while a new
 * leader still lists it as unknown, so that nothing waits for it.
 */
function correctSwarmView(swarm: SwarmView, nodes: readonly Node[], left: readonly Member[]): SwarmView {
  const gone = new Set(left);
  const absent = new Set([...left, ...nodes.flatMap((n) => (n.machine.state === 'stopped' ? (n.member ?? []) : []))]);
  if (absent.size === 0) return swarm;
  const members = swarm.members.map((m): Member => {
    if (m.manager) return absent.has(m) ? { ...m, manager: { ...m.manager, reachability: 'unreachable' } } : m;
    return gone.has(m) && m.state === 'unknown' && m.role === 'worker' ? { ...m, state: 'down' } : m;
  });
  return { ...swarm, members };
}

/** Sorts machines, members and services by ID, so that plans do not depend on listing order. */
export function sortObserved(observed: Observed): Observed {
  const { infrastructure, swarm } = observed;
  return {
    ...observed,
    infrastructure: infrastructure.ok
      ? { ok: true, value: { ...infrastructure.value, machines: byId(infrastructure.value.machines) } }
      : infrastructure,
    swarm:
      swarm.ok && swarm.value
        ? {
            ok: true,
            value: {
              ...swarm.value,
              members: byId(swarm.value.members),
              services: byId(swarm.value.services),
            },
          }
        : swarm,
  };
}

function byId<T extends { readonly id: string }>(items: readonly T[]): readonly T[] {
  // Fast path: a forecast passes items that are already sorted.
  if (items.every((item, i) => i === 0 || (items[i - 1] as T).id <= item.id)) return items;
  return [...items].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** The result of one part of the planner. */
export interface Part {
  readonly steps: readonly Step[];
  readonly holds: readonly Hold[];
  readonly waits: readonly Wait[];
}

export const NOTHING: Part = { steps: [], holds: [], waits: [] };

/**
 * Merges parts. A batch changes each member at most once, because a second step would have a stale version. The first
 * part wins, and the next reconciliation plans the rest.
 */
export function merge(...parts: readonly Partial<Part>[]): Part {
  const changed = new Set<string>();
  const steps = parts.flatMap(({ steps: some = [] }) =>
    some.filter((step) => {
      const member = changedBy(step);
      if (member === null) return true;
      const isFirst = !changed.has(member);
      changed.add(member);
      return isFirst;
    }),
  );
  return { steps, holds: parts.flatMap((p) => p.holds ?? []), waits: parts.flatMap((p) => p.waits ?? []) };
}

/** The member that a step changes, or null. A constraint changes the service, not the member. */
const changedBy = (step: Step): string | null =>
  'node' in step && step.kind !== 'constrain-service' ? step.node : null;

export const isEmpty = ({ steps, holds, waits }: Part): boolean => steps.length + holds.length + waits.length === 0;

/** safety.md 5: a node with the label `skep.hold` is never changed. */
export const labelHold = (what: string, hostname: string, why: string): Hold => ({
  reason: 'Paused',
  what,
  why: `the node has the label skep.hold=${why}`,
  release: REMEDIATION_COMMANDS.takeHoldOff(hostname),
});

/** Polling interval for fast-changing state. Hints provide low latency, and polling provides reliability. */
const RAFT_RECHECK_MS = 150;
/**
 * Polling interval for slow changes. A member is marked Down 10–15 s after its machine is gone (measured), so faster
 * polling gains nothing.
 */
export const SLOW_RECHECK_MS = 1_000;

/**
 * The polling interval grows with the elapsed time, so that completion is detected late by at most a tenth of the
 * duration.
 */
export const recheckAfter = (lastedMs: number): number =>
  Math.round(Math.min(Math.max(lastedMs / 10, RAFT_RECHECK_MS), SLOW_RECHECK_MS));
