import { REMEDIATION_COMMANDS } from '../../model/commands.ts';
import type { ObservedData } from '../../model/data/data-work.ts';
import { recordedCopies } from '../../model/data/legacy-volumes.ts';
import { clusterWithNonPlainData } from '../../model/data/non-plain-data.ts';
import { withReportedDirectories } from '../../model/data/volatile-data.ts';
import { withDisplacements } from '../../model/data/volume-locations.ts';
import type { VolumeCopy } from '../../model/data/volumes.ts';
import type { Desired } from '../../model/desired.ts';
import { clearedBy, commandStep } from '../../model/diagnosis.ts';
import type { Hold } from '../../model/hold.ts';
import type { Succession } from '../../model/installed/succession.ts';
import type { InfrastructureView, Observed } from '../../model/observed.ts';
import type { Wait } from '../../model/plan.ts';
import type { Problem } from '../../model/problem.ts';
import type { ClusterRecord, ManagingController } from '../../model/record.ts';
import type { ObservedStack } from '../../model/stack.ts';
import type { Step } from '../../model/step.ts';
import type { Member, SwarmView } from '../../model/swarm/swarm-view.ts';
import { withRecordedVolumes } from './drains/recorded-volumes.ts';
import { withoutRestoredData } from './drains/restored-data.ts';
import { withMoveSources, withoutEmptiedVolumes } from './moves/emptied.ts';
import { holdLabelOf, membersWithoutMachine, type Node, nodesOf } from './nodes.ts';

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
  readonly unreachableSince: number | null;
  /** True for a forecast, which starts no jobs. */
  readonly isForecast?: true;
  /** The grace period of an unconfirmed deletion. Undefined if there is none, as in a forecast. */
  readonly announced?: DeletionAnnouncement;
  /** Undefined unless this controller leads on one of the managers, and in a forecast. */
  readonly succession?: Succession | undefined;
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
  /** The copies of volumes in the record. */
  readonly copies: readonly VolumeCopy[];
  /** Why the swarm is unreachable. Null if it responded. */
  readonly swarmProblem: Problem | null;
  /** All nodes, with their members as listed by the swarm. */
  readonly nodes: readonly Node[];
  /** Members without a machine, as listed by the swarm. */
  readonly orphanedMembers: readonly Member[];
  readonly now: number;
  /** Stack information from sources other than the swarm. */
  readonly stacks: readonly ObservedStack[];
  /** See `Observed`. */
  readonly data?: ObservedData | undefined;
  readonly httpChecks?: Observed['httpChecks'];
  readonly images?: Observed['images'];
  readonly routes?: Observed['routes'];
  readonly facts: PlanFacts;
  readonly hasSpec: boolean;
  /** False if no removal may start, because the spec is missing or the infrastructure does not match it yet. */
  readonly mayShrink: boolean;
}

/** A situation in which the swarm is reachable. */
export interface LiveSituation extends Situation {
  readonly swarm: SwarmView;
}

export const isLive = (situation: Situation): situation is LiveSituation => situation.swarm !== null;

/** Builds the input of the planner's stages from the spec, the record and the observation. */
export function situationOf(
  desired: Desired,
  record: ClusterRecord,
  observedInfrastructure: InfrastructureView,
  {
    swarm: swarmResult,
    now,
    stacks: observedStacks = [],
    data,
    httpChecks,
    images,
    routes,
  }: Pick<Observed, 'swarm' | 'now' | 'stacks' | 'data' | 'httpChecks' | 'images' | 'routes'>,
  facts: PlanFacts,
  hasSpec: boolean,
): Situation {
  const { swarm: listedSwarm, stacks } = clusterWithNonPlainData(
    swarmResult.ok && swarmResult.value ? withReportedDirectories(swarmResult.value, record.backups) : null,
    observedStacks,
    desired.spec.spec.stacks,
  );
  const copies = recordedCopies(record, listedSwarm?.services);
  const afterMoves = withoutEmptiedVolumes(
    withMoveSources(
      withRecordedVolumes(observedInfrastructure, listedSwarm, copies),
      listedSwarm,
      copies,
      record.backups?.move,
    ),
    listedSwarm,
    copies,
    record.backups?.move,
  );
  const infrastructure = withoutRestoredData(afterMoves, listedSwarm, copies);
  const nodes = nodesOf(infrastructure, listedSwarm, desired.pools);
  const orphanedMembers = listedSwarm ? membersWithoutMachine(nodes, listedSwarm) : [];
  return {
    desired,
    record,
    infrastructure,
    swarm: listedSwarm && withDisplacements(correctSwarmView(listedSwarm, nodes, orphanedMembers), copies),
    copies,
    swarmProblem: swarmResult.ok ? null : swarmResult.problem,
    nodes,
    orphanedMembers,
    now,
    stacks,
    data,
    httpChecks,
    routes,
    images,
    facts,
    hasSpec,
    mayShrink: hasSpec && isInfrastructureSettled(desired, infrastructure),
  };
}

/**
 * Whether skep may evaluate and remove machines. A provider that names machines itself, such as AWS, must first have
 * finished changing the shared infrastructure. Always true for other providers.
 */
