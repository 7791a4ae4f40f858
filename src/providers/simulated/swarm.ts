import { ok, type Result } from '../../base/result.ts';
import type { MachineId, NodeId } from '../../model/ids.ts';
import { type Problem, refused } from '../../model/problem.ts';
import type { SwarmRef } from '../refs.ts';
import type { Swarm } from '../swarm-control.ts';
import { demote, forceNew, initWorldSwarm, remove, setOptions, swarmWithLeader } from './control-api.ts';
import type { SimulatedOptions } from './infrastructure.ts';
import { conflict, gone, unreachableResult } from './problems.ts';
import { bumpMemberVersion } from './raft.ts';
import { isReached, machineOf, memberOf } from './reach.ts';
import { constrain, place, rebalance, runJob } from './service-updates.ts';
import { JOIN_MS, PEER_MS } from './times.ts';
import { observeSwarm } from './view.ts';
import type { World, WorldMachine, WorldMember, WorldSwarm } from './world.ts';
import type { ChangeCause } from './world-store.ts';

type Outcome = Result<void, Problem>;
interface LeaderContext {
  readonly world: World;
  readonly machine: WorldMachine;
  readonly swarm: WorldSwarm;
  readonly now: number;
}

export function createSwarm({ owner, worlds }: SimulatedOptions): Swarm {
  /** Calls `action` with a machine whose engine is reachable. */
  function withMachine(
    ref: SwarmRef,
    id: MachineId,
    cause: ChangeCause,
    signal: AbortSignal,
    action: (world: World, machine: WorldMachine, now: number) => Outcome,
  ): Promise<Outcome> {
    return worlds.change(ref.cluster, cause, signal, ({ world, now }) => {
      const machine = world?.owner === owner ? machineOf(world, id) : undefined;
      if (!world || !machine) return gone(`machine ${id}`);
      return isReached(machine) ? action(world, machine, now) : unreachableResult(id, 'its engine does not respond');
    });
  }

  /** Calls `action` with a swarm, through a manager that sees a leader. */
  function withLeader(
    ref: SwarmRef,
    via: MachineId,
    cause: ChangeCause,
    signal: AbortSignal,
    action: (context: LeaderContext) => Outcome,
  ): Promise<Outcome> {
    return withMachine(ref, via, cause, signal, (world, machine, now) => {
      const withLeaderResult = swarmWithLeader(world, machine);
      return withLeaderResult.ok ? action({ world, machine, swarm: withLeaderResult.value, now }) : withLeaderResult;
    });
  }

  /** Updates one node at the version that the planner saw. */
  function update(
    ref: SwarmRef,
    via: MachineId,
    { cause, node, version }: { cause: ChangeCause; node: NodeId; version: number },
    signal: AbortSignal,
    action: (context: LeaderContext, member: WorldMember) => Outcome,
  ): Promise<Outcome> {
    return withLeader(ref, via, cause, signal, (context) => {
      const member = memberOf(context.swarm, node);
      if (!member) return gone(`node ${node}`);
      if (member.version !== version) return conflict(`node ${member.hostname}`);
      const result = action(context, member);
      if (result.ok) bumpMemberVersion(context.swarm, member);
      return result;
    });
  }

  return {
    async observe(ref, machines) {
      const world = worlds.read(ref.cluster);
      const inSwarm = machines.filter(({ engine }) => engine !== null && engine.swarm !== 'inactive');
      if (inSwarm.length === 0) return ok(null);
      let failure: Result<never, Problem> = unreachableResult(`the swarm of ${ref.cluster}`, 'no manager responds');
      for (const { id, engine } of inSwarm) {
        const machine = engine?.isManager && world?.owner === owner ? machineOf(world, id) : undefined;
        if (!world || !machine || !isReached(machine)) continue;
        const withLeaderResult = swarmWithLeader(world, machine);
        if (withLeaderResult.ok) return ok(observeSwarm(world, withLeaderResult.value, machine));
        if (withLeaderResult.problem.kind === 'no-leader') failure = withLeaderResult;
      }
      return failure;
    },
    init: (ref, id, options, signal) =>
      withMachine(ref, id, 'init-swarm', signal, (world, machine) => {
        if (machine.membership || machine.joining) return refused('This node is already part of a swarm.');
        initWorldSwarm(world, machine, options);
        return ok(undefined);
      }),
    forceNew: (ref, id, security, signal) =>
      withMachine(ref, id, 'force-new-cluster', signal, (world, machine) => forceNew(world, machine, security)),
    setSwarm: (ref, via, version, options, signal) =>
      withLeader(ref, via, 'set-swarm', signal, ({ swarm }) => {
        if (swarm.version !== version) return conflict(`the swarm of ${ref.cluster}`);
        setOptions(swarm, options);
        return ok(undefined);
      }),
    join: (ref, id, via, signal) =>
      withMachine(ref, id, 'join', signal, (world, machine, now) => {
        if (machine.trouble === 'aside') {
          delete machine.trouble;
          machine.membership = null;
        }
        if (machine.trouble) return refused('This node is already part of a swarm.');
        if (machine.membership || machine.joining) return ok(undefined);
        const manager = machineOf(world, via);
        if (!manager) return gone(`machine ${via}`);
        if (!isReached(manager)) return unreachableResult(via, 'its engine does not respond');
        const withLeaderResult = swarmWithLeader(world, manager);
        if (!withLeaderResult.ok) return withLeaderResult;
        machine.joining = { swarm: withLeaderResult.value.id, joinsAt: now + JOIN_MS };
        return ok(undefined);
      }),
    leave: (ref, id, signal) =>
      withMachine(ref, id, 'leave', signal, (_world, machine) => {
        Object.assign(machine, { membership: null, joining: null });
        delete machine.trouble;
        return ok(undefined);
      }),
    setNode: (ref, via, node, changes, signal) =>
      update(ref, via, { cause: 'set-node', node: node.id, version: node.version }, signal, (_context, member) => {
        Object.assign(member, { availability: changes.availability, labels: { ...changes.labels } });
        return ok(undefined);
      }),
    promote: (ref, via, node, signal) =>
      update(ref, via, { cause: 'promote', node: node.id, version: node.version }, signal, ({ now }, member) => {
        if (member.role === 'worker') Object.assign(member, { role: 'manager', roleAt: now + PEER_MS });
        return ok(undefined);
      }),
    demote: (ref, via, node, signal) =>
      update(ref, via, { cause: 'demote', node: node.id, version: node.version }, signal, ({ swarm, now }, member) =>
        demote(swarm, member, now),
      ),
    constrain: (ref, via, service, constraint, signal) =>
      withLeader(ref, via, 'constrain-service', signal, ({ swarm }) => constrain(swarm, service, constraint)),
    place: (ref, via, service, placement, signal) =>
      withLeader(ref, via, 'place-service', signal, ({ swarm }) => place(swarm, service, placement)),
    rebalance: (ref, via, service, signal) =>
      withLeader(ref, via, 'rebalance-service', signal, ({ swarm }) => rebalance(swarm, service)),
    runJob: (ref, via, service, run, signal) =>
      withLeader(ref, via, 'run-job', signal, ({ swarm }) => runJob(swarm, service, run)),
    remove: (ref, via, node, force, signal) =>
      withLeader(ref, via, 'remove-member', signal, ({ swarm }) => remove(swarm, node, force)),
  };
}
