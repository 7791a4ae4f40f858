import { canLoseData } from './destructive-commands.ts';

/**
 * Causes and advice stay data until they are shown. The sentences in a status, such as `because`, `release` and `cure`,
 * are written from that data, and nothing parses them.
 */

/** One thing that an operator can do. */
export interface NextStep {
  /** A clause that can be shown alone. If the step loses data, it says which. */
  readonly text: string;
  /** Occurs in `text`. The operator replaces its uppercase words. */
  readonly command?: string | undefined;
  readonly losesData?: true | undefined;
}

export interface Diagnosis {
  /** What happened, without advice. */
  readonly cause: string;
  /** Further facts, such as what still runs and what skep does next. */
  readonly details?: readonly string[] | undefined;
  /** The safest comes first. */
  readonly nextSteps?: readonly NextStep[] | undefined;
}

/** A step, or only the text of one that has no command. Absent steps are skipped. */
export type Advice = NextStep | string | false | null | undefined;

/** A step whose text is the three arguments, joined without spaces. It loses data if its command can. */
export function commandStep(before: string, command: string, after = ''): NextStep {
  const step = losslessStep(before, command, after);
  return canLoseData(command) ? losingData(step) : step;
}

/** Like `commandStep`, for a destructive command that has nothing to destroy here. The caller says why in a comment. */
export const losslessStep = (before: string, command: string, after = ''): NextStep => ({
  text: `${before}${command}${after}`,
  command,
});

const stepOf = (step: NextStep | string): NextStep => (typeof step === 'string' ? { text: step } : step);

/** Marks a step that can delete data, or discard writes. */
export const losingData = (step: NextStep | string): NextStep => ({ ...stepOf(step), losesData: true });

/** The steps in the given order, except that those which lose data come last. */
export function safestFirst(...advice: readonly Advice[]): NextStep[] {
  const steps = advice.flatMap((step) => (step ? stepOf(step) : []));
  return [...steps.filter(({ losesData }) => !losesData), ...steps.filter(({ losesData }) => losesData)];
}

/** Puts words before the first step, to connect the steps to earlier ones. */
export const prefixed = (prefix: string, steps: readonly NextStep[]): NextStep[] =>
  steps.map((step, i) => (i === 0 ? { ...step, text: prefix + step.text } : step));

/** The AWS CLI commands among the steps. Their ARNs and IDs are too long to be typed again. */
export const awsCommandsOf = (items: readonly Pick<Diagnosis, 'nextSteps'>[]): readonly string[] =>
  items.flatMap(({ nextSteps = [] }) =>
    nextSteps.flatMap(({ command }) => (command?.startsWith('aws ') ? command : [])),
  );

export const describeSteps = (steps: readonly NextStep[]): string => steps.map(({ text }) => text).join('; ');

export const sentenceOf = ({ cause, details = [], nextSteps = [] }: Diagnosis): string =>
  [cause, ...details, ...nextSteps.map(({ text }) => text)].join('; ');

/** Has every key, so that it replaces the whole diagnosis of an object into which it is spread. */
export const diagnosed = (cause: string, ...advice: readonly Advice[]): Diagnosis => ({
  cause,
  details: [],
  nextSteps: safestFirst(...advice),
});

export const withDetails = <T extends Diagnosis>(diagnosis: T, ...details: readonly string[]): T => ({
  ...diagnosis,
  details: [...(diagnosis.details ?? []), ...details],
});

/** Puts words before the cause, such as its subject. */
export const withContext = (prefix: string, diagnosis: Diagnosis): Diagnosis => ({
  ...diagnosis,
  cause: prefix + diagnosis.cause,
});

export const withNextSteps = <T extends Diagnosis>(diagnosis: T, ...advice: readonly Advice[]): T => ({
  ...diagnosis,
  nextSteps: safestFirst(...(diagnosis.nextSteps ?? []), ...advice),
});

/** A diagnosis in a status. Without `cause`, there is only the sentence. */
export interface StoredDiagnosis extends Omit<Diagnosis, 'cause'> {
  readonly because: string;
  readonly cause?: string | undefined;
}

/** Omits the parts if the sentence is only a cause, so that a healthy status does not grow. */
export function storedDiagnosis({ cause, details = [], nextSteps = [] }: Diagnosis): StoredDiagnosis {
  const because = sentenceOf({ cause, details, nextSteps });
  if (because === cause) return { because };
  return { because, cause, ...(details.length > 0 && { details }), ...(nextSteps.length > 0 && { nextSteps }) };
}

/** The steps of advice that may be only a sentence, as in a status that an earlier version wrote. */
export const stepsOrText = (
  nextSteps: readonly NextStep[] | undefined,
  text: string | undefined,
): readonly NextStep[] => nextSteps ?? safestFirst(text);

/** The advice of a hold. */
export function clearedBy(...advice: readonly Advice[]): { release: string; nextSteps: NextStep[] } {
  const nextSteps = safestFirst(...advice);
  return { release: describeSteps(nextSteps), nextSteps };
}

/** The advice of a notice. */
export function remediedBy(...advice: readonly Advice[]): { cure: string; nextSteps: NextStep[] } {
  const nextSteps = safestFirst(...advice);
  return { cure: describeSteps(nextSteps), nextSteps };
}
