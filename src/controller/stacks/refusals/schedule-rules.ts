import { scheduleFault } from '../../../model/jobs/schedule.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ComposeService } from '../stack-file.ts';
import type { Refusal } from './refusal.ts';

/** Errors that would prevent a service with `skep.schedule` from running on schedule. Pure. */
export function* scheduleRefusals(key: string, { deploy = {}, labels }: ComposeService): Generator<Refusal> {
  const path = ['services', key];
  const text = deploy.labels?.[LABEL.schedule];
  if (text === undefined) {
    if (Object.hasOwn(labels ?? {}, LABEL.schedule))
      yield {
        path: [...path, 'labels'],
        word: LABEL.schedule,
        why: `service ${key} sets ${LABEL.schedule} as a container label: move it under deploy.labels`,
      };
    return;
  }
  const fault = scheduleFault(deploy.labels ?? {});
  const at = { path: [...path, 'deploy', 'labels', LABEL.schedule], word: text, hasColumn: true } as const;
  if (fault !== null) yield { ...at, why: `service ${key} has an invalid schedule: ${fault}` };
  if (deploy.restart_policy?.condition === 'any')
    yield {
      path: [...path, 'deploy', 'restart_policy', 'condition'],
      why: `service ${key} has a schedule and restart condition any, which restarts it whenever it exits: use none or on-failure`,
    };
}
