import { describeSteps, type NextStep } from '../diagnosis.ts';

/** Generous, so that a notification is rarely truncated. */
export const MAX_DETAIL_LENGTH = 600;

/** Omits the last steps of a long notification whole, because truncation could cut a command short, or remove its warning. */
export function withStepsThatFit(text: string, steps: readonly NextStep[] = [], separator = '; to resolve: '): string {
  if (steps.length === 0) return text;
  const whole = `${text}${separator}${describeSteps(steps)}`;
  return whole.length <= MAX_DETAIL_LENGTH ? whole : withStepsThatFit(text, steps.slice(0, -1), separator);
}