export const isInfrastructureSettled = ({ namedBy }: Desired, { shared }: InfrastructureView): boolean =>
  namedBy !== 'provider' || shared.state === 'ready';

/**
 * Corrects the swarm's node list, which lags behind the provider. A manager whose machine is gone or stopped counts as
 * unreachable, so that no manager change relies on it. A worker whose machine is gone counts as down even while a new
 * leader still lists it as unknown, so that nothing waits for it.
 */
function correctSwarmView(swarm: SwarmView, nodes: readonly Node[], orphanedMembers: readonly Member[]): SwarmView {
  const orphans = new Set(orphanedMembers);
  const absent = new Set([
    ...orphanedMembers,
    ...nodes.flatMap((node) => (node.machine.state === 'stopped' ? (node.member ?? []) : [])),
  ]);
  if (absent.size === 0) return swarm;
  const members = swarm.members.map((member): Member => {
    if (member.manager)
      return absent.has(member) ? { ...member, manager: { ...member.manager, reachability: 'unreachable' } } : member;
    return orphans.has(member) && member.state === 'unknown' && member.role === 'worker'
      ? { ...member, state: 'down' }
      : member;
  });
  return { ...swarm, members };
}

/** Sorts machines, members and services by ID, so that plans do not depend on listing order. */
export function sortObserved(observed: Observed): Observed {
  const { infrastructure, swarm } = observed;
  return {
    ...observed,
    infrastructure: infrastructure.ok
      ? { ok: true, value: { ...infrastructure.value, machines: sortById(infrastructure.value.machines) } }
      : infrastructure,
    swarm:
      swarm.ok && swarm.value
        ? {
            ok: true,
            value: {
              ...swarm.value,
              members: sortById(swarm.value.members),
              services: sortById(swarm.value.services),
            },
          }
        : swarm,
  };
}

function sortById<T extends { readonly id: string }>(items: readonly T[]): readonly T[] {
  // Fast path: a forecast passes items that are already sorted.
  if (items.every((item, i) => i === 0 || (items[i - 1] as T).id <= item.id)) return items;
  return [...items].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** The result of one part of the planner. */
export interface PartialPlan {
  readonly steps: readonly Step[];
  readonly holds: readonly Hold[];
  readonly waits: readonly Wait[];
}

export const EMPTY_PARTIAL_PLAN: PartialPlan = { steps: [], holds: [], waits: [] };

/**
 * Merges parts. A batch changes each member at most once, because a second step would have a stale version. The first
 * part wins, and the next reconciliation plans the rest.
 */
export function merge(...parts: readonly Partial<PartialPlan>[]): PartialPlan {
  const changed = new Set<string>();
  const steps = parts.flatMap(({ steps: partSteps = [] }) =>
    partSteps.filter((step) => {
      const member = memberChangedBy(step);
      if (member === null) return true;
      const isFirst = !changed.has(member);
      changed.add(member);
      return isFirst;
    }),
  );
  return { steps, holds: parts.flatMap((part) => part.holds ?? []), waits: parts.flatMap((part) => part.waits ?? []) };
}

/** The member that a step changes, or null. A constraint changes the service, not the member. */
const memberChangedBy = (step: Step): string | null =>
  'node' in step && step.kind !== 'constrain-service' ? step.node : null;

export const isEmpty = ({ steps, holds, waits }: PartialPlan): boolean =>
  steps.length + holds.length + waits.length === 0;

/** The hold on `action` for a node with the label `skep.hold`, which skep never changes (safety.md 5). */
export const labelHold = (cluster: string, action: string, hostname: string, labelValue: string): Hold => ({
  reason: 'Paused',
  what: action,
  why: `the node has the label skep.hold=${labelValue}`,
  ...clearedBy(commandStep('', REMEDIATION_COMMANDS.removeHoldLabel(cluster, hostname))),
});

/**
 * The hold on an action such as `replace`, if an operator labelled the node `skep.hold` or put its machine in Standby.
 * Null if neither applies.
 */
export function operatorHold(
  cluster: string,
  { machine, member }: Pick<Node, 'machine' | 'member'>,
  action: string,
): Hold | null {
  const what = `${action} ${machine.id}`;
  const label = holdLabelOf(member);
  if (label !== null) return labelHold(cluster, what, machine.id, label);
  return machine.standby
    ? {
        reason: 'Paused',
        what,
        why: 'its instance is in Standby',
        ...clearedBy(commandStep('', machine.standby.release)),
      }
    : null;
}

/** Polling interval for fast-changing state. Hints provide low latency, and polling provides reliability. */
const RAFT_RECHECK_MS = 150;
/**
 * Polling interval for slow changes. A member is marked Down 10–15 s after its machine is gone (measured), so faster
 * polling gains nothing.
 */
export const SLOW_RECHECK_MS = 1_000;

/**
 * The polling interval for a change that has run for `elapsedMs`: a tenth of that time, between 150 ms and 1 s. Short
 * changes are thus seen to complete promptly, and long ones are polled less often.
 */
export const recheckAfter = (elapsedMs: number): number =>
  Math.round(Math.min(Math.max(elapsedMs / 10, RAFT_RECHECK_MS), SLOW_RECHECK_MS));
