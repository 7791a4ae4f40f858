import type { Duplex } from 'node:stream';
import type { TimedCaller } from '../../base/caller.ts';
import type { Engine } from '../../docker/engine.ts';
import type { ClusterName } from '../../model/ids.ts';
import { detailOf } from '../../model/problem.ts';
import { dialInside } from './dial-inside.ts';
import { type FoundTask, findTask } from './find-task.ts';
import type { OpenCluster } from './open-cluster.ts';
import { addressOf, INSIDE } from './task-address.ts';
import { engineOf, type TaskSelector } from './task-containers.ts';

export interface TaskDial {
  /** The task's current location. */
  find(): Promise<FoundTask & { readonly address: string }>;
  /** Opens a connection to a port of the task. */
  connect(port: number): Promise<Duplex>;
  close(): void;
}

/** Connects to a task, or to its replacement if Docker reschedules it. */
export function createTaskDial(
  cluster: ClusterName,
  selector: TaskSelector,
  connection: OpenCluster,
  context: TimedCaller,
): TaskDial {
  const { provider } = connection;
  const { clock, signal } = context;
  let last: { readonly task: FoundTask; readonly engine: Engine } | null = null;

  async function find(): Promise<FoundTask & { readonly address: string }> {
    const cachedAddress = last && (await addressOf(last.engine, last.task.container, signal));
    if (last && cachedAddress) return { ...last.task, address: cachedAddress };
    const task = await findTask(selector, connection, context);
    last?.engine.close();
    last = { task, engine: engineOf(provider, cluster, task.machine, clock) };
    const address = await addressOf(last.engine, task.container, signal);
    if (address) return { ...task, address };
    throw new Error(`${task.container} has just exited`);
  }

  return {
    find,
    async connect(port) {
      const { machine, container, address } = await find();
      if (address === INSIDE && last) return dialInside(last.engine, container, port, signal);
      const stream = await provider.reach(cluster, machine, { address, port }, signal);
      if (stream.ok) return stream.value;
      throw new Error(detailOf(stream.problem));
    },
    close: () => last?.engine.close(),
  };
}
