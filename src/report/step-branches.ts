import { describeSteps, type NextStep } from '../model/diagnosis.ts';
import { type Branch, branch } from './branch.ts';

/** The safe steps under `label`, and then each step that can lose data on a line of its own. */
export function stepBranches(label: string, steps: readonly NextStep[] = []): Branch[] {
  const safe = steps.filter(({ losesData }) => !losesData);
  return [
    ...(safe.length > 0 ? [branch('', label, describeSteps(safe), 'good')] : []),
    ...steps.flatMap(({ text, losesData }) => (losesData ? branch('', 'can lose data:', text, 'warn') : [])),
  ];
}
