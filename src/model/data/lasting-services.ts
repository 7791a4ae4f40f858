import type { ServiceView } from '../swarm/swarm-view.ts';
import { userOf } from './data-users.ts';

/** Whether all replicas have exited with 0, and Docker does not restart them. */
export const hasCompleted = ({ replicas, done, deployment }: ServiceView): boolean =>
  (deployment?.done ?? done ?? 0) >= (replicas ?? 1);

/** The services whose tasks must last. Those that exit on purpose are exempt if another one can show that the data works. */
export function lastingServicesOf(group: readonly ServiceView[]): readonly ServiceView[] {
  const lasting = group.filter((service) => {
    const { database, otherDatabase } = userOf(service);
    return database || otherDatabase || !(hasCompleted(service) || service.deployment?.recycling?.isExpected);
  });
  return lasting.length > 0 ? lasting : group;
}
