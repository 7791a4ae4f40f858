import type { MachineId } from '../../model/ids.ts';
import { fromIsoTime, isoTime } from '../../model/iso-time.ts';
import { MAX_RECENT_ACTIONS } from '../../model/status/done-and-upcoming.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { describeStepPast, type Step, type StepKind } from '../../model/step.ts';
import { finishedRequestsOf } from './finished-requests.ts';
import type { StatusInput } from './status-input.ts';

type RecentAction = NonNullable<ClusterStatus['done']>[number];

/** The steps shown in the recent actions. All other steps lead up to one of these, or just apply the spec. */
const REPORTED_STEP_KINDS: readonly StepKind[] = [
  ...(['start-machine', 'remove-machine', 'remake-machine', 'restart-machine', 'force-new-cluster'] as const),
  ...([
    'repair-forwarding-entries',
    'repair-network',
    'restart-service',
    'rebalance-service',
    'remove-images',
    'delete-disk',
    'deploy',
    'remove-deployment',
  ] as const),
];

/** Within this window, the same kind of step for the same reason is merged into the previous entry. */
const MERGE_WINDOW_MS = 3_600_000;

/** skep's most recent actions on a cluster, newest first. */
export function recentActionsOf({
  done = [],
  before,
  observed,
  record,
  plan,
}: StatusInput): Pick<ClusterStatus, 'done'> {
  /** The same files were already being deployed, so another deployment is only a retry. */
  function isUnfinished(stack: string): boolean {
    const [previous, current] = [before?.status.stacks, plan.stacks].map((stacks) =>
      stacks?.find(({ name }) => name === stack),
    );
    return (previous?.state === 'Deploying' || previous?.state === 'Failed') && previous.hash === current?.hash;
  }
  const steps = done.reduce<readonly RecentAction[]>(
    (actions, step) => withStep(actions, step, observed.now, isUnfinished),
    before?.status.done ?? [],
  );
  const requests = finishedRequestsOf(record).filter(
    ({ at, what }) => !steps.some((action) => action.at === at && action.what === what),
  );
  const sorted = [...requests, ...steps].sort((a, b) => fromIsoTime(b.at) - fromIsoTime(a.at));
  return sorted.length > 0 ? { done: sorted.slice(0, MAX_RECENT_ACTIONS) } : {};
}

function withStep(
  actions: readonly RecentAction[],
  step: Step,
  now: number,
  isUnfinished: (stack: string) => boolean,
): readonly RecentAction[] {
  if (!isReportedStep(step, actions)) return actions;
  const entry: RecentAction = { at: isoTime(now), what: titleOf(step), why: step.why };
  const [last, ...rest] = actions;
  if (!last || now - fromIsoTime(last.at) > MERGE_WINDOW_MS) return [entry, ...actions];
  if (step.kind === 'deploy' && last.what === entry.what)
    return last.why === entry.why && isUnfinished(step.stack) ? actions : [entry, ...actions];
  // A step may be repeated before its effect is observed.
  if (last.what === entry.what) return actions;
  if (last.why !== entry.why || verbOf(last) !== verbOf(entry)) return [entry, ...actions];
  return [{ ...entry, others: (last.others ?? 0) + 1 }, ...rest];
}

/**
 * Removing a member is reported only if its machine vanished. If skep removed the machine, that is already reported.
 */
function isReportedStep(step: Step, actions: readonly RecentAction[]): boolean {
  if (step.kind !== 'remove-member') return REPORTED_STEP_KINDS.includes(step.kind);
  const removal = { kind: 'remove-machine', machine: step.hostname as MachineId, why: '' } as const;
  const titles = [step, removal, { ...removal, isPreexisting: true as const }].map(titleOf);
  return !actions.some(({ what }) => titles.includes(what));
}

/** A forced removal has the same title as a normal one, so that a retry with force is listed once. */
const titleOf = (step: Step): string =>
  describeStepPast(step.kind === 'remove-member' ? { ...step, force: false } : step);

/** Every step's description starts with its verb: see `describeStep`. */
const verbOf = ({ what }: RecentAction): string => what.split(' ', 1)[0] ?? '';
