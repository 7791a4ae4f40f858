import { desiredFrom } from '../../compose/stack-file.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { composeKeyOf } from '../../model/compose-key.ts';
import { type Desired, expand } from '../../model/desired.ts';
import { MANAGERS } from '../../model/ids.ts';
import { isScheduled } from '../../model/jobs/schedule.ts';
import { windowAt } from '../../model/policy/maintenance.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import type { Condition } from '../../model/status/status.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { matchesServiceSpec, type WorldService } from '../../providers/simulated/workload.ts';
import type { World, WorldSwarm } from '../../providers/simulated/world.ts';
import { PATHS } from '../simulation.ts';
import { fileOf } from '../stacks/compose.ts';
import type { Invariant, ReconcileEntry, Status, Trace, Violation } from '../trace.ts';

/**
 * S32: the `Healthy` condition is True although the world differs from the spec. The comparison reads the simulated world
 * itself, and uses neither the controller's observation nor the planner.
 */
export const S32: Invariant = (trace) => [...afterEachReconciliation(trace), ...atEnd(trace)];

/** The status that a reconciliation leaves behind, written or unchanged, is known when the same process starts the next one. */
function afterEachReconciliation({ entries }: Trace): readonly Violation[] {
  const lastReconciles = new Map<string, ReconcileEntry>();
  const statuses = new Map<string, Status>();
  return entries.flatMap((entry) => {
    if (entry.kind === 'status') statuses.set(entry.path, entry);
    // The status could not be written, so the file does not reflect the reconciliation under way.
    if (entry.kind === 'said' && entry.code === 'SKP415') lastReconciles.clear();
    if (entry.kind !== 'look') return [];
    const previous = lastReconciles.get(entry.cluster);
    lastReconciles.set(entry.cluster, entry);
    const status = statuses.get(`${PATHS.status}/${entry.cluster}.json`);
    if (!previous?.worlds || previous.by !== entry.by || previous.term !== entry.term || status?.by !== previous.by)
      return [];
    // A stale or false response is an injected fault that no controller can detect.
    if (previous.readFaults.length > 0 || previous.declared.kind !== 'document' || !reportsHealthy(status)) return [];
    const { desired } = previous.declared;
    const { before, after } = previous.worlds;
    // The world may change while it is observed, so a difference counts only if it existed throughout.
    const mayShrinkLater = waitsForWindow(desired, previous.at, status.text.includes('"OutsideWindow"'));
    const persistent = differencesOf(after, desired.spec, mayShrinkLater).filter((difference) =>
      differencesOf(before, desired.spec, mayShrinkLater).includes(difference),
    );
    return report(previous.at, previous.cluster, persistent);
  });
}

/** Status files are large, so only the list of conditions is parsed. */
const reportsHealthy = ({ text }: Status): boolean =>
  isHealthy(JSON.parse(/^ {4}"conditions": (\[.*?^ {4}\])/ms.exec(text)?.[1] ?? '[]'));

const atEnd = ({ end }: Trace): readonly Violation[] =>
  (end?.worlds ?? []).flatMap((world) => {
    const file = end?.statuses.get(world.cluster);
    if (!end || !file || !world.record || !isHealthy(file.status.conditions)) return [];
    const { spec, source, sizes } = world.record;
    const isReported = file.status.holds.some(({ reason }) => reason === 'OutsideWindow');
    const mayShrinkLater = waitsForWindow(expand(spec, source, sizes), end.at, isReported);
    return report(end.at, world.cluster, differencesOf(world, spec, mayShrinkLater));
  });

/** A removal that waits for a future window is no failure, provided that the status says so. */
function waitsForWindow({ maintenance }: Desired, at: number, isReported: boolean): boolean {
  if (!isReported) return false;
  const { open, changesAt } = windowAt(maintenance, at);
  return !open && changesAt !== null;
}

const isHealthy = (conditions: readonly Condition[]): boolean =>
  conditions.some((condition) => condition.type === 'Healthy' && condition.status === 'True');

const report = (at: number, cluster: string, differences: readonly string[]): readonly Violation[] =>
  differences.map((difference) => ({
    invariant: 'S32',
    at,
    why: `${cluster} is reported as healthy, but ${difference}`,
  }));

function differencesOf(world: World | null, { spec }: ClusterSpec, mayShrinkLater: boolean): readonly string[] {
  const swarm = world?.swarms.find(({ id }) => id === world.record?.swarmId);
  if (!world || !swarm) return ['it has no swarm'];
  return [
    ...[{ name: MANAGERS, count: spec.managers.count }, ...spec.workers].flatMap(({ name, count }) => {
      const { min, max } = typeof count === 'number' ? { min: count, max: count } : count;
      const ready = readyNodes(world, swarm, name);
      return ready < min || (ready > max && !mayShrinkLater) ? `pool ${name} has ${ready} ready nodes` : [];
    }),
    ...(spec.stacks ?? []).flatMap(({ name, compose }) => stackDifferences(swarm, name, compose)),
    ...swarm.services.flatMap((service) => missingTasks(swarm, service)),
  ];
}

const readyNodes = ({ machines }: World, { members }: WorldSwarm, pool: string): number =>
  machines.filter((machine) => {
    const member = members.find(({ id }) => id === machine.membership?.node);
    const role = pool === MANAGERS ? 'manager' : 'worker';
    // Existing servers get their pool from the node label, not from the machine.
    const machinePool = machine.host ? member?.labels[LABEL.pool] : machine.pool;
    return machinePool === pool && machine.state === 'running' && member?.state === 'ready' && member.role === role;
  }).length;

function stackDifferences(swarm: WorldSwarm, stack: string, compose: readonly string[]): readonly string[] {
  const file = fileOf(compose);
  const declared = desiredFrom(stack, file).services;
  const existing = swarm.services.filter(({ labels }) => labels[STACK_LABEL] === stack);
  const undeclared = existing.filter(({ name }) => declared.every((service) => service.name !== name));
  return [
    ...undeclared.map(({ name }) => `${name} is not declared and still exists`),
    ...declared.flatMap(({ name, hash, isLive, job }) => {
      const service = existing.find((candidate) => candidate.name === name);
      if (!service) return `${name} does not exist`;
      if (service.labels[LABEL.deployed] !== hash) return `${name} is another version`;
      const { replicas = 1, placement } = file.services[composeKeyOf(name, stack)]?.deploy ?? {};
      if (service.mode === 'replicated' && !isLive && !job && service.replicas !== Number(replicas))
        return `${name} has ${service.replicas} replicas instead of ${replicas}`;
      const missing = placement?.constraints?.find((constraint) => !service.constraints.includes(constraint));
      return missing === undefined ? [] : `${name} lacks the constraint ${missing}`;
    }),
  ];
}

/** Tasks of a service in a stack count only if they run its current spec, or have completed by design. */
function missingTasks({ tasks, members }: WorldSwarm, service: WorldService): readonly string[] {
  if (service.mode !== 'replicated' || isScheduled(service.labels)) return [];
  const healthy = tasks.filter((task) => {
    if (task.service !== service.id || (service.stack && !matchesServiceSpec(task, service))) return false;
    const isUp = task.state === 'running' && members.some(({ id, state }) => id === task.node && state === 'ready');
    return isUp || task.state === 'complete';
  });
  return healthy.length < (service.replicas ?? 0)
    ? [`${service.name} runs ${healthy.length} of ${service.replicas} tasks`]
    : [];
}
