import type { Desired } from '../../../model/desired.ts';
import { MANAGERS, type MachineId, type NodeId, type SwarmId } from '../../../model/ids.ts';
import { afterChange } from '../../../model/instance.ts';
import type { EngineView, InfrastructureView, Machine, Observed, PortsView } from '../../../model/observed.ts';
import { withPinnedNode } from '../../../model/policy/pinned-node.ts';
import { withSurge } from '../../../model/policy/surge.ts';
import { traitsOf } from '../../../model/provider-traits.ts';
import type { MachineRequest, Step } from '../../../model/step.ts';
import type { Member, NewSwarmOptions, ServiceView, SwarmView, TaskView } from '../../../model/swarm/swarm-view.ts';
import { isJob } from '../drains/placement.ts';
import { labelsFor, type Node, nodesOf } from '../nodes.ts';
import { predictMove } from './predict-move.ts';

/**
 * Predicts what skep would observe after a batch of steps, for forecasts. The `with…` helpers return a modified copy of
 * the observed state, and leave a part that could not be observed unchanged.
 */

function withInfrastructure(
  observed: Observed,
  change: (view: InfrastructureView) => Partial<InfrastructureView>,
): Observed {
  if (!observed.infrastructure.ok) return observed;
  const { value } = observed.infrastructure;
  return { ...observed, infrastructure: { ok: true, value: { ...value, ...change(value) } } };
}

function withSwarm(observed: Observed, change: (view: SwarmView) => Partial<SwarmView>): Observed {
  if (!observed.swarm.ok || observed.swarm.value === null) return observed;
  const { value } = observed.swarm;
  return { ...observed, swarm: { ok: true, value: { ...value, ...change(value) } } };
}

const withMachine = (observed: Observed, id: string, change: (machine: Machine) => Partial<Machine>): Observed =>
  withInfrastructure(observed, ({ machines }) => ({ machines: updateById(machines, id, change) }));

const withMember = (observed: Observed, id: string, change: Partial<Member>): Observed =>
  withSwarm(observed, ({ members }) => ({ members: updateById(members, id, () => change) }));

function updateById<T extends { readonly id: string }>(
  items: readonly T[],
  id: string,
  change: (item: T) => Partial<T>,
): readonly T[] {
  return items.map((item) => (item.id === id ? { ...item, ...change(item) } : item));
}

export const machinesIn = ({ infrastructure }: Observed): readonly Machine[] =>
  infrastructure.ok ? infrastructure.value.machines : [];

function newMachine({ id, pool, zone, hash }: MachineRequest, now: number): Machine {
  return {
    id,
    pool,
    zone,
    hash,
    address: id,
    state: 'booting',
    neverStarted: false,
    createdAt: now,
    engine: null,
    detail: null,
  };
}

/** A reachable engine that is not in a swarm. */
const NEW_ENGINE: EngineView = { version: '', swarm: 'inactive', nodeId: null, isManager: false, error: null };

function newSwarm(id: SwarmId, through: MachineId, options: NewSwarmOptions, members: readonly Member[]): SwarmView {
  const empty = { services: [], tasks: [], rootRotationInProgress: false };
  return { ...empty, id, version: 1, through, members, init: options, options };
}

/**
 * Predicts the swarm member for a machine that has just joined: paused and without labels. A new manager is the first
 * of its swarm, and so the leader.
 */
function newMember(machine: Machine, id: NodeId, isManager: boolean): Member {
  return {
    id,
    version: 1,
    hostname: machine.id,
    address: machine.address,
    role: isManager ? 'manager' : 'worker',
    availability: 'pause',
    state: 'ready',
    manager: isManager ? { leader: true, reachability: 'reachable' } : null,
    labels: {},
    engineVersion: '',
    resources: { nanoCpus: 0, memoryBytes: 0 },
    engineLabels: {},
    platform: { os: '', arch: '' },
  };
}

const placeholderNodeId = (machine: MachineId): NodeId => `imagined-${machine}` as NodeId;

