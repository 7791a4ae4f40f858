import { hasOneShotLabel } from '../model/jobs/one-shot.ts';
import { LABEL } from '../model/swarm/labels.ts';

interface Deploy {
  readonly mode?: string;
  readonly replicas?: number | string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly restart_policy?: { readonly condition?: string };
}

/**
 * Adjusts `deploy` for a service with `skep.schedule` or `skep.one-shot`: an exited task is not restarted unless the file
 * says so, and a scheduled service has no tasks until it is due. A global service has no replica count, so Docker starts
 * it on deployment. Pure.
 */
export function jobDeploy<T extends Deploy>(deploy: T): T {
  const { labels = {}, mode = 'replicated', restart_policy: restart, replicas } = deploy;
  const hasSchedule = labels[LABEL.schedule] !== undefined;
  if (!hasSchedule && !hasOneShotLabel(labels)) return deploy;
  const count = Math.max(1, Number(replicas ?? 1));
  return {
    ...deploy,
    ...(hasSchedule &&
      !mode.startsWith('global') && {
        replicas: 0,
        labels: { ...labels, ...(count > 1 && { [LABEL.runReplicas]: String(count) }) },
      }),
    // To Docker, each run is a service update. Update all tasks at once, and do not roll back when they exit.
    ...(!mode.endsWith('-job') && {
      restart_policy: { condition: 'none', ...restart },
      update_config: { parallelism: 0, failure_action: 'continue' },
    }),
  };
}
