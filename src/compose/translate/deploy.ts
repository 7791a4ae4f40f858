import type { ProjectService } from '../project/schema.ts';
import { SERVICE_KEYS } from './keys.ts';
import type { Lifecycle } from './lifecycle.ts';
import { applyRules, compact, durationOf, isGlobal, labelsOf, replicasOf, type ServiceContext } from './translation.ts';

/** The `deploy` section, including the keys that Compose also accepts on the service itself. Pure. */

/** The kernel's default period of the CPU scheduler, in µs. */
const DEFAULT_CPU_PERIOD = 100_000;
/** Registry notation → what a node reports. */
const ARCHITECTURES: ReadonlyMap<string, string> = new Map([
  ...['amd64', 'x86_64'].map((name) => [name, 'x86_64'] as const),
  ...['arm64', 'aarch64'].map((name) => [name, 'aarch64'] as const),
]);

export function deployOf(context: ServiceContext, lifecycle: Lifecycle): Readonly<Record<string, unknown>> {
  const { service, refuse } = context;
  const { deploy = {}, cpu_quota: quota, cpu_period: period } = service;
  const { limits, reservations } = deploy.resources ?? {};
  /** Zero and -1 mean no limit. */
  function either(key: 'cpus' | 'mem_limit' | 'mem_reservation' | 'pids_limit', nested: number | undefined) {
    const values = [service[key], nested].flatMap((value) => (value !== undefined && value > 0 ? value : []));
    if (new Set(values).size > 1)
      refuse(key, `${key} differs from its counterpart under deploy.resources: remove one of them`);
    return values[0];
  }
  if (service.scale !== undefined && service.scale !== (deploy.replicas ?? service.scale))
    refuse('scale', 'scale differs from deploy.replicas: remove one of them');
  if ((replicasOf(service) ?? 0) < 0) refuse('deploy.replicas', 'the number of replicas is negative: use 0 or more');
  applyRules({ devices: SERVICE_KEYS.devices }, reservations, context, 'deploy.resources.reservations.');
  const cpus =
    either('cpus', limits?.cpus) ?? (quota && quota > 0 ? quota / (period || DEFAULT_CPU_PERIOD) : undefined);
  const cpusText = (value: number | undefined) => (value ? String(Number(value.toFixed(6))) : undefined);
  const { constraints = [], ...placement } = deploy.placement ?? {};
  return compact({
    mode: deploy.mode,
    endpoint_mode: deploy.endpoint_mode,
    replicas: isGlobal(service) ? undefined : replicasOf(service),
    labels: { ...labelsOf(deploy.labels), ...lifecycle.labels },
    update_config: rolloutOf(deploy.update_config),
    rollback_config: rolloutOf(deploy.rollback_config),
    restart_policy: lifecycle.restartPolicy,
    placement: compact({ ...placement, constraints: [...constraints, ...platformConstraints(context)] }),
    resources: compact({
      limits: compact({
        cpus: cpusText(cpus),
        memory: either('mem_limit', limits?.memory)?.toString(),
        pids: either('pids_limit', limits?.pids),
      }),
      reservations: compact({
        cpus: cpusText(reservations?.cpus),
        memory: either('mem_reservation', reservations?.memory)?.toString(),
        generic_resources: reservations?.generic_resources,
      }),
    }),
  });
}

const rolloutOf = (rollout: NonNullable<ProjectService['deploy']>['update_config']) =>
  compact({ ...rollout, delay: durationOf(rollout?.delay), monitor: durationOf(rollout?.monitor) });

function platformConstraints({ service: { platform }, warn }: ServiceContext): readonly string[] {
  if (!platform) return [];
  const architecture = ARCHITECTURES.get(platform.replace(/^linux\//, '').split('/')[0] ?? '');
  if (architecture) return [`node.platform.arch==${architecture}`];
  warn('platform', 'a platform other than linux/amd64 and linux/arm64 is ignored: add a placement constraint');
  return [];
}