/** The observed state after the machine has joined the swarm, or has initialized it as the founder. */
function withJoinedMachine(observed: Observed, id: MachineId, isFounder: boolean): Observed {
  const nodeId = placeholderNodeId(id);
  const newMembers = machinesIn(observed).flatMap((m) => (m.id === id ? newMember(m, nodeId, isFounder) : []));
  const joined = withMachine(observed, id, ({ engine }) => ({
    engine: engine && { ...engine, swarm: 'active', nodeId },
  }));
  return withSwarm(joined, ({ members }) => ({ members: [...members, ...newMembers] }));
}

const withService = (
  observed: Observed,
  id: string,
  change: (service: ServiceView) => Partial<ServiceView>,
): Observed => withSwarm(observed, ({ services }) => ({ services: updateById(services, id, change) }));

/** skep pauses a node to wait for its jobs and updates. This predicts that they have finished. */
function withJobsAndUpdatesFinished(observed: Observed, node: NodeId): Observed {
  return withSwarm(observed, ({ services, tasks }) => {
    const jobs = new Set(services.filter(isJob).map((s) => s.id));
    return {
      services: services.map((s) => (s.updating ? { ...s, updating: false } : s)),
      tasks: tasks.filter((t) => t.nodeId !== node || !jobs.has(t.serviceId)),
    };
  });
}

/**
 * Predicts that the node's tasks, or only those of `service`, move to the first node that accepts tasks,
 * preferably one without a task of their service, as Docker spreads them. Tasks of
 * global services are dropped instead, as are all tasks if there is no such node.
 */
function withoutTasks(observed: Observed, node: NodeId, service?: string): Observed {
  return withSwarm(observed, ({ members, services, tasks }) => {
    const candidates = members.filter((m) => m.state === 'ready' && m.availability === 'active');
    const [targetNode] = candidates;
    function freeNodeFor({ serviceId }: TaskView): Member | undefined {
      const taken = new Set(
        tasks.filter((t) => t.serviceId === serviceId && t.state === 'running').map((t) => t.nodeId),
      );
      return candidates.find(({ id }) => !taken.has(id));
    }
    const global = new Set(services.filter((s) => s.mode === 'global').map((s) => s.id));
    const withRestartLimit = new Set(services.filter((s) => s.restartMaxAttempts > 0).map((s) => s.id));
    // An update creates tasks from a new spec, which resets Docker's restart count.
    const restartsOf = (t: TaskView): number =>
      service === undefined && withRestartLimit.has(t.serviceId) ? t.restarts + 1 : 0;
    const moved = (t: TaskView): readonly TaskView[] =>
      targetNode && !global.has(t.serviceId)
        ? [{ ...t, nodeId: (freeNodeFor(t) ?? targetNode).id, restarts: restartsOf(t) }]
        : [];
    const leaves = (t: TaskView): boolean => t.nodeId === node && (service === undefined || t.serviceId === service);
    return { tasks: tasks.flatMap((t) => (leaves(t) ? moved(t) : t)) };
  });
}

/**
 * The engine of a machine that restarts while its swarm is unreachable. Its node ID is unknown, so a placeholder is
 * used.
 */
const placeholderMemberEngine = ({ id, pool }: Machine): EngineView => ({
  ...NEW_ENGINE,
  swarm: 'active',
  nodeId: placeholderNodeId(id),
  isManager: pool === MANAGERS,
});

/**
 * The observed state after `docker swarm init --force-new-cluster`. The survivor becomes the only manager of the new
 * swarm. Other machines that report membership become its workers.
 */
function predictForcedCluster(observed: Observed, survivor: MachineId, desired: Desired): Observed {
  const record = observed.record.ok ? observed.record.value : null;
  if (!record?.swarmId) return observed;
  const members = machinesIn(observed).flatMap((machine): readonly Member[] => {
    const pool = desired.pools.find((p) => p.name === machine.pool);
    if (!pool || !machine.engine?.nodeId) return [];
    const member = newMember(machine, machine.engine.nodeId, machine.id === survivor);
    return [{ ...member, availability: pool.availability, labels: labelsFor(pool, machine, member) }];
  });
  const options = { ...desired.swarm, ...desired.swarmOptions };
  return { ...observed, swarm: { ok: true, value: newSwarm(record.swarmId, survivor, options, members) } };
}

