import type { NodeStatus } from '../../model/status/node-status.ts';

/** The nodes that run the service according to the status. A node that is down may still run a task that has been replaced elsewhere. */
export const likelyNodes = (nodes: readonly NodeStatus[], service: string): readonly NodeStatus[] =>
  nodes.filter(({ state, services }) => state !== 'down' && (services?.[service] ?? 0) > 0);
