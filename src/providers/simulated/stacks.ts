import { ok, type Result } from '../../base/result.ts';
import { canonicalJson, sha256 } from '../../model/hash.ts';
import type { ClusterName } from '../../model/ids.ts';
import { isOneShot } from '../../model/jobs/one-shot.ts';
import { pinOf, withoutPin, withPin } from '../../model/policy/pin.ts';
import { type Problem, refused } from '../../model/problem.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { StackService, Stacks } from '../stacks.ts';
import { removeServices } from './containers.ts';
import { swarmWithLeader } from './control-api.ts';
import { databaseImageOf } from './images.ts';
import type { SimulatedOptions } from './infrastructure.ts';
import { leaderless } from './problems.ts';
import { isEngineUp } from './reach.ts';
import { isJob } from './scheduler.ts';
import { setStopFirst } from './service-updates.ts';
import { startServiceUpdate, useExistingTasks } from './updates.ts';
import { type WorldService, worldService } from './workload.ts';
import { nextId, type World, type WorldSwarm } from './world.ts';
import type { ChangeCause } from './world-store.ts';

/** Compose stacks in a simulated swarm. Images, external networks, configs and secrets always exist. */

/** Run time of a task that exits on its own. */
const TASK_RUN_TIME_MS = 5_000;

export function createStacks({ owner, worlds, hasActiveServices = false }: SimulatedOptions): Stacks {
  const onSwarm = (
    cluster: ClusterName,
    cause: ChangeCause,
    signal: AbortSignal,
    action: (swarm: WorldSwarm, world: World) => void,
  ): Promise<Result<void, Problem>> =>
    worlds.change(cluster, cause, signal, ({ world }) => {
      const ownedWorld = world?.owner === owner ? world : null;
      for (const machine of ownedWorld?.machines.filter(isEngineUp) ?? []) {
        const withLeader = ownedWorld && swarmWithLeader(ownedWorld, machine);
        if (!ownedWorld || !withLeader?.ok) continue;
        action(withLeader.value, ownedWorld);
        return ok(undefined);
      }
      return leaderless();
    });

  return {
    async deploy(cluster, services, signal) {
      let taken: string | undefined;
      const result = await onSwarm(cluster, 'deploy', signal, (swarm, world) => {
        [taken] = services.flatMap((service) => takenNetworksOf(service, swarm));
        if (taken === undefined)
          for (const service of services) upsertService(world, swarm, service, hasActiveServices);
      });
      return taken === undefined ? result : refused(`cannot create the network ${taken}: another stack has created it`);
    },
    imageVariables: async (image) => ok(databaseImageOf(image)?.env ?? {}),
    unpin: (cluster, versions, signal) =>
      onSwarm(cluster, 'unpin-services', signal, (swarm) => {
        for (const service of swarm.services.filter(({ name, version }) => versions[name] === version)) {
          setStopFirst(service, false);
          startServiceUpdate(swarm, Object.assign(service, withoutPin(service)));
        }
      }),
    saveRelease: (cluster, { stack, hash, data, keep }, signal) =>
      onSwarm(cluster, 'clean-deployment', signal, (swarm) => {
        const retained = Object.entries(swarm.releases?.[stack] ?? {}).filter(
          ([other]) => keep?.includes(other) ?? true,
        );
        swarm.releases = { ...swarm.releases, [stack]: { ...Object.fromEntries(retained), [hash]: data } };
      }),
    async readReleases(cluster, stack, signal) {
      let data: Readonly<Record<string, string>> = {};
      const result = await onSwarm(cluster, null, signal, (swarm) => {
        data = { ...swarm.releases?.[stack] };
      });
      return result.ok ? ok(data) : result;
    },
    remove: (cluster, stack, names, signal) =>
      onSwarm(cluster, 'remove-deployment', signal, (swarm, world) => {
        const isRemoved = ({ name, labels }: WorldService): boolean =>
          labels[STACK_LABEL] === stack && (names?.includes(name) ?? true);
        if (names === null) delete swarm.releases?.[stack];
        removeServices(world, swarm, isRemoved);
      }),
  };
}

/** `docker stack deploy` finds a stack's networks by their label, so it fails to create one that another stack has. */
const takenNetworksOf = ({ namedNetworks = [], labels }: StackService, { services }: WorldSwarm): readonly string[] =>
  namedNetworks.filter((name) =>
    services.some(
      (other) => other.labels[STACK_LABEL] !== labels[STACK_LABEL] && other.stack?.namedNetworks?.includes(name),
    ),
  );

/** Like `docker stack deploy`, this preserves `forceUpdate`. It recreates a service whose mode changes, which Docker refuses. */
function upsertService(world: World, swarm: WorldSwarm, request: StackService, isActive: boolean): void {
  const { rollsBack, failure, forceRestart, pinsFirst, seenVersion, namedNetworks, ...rest } = request;
  const existing = swarm.services.find(({ name, mode }) => name === request.name && mode === request.mode);
  const isSubmitted = existing?.labels[LABEL.deployed] === request.labels[LABEL.deployed];
  if (seenVersion !== undefined && isSubmitted && existing?.version !== seenVersion) return;
  const program = sha256(canonicalJson([request.labels[LABEL.deployed] ?? null])).slice(0, 16);
  const service = worldService({
    ...(rest as unknown as Partial<WorldService>), // cloned by `worldService`, so no state is shared
    name: request.name,
    id: existing?.id ?? nextId(world),
    forceUpdate: (existing?.forceUpdate ?? 0) + (forceRestart ? 1 : 0),
    ...(failure !== null && { broken: true }),
    ...(isJob(request) && { jobMs: TASK_RUN_TIME_MS }),
    stack: {
      program,
      ...(namedNetworks && { namedNetworks: [...namedNetworks] }),
      ...(isActive && { activeSince: existing?.stack?.activeSince ?? world.at }),
      ...(failure !== null && { failure }),
      ...((request.restart === 'none' || isOneShot(request)) && !isJob(request) && { endsAfterMs: TASK_RUN_TIME_MS }),
    },
  });
  if (!existing) {
    removeServices(world, swarm, ({ name }) => name === request.name);
    swarm.services.push(service);
  } else {
    if (pinsFirst) Object.assign(existing, withPin(existing, pinOf(request.labels)));
    const { before: _, ...stack } = existing.stack ?? { program: '' };
    if (service.stack && rollsBack) service.stack.before = structuredClone({ ...existing, stack });
    delete existing.broken;
    Object.assign(existing, service);
    // Every update of a Docker job runs it again.
    if (isJob(request) && isOneShot(request)) {
      swarm.tasks = swarm.tasks.filter((task) => task.service !== existing.id);
      existing.jobIteration = (existing.jobIteration ?? 0) + 1;
    }
  }
  startServiceUpdate(swarm, existing ?? service);
  if (existing && !isJob(existing)) useExistingTasks(world, swarm, existing);
}
