import { meetsConstraints } from '../swarm/constraints.ts';
import { type Cause, diagnose } from './diagnosis.ts';
import { hasExited, newestFirst, type ServiceInspection } from './inspection.ts';

/** Docker starts a container within seconds. After that, only a health check keeps its task in the state `starting`. */
const STARTUP_MS = 30_000;

export const SLOW_START_ADVICE = 'if it should have started by now, fix the application or healthcheck.test';

/** Why a service has no running task, although none has failed. Null if that is not known. */
export function idleCauseOf({ service, tasks, nodes }: ServiceInspection, now: number): Cause | null {
  const { mode, constraints, restart, replicas, ports = [] } = service;
  if (mode === 'global' && !nodes.some((node) => meetsConstraints(constraints, node))) {
    const task = { node: null, image: '', exitCode: null, error: null, memoryLimitBytes: null };
    return diagnose({ ...task, state: 'pending', constraints }, nodes);
  }
  const [last] = newestFirst(tasks);
  if (!last || mode.endsWith('-job') || replicas === 0) return null;
  if (last.state === 'starting' && now - last.changedAt >= STARTUP_MS)
    return {
      reason: 'HealthCheckFailed',
      message: 'its container runs, but has not passed its health check yet',
      nextStep: SLOW_START_ADVICE,
    };
  if (last.state !== 'complete' || ports.length === 0 || restart === 'any' || !tasks.every(hasExited)) return null;
  return notRestartedCause(restart);
}

/** Of a server that exited cleanly, which Docker does not count as a failure. */
export const notRestartedCause = (restart: string): Cause => ({
  reason: 'Exited',
  message: `its process exited with code 0, and the restart condition ${restart} does not restart it`,
  nextStep: 'set deploy.restart_policy.condition: any, or with format: Compose, restart: unless-stopped',
});
