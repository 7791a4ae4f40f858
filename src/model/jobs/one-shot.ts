import { LABEL } from '../swarm/labels.ts';
import { isScheduled } from './schedule.ts';

type Labels = Readonly<Record<string, string>>;

/** Whether the labels declare a replicated or global service as a one-shot job. */
export const hasOneShotLabel = (labels: Labels): boolean => labels[LABEL.oneShot] === 'true' && !isScheduled(labels);

/**
 * Whether a service runs to completion once per version, like a migration: an unscheduled Docker job, or a service with
 * the label. The restart policy is no evidence, because servers use `on-failure` and `none` too.
 */
export const isOneShot = ({ mode = '', labels = {} }: { readonly mode?: string; readonly labels?: Labels }): boolean =>
  hasOneShotLabel(labels) || (mode.endsWith('-job') && !isScheduled(labels));
