import { fail, type Result } from '../../base/result.ts';
import type { Engine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { readServiceCall, updateServiceCall } from '../../docker/service-calls.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { withPin } from '../../model/policy/pin.ts';
import {
  type Placement,
  type PlacementRules,
  pinnedNodeFromConstraints,
  withPinnedNode,
} from '../../model/policy/pinned-node.ts';
import { withoutStopFirst, withStopFirst } from '../../model/policy/stop-first.ts';
import { withSurge } from '../../model/policy/surge.ts';
import type { Problem } from '../../model/problem.ts';
import type { RestartUpdate } from '../../model/service/restart.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ServiceRef, Swarm } from '../swarm-control.ts';
import type { ApiService, ApiServiceSpec } from './api.ts';
import { withDatabaseSetup } from './database-setup.ts';
import { send } from './send.ts';
import type { SwarmOptions } from './swarm-options.ts';

/** Same as for node updates. The leader responds in 0.05 s. */
const UPDATE_TIMEOUT_MS = 5_000;

export function createServiceUpdates({
  engineOf,
  failpoint,
}: Pick<SwarmOptions, 'engineOf' | 'failpoint'>): Required<
  Pick<Swarm, 'constrain' | 'place' | 'rebalance' | 'runJob'>
> {
  const update = (
    kind: string,
    target: { readonly cluster: ClusterName; readonly via: MachineId; readonly service: ServiceRef },
    change: (spec: ApiServiceSpec) => ApiServiceSpec,
    signal: AbortSignal,
  ) =>
    updateService(
      { engine: engineOf(target.cluster, target.via), failpoint, kind, limitMs: UPDATE_TIMEOUT_MS },
      target.service,
      change,
      signal,
    );

  return {
    constrain: ({ cluster }, via, service, { node, on }, signal) =>
      update('constrain-service', { cluster, via, service }, (spec) => withSurgeConstraint(spec, node, on), signal),
    async place({ cluster }, via, service, placement, signal) {
      let isDeferred = false;
      const change = (spec: ApiServiceSpec): ApiServiceSpec => {
        isDeferred = startsElsewhere(spec, placement);
        return withPlacementApplied(spec, isDeferred ? { ...placement, replicas: 0 } : placement);
      };
      const placed = await update('place-service', { cluster, via, service }, change, signal);
      return placed.ok && isDeferred ? startPlaced(engineOf(cluster, via), service.id, placement, signal) : placed;
    },
    rebalance: ({ cluster }, via, service, signal) =>
      update('rebalance-service', { cluster, via, service }, withForceUpdate, signal),
    runJob: ({ cluster }, via, service, run, signal) =>
      update('run-job', { cluster, via, service }, (spec) => withJobRun(spec, run), signal),
  };
}

interface UpdateRequest extends Pick<SwarmOptions, 'failpoint'> {
  readonly engine: Engine;
  /** Names the failpoint. */
  readonly kind: string;
  readonly limitMs: number;
}

/**
 * An update replaces the whole service spec, so the current spec is read first, at the version that the caller saw.
 * Docker saves the previous spec, which a manual rollback restores.
 */
export async function updateService(
  { engine, failpoint, kind, limitMs }: UpdateRequest,
  { id, version }: ServiceRef,
  change: (spec: ApiServiceSpec) => ApiServiceSpec,
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  const what = `service ${id}`;
  const read = { ...readServiceCall(id), limitMs };
  const seen = await tryEngineCall(what, signal, () => engine.call<ApiService>(read, signal));
  if (!seen.ok) return seen;
  if (seen.value.Version.Index !== version) return fail({ kind: 'conflict', what });
  const call = { ...updateServiceCall(id, version, change(seen.value.Spec)), limitMs };
  const updated = await tryEngineCall(what, signal, () => send<unknown>(failpoint, kind, engine, call, signal));
  return updated.ok ? { ok: true, value: undefined } : updated; // the response contains only warnings for interactive use
}

const pinOf = ({ TaskTemplate }: ApiServiceSpec): string | null =>
  pinnedNodeFromConstraints({ constraints: TaskTemplate?.Placement?.Constraints ?? [] });

/**
 * Whether the placement starts a stopped service on another node than its spec names. The pin then gets its own update, so
 * that `docker service rollback` cannot restore the old one. The replicas come last: Docker stops scheduling a pending task
 * once its service is updated again.
 */
const startsElsewhere = (spec: ApiServiceSpec, { home, replicas = 0 }: Placement): boolean =>
  spec.Mode.Replicated?.Replicas === 0 &&
  replicas > 0 &&
  typeof home === 'string' &&
  ![null, home].includes(pinOf(spec));

/** Gives a service that has just been pinned its replicas. After a failure, the next plan of its move or restore does that. */
async function startPlaced(
  engine: Engine,
  id: string,
  placement: Placement,
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  const [what, limitMs] = [`service ${id}`, UPDATE_TIMEOUT_MS];
  const seen = await tryEngineCall(what, signal, () =>
    engine.call<ApiService>({ ...readServiceCall(id), limitMs }, signal),
  );
  if (!seen.ok) return seen;
  const { Version, Spec } = seen.value;
  if (pinOf(Spec) !== placement.home) return fail({ kind: 'conflict', what });
  const call = { ...updateServiceCall(id, Version.Index, withPlacementApplied(Spec, placement)), limitMs };
  return tryEngineCall(what, signal, async () => void (await engine.call(call, signal)));
}

export function withRestartUpdate(spec: ApiServiceSpec, { pin, stopFirst, force }: RestartUpdate): ApiServiceSpec {
  const pinned = pin === undefined ? spec : withPlacementRules(spec, (before) => withPin(before, pin));
  const ordered = stopFirst === undefined ? pinned : (stopFirst ? withStopFirst : withoutStopFirst)(pinned);
  return force ? withForceUpdate(ordered) : ordered;
}

const withSurgeConstraint = (
  spec: ApiServiceSpec,
  node: Parameters<typeof withSurge>[1],
  on: boolean,
): ApiServiceSpec => withPlacementRules(spec, (rules) => withSurge(rules, node, on));

function withPlacementApplied(spec: ApiServiceSpec, { home, replicas, database }: Placement): ApiServiceSpec {
  const ContainerSpec = database && withDatabaseSetup(spec.TaskTemplate?.ContainerSpec ?? {}, database);
  const changed = ContainerSpec ? { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec } } : spec;
  const pinned = home === undefined ? changed : withPlacementRules(changed, (rules) => withPinnedNode(rules, home));
  if (replicas === undefined) return pinned;
  return { ...pinned, Mode: { Replicated: { ...spec.Mode.Replicated, Replicas: replicas } } };
}

