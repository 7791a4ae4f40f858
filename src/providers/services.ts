import type { ClusterName } from '../model/ids.ts';
import type { AsyncResult } from '../model/problem.ts';
import type { ContainerState, LogEntry, LogQuery, ServiceInspection, TaskUsage } from '../model/service/inspection.ts';
import type { RestartUpdate } from '../model/service/restart.ts';

/** A task's container, on the node with this hostname. */
export interface ContainerRef {
  readonly node: string;
  readonly containerId: string;
}

/** On-demand access to one service, for commands and the web UI. Reconciliation does not use it. */
export interface Services {
  /** `gone` if no service has exactly this name. */
  inspect(cluster: ClusterName, service: string, signal: AbortSignal): AsyncResult<ServiceInspection>;
  containerState(cluster: ClusterName, container: ContainerRef, signal: AbortSignal): AsyncResult<ContainerState>;
  /** Takes a second or two, because Docker samples the CPU time twice. */
  usage(cluster: ClusterName, container: ContainerRef, signal: AbortSignal): AsyncResult<TaskUsage>;
  /**
   * Passes the container's log to `onEntries`, and reads on only when that resolves. Resolves at the end of the log or,
   * with `follow`, when the container exits, or earlier if too many logs of its node are followed. Long lines are truncated.
   */
  logs(
    cluster: ClusterName,
    container: ContainerRef,
    query: LogQuery,
    onEntries: (entries: readonly LogEntry[]) => Promise<void> | void,
    signal: AbortSignal,
  ): AsyncResult;
  /** `conflict` if the service's version is no longer the given one. */
  update(
    cluster: ClusterName,
    service: { readonly id: string; readonly name: string; readonly version: number },
    update: RestartUpdate,
    signal: AbortSignal,
  ): AsyncResult;
}
