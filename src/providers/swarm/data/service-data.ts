import { ok } from '../../../base/result.ts';
import { createContainer, putFiles, removeContainer, startContainer, unless } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import { createFrameSplitter } from '../../../docker/exec-stream.ts';
import { answer, isStatus, oneLine } from '../../../docker/problems.ts';
import { pullImage } from '../../../docker/pull.ts';
import type { DataHelper, DataWork } from '../../../model/data/data-work.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { BackupStore, ServiceData } from '../../provider.ts';
import { resultOf } from './result.ts';
import { scriptOf } from './scripts.ts';
import { inputOf } from './secrets.ts';
import { expectUnused, freedFor, mountsFor } from './sources.ts';
import { troubleIn, whyGivenUp } from './store-answers.ts';
import { findTask, type TaskContainer } from './task-container.ts';
import { removeTrial, startTrial } from './trial.ts';

/** An engine has a name only once, so there is one such container on a node, also with two controllers. */
const HELPER = 'skep-data';
const SCRIPT = '/skep-data.sh';

export interface ServiceDataOptions {
  readonly engineOf: (cluster: ClusterName, machine: MachineId) => Engine;
  /** Aborts when the provider closes. */
  readonly closed: AbortSignal;
}

interface Inspected {
  readonly State: { readonly Status: string; readonly ExitCode: number };
  readonly Config: { readonly Labels: Readonly<Record<string, string>> | null };
}

/** Work that this process began. */
interface Begun {
  readonly id: string;
  /** Why it could not be prepared. */
  problem: string | null;
  /** False: it is still being prepared. */
  isOver: boolean;
  readonly calledOff: AbortController;
}

/** Makes the container and hands it what it needs. An image may have to be pulled first, so no pass waits for it. */
export function createServiceData({ engineOf, closed }: ServiceDataOptions): ServiceData {
  /** By machine. */
  const begun = new Map<string, Begun>();
  const keyOf = (cluster: ClusterName, machine: MachineId): string => `${cluster}/${machine}`;

  async function inspect(engine: Engine, signal: AbortSignal): Promise<Inspected | null> {
    const path = `/containers/${HELPER}/json`;
    return (await engine.call<Inspected>({ method: 'GET', path }, signal).catch(unless(404))) ?? null;
  }

  async function prepare(
    engine: Engine,
    cluster: ClusterName,
    work: DataWork,
    store: BackupStore,
    signal: AbortSignal,
  ): Promise<void> {
    await removeAll(engine, signal);
    const { act, service } = work;
    const isOfTask = act.kind === 'prove' || ('way' in act && !('sources' in act));
    const task = isOfTask ? await findTask(engine, service, signal) : null;
    const isBeside = act.kind === 'prove' && act.way !== 'files' && task !== null;
    const pid = isBeside ? await startTrial(engine, act.way, task, signal) : task?.pid;
    const body = containerOf(cluster, work, store, 'sources' in act ? mountsFor(act.sources) : (task?.mounts ?? []));
    const files = { [SCRIPT]: scriptOf(cluster, service, act) };
    // By its id: after a late answer, the name may be that of later work.
    const { Id } = await createContainer(engine, HELPER, body, signal).catch(async (error) => {
      if (!isStatus(error, 404)) throw error;
      await pullImage(engine, store.image, signal);
      return createContainer(engine, HELPER, body, signal);
    });
    await putFiles(engine, Id, files, signal);
    // The request is sent only with a body, which Docker does not read. What is left of it ends up in the first line.
    const attach = { query: { stream: true, stdin: true }, body: { stdin: true } };
    const input = await engine.hijack({ method: 'POST', path: `/containers/${Id}/attach`, ...attach }, signal);
    await startContainer(engine, Id, signal);
    // It waits for its input, so it has touched nothing yet.
    await expectUnused(engine, freedFor(act), 'isAhead' in act ? service : null, signal).catch((error) => {
      input.destroy();
      throw error;
    });
    if (signal.aborted) return void input.destroy();
    const way = 'way' in act ? act.way : null;
    await new Promise<void>((resolve, reject) => {
      input.on('error', reject);
      input.end(`\n${inputOf(store, way, task?.env ?? [], pid)}`, resolve);
    });
  }

  return {
    look: ({ cluster }, machine, signal) =>
      answer(`${HELPER} on ${machine}`, signal, async (): Promise<DataHelper | null> => {
        const own = begun.get(keyOf(cluster, machine));
        if (own && !own.isOver) return { id: own.id, result: null };
        if (own && own.problem !== null) return { id: own.id, result: { problem: own.problem } };
        const engine = engineOf(cluster, machine);
        const seen = await inspect(engine, signal);
        const id = seen?.Config.Labels?.[LABEL.work];
        // A controller ended before it could start this one.
        if (!seen || id === undefined || seen.State.Status === 'created') return null;
        if (seen.State.Status === 'exited') {
          const { out, err } = await readLog(engine, {}, signal);
          return { id, result: resultOf(seen.State.ExitCode, out, err) };
        }
        const { err: last } = await readLog(engine, { tail: 1 }, signal);
        const problem = whyGivenUp(last);
        if (problem !== null) return { id, result: { problem, isCut: true } };
        const trouble = troubleIn(last);
        return { id, result: null, ...(trouble !== null && { trouble }) };
      }),
    begin: ({ cluster }, machine, work, store, signal) =>
      answer(`${HELPER} on ${machine}`, signal, async () => {
        const key = keyOf(cluster, machine);
        const before = begun.get(key);
        if (before?.id === work.id && (!before.isOver || before.problem !== null)) return;
        const engine = engineOf(cluster, machine);
        const seen = await inspect(engine, signal);
        if (seen?.Config.Labels?.[LABEL.work] === work.id && seen.State.Status !== 'created') return;
        // Else it would begin when its image has come, in the place of this one, or beside a service that runs again.
        before?.calledOff.abort();
        const own: Begun = { id: work.id, problem: null, isOver: false, calledOff: new AbortController() };
        begun.set(key, own);
        prepare(engine, cluster, work, store, AbortSignal.any([closed, own.calledOff.signal]))
          .catch((error: Error) => {
            own.problem = oneLine(error.message);
          })
          .finally(() => {
            own.isOver = true;
          });
      }),
    list: () => Promise.reject(new Error('listing snapshots is not supported')),
    async end({ cluster }, machine, signal) {
      begun.get(keyOf(cluster, machine))?.calledOff.abort();
      const ended = await answer(`${HELPER} on ${machine}`, signal, () =>
        removeAll(engineOf(cluster, machine), signal),
      );
      if (!ended.ok) return ended;
      begun.delete(keyOf(cluster, machine));
      return ok(undefined);
    },
  };
}

