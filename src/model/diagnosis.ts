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

/** A step whose text is the three arguments, joined without spaces. */
export const commandStep = (before: string, command: string, after = ''): NextStep => ({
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

export const describeSteps = (steps: readonly NextStep[]): string => steps.map(({ text }) => text).join('; ');

export const sentenceOf = ({ cause, details = [], nextSteps = [] }: Diagnosis): string =>
  [cause, ...details, ...nextSteps.map(({ text }) => text)].join('; ');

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
