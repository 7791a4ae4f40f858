import { affectsHealth, catalogRowOf, labelOf, type Severity } from '../model/problems/catalog.ts';
import { problemsOf } from '../model/problems/collect.ts';
import { isWithdrawal } from '../model/problems/service-problems.ts';
import { headlineProblemOf } from '../model/status/health.ts';
import { indexProblemsOf } from '../model/status/index-problems.ts';
import type { ClusterStatus, Phase } from '../model/status/status.ts';
import { isReleased } from '../model/status/summary.ts';
import type { Tone } from './paint.ts';
import { bySeverity, styleOfPhase } from './words.ts';

/** The state of a cluster in a word or two. Every command and the web page show this instead of the bare phase. */
export interface Headline {
  /** Without spaces, for table columns: `Ready`, `StackFailed`, `Paused,ServiceDown`. */
  readonly code: string;
  /** For prose: `Ready`, `Stack failed`, `Paused, service down`. */
  readonly label: string;
  readonly sign: string;
  readonly tone: Tone;
}

export const SEVERITY_STYLE = {
  error: { sign: '✗', tone: 'bad' },
  warning: { sign: '!', tone: 'warn' },
  progress: { sign: '◐', tone: 'busy' },
  advice: { sign: '·', tone: 'dim' },
} as const satisfies Record<Severity, Pick<Headline, 'sign' | 'tone'>>;

/**
 * @param worst the severity of the cluster's worst problem. The headline is never calmer than that
 * @param label replaces the label of `reason`
 */
export function headlineFor(phase: Phase, reason?: string, worst: Severity = 'advice', label?: string): Headline {
  const headline =
    reason === undefined ? { code: phase, label: phase, ...styleOfPhase(phase) } : withProblem(phase, reason, label);
  const style = SEVERITY_STYLE[worst] ?? SEVERITY_STYLE.warning;
  return bySeverity(style.tone, headline.tone) < 0 ? { ...headline, ...style } : headline;
}

function withProblem(phase: Phase, reason: string, label = labelOf(reason)): Headline {
  const style = SEVERITY_STYLE[catalogRowOf(reason).severity];
  if (phase === 'Ready' && affectsHealth(reason)) return { code: reason, label, ...style };
  const continued = label.replace(/^[A-Z](?![A-Z])/, (letter) => letter.toLowerCase());
  return { code: `${phase},${reason}`, label: `${phase}, ${continued}`, ...style };
}

const RELEASED: Headline = { ...headlineFor('Deleted'), code: 'Released', label: 'Released' };

export function headlineOf(status: ClusterStatus): Headline {
  if (isReleased(status)) return RELEASED;
  const problems = problemsOf(status);
  const [worst] = indexProblemsOf(status, problems);
  const problem = headlineProblemOf(status, problems);
  const label = problem && isWithdrawal(problem, status) ? 'Release failed' : undefined;
  return headlineFor(status.phase, problem?.reason, worst?.severity, label);
}