async function removeAll(engine: Engine, signal: AbortSignal): Promise<void> {
  await removeContainer(engine, HELPER, signal);
  await removeTrial(engine, signal);
}

/** @param mounts what the task has in volumes and folders */
function containerOf(
  cluster: ClusterName,
  { id, act }: DataWork,
  { image }: BackupStore,
  mounts: TaskContainer['mounts'],
): Readonly<Record<string, unknown>> {
  const isOfDatabase = 'way' in act && act.way !== 'files';
  const scratch = { Type: 'volume', Target: '/trial' };
  return {
    Image: image,
    Entrypoint: ['sh', SCRIPT],
    Cmd: [],
    User: '0',
    Labels: { [LABEL.kind]: 'data', [LABEL.cluster]: cluster, [LABEL.work]: id, [LABEL.data]: 'discard' },
    OpenStdin: true,
    StdinOnce: true,
    AttachStdin: true,
    HostConfig: {
      // The store has to be reached, whatever networks Docker has on this node.
      NetworkMode: 'host',
      LogConfig: { Type: 'json-file', Config: { 'max-size': '4m', 'max-file': '1' } },
      // SELinux keeps containers apart by their labels.
      SecurityOpt: ['label=disable', ...(isOfDatabase ? ['no-new-privileges'] : [])],
      // The database's own programs are found by its first process: see `among-task.ts`.
      ...(isOfDatabase
        ? { PidMode: 'host', UsernsMode: 'host', CapAdd: ['SYS_PTRACE'] }
        : { Mounts: act.kind === 'prove' ? [scratch] : mounts }),
    },
  };
}

/** @param part which lines of it */
async function readLog(
  engine: Engine,
  part: { readonly tail?: number },
  signal: AbortSignal,
): Promise<{ readonly out: string; readonly err: string }> {
  const query = { stdout: true, stderr: true, ...part };
  const stream = await engine.stream({ method: 'GET', path: `/containers/${HELPER}/logs`, query }, signal);
  const said: Record<number, Buffer[]> = { 1: [], 2: [] };
  const split = createFrameSplitter((kind, payload) => said[kind]?.push(payload));
  for await (const chunk of stream) split(chunk as Buffer);
  const [out = '', err = ''] = [1, 2].map((kind) => Buffer.concat(said[kind] ?? []).toString());
  return { out, err };
}
