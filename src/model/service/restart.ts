import { groupedBy } from '../../base/grouped-by.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import { REMEDIATION_COMMANDS } from '../commands.ts';
import { userOf } from '../data/data-users.ts';
import { reasonVolatile } from '../data/volatile-data.ts';
import { isScheduled } from '../jobs/schedule.ts';
import { withoutPin } from '../policy/pin.ts';
import { versionedMountsOf } from '../restart-risks.ts';
import { meetsConstraints } from '../swarm/constraints.ts';
import { LABEL } from '../swarm/labels.ts';
import { isDiscarded } from '../swarm/local-data-item.ts';
import type { ServiceView } from '../swarm/swarm-view.ts';
import { hasExited, isServing, type ServiceInspection } from './inspection.ts';

/** A change to a running service that is not drift. */
export interface RestartUpdate {
  /** Replaces the temporary pin: see `policy/pin.ts`. If omitted, the pin is unchanged, like the update order. */
  readonly pin?: readonly string[];
  /** True temporarily makes updates and rollbacks stop a task before starting its replacement. False undoes that. */
  readonly stopFirst?: boolean;
  /** True replaces all tasks. */
  readonly force: boolean;
}

export interface RestartPlan {
  /** The nodes that have the service's local data. Empty if it has none. */
  readonly dataNodes: readonly string[];
  /** The constraints that keep it there. Empty if its own constraints do. */
  readonly pin: readonly string[];
  /** Each task must stop before its replacement starts. False retains the service's own update order. */
  readonly mustStopFirst: boolean;
}

/**
 * Decides how to restart a service, or why that is not safe. Pure.
 * @param reported the services in the status. The controller also knows the routes, and what has stopped a task.
 * @param backups the backups in the status. A dump shows where a database really keeps its files.
 */
export function planRestart(
  cluster: string,
  inspection: ServiceInspection,
  reported: readonly { readonly name: string; readonly cause?: { readonly reason: string } | undefined }[] = [],
  backups: readonly {
    readonly service: string;
    readonly warnings?: readonly { readonly reason: string }[] | undefined;
  }[] = [],
): Result<RestartPlan, string> {
  const { service, update, tasks } = inspection;
  const { name, mode, replicas, labels, localData, pluginData = [], anonymousData = [] } = service;
  if (mode.endsWith('-job') || isScheduled(labels)) return fail(`${name} is a job, and a restart would run it again`);
  const isStopped = reported.some((other) => other.name === name && other.cause?.reason === 'Exited');
  if ((service.done ?? 0) > 0 && tasks.every(hasExited) && !isStopped)
    return fail(
      `${name} has run to completion, like a job. To run it again anyway: ${REMEDIATION_COMMANDS.forceUpdate(cluster, name)}`,
    );
  if (replicas === 0) return fail(`${name} has 0 replicas`);
  if (update === 'updating' || update === 'rolling-back') return fail(`Docker is still updating ${name}`);
  if (update === 'paused' && tasks.some((task) => isServing(task) && !task.isCurrentSpec))
    return fail(
      `the last update of ${name} did not finish, and a restart would replace its working tasks with that version: fix or revert the change`,
    );
  const { warnings } = backups.find((backup) => backup.service === name) ?? {};
  const isReportedVolatile = warnings?.some(({ reason }) => reason === 'AnonymousVolume');
  const volatileReason = reasonVolatile(service, isReportedVolatile ? 'its data directory' : undefined);
  if (volatileReason !== null) return fail(volatileReason);
  if (localData.length + pluginData.length === 0 || isDiscarded(labels))
    return ok({ dataNodes: [], pin: [], mustStopFirst: false });
  if (anonymousData.length > 0)
    return fail(
      `a new task of ${name} would get an empty anonymous volume at ${anonymousData.join(', ')}: use a named volume, or label the service ${LABEL.data}=discard`,
    );
  return planPin(inspection);
}

/** Whether two tasks may run on the node with the data: they share only plain files, and both fit there. */
function mayOverlap(service: ServiceView): boolean {
  const user = userOf(service);
  const { kinds, readOnly } = user;
  // The label also covers a mount whose path makes it a cache.
  const hasPlainFiles = service.labels[LABEL.plainFiles] === 'true' && versionedMountsOf(user).length === 0;
  const isShareable = hasPlainFiles || Object.keys(kinds).every((source) => readOnly.includes(source));
  return isShareable && service.hostPorts.length === 0 && service.maxReplicasPerNode === 0;
}

function planPin({ service, tasks, nodes }: ServiceInspection): Result<RestartPlan, string> {
  const { name, mode } = service;
  const allowed = nodes.filter((node) => meetsConstraints(withoutPin(service).constraints, node));
  const dataNodes = new Set<string>();
  const current = tasks.filter(({ desired }) => desired !== 'remove');
  for (const replica of groupedBy(current, (task) => task.name).values()) {
    const serving = replica.filter(isServing);
    const started = replica.filter(
      (task) => task.containerId !== null && (hasExited(task) || task.state === 'running'),
    );
    const used = new Set((serving.length > 0 ? serving : started).flatMap(({ node }) => node ?? []));
    const candidates = [...used].filter((hostname) => allowed.some((node) => node.hostname === hostname));
    if (candidates.length > 1)
      return fail(
        `${name} has run on ${candidates.sort().join(', ')}, so skep cannot tell which has its data: choose one with node.hostname==NODE under deploy.placement.constraints`,
      );
    for (const hostname of candidates) dataNodes.add(hostname);
  }
  const plan = { dataNodes: [...dataNodes].sort(), pin: [], mustStopFirst: dataNodes.size > 0 && !mayOverlap(service) };
  if (mode === 'global') return ok(plan);
  // Constraints apply to all replicas alike, so they cannot keep each one with its own volume.
  const perReplica = [...service.localData, ...(service.pluginData ?? [])].find((source) => source.includes('{{'));
  if (perReplica !== undefined && dataNodes.size > 1)
    return fail(
      `each replica of ${name} has its own volume (${perReplica}), and Docker could start it on another replica's node`,
    );
  if (dataNodes.size === 0)
    return allowed.length <= 1 ? ok(plan) : fail(`${name} has local data, but no task that shows on which node`);
  const usable = allowed.filter(
    ({ hostname, state, availability }) => dataNodes.has(hostname) && state === 'ready' && availability === 'active',
  );
  const closed = plan.dataNodes.filter((hostname) => !usable.some((node) => node.hostname === hostname));
  if (closed.length > 0)
    return fail(`${name} has its data on ${closed.join(', ')}, which accepts no tasks: make the node active and ready`);
  const others = allowed.filter(({ hostname }) => !dataNodes.has(hostname));
  const [only, ...more] = usable;
  if (others.length === 0 || !only) return ok(plan);
  // The same form as the pin of a deployment, so that the controller removes it if this process dies.
  const excluded = [...new Set(others.map(({ hostname }) => `node.hostname!=${hostname}`))];
  return ok({ ...plan, pin: more.length === 0 ? [`node.id==${only.id}`] : excluded });
}
