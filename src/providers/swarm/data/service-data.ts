import { finished } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { ok } from '../../../base/result.ts';
import { ignoreStatus } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import { oneLine, tryEngineCall } from '../../../docker/problems.ts';
import { readServiceCall } from '../../../docker/service-calls.ts';
import type { DataHelper, DataResult, DataWork } from '../../../model/data/data-work.ts';
import { volumesOf } from '../../../model/data/snapshot.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { BackupRepository, DataRef, ServiceData } from '../../service-data.ts';
import type { ApiService } from '../api.ts';
import { deletionStep, requestsRemovalOfMovedFiles } from './deletion.ts';
import { createFinisher } from './finishing.ts';
import { type JobContext, JobError, type NodeContext, type ScriptJob } from './job.ts';
import { prepareJob, removeJobResources } from './jobs.ts';
import { inspectVolume } from './journal.ts';
import { listSnapshots } from './list.ts';
import { isFinalCopy } from './move-jobs.ts';
import { listReplaced, removeReplaced } from './replaced.ts';
import { resultOf, runningStateOf } from './result.ts';
import { readLog, startScript, stopAndRemove } from './script-container.ts';
import { awaitUnused } from './sources.ts';
import { sqliteCheck } from './sqlite-check.ts';
import { createStandbys, STANDBY_CONTAINER, type Standbys } from './standbys.ts';

/** Container names are unique on an engine, so a node runs one operation at a time, even with two controllers. */
const DATA_CONTAINER = 'skep-data';
/** The number of log lines that are searched for the latest progress message. */
const PROGRESS_LINES = 50;

/** How long `observe` waits for the final copy of a move to finish. This is faster and cheaper than frequent polling. */
const FINAL_COPY_WAIT_MS = 2_000;

/** How long the final copy waits for the service's container, because a retry loses its standby. Docker's default grace period is 10 s. */
const EXIT_WAIT_MS = 15_000;

export interface ServiceDataOptions {
  readonly engineOf: (cluster: ClusterName, machine: MachineId) => Engine;
  /** Aborts when the provider closes. */
  readonly closed: AbortSignal;
}

interface ContainerInspect {
  /** The image ID. */
  readonly Image: string;
  readonly State: { readonly Status: string; readonly ExitCode: number };
  readonly Config: { readonly Labels: Readonly<Record<string, string>> | null };
}

/** Work that this process has started. */
interface StartedWork {
  readonly id: string;
  isPreparing: boolean;
  /** Set if the container could not be started. */
  failure: DataResult | null;
  readonly abortController: AbortController;
  /** Set for the final copy of a move: resolves when its container has exited or could not be started. */
  exited?: Promise<unknown>;
}

