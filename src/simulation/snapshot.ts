import { staleEngine } from '../model/hosts/stale-engine.ts';
import type { Machine } from '../model/observed.ts';
import { usesExistingMachines } from '../model/provider-traits.ts';
import type { ClusterRecord } from '../model/record.ts';
import type { Member, SwarmView } from '../model/swarm/swarm-view.ts';
import { viewMachine, viewSwarm } from '../providers/simulated/view.ts';
import type { World, WorldSwarm } from '../providers/simulated/world.ts';
import type { ReconcileEntry, TracedChange } from './trace.ts';

/** A cluster's observed or true state, in a common form so that one rule can check both. */
export interface ClusterSnapshot {
  readonly machines: readonly Machine[];
  readonly swarm: SwarmView | null;
  readonly record: ClusterRecord | null;
}

export function snapshotOf(world: World | null): ClusterSnapshot {
  if (!world) return { machines: [], swarm: null, record: null };
  const [swarm] = [...swarmsIn(world)].sort((a, b) => b.members.length - a.members.length);
  const manager = world.machines.find((m) => m.membership?.node === swarm?.leader) ?? world.machines[0];
  return {
    machines: world.machines.map((machine) => viewMachine(world, machine)),
    swarm: swarm && manager ? viewSwarm(world, swarm, manager) : null,
    record: world.record,
  };
}

/** Parts whose observation failed are empty. S6 checks what skep may do without them. */
export function observedSnapshotOf({ observed: { infrastructure, swarm, record } }: ReconcileEntry): ClusterSnapshot {
  return {
    machines: infrastructure.ok ? infrastructure.value.machines : [],
    swarm: swarm.ok ? swarm.value : null,
    record: record.ok ? record.value : null,
  };
}

/**
 * The snapshots against which a change is checked: what its reconciliation observed, and the true state just before the
 * change. A rule is violated only if it fails in both, because the planner cannot know about later changes and S6
 * covers incomplete observations.
 */
export function snapshotsOf({ reconcile, before }: TracedChange): readonly ClusterSnapshot[] {
  return reconcile ? [observedSnapshotOf(reconcile), snapshotOf(before)] : [snapshotOf(before)];
}

/**
 * Whether an existing host's engine is older than the spec declares. skep upgrades it in place, so its node is
 * temporarily down.
 */
export function isStale({ record }: ClusterSnapshot, { engine }: Machine): boolean {
  if (!record || engine === null || !usesExistingMachines(record.spec.spec.provider)) return false;
  const { version } = record.spec.spec.engine;
  return version !== null && staleEngine(engine, null, version) !== null;
}

/** Whether skep is rebooting this host, so that its node is temporarily down. */
export const isRestarted = ({ record }: ClusterSnapshot, { id }: Machine): boolean =>
  record?.restarts?.some((restart) => restart.machine === id && restart.state !== 'over') ?? false;

export const memberOn = ({ swarm }: ClusterSnapshot, machine: Machine): Member | undefined =>
  swarm?.members.find(({ id, hostname }) =>
    machine.engine?.nodeId ? id === machine.engine.nodeId : hostname === machine.id,
  );

/** Machines that existed before the change and not after it. */
export function removedBy({ before, after }: TracedChange): readonly string[] {
  const remaining = new Set(after?.machines.map(({ id }) => id));
  return (before?.machines ?? []).map(({ id }) => id as string).filter((id) => !remaining.has(id as never));
}

/** Members whose desired role the change modified, with the new role. */
export function rolesChangedBy({
  before,
  after,
}: TracedChange): readonly { readonly node: string; readonly to: string }[] {
  const previousRoles = new Map(before?.swarms.flatMap((swarm) => swarm.members.map((m) => [m.id, m.role])));
  return (after?.swarms ?? []).flatMap((swarm) =>
    swarm.members
      .filter((m) => previousRoles.has(m.id) && previousRoles.get(m.id) !== m.role)
      .map((m) => ({ node: m.id, to: m.role })),
  );
}

/**
 * A cluster's swarms, excluding those that an operator declared lost and whose managers are no longer among its
 * machines.
 */
export const swarmsIn = ({ swarms, record, machines }: World): readonly WorldSwarm[] =>
  swarms.filter(({ id, peers }) => {
    const hasManager = peers.some(({ node }) => machines.some(({ membership }) => membership?.node === node));
    return hasManager || id === record?.swarmId || record?.recoveredAt === undefined;
  });
