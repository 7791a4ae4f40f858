import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { likelyNodes } from './likely-nodes.ts';
import type { OpenCluster } from './open-cluster.ts';
import type { TaskSelector } from './task-containers.ts';

/** Enough to start ssh. Loading a module blocks this process, so ssh must be running by then. */
const HEAD_START_MS = 25;

/**
 * Starts the login to the node that `findTask` queries first, so that it runs while dockerode is loaded. Each takes
 * about a quarter of a second. `findTask` reports a failed login.
 */
export async function logInEarly(
  { task, node }: TaskSelector,
  { provider, file }: OpenCluster,
  signal: AbortSignal,
): Promise<void> {
  const nodes = file.status.nodes.filter(({ name }) => node === undefined || name === node);
  const [first] = likelyNodes(nodes, task.split('.')[0] ?? '');
  if (!first) return;
  provider.reach(file.metadata.name as ClusterName, first.name as MachineId, null, signal).then(
    (stream) => stream.ok && stream.value.destroy(),
    () => {},
  );
  await sleep(HEAD_START_MS);
}