function withPlacementRules(spec: ApiServiceSpec, change: (rules: PlacementRules) => PlacementRules): ApiServiceSpec {
  const { Placement } = spec.TaskTemplate ?? {};
  const { constraints, labels } = change({ constraints: Placement?.Constraints ?? [], labels: spec.Labels ?? {} });
  return {
    ...spec,
    Labels: labels,
    TaskTemplate: { ...spec.TaskTemplate, Placement: { ...Placement, Constraints: constraints } },
  };
}

function withForceUpdate(spec: ApiServiceSpec): ApiServiceSpec {
  const { TaskTemplate } = spec;
  return { ...spec, TaskTemplate: { ...TaskTemplate, ForceUpdate: (TaskTemplate?.ForceUpdate ?? 0) + 1 } };
}

function withJobRun(spec: ApiServiceSpec, { due, replicas }: Parameters<Swarm['runJob']>[3]): ApiServiceSpec {
  const { Mode, Labels } = spec;
  const replicatedMode = Mode.ReplicatedJob
    ? { ReplicatedJob: { ...Mode.ReplicatedJob, TotalCompletions: replicas, MaxConcurrent: replicas } }
    : { Replicated: { ...Mode.Replicated, Replicas: replicas } };
  const mode = Mode.Global || Mode.GlobalJob ? Mode : replicatedMode;
  return { ...withForceUpdate(spec), Labels: { ...Labels, [LABEL.run]: due }, Mode: mode };
}
