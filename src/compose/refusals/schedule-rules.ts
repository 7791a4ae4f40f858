import { hasOneShotLabel } from '../../model/jobs/one-shot.ts';
import { scheduleError } from '../../model/jobs/schedule.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ComposeService } from '../stack-file.ts';
import type { StackFileError } from './refusal.ts';

/** Errors that would prevent a service with `skep.schedule` from running on schedule. Pure. */
export function* scheduleErrors(key: string, { deploy = {}, labels }: ComposeService): Generator<StackFileError> {
  const path = ['services', key];
  const text = deploy.labels?.[LABEL.schedule];
  if (text === undefined) {
    if (Object.hasOwn(labels ?? {}, LABEL.schedule))
      yield {
        path: [...path, 'labels'],
        word: LABEL.schedule,
        message: `service ${key} sets ${LABEL.schedule} as a container label: move it under deploy.labels`,
      };
    return;
  }
  const problem = scheduleError(deploy.labels ?? {});
  const location = { path: [...path, 'deploy', 'labels', LABEL.schedule], word: text, hasColumn: true } as const;
  if (problem !== null) yield { ...location, message: `service ${key} has an invalid schedule: ${problem}` };
  if (deploy.restart_policy?.condition === 'any')
    yield {
      path: [...path, 'deploy', 'restart_policy', 'condition'],
      message: `service ${key} has a schedule and restart condition any, which restarts it whenever it exits: use none or on-failure`,
    };
}

/** Errors that would make Docker run a service with `skep.one-shot` forever. Pure. */
export function* oneShotErrors(key: string, { deploy = {} }: ComposeService): Generator<StackFileError> {
  const { labels = {}, mode = '', restart_policy: restart } = deploy;
  if (hasOneShotLabel(labels) && !mode.endsWith('-job') && restart?.condition === 'any')
    yield {
      path: ['services', key, 'deploy', 'restart_policy', 'condition'],
      message: `service ${key} has ${LABEL.oneShot} and restart condition any, which restarts it whenever it exits: use none or on-failure`,
    };
}
