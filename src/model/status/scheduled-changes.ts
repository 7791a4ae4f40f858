import { formatUtcTime, fromIsoTime } from '../iso-time.ts';
import type { ClusterStatus } from './status.ts';

/** Changes that wait for a future maintenance window. The spec has scheduled them, so they are no failure. */

/** The phase by which a cluster's health is judged. */
export const judgedPhaseOf = ({ phase, apartFromWindow }: Pick<ClusterStatus, 'phase' | 'apartFromWindow'>) =>
  apartFromWindow?.phase ?? phase;

/** What waits, and until when. */
export function describeScheduled(holds: readonly Pick<ClusterStatus['holds'][number], 'what' | 'opensAt'>[]): string {
  const opensAt = holds[0]?.opensAt;
  const when = opensAt ? ` at ${formatUtcTime(fromIsoTime(opensAt))}` : '';
  return `skep waits for the maintenance window${when} to ${holds.map(({ what }) => what).join(', and to ')}`;
}
