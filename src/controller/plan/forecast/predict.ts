import type { Desired } from '../../../model/desired.ts';
import { MANAGERS, type MachineId, type NodeId, type SwarmId } from '../../../model/ids.ts';
import type { EngineView, InfrastructureView, Machine, Observed, PortsView } from '../../../model/observed.ts';
import { withPinnedNode } from '../../../model/policy/pinned-node.ts';
import { withSurge } from '../../../model/policy/surge.ts';
import { traitsOf } from '../../../model/provider-traits.ts';
import type { MachineRequest, Step } from '../../../model/step.ts';
import type { Member, NewSwarmOptions, ServiceView, SwarmView, TaskView } from '../../../model/swarm/swarm-view.ts';
import { isJob } from '../drains/placement.ts';
import { labelsFor, type Node, nodesOf } from '../nodes.ts';

/** These helpers modify the observed state. A part that could not be observed is left unchanged. */

function withInfrastructure(o: Observed, change: (seen: InfrastructureView) => Partial<InfrastructureView>): Observed {
  if (!o.infrastructure.ok) return o;
  const { value } = o.infrastructure;
  return { ...o, infrastructure: { ok: true, value: { ...value, ...change(value) } } };
}

function withSwarm(o: Observed, change: (seen: SwarmView) => Partial<SwarmView>): Observed {
  if (!o.swarm.ok || o.swarm.value === null) return o;
  const { value } = o.swarm;
  return { ...o, swarm: { ok: true, value: { ...value, ...change(value) } } };
}

const withMachine = (o: Observed, id: string, change: (machine: Machine) => Partial<Machine>): Observed =>
  withInfrastructure(o, ({ machines }) => ({ machines: withOne(machines, id, change) }));

const withMember = (o: Observed, id: string, change: Partial<Member>): Observed =>
  withSwarm(o, ({ members }) => ({ members: withOne(members, id, () => change) }));

function withOne<T extends { readonly id: string }>(
  all: readonly T[],
  id: string,
  change: (one: T) => Partial<T>,
): readonly T[] {
  return all.map((one) => (one.id === id ? { ...one, ...change(one) } : one));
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
  const nothing = { services: [], tasks: [], rootRotationInProgress: false };
  return { ...nothing, id, version: 1, through, members, init: options, options };
}

/** A new member is paused and has no labels. A new manager is the first of its swarm, and so the leader. */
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

/** The machine has joined or initialized the swarm. */
function inSwarm(o: Observed, id: MachineId, isFounder: boolean): Observed {
  const nodeId = placeholderNodeId(id);
  const news = machinesIn(o).flatMap((m) => (m.id === id ? newMember(m, nodeId, isFounder) : []));
  const joined = withMachine(o, id, ({ engine }) => ({ engine: engine && { ...engine, swarm: 'active', nodeId } }));
  return withSwarm(joined, ({ members }) => ({ members: [...members, ...news] }));
}

const withService = (o: Observed, id: string, change: (service: ServiceView) => Partial<ServiceView>): Observed =>
  withSwarm(o, ({ services }) => ({ services: withOne(services, id, change) }));

/** skep pauses a node to wait for its jobs and updates. This predicts that they have finished. */
function withJobsAndUpdatesFinished(o: Observed, node: NodeId): Observed {
  return withSwarm(o, ({ services, tasks }) => {
    const jobs = new Set(services.filter(isJob).map((s) => s.id));
    return {
      services: services.map((s) => (s.updating ? { ...s, updating: false } : s)),
      tasks: tasks.filter((t) => t.nodeId !== node || !jobs.has(t.serviceId)),
    };
  });
}

