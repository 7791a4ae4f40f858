import { problemsOf } from '../model/problems/collect.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import { SEVERITY_STYLE } from './headline.ts';
import type { Tone } from './paint.ts';
import { bySeverity, styleOfStack } from './words.ts';

type Stack = NonNullable<ClusterStatus['stacks']>[number];

export interface ShownStack extends Stack {
  readonly sign: string;
  readonly tone: Tone;
}

/**
 * The stacks as the terminal and the web UI show them: never calmer than their worst service. Between two crashes of a
 * service, the state of its stack is Healthy.
 */
export function shownStacksOf(status: ClusterStatus): readonly ShownStack[] {
  const { stacks = [], services = [], staleSince, swarm } = status;
  // If no engine responds, the observation succeeds, and finds no swarm.
  const isLastKnown = staleSince !== undefined || swarm === null;
  const problems = problemsOf(status).filter(({ source, severity }) => source === 'service' && severity !== 'progress');
  return stacks.map((stack) => {
    if (isLastKnown && stack.state === 'Healthy') return { ...stack, sign: '?', tone: 'warn' };
    const own = { ...stack, ...(stack.isMoving ? SEVERITY_STYLE.progress : styleOfStack(stack.state)) };
    const names = services.flatMap((service) => (service.stack === stack.name ? service.name : []));
    const worst = problems.find(({ subject }) => names.includes(subject?.name ?? ''));
    const style = worst && SEVERITY_STYLE[worst.severity];
    if (!worst || !style || bySeverity(style.tone, own.tone) >= 0) return own;
    return {
      ...own,
      ...style,
      ...(stack.state === 'Healthy' && { state: 'Degraded', because: worst.message, cause: worst.message }),
    };
  });
}

/** The state in a view. A stack whose tasks a rollout moves is not called Degraded. */
export const stateLabelOf = ({ state, isMoving }: Stack): string => (isMoving ? 'Moving' : state);