/** Runs the data container. Preparation may have to pull an image, so it runs in the background. */
export function createServiceData({ engineOf, closed }: ServiceDataOptions): Required<ServiceData> {
  const started = new Map<string, StartedWork>();
  const standbys = createStandbys();
  const finish = createFinisher();
  const keyOf = (cluster: ClusterName, machine: MachineId): string => `${cluster}/${machine}`;
  const contextOf = (
    { cluster, manager, swarm }: DataRef,
    machine: MachineId,
    { service }: DataWork,
    repository: BackupRepository,
    signal: AbortSignal,
  ): JobContext => ({
    engine: engineOf(cluster, machine),
    manager: engineOf(cluster, manager),
    cluster,
    swarm,
    service,
    repository,
    signal,
  });
  const offlineContext = (
    cluster: ClusterName,
    machine: MachineId,
    image: string,
    signal: AbortSignal,
  ): NodeContext => ({
    engine: engineOf(cluster, machine),
    cluster,
    repository: { to: 'none', env: {}, image },
    signal,
  });

  return {
    observe: ({ cluster, work }, machine, signal) =>
      tryEngineCall(`${DATA_CONTAINER} on ${machine}`, signal, async (): Promise<DataHelper | null> => {
        const startedWork = started.get(keyOf(cluster, machine));
        if (startedWork?.exited !== undefined)
          await Promise.race([startedWork.exited, sleep(FINAL_COPY_WAIT_MS, null, { ref: false })]);
        if (startedWork && (startedWork.isPreparing || startedWork.failure))
          return { id: startedWork.id, result: startedWork.failure };
        const engine = engineOf(cluster, machine);
        const container = await inspect(engine, signal);
        const id = container?.Config.Labels?.[LABEL.work];
        // "created": a controller stopped before it could start the container.
        if (!container || id === undefined || container.State.Status === 'created') return null;
        if (container.State.Status !== 'exited') {
          const { err } = await readLog(engine, DATA_CONTAINER, { tail: PROGRESS_LINES }, signal);
          return { id, ...runningStateOf(err) };
        }
        const { out, err } = await readLog(engine, DATA_CONTAINER, {}, signal);
        const result = await withVolumeAge(resultOf(container.State.ExitCode, out, err), engine, signal);
        if (work !== undefined && work !== id && requestsRemovalOfMovedFiles(out)) return { id, result };
        const step =
          deletionStep(offlineContext(cluster, machine, container.Image, closed), out, result) ??
          sqliteCheck({ engine, container: DATA_CONTAINER, stdout: out, result }, closed);
        return { id, ...(step ? await finish(keyOf(cluster, machine), id, step) : { result }) };
      }),
    start: (ref, machine, work, repository, signal) =>
      tryEngineCall(`${DATA_CONTAINER} on ${machine}`, signal, async () => {
        const { cluster } = ref;
        const key = keyOf(cluster, machine);
        const previous = started.get(key);
        if (previous?.id === work.id && (previous.isPreparing || previous.failure)) return;
        const engine = engineOf(cluster, machine);
        const container = await inspect(engine, signal);
        if (container?.Config.Labels?.[LABEL.work] === work.id && container.State.Status !== 'created') return;
        // Otherwise the previous work would start once its image has arrived, possibly next to a restarted service.
        previous?.abortController.abort();
        const startedWork: StartedWork = {
          id: work.id,
          isPreparing: true,
          failure: null,
          abortController: new AbortController(),
        };
        started.set(key, startedWork);
        // Any other action means that the move is over. A standby container's repository lock would block pruning.
        if (work.act.kind !== 'copy' && work.act.kind !== 'restore') standbys.dismiss(cluster);
        const context = contextOf(
          ref,
          machine,
          work,
          repository,
          AbortSignal.any([closed, startedWork.abortController.signal]),
        );
        const preparation = startWork(work, context, standbys)
          .catch((error: Error) => {
            startedWork.failure = { problem: oneLine(error.message), ...(error instanceof JobError && error.flags) };
          })
          .finally(() => {
            startedWork.isPreparing = false;
          });
        if (isFinalCopy(work.act)) startedWork.exited = preparation.then(() => waitForExit(context)).catch(() => {});
      }),
    prepare(ref, machine, work, repository) {
      const context = contextOf(ref, machine, work, repository, closed);
      standbys.start(context, work.id, () => jobOf(work, context));
    },
    runsService: ({ cluster }, machine, service, signal) =>
      tryEngineCall(`the containers on ${machine}`, signal, async () => {
        const query = { filters: { label: [`com.docker.swarm.service.id=${service}`] } };
        const request = { method: 'GET', path: '/containers/json', query } as const;
        return (await engineOf(cluster, machine).call<readonly unknown[]>(request, signal)).length > 0;
      }),
    stopTimesOf: ({ cluster, manager }, service, signal) =>
      tryEngineCall(`service ${service}`, signal, async () => {
        const { Spec, UpdatedAt } = await engineOf(cluster, manager).call<ApiService>(readServiceCall(service), signal);
        const graceNs = Spec.TaskTemplate?.ContainerSpec?.StopGracePeriod;
        return {
          ...(graceNs !== undefined && { graceMs: graceNs / 1e6 }),
          ...(UpdatedAt !== undefined && { updatedAt: Date.parse(UpdatedAt) }),
        };
      }),
    list: ({ cluster }, machine, clusterName, repository, signal) =>
      tryEngineCall(`the backup repository, from ${machine}`, signal, () =>
        listSnapshots({ engine: engineOf(cluster, machine), cluster, repository, signal }, clusterName),
      ),
    listReplaced: ({ cluster }, machine, { image, binds }, signal) =>
      tryEngineCall(`replaced data on ${machine}`, signal, () =>
        listReplaced(offlineContext(cluster, machine, image, signal), binds),
      ),
    removeReplaced: ({ cluster }, machine, { image, binds }, key, signal) =>
      tryEngineCall(`replaced data on ${machine}`, signal, () =>
        removeReplaced(offlineContext(cluster, machine, image, signal), binds, key),
      ),
    async stop({ cluster, manager }, machine, signal) {
      started.get(keyOf(cluster, machine))?.abortController.abort();
      standbys.dismiss(cluster);
      const removed = await tryEngineCall(`${DATA_CONTAINER} on ${machine}`, signal, async () => {
        await removeWork(engineOf(cluster, machine), engineOf(cluster, manager), signal);
        await stopAndRemove(engineOf(cluster, machine), STANDBY_CONTAINER, signal);
      });
      if (!removed.ok) return removed;
      started.delete(keyOf(cluster, machine));
      return ok(undefined);
    },
  };
}

async function inspect(engine: Engine, signal: AbortSignal): Promise<ContainerInspect | null> {
  const path = `/containers/${DATA_CONTAINER}/json`;
  return (await engine.call<ContainerInspect>({ method: 'GET', path }, signal).catch(ignoreStatus(404))) ?? null;
}

async function withVolumeAge(result: DataResult, engine: Engine, signal: AbortSignal): Promise<DataResult> {
  const names = result.made ? volumesOf(result.made) : [];
  const volumes = await Promise.all(names.map((name) => inspectVolume(engine, name, signal)));
  const volumesCreatedAt = Math.max(...volumes.map((volume) => Date.parse(volume?.CreatedAt ?? '')));
  return Number.isFinite(volumesCreatedAt) ? { ...result, volumesCreatedAt } : result;
}

async function waitForExit({ engine, signal }: JobContext): Promise<void> {
  const response = await engine.stream({ method: 'POST', path: `/containers/${DATA_CONTAINER}/wait` }, signal);
  await finished(response.resume());
}

async function startWork(work: DataWork, context: JobContext, standbys: Standbys): Promise<void> {
  await removeWork(context.engine, context.manager, context.signal).catch((error: Error) => {
    throw new JobError(`the previous work could not be stopped: ${error.message}`, { isInUse: true });
  });
  const job = await jobOf(work, context);
  if (work.act.kind === 'copy' && isFinalCopy(work.act))
    await awaitUnused(context.engine, work.act.sources, EXIT_WAIT_MS, context.signal);
  if (await standbys.release(context, work.id, DATA_CONTAINER, job)) return;
  await startScript(context, DATA_CONTAINER, { [LABEL.work]: work.id }, job);
}

async function jobOf({ service, act }: DataWork, context: JobContext): Promise<ScriptJob> {
  const job = await prepareJob(act, context);
  return { ...job, variables: { SKEP_SERVICE: service, ...job.variables } };
}

async function removeWork(engine: Engine, manager: Engine, signal: AbortSignal): Promise<void> {
  await stopAndRemove(engine, DATA_CONTAINER, signal);
  await removeJobResources(engine, manager, signal);
}