/** Moves the tasks of a drained node, or of one service on a paused node, to the first node that accepts tasks. */
function withoutTasks(o: Observed, node: NodeId, service?: string): Observed {
  return withSwarm(o, ({ members, services, tasks }) => {
    const other = members.find((m) => m.state === 'ready' && m.availability === 'active');
    const global = new Set(services.filter((s) => s.mode === 'global').map((s) => s.id));
    const limited = new Set(services.filter((s) => s.restartMaxAttempts > 0).map((s) => s.id));
    // An update creates tasks from a new spec, which resets Docker's restart count.
    const restartsOf = (t: TaskView): number =>
      service === undefined && limited.has(t.serviceId) ? t.restarts + 1 : 0;
    const moved = (t: TaskView): readonly TaskView[] =>
      other && !global.has(t.serviceId) ? [{ ...t, nodeId: other.id, restarts: restartsOf(t) }] : [];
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

/** The survivor becomes the only manager of the new swarm. Other machines that report membership become its workers. */
function predictForcedCluster(o: Observed, survivor: MachineId, desired: Desired): Observed {
  const record = o.record.ok ? o.record.value : null;
  if (!record?.swarmId) return o;
  const members = machinesIn(o).flatMap((machine): readonly Member[] => {
    const pool = desired.pools.find((p) => p.name === machine.pool);
    if (!pool || !machine.engine?.nodeId) return [];
    const member = newMember(machine, machine.engine.nodeId, machine.id === survivor);
    return [{ ...member, availability: pool.availability, labels: labelsFor(pool, machine, member) }];
  });
  const options = { ...desired.swarm, ...desired.swarmOptions };
  return { ...o, swarm: { ok: true, value: newSwarm(record.swarmId, survivor, options, members) } };
}

/**
 * Sets the state of a manager that returned after being declared lost. Null means that it has left its old swarm and
 * can be reused like any other machine.
 */
function withReturned(o: Observed, id: MachineId, as: 'stopped' | null): Observed {
  return withInfrastructure(o, ({ returned = [], benched = [], machines }) => {
    const one = returned.find((each) => each.id === id);
    if (one === undefined) return {};
    if (as !== null) return { returned: returned.map((each) => (each === one ? { id, as } : each)) };
    const request = { id, pool: MANAGERS, zone: '', hash: '' };
    return {
      returned: returned.filter((each) => each !== one),
      benched: benched.filter((each) => each !== id),
      machines: [...machines, newMachine(request, o.now)],
    };
  });
}

/** An unreachable swarm ceases to exist once the last machine has left it. */
function predictEmptySwarm(o: Observed): Observed {
  const isLeft = machinesIn(o).every((m) => !m.engine?.nodeId);
  return !o.swarm.ok && isLeft ? { ...o, swarm: { ok: true, value: null } } : o;
}

/**
 * Completes everything in progress: engines respond (members under their existing IDs), members are ready, and promoted
 * members are reachable.
 */
function completeTransitions(o: Observed, desired: Desired): Observed {
  if (!o.infrastructure.ok) return o;
  const nodes = nodesOf(o.infrastructure.value, o.swarm.ok ? o.swarm.value : null);
  const back = new Set(nodes.filter(({ machine }) => isEngineStarting(machine)).map(({ member }) => member?.id));
  const images = traitsOf(desired.spec).preloads(desired.spec);
  const machines = nodes.map((node) => settledMachine(node, images));
  const settled = withSwarm(o, ({ members }) => ({ members: members.map((m) => settledMember(m, back.has(m.id))) }));
  return withInfrastructure(settled, () => ({ machines }));
}

const isEngineStarting = ({ engine, state }: Machine): boolean => engine === null && state !== 'stopped';

/** An engine reports its swarm role. Its Raft peer list changes with every manager change and is not predicted. */
function settledMachine({ machine, member }: Node, images: readonly string[]): Machine {
  if (machine.state === 'stopped') return machine;
  const { peers: _, ...engine } = machine.engine ?? newEngine(member, images);
  const isManager = member ? member.role === 'manager' : engine.isManager;
  return { ...machine, state: 'running', engine: { ...engine, isManager } };
}

const newEngine = (member: Member | null, missingImages: readonly string[]): EngineView =>
  member ? { ...NEW_ENGINE, swarm: 'active', nodeId: member.id } : { ...NEW_ENGINE, missingImages };

function settledMember(m: Member, isBack: boolean): Member {
  const raft = m.manager ?? { leader: false, reachability: 'reachable' };
  return {
    ...m,
    state: m.state === 'down' && !isBack ? 'down' : 'ready',
    manager: m.role === 'manager' ? (isBack ? { ...raft, reachability: 'reachable' } : raft) : null,
  };
}

/**
 * Predicts the observed state after these steps succeed and everything in progress completes. Used only for forecasts,
 * never to plan a real batch.
 */
export function predictState(observed: Observed, steps: readonly Step[], desired: Desired): Observed {
  return completeTransitions(
    steps.reduce((world, step) => predictStep(world, step, desired), observed),
    desired,
  );
}

/** A provider that discovers the nodes itself reports no addresses. */
const opened = (
  { at, forwardTo }: PortsView,
  step: { readonly ports: readonly string[]; readonly forwardTo: readonly string[] },
): PortsView => ({ at, open: step.ports, closed: [], ...(forwardTo !== undefined && { forwardTo: step.forwardTo }) });

function predictStep(o: Observed, step: Step, desired: Desired): Observed {
  switch (step.kind) {
    case 'write-record':
      return { ...o, record: { ok: true, value: step.next } };
    case 'forget-record':
      return { ...o, record: { ok: true, value: null } };
    case 'ensure-carriers':
      return withInfrastructure(o, ({ shared }) => {
        const held = (shared.held ?? []).filter(({ digest }) => !step.confirmed?.includes(digest));
        const differences = held.flatMap((change) => change.differences);
        const state = differences.length > 0 ? 'partial' : 'ready';
        return { shared: { ...shared, state, differences, held, forwardTo: step.forwardTo } };
      });
    case 'follow-ports':
      return withInfrastructure(o, ({ ports }) => (ports ? { ports: opened(ports, step) } : {}));
    case 'destroy-carriers':
      return withInfrastructure(o, ({ shared }) => ({ shared: { ...shared, state: 'absent', leftovers: 0 } }));
    case 'grow-pool':
      return withInfrastructure(o, ({ machines }) => ({
        machines: [...machines, ...step.machines.map((request) => newMachine(request, o.now))],
      }));
    case 'start-machine':
      return withMachine(o, step.machine, (machine) => ({
        state: 'booting',
        neverStarted: false,
        engine: o.swarm.ok || machine.neverStarted ? null : placeholderMemberEngine(machine),
      }));
    case 'stop-machine':
      return withReturned(
        withMachine(o, step.machine, () => ({ state: 'stopped', engine: null })),
        step.machine,
        'stopped',
      );
    case 'load-image':
      return withMachine(o, step.machine, ({ engine }) => ({
        engine: engine && { ...engine, missingImages: (engine.missingImages ?? []).filter((i) => i !== step.image) },
      }));
    case 'init-swarm': {
      const swarm = newSwarm('imagined' as SwarmId, step.machine, step.options, []);
      return inSwarm({ ...o, swarm: { ok: true, value: swarm } }, step.machine, true);
    }
    case 'force-new-cluster':
      return predictForcedCluster(o, step.machine, desired);
    case 'set-swarm':
      return withSwarm(o, () => ({ options: step.options }));
    case 'join':
      return inSwarm(o, step.machine, false);
    case 'leave':
      return predictEmptySwarm(
        withMachine(withReturned(o, step.machine, null), step.machine, ({ engine }) => ({
          engine: engine && { ...NEW_ENGINE, missingImages: engine.missingImages ?? [] },
        })),
      );
    case 'set-node': {
      const { availability, labels } = step;
      const set = withMember(o, step.node, { availability, labels });
      if (availability === 'drain') return withoutTasks(set, step.node);
      return availability === 'pause' ? withJobsAndUpdatesFinished(set, step.node) : set;
    }
    case 'promote':
      return withMember(o, step.node, { role: 'manager' });
    case 'demote':
      return withMember(o, step.node, { role: 'worker' });
    case 'remove-machine': {
      const said = machinesIn(o).flatMap(({ id, engine }) => (id === step.machine ? (engine?.nodeId ?? []) : []));
      const after = withInfrastructure(o, ({ machines, shared, leftDisks }) => ({
        machines: machines.filter((m) => m.id !== step.machine),
        ...(leftDisks && { leftDisks: leftDisks.filter(({ machine }) => machine !== step.machine) }),
        // The shared infrastructure remains.
        shared: { ...shared, leftovers: 1 },
      }));
      return withSwarm(after, ({ members }) => ({
        members: members.map((m) => (m.hostname === step.machine || said.includes(m.id) ? { ...m, state: 'down' } : m)),
      }));
    }
    case 'remake-machine':
      return withInfrastructure(o, ({ machines }) => ({
        machines: machines.map(({ stale, ...m }) => (m.id === step.machine || !stale ? m : { ...m, stale })),
      }));
    case 'restart-machine':
      return withMachine(o, step.machine, () => ({ restart: { at: step.at, is: 'over' } }));
    case 'mend-way':
      return withInfrastructure(o, ({ network }) => (network ? { network: { ...network, faults: [] } } : {}));
    case 'remove-images':
      return withInfrastructure(o, ({ machines }) => ({
        machines: machines.map((machine) => {
          const { disk: _, ...others } = machine;
          return machine.id === step.machine ? others : machine;
        }),
      }));
    case 'constrain-service': {
      const { service, node, on } = step;
      const constrained = withService(o, service, (s) => withSurge(s, node, on));
      return on ? withoutTasks(constrained, node, service) : constrained;
    }
    case 'place-service': {
      const { home, replicas } = step.to;
      return withService(o, step.service, (s) => ({
        ...(home !== undefined && withPinnedNode(s, home)),
        ...(replicas !== undefined && { replicas }),
      }));
    }
    case 'restart-service':
    case 'rebalance-service':
      return withService(o, step.service, ({ forceUpdate }) => ({ forceUpdate: forceUpdate + 1 }));
    case 'deploy':
    case 'clean-deployment':
    case 'unpin-services':
    case 'renew-login':
    case 'remove-deployment':
      return { ...o, stacks: (o.stacks ?? []).filter(({ name }) => name !== step.stack) };
    // A forecast never starts these steps.
    case 'run-job':
    case 'begin-data-work':
    case 'prepare-data-work':
    case 'end-data-work':
    case 'list-backups':
      return o;
    case 'remove-member':
      return withSwarm(o, ({ members }) => ({ members: members.filter((m) => m.id !== step.node) }));
  }
}
