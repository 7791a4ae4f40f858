import { authorshipOf } from '../../model/authorship.ts';
import { isoTime } from '../../model/iso-time.ts';
import type { JobRunStatus } from '../../model/jobs/job-runs.ts';
import type { StackRecord } from '../../model/stack-record.ts';
import { withFirstStep } from '../../model/status/failed-release.ts';
import type { RollbackTarget } from '../../model/status/rollback-status.ts';
import type { ClusterStatus, Condition } from '../../model/status/status.ts';
import { declaredServicesOf } from './services.ts';
import type { StatusInput } from './status-input.ts';

type Stacks = NonNullable<ClusterStatus['stacks']>;

/** The status of the Compose stacks. Repeats the previous status if this reconciliation did not evaluate them. */
export function stacksOf(input: StatusInput): Stacks {
  const { plan, before, observed } = input;
  const previousStacks = before?.status.stacks ?? [];
  if (!plan.stacks) return previousStacks;
  return plan.stacks.map(({ recheckMs: _, lostImages: __, awaitsTasks: ___, isUnseen, because, commit, ...stack }) => {
    const previous = previousStacks.find(({ name }) => name === stack.name);
    if (isUnseen && previous?.hash === stack.hash) return withLastKnownState(previous, because);
    const unchanged = previous?.state === stack.state ? previous : undefined;
    const services = declaredServicesOf(stack.name, input);
    const jobs = jobRunsOf(input.record?.deployments?.[stack.name]);
    return {
      ...stack,
      ...(stack.rollbackTargets && {
        rollbackTargets: stack.rollbackTargets.map((target) => withAuthor(target, previous, input)),
      }),
      ...releaseOf(stack.name, previous, input),
      ...(jobs.length > 0 && { jobs }),
      because,
      commit,
      since: unchanged?.since ?? isoTime(observed.now),
      ...(services.length > 0 && { services: [...services] }),
    };
  });
}

/** Puts the best step first for each stack that this reconciliation has evaluated. That needs the services' causes. */
export const withFirstSteps = (
  stacks: Stacks,
  { services }: Pick<ClusterStatus, 'services'>,
  { plan, observed, before }: StatusInput,
): Stacks =>
  stacks.map((stack) =>
    plan.stacks?.some(({ name, isUnseen }) => name === stack.name && !isUnseen)
      ? withFirstStep(observed.cluster, stack, {
          services,
          deployments: before?.status.deployments,
          httpChecks: [...(observed.httpChecks ?? [])],
        })
      : stack,
  );

function releaseOf(
  stack: string,
  previous: Stacks[number] | undefined,
  { observed }: StatusInput,
): Pick<Stacks[number], 'release'> {
  const { release, desired } = observed.stacks?.find(({ name }) => name === stack) ?? {};
  if (desired?.isWithheld) return previous?.release ? { release: previous.release } : {};
  if (!release) return {};
  return { release: { ...(release.commit && authorshipOf(release.commit)), releasedBy: release.releasedBy } };
}

/** The record has only a target's commit. The rest is in the history, which a target may outlast. */
function withAuthor(target: RollbackTarget, previous: Stacks[number] | undefined, { before }: StatusInput) {
  const known = [
    ...(before?.status.deployments ?? []).filter(({ stack, hash }) => stack === previous?.name && hash === target.id),
    ...(previous?.rollbackTargets ?? []).filter(({ id }) => id === target.id),
  ];
  const { author, subject, isDirty } = known.find(({ commit }) => commit === target.commit) ?? {};
  return { ...target, ...(author && { author }), ...(subject && { subject }), ...(isDirty && { isDirty }) };
}

const jobRunsOf = (record: StackRecord | undefined): JobRunStatus[] =>
  Object.entries(record?.jobRuns ?? {})
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([name, { hash, completedAt, rerun }]) => ({
      name,
      hash,
      ...(completedAt !== undefined && { completedAt: isoTime(completedAt) }),
      ...(rerun && { rerun: { id: rerun.id, state: rerun.state, ...(rerun.because && { because: rerun.because }) } }),
    }));

/** A failed observation says nothing about a stack, so show its last known state. */
const withLastKnownState = (previous: Stacks[number], reason: string): Stacks[number] =>
  previous.because.startsWith(reason)
    ? previous
    : {
        ...previous,
        because: `${reason}; last known state: ${previous.because}`,
        ...(previous.cause && { cause: `${reason}; last known state: ${previous.cause}` }),
      };

/** States that need an operator's action. */
const STUCK_STATES = ['Failed', 'RolledBack', 'Held'];

/** The `StacksReady` condition without its timestamp. Null if there are no stacks. */
export function readinessOf(stacks: Stacks): Omit<Condition, 'lastTransitionTime'> | null {
  if (stacks.length === 0) return null;
  const unhealthy =
    stacks.find(({ state }) => STUCK_STATES.includes(state)) ?? stacks.find(({ state }) => state !== 'Healthy');
  if (!unhealthy) return { type: 'StacksReady', status: 'True', reason: 'Healthy', message: 'all stacks are healthy' };
  return {
    type: 'StacksReady',
    status: 'False',
    reason: unhealthy.state,
    message: `${unhealthy.name}: ${unhealthy.because}`,
  };
}
