import { ok } from '../../../base/result.ts';
import { removeContainer, unless } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import { answer, oneLine } from '../../../docker/problems.ts';
import type { DataHelper, DataResult, DataWork } from '../../../model/data/data-work.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceData } from '../../provider.ts';
import { type JobContext, JobError } from './job.ts';
import { prepareJob, removeJobResources } from './jobs.ts';
import { removeReleasedVolumes } from './journal.ts';
import { listSnapshots } from './list.ts';
import { resultOf, runningStateOf } from './result.ts';
import { readLog, startScript } from './script-container.ts';

/** Container names are unique on an engine, so a node runs one operation at a time, even with two controllers. */
const DATA_CONTAINER = 'skep-data';
/** How long a script gets to remove its repository lock before it is killed. */
const STOP_SECONDS = 3;
/** The number of log lines that are searched for the latest progress message. */
const PROGRESS_LINES = 50;

export interface ServiceDataOptions {
  readonly engineOf: (cluster: ClusterName, machine: MachineId) => Engine;
  /** Aborts when the provider closes. */
  readonly closed: AbortSignal;
}

interface Inspected {
  readonly State: { readonly Status: string; readonly ExitCode: number };
  readonly Config: { readonly Labels: Readonly<Record<string, string>> | null };
}

/** Work that this process has started. */
interface Started {
  readonly id: string;
  isPreparing: boolean;
  /** Set if the container could not be started. */
  failure: DataResult | null;
  readonly canceled: AbortController;
}

/** Runs the data container. Preparation may have to pull an image, so it runs in the background. */
export function createServiceData({ engineOf, closed }: ServiceDataOptions): ServiceData {
  const started = new Map<string, Started>();
  const keyOf = (cluster: ClusterName, machine: MachineId): string => `${cluster}/${machine}`;

  return {
    look: ({ cluster }, machine, signal) =>
      answer(`${DATA_CONTAINER} on ${machine}`, signal, async (): Promise<DataHelper | null> => {
        const own = started.get(keyOf(cluster, machine));
        if (own && (own.isPreparing || own.failure)) return { id: own.id, result: own.failure };
        const engine = engineOf(cluster, machine);
        const seen = await inspect(engine, signal);
        const id = seen?.Config.Labels?.[LABEL.work];
        // "created": a controller stopped before it could start the container.
        if (!seen || id === undefined || seen.State.Status === 'created') return null;
        if (seen.State.Status !== 'exited') {
          const { err } = await readLog(engine, DATA_CONTAINER, { tail: PROGRESS_LINES }, signal);
          return { id, ...runningStateOf(err) };
        }
        const { out, err } = await readLog(engine, DATA_CONTAINER, {}, signal);
        await removeReleasedVolumes(engine, out, signal);
        return { id, result: resultOf(seen.State.ExitCode, out, err) };
      }),
    begin: ({ cluster, manager }, machine, work, store, signal) =>
      answer(`${DATA_CONTAINER} on ${machine}`, signal, async () => {
        const key = keyOf(cluster, machine);
        const previous = started.get(key);
        if (previous?.id === work.id && (previous.isPreparing || previous.failure)) return;
        const engine = engineOf(cluster, machine);
        const seen = await inspect(engine, signal);
        if (seen?.Config.Labels?.[LABEL.work] === work.id && seen.State.Status !== 'created') return;
        // Otherwise the previous work would start once its image has arrived, possibly next to a restarted service.
        previous?.canceled.abort();
        const own: Started = { id: work.id, isPreparing: true, failure: null, canceled: new AbortController() };
        started.set(key, own);
        startWork(work, {
          engine,
          manager: engineOf(cluster, manager),
          cluster,
          service: work.service,
          store,
          signal: AbortSignal.any([closed, own.canceled.signal]),
        })
          .catch((error: Error) => {
            own.failure = { problem: oneLine(error.message), ...(error instanceof JobError && error.flags) };
          })
          .finally(() => {
            own.isPreparing = false;
          });
      }),
    list: ({ cluster }, machine, of, store, signal) =>
      answer(`the backup repository, from ${machine}`, signal, () =>
        listSnapshots({ engine: engineOf(cluster, machine), cluster, store, signal }, of),
      ),
    async end({ cluster, manager }, machine, signal) {
      started.get(keyOf(cluster, machine))?.canceled.abort();
      const removed = await answer(`${DATA_CONTAINER} on ${machine}`, signal, () =>
        removeWork(engineOf(cluster, machine), engineOf(cluster, manager), signal),
      );
      if (!removed.ok) return removed;
      started.delete(keyOf(cluster, machine));
      return ok(undefined);
    },
  };
}

async function inspect(engine: Engine, signal: AbortSignal): Promise<Inspected | null> {
  const path = `/containers/${DATA_CONTAINER}/json`;
  return (await engine.call<Inspected>({ method: 'GET', path }, signal).catch(unless(404))) ?? null;
}

async function startWork({ id, service, act }: DataWork, context: JobContext): Promise<void> {
  await removeWork(context.engine, context.manager, context.signal);
  const job = await prepareJob(act, context);
  const variables = { SKEP_SERVICE: service, ...job.variables };
  await startScript(context, DATA_CONTAINER, { [LABEL.work]: id }, { ...job, variables });
}

async function removeWork(engine: Engine, manager: Engine, signal: AbortSignal): Promise<void> {
  if ((await inspect(engine, signal))?.State.Status === 'running') {
    const stop = { path: `/containers/${DATA_CONTAINER}/stop`, query: { t: STOP_SECONDS }, limitMs: 30_000 };
    await engine.call({ method: 'POST', ...stop }, signal).catch(unless(404));
  }
  await removeContainer(engine, DATA_CONTAINER, signal);
  await removeJobResources(engine, manager, signal);
}
