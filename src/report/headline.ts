import { catalogRowOf, type ProblemReason } from '../model/problems/catalog.ts';
import { headlineProblemOf } from '../model/status/health.ts';
import type { ClusterStatus, Phase } from '../model/status/status.ts';
import { isReleased } from '../model/status/summary.ts';
import type { Tone } from './paint.ts';
import { styleOfPhase } from './words.ts';

/** The state of a cluster in a word or two. Every command and the web page show this instead of the bare phase. */
export interface Headline {
  /** Without spaces, for table columns: `Ready`, `StackFailed`, `Paused,ServiceDown`. */
  readonly code: string;
  /** For prose: `Ready`, `Stack failed`, `Paused, service down`. */
  readonly label: string;
  readonly sign: string;
  readonly tone: Tone;
}

const SEVERITY_STYLE = {
  error: { sign: '✗', tone: 'bad' },
  warning: { sign: '!', tone: 'warn' },
  progress: { sign: '◐', tone: 'busy' },
  advice: { sign: '·', tone: 'dim' },
} as const;

export function headlineFor(phase: Phase, reason?: ProblemReason): Headline {
  if (reason === undefined) return { code: phase, label: phase, ...styleOfPhase(phase) };
  const style = SEVERITY_STYLE[catalogRowOf(reason).severity];
  const label = reason.replace(/\B[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
  return phase === 'Ready'
    ? { code: reason, label, ...style }
    : { code: `${phase},${reason}`, label: `${phase}, ${label.toLowerCase()}`, ...style };
}

const RELEASED: Headline = { ...headlineFor('Deleted'), code: 'Released', label: 'Released' };

export const headlineOf = (status: ClusterStatus): Headline =>
  isReleased(status) ? RELEASED : headlineFor(status.phase, headlineProblemOf(status)?.reason);