/**
 * Predicts what happens to a manager that returned after being declared lost: it is `stopped`, or (null) it has left
 * its old swarm and can be reused like any other machine. Changes nothing for other machines.
 */
function withReturned(observed: Observed, id: MachineId, state: 'stopped' | null): Observed {
  return withInfrastructure(observed, ({ returned = [], benched = [], machines }) => {
    const match = returned.find((entry) => entry.id === id);
    if (match === undefined) return {};
    if (state !== null) return { returned: returned.map((entry) => (entry === match ? { id, as: state } : entry)) };
    const request = { id, pool: MANAGERS, zone: '', hash: '' };
    return {
      returned: returned.filter((entry) => entry !== match),
      benched: benched.filter((entry) => entry !== id),
      machines: [...machines, newMachine(request, observed.now)],
    };
  });
}

/** Predicts that an unreachable swarm ceases to exist once the last machine has left it. Otherwise changes nothing. */
function predictEmptySwarm(observed: Observed): Observed {
  const allHaveLeft = machinesIn(observed).every((m) => !m.engine?.nodeId);
  return !observed.swarm.ok && allHaveLeft ? { ...observed, swarm: { ok: true, value: null } } : observed;
}

/**
 * Predicts the observed state once everything in progress has completed: engines respond (members under their existing
 * IDs), members are ready, and promoted members are reachable.
 */
function completeTransitions(observed: Observed, desired: Desired): Observed {
  if (!observed.infrastructure.ok) return observed;
  const nodes = nodesOf(observed.infrastructure.value, observed.swarm.ok ? observed.swarm.value : null);
  const returning = new Set(nodes.filter(({ machine }) => isEngineStarting(machine)).map(({ member }) => member?.id));
  const images = traitsOf(desired.spec).preloadImages(desired.spec);
  const machines = nodes.map((node) => settledMachine(node, images));
  const settled = withSwarm(observed, ({ members }) => ({
    members: members.map((m) => settledMember(m, returning.has(m.id))),
  }));
  return withInfrastructure(settled, () => ({ machines }));
}

const isEngineStarting = ({ engine, state }: Machine): boolean => engine === null && state !== 'stopped';

/**
 * Predicts the machine once it has finished starting: it is running, and its engine responds with the same role as its
 * swarm member. A stopped machine is returned unchanged. The engine's Raft peer list is dropped, because any predicted
 * change of managers would make it stale.
 */
function settledMachine({ machine, member }: Node, images: readonly string[]): Machine {
  if (machine.state === 'stopped') return machine;
  const { peers: _, ...engine } = machine.engine ?? newEngine(member, images);
  const isManager = member ? member.role === 'manager' : engine.isManager;
  return { ...machine, state: 'running', engine: { ...engine, isManager } };
}

/** The engine of a machine that has just started: in the swarm if it is a member, otherwise without its images. */
const newEngine = (member: Member | null, missingImages: readonly string[]): EngineView =>
  member ? { ...NEW_ENGINE, swarm: 'active', nodeId: member.id } : { ...NEW_ENGINE, missingImages };

/** The member once its join or role change has completed. A Down member stays Down unless its machine has returned. */
function settledMember(m: Member, hasReturned: boolean): Member {
  const raft = m.manager ?? { leader: false, reachability: 'reachable' };
  return {
    ...m,
    state: m.state === 'down' && !hasReturned ? 'down' : 'ready',
    manager: m.role === 'manager' ? (hasReturned ? { ...raft, reachability: 'reachable' } : raft) : null,
  };
}

/**
 * Predicts the observed state after these steps succeed and everything in progress completes. Used only for forecasts,
 * never to plan a real batch.
 */
