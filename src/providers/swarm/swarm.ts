import type { Clock } from '../../base/clock.ts';
import { groupedBy } from '../../base/grouped-by.ts';
import { hedge } from '../../base/hedge.ts';
import { withTimeout } from '../../base/limit.ts';
import { fail, ok } from '../../base/result.ts';
import type { Engine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import { describeProblem, isTimeout, type Problem } from '../../model/problem.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { SwarmView } from '../../model/swarm/swarm-view.ts';
import type { Swarm } from '../swarm-control.ts';
import type { ApiNode, ApiService, ApiSwarm, ApiTask } from './api.ts';
import { createExitHealthReader, type ReadExitHealth } from './exit-health.ts';
import { createFailingChecksReader, type ReadFailingChecks } from './failing-checks.ts';
import { type ApiNetwork, lacksAddress, withFullNetworks } from './full-networks.ts';
import { nodesWithoutNetworks } from './lost-networks.ts';
import { createMembership } from './membership.ts';
import { createNodeUpdates } from './node-updates.ts';
import { ambiguousExits, failuresOf, recentlyStartedServiceIds, restartedServiceIds } from './service-failures.ts';
import { createServiceUpdates } from './service-updates.ts';
import { parseService, runningImagesOf } from './service-view.ts';
import {
  crashesOf,
  degradedServiceIds,
  exitedReplicasOf,
  recyclingFactsOf,
  stackFactsOf,
  tasksWithUnknownHealth,
} from './stack-facts.ts';
import { createPortsReader, type ReadPorts, updateFactsOf } from './starting-tasks.ts';
import { stateSizeOf } from './state-size.ts';
import type { SwarmOptions } from './swarm-options.ts';
import { createSwarmUpdates } from './swarm-updates.ts';
import { parseMember, parseSwarm } from './swarm-view.ts';
import { listsStoppingTasks, viewTasks } from './task-views.ts';

/**
 * Timeout for reading the whole view from one manager, which normally takes 0.05 s. Without a leader, `GET /nodes`
 * would block for 20 s.
 */
const OBSERVE_TIMEOUT_MS = 3_000;
/** Delay before a hedged request goes to the next manager: ten times the usual response time. */
const HEDGE_DELAY_MS = 500;
/**
 * All non-terminal desired states, for the `desired-state` filter. These are swarmkit's names, which the engine
 * accepts.
 */
const NON_TERMINAL_STATES = [
  'new',
  'pending',
  'assigned',
  'accepted',
  'preparing',
  'ready',
  'starting',
  'running',
  'complete',
];

/** Implements `Swarm` over any connection to the engines. */
export function createSwarm(options: SwarmOptions): Swarm {
  const { engineOf, clock } = options;
  const exitHealthReader = createExitHealthReader(options);
  const failingChecksReader = createFailingChecksReader(options);
  const portsReader = createPortsReader(options);
  return {
    async observe({ cluster }, machines, signal) {
      const members = machines.filter(({ engine }) => engine !== null && engine.swarm !== 'inactive');
      if (members.length === 0) return ok(null);
      const managers = members.filter(({ engine }) => engine?.isManager).sort(errorFreeFirst);
      // These managers have already been waited for, so halve the timeout.
      const limitMs = managers.every(({ engine }) => engine?.seemsLeaderless)
        ? OBSERVE_TIMEOUT_MS / 2
        : OBSERVE_TIMEOUT_MS;
      const result = await hedge(
        clock,
        managers,
        HEDGE_DELAY_MS,
        ({ id }, innerSignal) =>
          observeViaManager(
            clock,
            engineOf(cluster, id),
            id,
            innerSignal,
            limitMs,
            exitHealthReader(cluster, machines),
            failingChecksReader(cluster, machines),
            portsReader(cluster, machines),
          ),
        signal,
      );
      if (result.ok) return result;
      if (managers.length > 0 && managers.every(({ engine }) => engine?.seemsLeaderless))
        return fail({ kind: 'no-leader', detail: 'the managers respond, but none of them is the leader' });
      return fail(noManagerProblem(cluster, members, result.problem));
    },
    ...createMembership(options),
    ...createNodeUpdates(options),
    ...createSwarmUpdates(options),
    ...createServiceUpdates(options),
  };
}

/** Observes the swarm through one manager, with a timeout. */
export const observeViaManager = (
  clock: Clock,
  engine: Engine,
  manager: MachineId,
  signal: AbortSignal,
  limitMs = OBSERVE_TIMEOUT_MS,
  readExitHealth: ReadExitHealth | null = null,
  readFailingChecks: ReadFailingChecks | null = null,
  readPorts: ReadPorts | null = null,
) =>
  tryEngineCall(manager, signal, () =>
    withTimeout(clock, limitMs, signal, (innerSignal) =>
      readSwarmView(engine, manager, readExitHealth, readFailingChecks, readPorts, clock.now(), innerSignal),
    ),
  );

async function readSwarmView(
  engine: Engine,
  manager: MachineId,
  readExitHealth: ReadExitHealth | null,
  readFailingChecks: ReadFailingChecks | null,
  readPorts: ReadPorts | null,
  now: number,
  signal: AbortSignal,
): Promise<SwarmView> {
  const get = <T>(path: string, filters: object = {}): Promise<T> =>
    engine.call({ method: 'GET', path, query: { filters } }, signal);
  const [swarm, nodes, allServices, allTasks] = await Promise.all([
    engine.call<ApiSwarm>({ method: 'GET', path: '/swarm' }, signal).then(parseSwarm), // the tokens are dropped here
    get<readonly ApiNode[]>('/nodes'),
    get<readonly ApiService[]>('/services'),
    get<readonly ApiTask[]>('/tasks', { 'desired-state': NON_TERMINAL_STATES }),
  ]);
  // The temporary copy of a database that a restore starts is not one of the user's services.
  const twins = allServices.filter(({ Spec }) => Spec.Labels?.[LABEL.kind] === 'data').map(({ ID }) => ID);
  const services = allServices.filter(({ ID }) => !twins.includes(ID));
  const listed = allTasks.filter(({ ServiceID }) => !twins.includes(ServiceID));
  const desired = listed.some(lacksAddress)
    ? withFullNetworks(listed, services, await get<readonly ApiNetwork[]>('/networks', { scope: ['swarm'] }))
    : listed;
  const members = nodes.map(parseMember);
  const inactiveNodes = members.filter(listsStoppingTasks);
  const stopping =
    inactiveNodes.length > 0
      ? await get<readonly ApiTask[]>('/tasks', {
          node: inactiveNodes.map(({ id }) => id),
          'desired-state': ['shutdown', 'remove'],
        })
      : [];
  const restartLimited = services.flatMap(({ ID, Spec }) =>
    Spec.TaskTemplate?.RestartPolicy?.MaxAttempts ? [ID] : [],
  );
  const needingHistory = [...new Set([...degradedServiceIds(services, desired), ...restartLimited])];
  const unsettled = new Set([...needingHistory, ...recentlyStartedServiceIds(desired, now)]);
  const restarted = new Set(restartedServiceIds(services, desired, now));
  const suspects = services.filter(({ ID }) => unsettled.has(ID) || restarted.has(ID));
  const history =
    suspects.length > 0
      ? await get<readonly ApiTask[]>('/tasks', {
          service: suspects.map(({ ID }) => ID),
          'desired-state': ['shutdown'],
        })
      : [];
  const exited = history.filter(({ ServiceID }) => needingHistory.includes(ServiceID));
  const schedulableNodes = new Set(
    nodes.flatMap(({ ID, Spec, Status }) => (Spec.Availability === 'active' && Status.State === 'ready' ? [ID] : [])),
  );
  const degraded = { services: suspects, tasks: [...desired, ...history], nodes, now };
  const unknownHealth = [...new Set([...tasksWithUnknownHealth(services, history), ...ambiguousExits(degraded)])];
  const [health, hanging] = await Promise.all([
    readExitHealth && unknownHealth.length > 0 ? readExitHealth(unknownHealth, signal) : null,
    readFailingChecks?.(services, desired, signal),
  ]);
  const failures = failuresOf(degraded, health);
  const desiredByService = groupedBy(desired, ({ ServiceID }) => ServiceID);
  const views = services.map((service) => {
    const own = desiredByService.get(service.ID) ?? [];
    const view = {
      ...parseService(service),
      ...runningImagesOf(service, own),
      ...failures.get(service.ID),
      ...(hanging?.has(service.ID) && { isHanging: true as const }),
    };
    const deployment = stackFactsOf(service, own, exited, schedulableNodes, health, now);
    const exits = unsettled.has(service.ID) && {
      ...crashesOf(service, history, health, now),
      ...recyclingFactsOf(service, degraded.tasks, health, now),
    };
    if (deployment)
      return { ...view, deployment: { ...deployment, ...exits, ...updateFactsOf(service, own, readPorts) } };
    return { ...view, ...exitedReplicasOf(service, [...own, ...exited], schedulableNodes) };
  });
  const stateBytes = await stateSizeOf(engine, { nodes, services, tasks: desired }, signal);
  const withoutNetworks = nodesWithoutNetworks(desired, exited);
  return {
    ...swarm,
    ...(stateBytes !== undefined && { stateBytes }),
    ...(withoutNetworks.length > 0 && { withoutNetworks }),
    through: manager,
    members,
    services: views,
    tasks: viewTasks([...desired, ...stopping], exited, services),
  };
}

/** Sorts managers without an engine error first, because a partitioned manager still reports itself as a manager. */
function errorFreeFirst(a: Machine, b: Machine): number {
  return Number((a.engine?.error ?? null) !== null) - Number((b.engine?.error ?? null) !== null);
}

function noManagerProblem(cluster: ClusterName, members: readonly Machine[], problems: readonly Problem[]): Problem {
  const noLeader = problems.find(({ kind }) => kind === 'no-leader');
  if (noLeader) return noLeader;
  const subject = `the swarm of ${cluster}`;
  const first = problems[0];
  const timeout = problems.every(isTimeout) && { isTimeout: true as const };
  if (first) return { kind: 'unreachable', what: subject, detail: describeProblem(first), ...timeout };
  const locked = members.filter(({ engine }) => engine?.swarm === 'locked').map(({ id }) => id);
  if (locked.length > 0) return { kind: 'unreachable', what: subject, detail: `${locked.join(', ')}: locked` };
  return { kind: 'unreachable', what: subject, detail: 'no reachable machine is a manager' };
}
