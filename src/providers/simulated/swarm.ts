import { ok, type Result } from '../../base/result.ts';
import type { MachineId, NodeId } from '../../model/ids.ts';
import { type Problem, refused } from '../../model/problem.ts';
import type { Swarm, SwarmRef } from '../provider.ts';
import { demote, forceNew, initWorldSwarm, remove, setOptions, swarmWithLeader } from './control-api.ts';
import type { SimulatedOptions } from './infrastructure.ts';
import { conflict, gone, unreachableResult } from './problems.ts';
import { bumpMemberVersion } from './raft.ts';
import { isReached, machineOf, memberOf } from './reach.ts';
import { constrain, place, rebalance, runJob } from './service-updates.ts';
import { JOIN_MS, PEER_MS } from './times.ts';
import { viewSwarm } from './view.ts';
import type { World, WorldMachine, WorldMember, WorldSwarm } from './world.ts';
import type { Cause } from './world-store.ts';

type Outcome = Result<void, Problem>;
interface LeaderContext {
  readonly world: World;
  readonly machine: WorldMachine;
  readonly swarm: WorldSwarm;
  readonly now: number;
}

export function createSwarm({ owner, worlds }: SimulatedOptions): Swarm {
  /** Calls `act` with a machine whose engine is reachable. */
  function withMachine(
    ref: SwarmRef,
    id: MachineId,
    cause: Cause,
    signal: AbortSignal,
    act: (world: World, machine: WorldMachine, now: number) => Outcome,
  ): Promise<Outcome> {
    return worlds.change(ref.cluster, cause, signal, ({ world, now }) => {
      const machine = world?.owner === owner ? machineOf(world, id) : undefined;
      if (!world || !machine) return gone(`machine ${id}`);
      return isReached(machine) ? act(world, machine, now) : unreachableResult(id, 'its engine does not respond');
    });
  }

  /** Calls `act` with a swarm, through a manager that sees a leader. */
  function withLeader(
    ref: SwarmRef,
    via: MachineId,
    cause: Cause,
    signal: AbortSignal,
    act: (meeting: LeaderContext) => Outcome,
  ): Promise<Outcome> {
    return withMachine(ref, via, cause, signal, (world, machine, now) => {
      const led = swarmWithLeader(world, machine);
      return led.ok ? act({ world, machine, swarm: led.value, now }) : led;
    });
  }

  /** Updates one node at the version that the planner saw. */
  function update(
    ref: SwarmRef,
    via: MachineId,
    { cause, node, version }: { cause: Cause; node: NodeId; version: number },
    signal: AbortSignal,
    act: (meeting: LeaderContext, member: WorldMember) => Outcome,
  ): Promise<Outcome> {
    return withLeader(ref, via, cause, signal, (meeting) => {
      const member = memberOf(meeting.swarm, node);
      if (!member) return gone(`node ${node}`);
      if (member.version !== version) return conflict(`node ${member.hostname}`);
      const done = act(meeting, member);
      if (done.ok) bumpMemberVersion(meeting.swarm, member);
      return done;
    });
  }

  return {
    async observe(ref, machines) {
      const world = worlds.read(ref.cluster);
      const inSwarm = machines.filter(({ engine }) => engine !== null && engine.swarm !== 'inactive');
      if (inSwarm.length === 0) return ok(null);
      let trouble: Result<never, Problem> = unreachableResult(`the swarm of ${ref.cluster}`, 'no manager responds');
      for (const { id, engine } of inSwarm) {
        const machine = engine?.isManager && world?.owner === owner ? machineOf(world, id) : undefined;
        if (!world || !machine || !isReached(machine)) continue;
        const led = swarmWithLeader(world, machine);
        if (led.ok) return ok(viewSwarm(led.value, machine));
        if (led.problem.kind === 'no-leader') trouble = led;
      }
      return trouble;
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
    join: (ref, id, through, signal) =>
      withMachine(ref, id, 'join', signal, (world, machine, now) => {
        if (machine.trouble === 'aside') {
          delete machine.trouble;
          machine.membership = null;
        }
        if (machine.trouble) return refused('This node is already part of a swarm.');
        if (machine.membership || machine.joining) return ok(undefined);
        const manager = machineOf(world, through);
        if (!manager) return gone(`machine ${through}`);
        if (!isReached(manager)) return unreachableResult(through, 'its engine does not respond');
        const led = swarmWithLeader(world, manager);
        if (!led.ok) return led;
        machine.joining = { swarm: led.value.id, joinsAt: now + JOIN_MS };
        return ok(undefined);
      }),
    leave: (ref, id, signal) =>
      withMachine(ref, id, 'leave', signal, (_world, machine) => {
        Object.assign(machine, { membership: null, joining: null });
        delete machine.trouble;
        return ok(undefined);
      }),
    setNode: (ref, via, node, set, signal) =>
      update(ref, via, { cause: 'set-node', node: node.id, version: node.version }, signal, (_meeting, member) => {
        Object.assign(member, { availability: set.availability, labels: { ...set.labels } });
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
    constrain: (ref, via, service, against, signal) =>
      withLeader(ref, via, 'constrain-service', signal, ({ swarm }) => constrain(swarm, service, against)),
    place: (ref, via, service, to, signal) =>
      withLeader(ref, via, 'place-service', signal, ({ swarm }) => place(swarm, service, to)),
    rebalance: (ref, via, service, signal) =>
      withLeader(ref, via, 'rebalance-service', signal, ({ swarm }) => rebalance(swarm, service)),
    runJob: (ref, via, service, run, signal) =>
      withLeader(ref, via, 'run-job', signal, ({ swarm }) => runJob(swarm, service, run)),
    remove: (ref, via, node, force, signal) =>
      withLeader(ref, via, 'remove-member', signal, ({ swarm }) => remove(swarm, node, force)),
  };
}
