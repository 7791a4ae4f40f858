import { isOneShot } from '../../model/jobs/one-shot.ts';
import type { DeclaredStack } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { StackFile } from '../stack-file.ts';
import type { StackFileError } from './refusal.ts';

/** Errors in the labels of migrations, each of which would leave the data without the protection that they ask for. Pure. */
export function* migrationErrors({ services }: StackFile): Generator<StackFileError> {
  for (const [key, { deploy = {}, labels }] of Object.entries(services)) {
    for (const label of [LABEL.backwardCompatible, LABEL.backupFirst]) {
      const value = deploy.labels?.[label];
      const path = ['services', key, 'deploy', 'labels', label];
      if (value === undefined && Object.hasOwn(labels ?? {}, label)) {
        const message = `service ${key} sets ${label} as a container label: move it under deploy.labels`;
        yield { path: ['services', key, 'labels'], word: label, message };
      }
      if (value === undefined || label !== LABEL.backupFirst) continue;
      if (!isOneShot(deploy))
        yield {
          path,
          message: `service ${key} has ${label}, but is not a one-shot job: set deploy.mode: replicated-job`,
        };
      else if (value === key || !Object.hasOwn(services, value)) {
        const message = `service ${key} has ${label}: ${value}, which is not another service of this stack: name the service that has the data`;
        yield { path, word: value, hasColumn: true, message };
      }
    }
  }
}

/** Why the stack cannot be deployed in a cluster without `spec.backups`, or null if it can. */
export function missingBackupsError({ services }: DeclaredStack): string | null {
  const job = services.find(({ backupFirst }) => backupFirst !== undefined);
  return job
    ? `job ${job.name} has the label ${LABEL.backupFirst}, but the cluster spec has no spec.backups: add that, or remove the label`
    : null;
}
