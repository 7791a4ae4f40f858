import { SKEP } from '../../../../model/commands.ts';
import { commandStep, diagnosed } from '../../../../model/diagnosis.ts';
import type { ObservedRelease, ObservedStack } from '../../../../model/stack.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { confirmation } from '../../confirmation.ts';
import type { StackPlan, StackSituation } from '../stack-plan.ts';

/**
 * Holds for a stack whose files cannot be used, and for a rolled-back stack with `released: true`. Such a stack is
 * rendered from its entry in the cluster spec and from a release, which `skep deploy` publishes.
 */

/**
 * Reports why the stack's files cannot be used, and what the operator can do. The plan changes no service.
 * @param hasServices whether the stack has services in the swarm
 */
export function unusableFilesPlan(
  desired: Extract<ObservedStack['desired'], { readonly ok: false }>,
  cluster: string,
  stack: string,
  hasServices: boolean,
): StackPlan {
  const { problem } = desired;
  const suffix = hasServices ? '; until then its services run unchanged' : '';
  if (desired.isWithheld) return { state: 'Waiting', cause: `${problem}${suffix}` };
  if (desired.isReleaseMissing)
    return {
      state: 'Held',
      ...diagnosed(problem, commandStep('run ', SKEP.deploy(cluster, stack), ` in the project's directory${suffix}`)),
    };
  return desired.isEnvMissing
    ? {
        state: 'Held',
        ...diagnosed(problem, `the file may be ignored by git: copy it to the controller host${suffix}`),
      }
    : { state: 'Failed', ...diagnosed(`invalid stack files: ${problem}`, `correct them to continue${suffix}`) };
}

/** `skep set-image` counts as a new release, unless it would bring back a secret that the rollback has undone. */
const undoneIdOf = (
  { id, changedSecrets }: ObservedRelease,
  { to, withdraws }: NonNullable<StackRecord['rollback']>,
) => (!withdraws && changedSecrets?.since.includes(to) ? changedSecrets.id : id);

/**
 * Adds to the record's rollback the ID of the published release that it undoes, so that `undoneReleaseHold` can tell a
 * new release from an edit of the spec. Unchanged if there is no rollback or no release.
 */
export function withUndoneRelease({ observed: { release } }: StackSituation, record: StackRecord): StackRecord {
  const { rollback } = record;
  if (!rollback || !release) return record;
  const source = undoneIdOf(release, rollback);
  return rollback.source === source ? record : { ...record, rollback: { ...rollback, source } };
}

/**
 * Holds a rolled-back stack whose rendering has changed only because of its entry in the spec: that change would also
 * deploy the release that was rolled back. Null if there is a new release or no such rollback, or after a confirmation.
 */
export function undoneReleaseHold(stack: StackSituation, { rollback }: StackRecord): StackPlan | null {
  const { observed, desired, situation } = stack;
  if (!rollback || !observed.release || rollback.source !== undoneIdOf(observed.release, rollback)) return null;
  const { cluster } = situation.record;
  const { change, isConfirmed } = confirmation(situation, `deploy ${observed.name} ${desired.hash} after its rollback`);
  if (isConfirmed) return null;
  return {
    state: 'Held',
    cause: 'the change of its entry would also deploy the release that was rolled back',
    details: ['no service was changed'],
    nextSteps: [
      commandStep('undo that change, or release a correction with ', SKEP.deploy(cluster, observed.name)),
      commandStep('or run ', SKEP.confirm(cluster, change), ' to deploy it anyway'),
    ],
    change,
  };
}
