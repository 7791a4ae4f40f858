import { type AlertPolicy, catalogRowOf, isProblemReason } from './catalog.ts';
import type { ClusterProblem } from './cluster-problem.ts';
import { withStepsThatFit } from './steps-that-fit.ts';

/** skep repairs most problems faster than this, and then sends no alert. */
export const DEFAULT_ALERT_DELAY_MS = 120_000;
const URGENT_DELAY_MS = 30_000;

/** How long a problem must last before it is notified, in ms. */
export function delayOfPolicy(policy: AlertPolicy, clusterDelayMs = DEFAULT_ALERT_DELAY_MS): number {
  if (policy === 'immediate') return 0;
  return policy === 'urgent' ? Math.min(URGENT_DELAY_MS, clusterDelayMs) : clusterDelayMs;
}

/** A quiet problem notifies once it has a notice that does, as restore tests that keep failing have. */
export function alertPolicyOf({ reason, notification, isRequested }: ClusterProblem): AlertPolicy {
  if (isRequested) return 'never';
  const { alert } = catalogRowOf(reason);
  const ofNotice = notification && isProblemReason(notification.reason) && catalogRowOf(notification.reason).alert;
  return alert === 'never' && ofNotice ? ofNotice : alert;
}

/** The reason code and the sentence with which a problem is notified. */
export const notificationOf = ({ reason, message, nextSteps, notification }: ClusterProblem) =>
  notification ?? { reason, text: withStepsThatFit(message, nextSteps) };
