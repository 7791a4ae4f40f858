import type { MachineId } from '../../model/ids.ts';
import { fromIsoTime, isoTime } from '../../model/iso-time.ts';
import { MAX_RECENT_ACTIONS } from '../../model/status/done-and-upcoming.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { describeDone, type Step, type StepKind } from '../../model/step.ts';
import { finishedRequestsOf } from './finished-requests.ts';
import type { StatusInput } from './status-input.ts';

type Done = NonNullable<ClusterStatus['done']>[number];

/** The steps shown in the recent actions. All other steps lead up to one of these, or just apply the spec. */
const REPORTED_STEP_KINDS: readonly StepKind[] = [
  ...(['start-machine', 'remove-machine', 'remake-machine', 'restart-machine', 'force-new-cluster'] as const),
  ...(['mend-way', 'restart-service', 'rebalance-service', 'remove-images', 'deploy', 'remove-deployment'] as const),
];

/** Within this window, the same kind of step for the same reason is merged into the previous entry. */
const MERGE_WINDOW_MS = 3_600_000;

/** skep's most recent actions on a cluster, newest first. */
export function doneOf({ done = [], before, observed, record, plan }: StatusInput): Pick<ClusterStatus, 'done'> {
  /** The same files were already being deployed, so another deployment is only a retry. */
  function isUnfinished(stack: string): boolean {
    const [was, is] = [before?.status.stacks, plan.stacks].map((all) => all?.find(({ name }) => name === stack));
    return (was?.state === 'Deploying' || was?.state === 'Failed') && was.hash === is?.hash;
  }
  const steps = done.reduce<readonly Done[]>(
    (known, step) => withStep(known, step, observed.now, isUnfinished),
    before?.status.done ?? [],
  );
  const requests = finishedRequestsOf(record).filter(
    ({ at, what }) => !steps.some((o) => o.at === at && o.what === what),
  );
  const all = [...requests, ...steps].sort((a, b) => fromIsoTime(b.at) - fromIsoTime(a.at));
  return all.length > 0 ? { done: all.slice(0, MAX_RECENT_ACTIONS) } : {};
}

function withStep(
  known: readonly Done[],
  step: Step,
  now: number,
  isUnfinished: (stack: string) => boolean,
): readonly Done[] {
  if (!isReportedStep(step, known)) return known;
  const entry: Done = { at: isoTime(now), what: titleOf(step), why: step.why };
  const [last, ...rest] = known;
  if (!last || now - fromIsoTime(last.at) > MERGE_WINDOW_MS) return [entry, ...known];
  if (step.kind === 'deploy' && last.what === entry.what)
    return last.why === entry.why && isUnfinished(step.stack) ? known : [entry, ...known];
  // A step may be repeated before its effect is observed.
  if (last.what === entry.what) return known;
  if (last.why !== entry.why || verbOf(last) !== verbOf(entry)) return [entry, ...known];
  return [{ ...entry, others: (last.others ?? 0) + 1 }, ...rest];
}

/**
 * Removing a member is reported only if its machine vanished. If skep removed the machine, that is already reported.
 */
function isReportedStep(step: Step, known: readonly Done[]): boolean {
  if (step.kind !== 'remove-member') return REPORTED_STEP_KINDS.includes(step.kind);
  const removal = { kind: 'remove-machine', machine: step.hostname as MachineId, why: '' } as const;
  const titles = [step, removal, { ...removal, isTheirs: true as const }].map(titleOf);
  return !known.some(({ what }) => titles.includes(what));
}

/** A forced removal has the same title as a normal one, so that a retry with force is listed once. */
const titleOf = (step: Step): string => describeDone(step.kind === 'remove-member' ? { ...step, force: false } : step);

/** Every step's description starts with its verb: see `describeStep`. */
const verbOf = ({ what }: Done): string => what.split(' ', 1)[0] ?? '';
