import { failingTaskOf, RECOVERY_MS, recurringCrashOf } from '../../model/service/failure.ts';
import { serviceHealthOf } from '../../model/service/health.ts';
import { isServing, type ServiceInspection, type TaskDetail } from '../../model/service/inspection.ts';
import { clusterOf, type ServiceAccess } from './access.ts';

/** After a boot, the first few services show it. */
const MAX_INSPECTED_SERVICES = 8;

/**
 * The task that explains why a service fails now, or null. Only the controller knows the engine's start and `depends_on`,
 * and so whether crashes belong to a boot. Its status may be older than the crashes, so its verdict counts only if all
 * replicas run again, and another service had only just started at the last exit.
 */
export async function currentFailureOf(
  access: ServiceAccess,
  inspection: ServiceInspection,
  signal: AbortSignal,
): Promise<TaskDetail | null> {
  const { services, clock, file } = access;
  const { services: reported = [] } = file.status;
  const task = failingTaskOf(inspection, clock.now()) ?? recurringCrashOf(inspection, clock.now());
  const own = reported.find(({ name }) => name === inspection.service.name);
  if (!task || !own || serviceHealthOf(own, file.status) !== 'Healthy') return task;
  if (failingTaskOf(inspection) || task.oomKilled || task.unhealthy) return task;
  const others = reported
    .filter((other) => other !== own && other.running > 0)
    .sort((a, b) => Number(b.stack === own.stack) - Number(a.stack === own.stack));
  const explainsExit = (other: TaskDetail): boolean =>
    isServing(other) && task.changedAt <= other.changedAt + RECOVERY_MS;
  for (const { name } of others.slice(0, MAX_INSPECTED_SERVICES)) {
    const other = await services.inspect(clusterOf(access), name, signal);
    if (other.ok && other.value.tasks.some(explainsExit)) return null;
  }
  return task;
}
