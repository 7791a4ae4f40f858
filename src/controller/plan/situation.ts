import { CURES } from '../../model/commands.ts';
import type { ObservedData } from '../../model/data/data-work.ts';
import { withDisplacements } from '../../model/data/volume-locations.ts';
import type { Desired } from '../../model/desired.ts';
import type { Hold } from '../../model/hold.ts';
import type { InfrastructureView, Observed } from '../../model/observed.ts';
import type { Wait } from '../../model/plan.ts';
import type { Problem } from '../../model/problem.ts';
import type { ClusterRecord, Keeper } from '../../model/record.ts';
import type { ObservedStack } from '../../model/stack.ts';
import type { Step } from '../../model/step.ts';
import type { Member, SwarmView } from '../../model/swarm/swarm-view.ts';
import { withoutOutdated } from './moves/outdated.ts';
import { membersWithoutMachine, type Node, nodesOf } from './nodes.ts';

/** What a plan needs besides what is declared and what was seen. */
export interface PlanFacts {
  readonly owner: string;
  /** Term of the lease under which this pass runs. */
  readonly term: number;
  /** This controller. Left out: a command plans. */
  readonly keeper?: Keeper;
  /** True: it may take the cluster from a controller whose lease is in another place. */
  readonly takesOver?: boolean;
  /** Minor version of this skep, e.g. `0.1`. */
  readonly writer: string;
  /** Wall time of the listing that `declared` comes from, ms since the epoch. */
  readonly listedAt: number;
  /** How many deletions of other clusters of this owner began within the last hour. */
  readonly deletionsLastHour: number;
  readonly maxDeletions: number;
  /**
   * Since when the cluster's status says that a look fails, in ms since the epoch. Null: no look fails, or it is not
   * known.
   */
  readonly silentSince: number | null;
  /** True: the plan looks ahead, and begins no jobs. */
  readonly isForecast?: true;
  /** What an unconfirmed deletion waits for. Left out: for nothing, as when a plan looks ahead. */
  readonly announced?: Announced;
}

/** Before a cluster is deleted, its status says so for the whole grace time. */
interface Announced {
  readonly graceMs: number;
  /** When it will be deleted, as its status says, in ms since the epoch. Null: its status says no such thing. */
  readonly deletesAt: number | null;
}

/** One cluster as every part of the planner sees it. Made once for each plan. */
export interface Situation {
  /** The spec in force. */
  readonly desired: Desired;
  readonly record: ClusterRecord;
  readonly infrastructure: InfrastructureView;
  /** The swarm as skep believes it: see `believed`. Null: there is none, or it did not answer. */
  readonly swarm: SwarmView | null;
  /** Why the swarm did not answer. Null: it did. */
  readonly silence: Problem | null;
  /** All nodes, with their members as the swarm lists them. */
  readonly nodes: readonly Node[];
  /** Members without a machine, as the swarm lists them. */
  readonly left: readonly Member[];
  readonly now: number;
  /** What is known of the compose stacks besides the swarm. */
  readonly stacks: readonly ObservedStack[];
  /** See `Observed`. */
  readonly data?: ObservedData | undefined;
  readonly facts: PlanFacts;
  readonly isDocumented: boolean;
  /**
   * False: skep begins nothing that removes something, because the document is missing or the infrastructure is not yet as
   * declared.
   */
  readonly mayShrink: boolean;
}

/** A situation in which the swarm answers. */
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
    swarm: listed && withDisplacements(believed(listed, nodes, left), record.volumes),
    silence: look.ok ? null : look.problem,
    nodes,
    left,
    now,
    stacks,
    data,
    facts,
    isDocumented,
    mayShrink: isDocumented && isCarried(desired, infrastructure),
  };
}

/** True: the provider will not change the machines any more, so skep may judge and remove machines as they are now. */
export const isCarried = ({ namedBy }: Desired, { shared }: InfrastructureView): boolean =>
  namedBy !== 'provider' || shared.state === 'ready';

/**
 * The swarm as skep believes it. The swarm's list lags behind what the provider says of machines. A manager whose
 * machine is gone or stopped counts as unreachable, so that no change of the managers counts on it. A worker whose
 * machine is gone counts as down, also while a new leader has not heard of all members yet, so that nothing waits for
 * it.
 */
function believed(swarm: SwarmView, nodes: readonly Node[], left: readonly Member[]): SwarmView {
  const gone = new Set(left);
  const absent = new Set([...left, ...nodes.flatMap((n) => (n.machine.state === 'stopped' ? (n.member ?? []) : []))]);
  if (absent.size === 0) return swarm;
  const members = swarm.members.map((m): Member => {
    if (m.manager) return absent.has(m) ? { ...m, manager: { ...m.manager, reachability: 'unreachable' } } : m;
    return gone.has(m) && m.state === 'unknown' && m.role === 'worker' ? { ...m, state: 'down' } : m;
  });
  return { ...swarm, members };
}

/**
 * What was seen, with machines, members and services sorted by id. So a plan does not depend on the order in which they
 * were listed.
 */
export function inOrder(observed: Observed): Observed {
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
  // A forecast goes on from items that are sorted already.
  if (items.every((item, i) => i === 0 || (items[i - 1] as T).id <= item.id)) return items;
  return [...items].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** What one part of the planner returns: steps to take now, holds, and waits. */
export interface Part {
  readonly steps: readonly Step[];
  readonly holds: readonly Hold[];
  readonly waits: readonly Wait[];
}

export const NOTHING: Part = { steps: [], holds: [], waits: [] };

/**
 * Merges several parts into one. A batch changes each member only once, because a second step would meet a newer
 * version of the member. The first part that changes a member wins, and the next look decides about the rest.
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

/** The member that a step changes. Null: none. A constraint changes its service, not the member. */
const changedBy = (step: Step): string | null =>
  'node' in step && step.kind !== 'constrain-service' ? step.node : null;

export const isEmpty = ({ steps, holds, waits }: Part): boolean => steps.length + holds.length + waits.length === 0;

/** safety.md 5: a node with the label `skep.hold` is never changed. */
export const labelHold = (what: string, hostname: string, why: string): Hold => ({
  reason: 'Paused',
  what,
  why: `the node carries skep.hold=${why}`,
  release: CURES.takeHoldOff(hostname),
});

/**
 * How often skep looks at what changes quickly, without a hint, in ms. Our choice: hints make skep fast, this makes it
 * reliable.
 */
const RAFT_RECHECK_MS = 150;
/**
 * How often skep looks at what may take long. A member is called Down 10–15 s after its machine went (measured), so
 * looking more often gains nothing.
 */
export const SLOW_RECHECK_MS = 1_000;

/**
 * The longer something lasts, the more rarely skep looks at it. So its end is noticed late by at most a tenth of its
 * duration.
 */
export const recheckAfter = (lastedMs: number): number =>
  Math.round(Math.min(Math.max(lastedMs / 10, RAFT_RECHECK_MS), SLOW_RECHECK_MS));
