import { AWAITING_CONFIRMATION } from '../model/problems/node-problems.ts';
import type { Subject } from '../model/problems/subject.ts';
import { printable } from '../report/printable.ts';
import { nameList } from '../report/words.ts';
import { idOf, type TrackedAlert } from './tracked-alerts.ts';

/** Words the firing alerts of one cluster. */

/** A problem in the body of a webhook. */
export interface ReportedProblem {
  readonly reason: string;
  readonly because: string;
  readonly subject?: Subject;
}

/** Generous, because a message ends with the command to run and should rarely be truncated. */
const MAX_DETAIL_LENGTH = 600;
/** The loss of a node may affect hundreds of services. The others are only named. */
const MAX_DETAILED_PROBLEMS = 10;
const MAX_NAMED_SUBJECTS = 50;
/** From this many subjects on, they are named first, because a receiver's size limit may cut off their details. */
const MIN_LISTED_SUBJECTS = 3;

export const truncate = (text: string): string =>
  text.length <= MAX_DETAIL_LENGTH ? text : `${text.slice(0, MAX_DETAIL_LENGTH)}…`;

/** The cause of an incident comes first, then errors. */
export function reportedProblemsOf(firing: readonly TrackedAlert[]): readonly ReportedProblem[] {
  const causes = new Set(firing.map(({ policy }) => policy?.group));
  const rank = (alert: TrackedAlert): number => (causes.has(idOf(alert)) ? 0 : alert.errorSince === undefined ? 2 : 1);
  return [...firing]
    .sort((a, b) => rank(a) - rank(b))
    .map(({ reason, subject, policy }) => ({
      reason,
      because: truncate(printable(policy?.because ?? '')),
      ...(subject && { subject }),
    }));
}

const withoutSummaries = (firing: readonly TrackedAlert[]) =>
  reportedProblemsOf(firing.filter(({ policy }) => !policy?.summary));

export const subjectNamesOf = (firing: readonly TrackedAlert[]): readonly string[] => [
  ...new Set(withoutSummaries(firing).flatMap(({ subject }) => (subject ? printable(subject.name) : []))),
];

export function problemLines(firing: readonly TrackedAlert[]): readonly string[] {
  const [problems, subjects] = [withoutSummaries(firing), subjectNamesOf(firing)];
  const omitted = problems.length - MAX_DETAILED_PROBLEMS;
  return [
    ...(subjects.length >= MIN_LISTED_SUBJECTS ? [`affected: ${nameList(subjects, MAX_NAMED_SUBJECTS)}`] : []),
    ...problems
      .slice(0, MAX_DETAILED_PROBLEMS)
      .map(({ reason, because }) => (reason === AWAITING_CONFIRMATION ? because : `${reason}. ${because}`)),
    ...(omitted > 0 ? [`and ${omitted} more`] : []),
  ];
}