export function predictState(observed: Observed, steps: readonly Step[], desired: Desired): Observed {
  return completeTransitions(
    steps.reduce((state, step) => predictStep(state, step, desired), observed),
    desired,
  );
}

/**
 * The ports after a `follow-ports` step has succeeded. A provider that discovers the nodes itself reports no addresses.
 */
const withOpenPorts = (
  { at, forwardTo }: PortsView,
  step: { readonly ports: readonly string[]; readonly forwardTo: readonly string[] },
): PortsView => ({ at, open: step.ports, closed: [], ...(forwardTo !== undefined && { forwardTo: step.forwardTo }) });

/** The observed state immediately after this step succeeds. */
function predictStep(observed: Observed, step: Step, desired: Desired): Observed {
  switch (step.kind) {
    case 'write-record':
      return { ...observed, record: { ok: true, value: step.next } };
    case 'forget-record':
      return { ...observed, record: { ok: true, value: null } };
    case 'ensure-infrastructure':
      return withInfrastructure(observed, ({ shared: { correctable, ...shared } }) => {
        const held = (shared.held ?? []).filter(({ digest }) => !step.confirmed?.includes(digest));
        const blocked = correctable ? shared.differences.filter((text) => !correctable.differences.includes(text)) : [];
        const differences = [...blocked, ...held.flatMap((change) => change.differences)];
        const state = differences.length > 0 ? 'partial' : 'ready';
        return { shared: { ...shared, state, differences, held, forwardTo: step.forwardTo } };
      });
    case 'follow-ports':
      return withInfrastructure(observed, ({ ports }) => (ports ? { ports: withOpenPorts(ports, step) } : {}));
    case 'destroy-infrastructure':
      return withInfrastructure(observed, ({ shared }) => ({ shared: { ...shared, state: 'absent', leftovers: 0 } }));
    case 'grow-pool':
      return withInfrastructure(observed, ({ machines }) => ({
        machines: [...machines, ...step.machines.map((request) => newMachine(request, observed.now))],
      }));
    case 'start-machine':
      return withMachine(observed, step.machine, (machine) => ({
        state: 'booting',
        neverStarted: false,
        engine: observed.swarm.ok || machine.neverStarted ? null : placeholderMemberEngine(machine),
      }));
    case 'stop-machine':
      return withReturned(
        withMachine(observed, step.machine, () => ({ state: 'stopped', engine: null })),
        step.machine,
        'stopped',
      );
    case 'change-instance':
      return withMachine(observed, step.machine, ({ instance }) =>
        instance ? { instance: afterChange(instance, step.change) } : {},
      );
    case 'delete-disk':
      return withInfrastructure(observed, ({ keptDisks = [] }) => ({
        keptDisks: keptDisks.filter(({ volume }) => volume !== step.volume),
      }));
    case 'load-image':
      return withMachine(observed, step.machine, ({ engine }) => ({
        engine: engine && { ...engine, missingImages: (engine.missingImages ?? []).filter((i) => i !== step.image) },
      }));
    case 'init-swarm': {
      const swarm = newSwarm('imagined' as SwarmId, step.machine, step.options, []);
      return withJoinedMachine({ ...observed, swarm: { ok: true, value: swarm } }, step.machine, true);
    }
    case 'force-new-cluster':
      return predictForcedCluster(observed, step.machine, desired);
    case 'set-swarm':
      return withSwarm(observed, () => ({ options: step.options }));
    case 'join':
      return withJoinedMachine(observed, step.machine, false);
    case 'leave':
      return predictEmptySwarm(
        withMachine(withReturned(observed, step.machine, null), step.machine, ({ engine }) => ({
          engine: engine && { ...NEW_ENGINE, missingImages: engine.missingImages ?? [] },
        })),
      );
    case 'set-node': {
      const { availability, labels } = step;
      const updated = withMember(observed, step.node, { availability, labels });
      if (availability === 'drain') return withoutTasks(updated, step.node);
      return availability === 'pause' ? withJobsAndUpdatesFinished(updated, step.node) : updated;
    }
    case 'promote':
      return withMember(observed, step.node, { role: 'manager' });
    case 'demote':
      return withMember(observed, step.node, { role: 'worker' });
    case 'remove-machine': {
      const nodeIds = machinesIn(observed).flatMap(({ id, engine }) =>
        id === step.machine ? (engine?.nodeId ?? []) : [],
      );
      const after = withInfrastructure(observed, ({ machines, shared, leftDisks }) => ({
        machines: machines.filter((m) => m.id !== step.machine),
        ...(leftDisks && { leftDisks: leftDisks.filter(({ machine }) => machine !== step.machine) }),
        // The shared infrastructure remains.
        shared: { ...shared, leftovers: 1 },
      }));
      return withSwarm(after, ({ members }) => ({
        members: members.map((m) =>
          m.hostname === step.machine || nodeIds.includes(m.id) ? { ...m, state: 'down' } : m,
        ),
      }));
    }
    case 'remake-machine':
      return withInfrastructure(observed, ({ machines }) => ({
        machines: machines.map(({ stale, ...m }) => (m.id === step.machine || !stale ? m : { ...m, stale })),
      }));
    case 'restart-machine':
      return withMachine(observed, step.machine, () => ({ restart: { at: step.at, is: 'over' } }));
    case 'repair-forwarding-entries':
    case 'repair-network':
      return withInfrastructure(observed, ({ network }) => (network ? { network: { ...network, faults: [] } } : {}));
    case 'remove-images':
      return withInfrastructure(observed, ({ machines }) => ({
        machines: machines.map((machine) => {
          const { disk: _, ...others } = machine;
          return machine.id === step.machine ? others : machine;
        }),
      }));
    case 'constrain-service': {
      const { service, node, on } = step;
      const constrained = withService(observed, service, (s) => withSurge(s, node, on));
      return on ? withoutTasks(constrained, node, service) : constrained;
    }
    case 'place-service': {
      const { home, replicas } = step.to;
      if (step.withData && home) return predictMove(observed, step.withData, home);
      return withService(observed, step.service, (s) => ({
        ...(home !== undefined && withPinnedNode(s, home)),
        ...(replicas !== undefined && { replicas }),
        // Any update resumes a paused one.
        ...(s.deployment?.recycling?.isPaused && {
          deployment: { ...s.deployment, recycling: { waiting: s.deployment.recycling.waiting, isExpected: true } },
        }),
      }));
    }
    case 'restart-service':
    case 'rebalance-service': {
      const updated = withService(observed, step.service, ({ forceUpdate }) => ({ forceUpdate: forceUpdate + 1 }));
      return withSwarm(updated, ({ tasks }) => ({
        tasks: tasks.filter(({ serviceId, isDropped }) => !isDropped || serviceId !== step.service),
      }));
    }
    case 'check-deployment': {
      const successes = step.pulls.flatMap(({ service, nodes }) =>
        nodes.map(({ hostname }) => ({ service, hostname })),
      );
      const pulled = { hash: step.hash, successes, failures: [], env: {} };
      const stacks = (observed.stacks ?? []).map((stack) => (stack.name === step.stack ? { ...stack, pulled } : stack));
      return { ...observed, stacks };
    }
    case 'deploy':
    case 'clean-deployment':
    case 'save-release':
    case 'unpin-services':
    case 'renew-login':
    case 'remove-deployment':
      return { ...observed, stacks: (observed.stacks ?? []).filter(({ name }) => name !== step.stack) };
    // A forecast never starts these steps.
    case 'run-job':
    case 'begin-data-work':
    case 'prepare-data-work':
    case 'end-data-work':
    case 'pull-images':
    case 'list-backups':
    case 'supply-images':
      return observed;
    case 'remove-member':
      return withSwarm(observed, ({ members }) => ({ members: members.filter((m) => m.id !== step.node) }));
  }
}
