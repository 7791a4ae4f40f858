import type { Observed } from '../observed.ts';
import type { ClusterStatus } from './status.ts';

/** What a status says about the workers that exit with 0 on purpose. See `service/recycling.ts`. Pure. */

const observationOf = ({ observation }: ClusterStatus) => (observation ?? {}) as Partial<Observed>;

/** Whether the controller expects the service to exit with 0. */
export function exitsOnPurpose(service: string, status: ClusterStatus): boolean {
  const { record } = observationOf(status);
  const stacks = Object.values((record?.ok && record.value?.deployments) || {});
  return stacks.some(({ recycling }) => recycling?.[service] !== undefined);
}

/** Whether the exits that the notice `RecurringCrashes` reports for the service are such exits. */
export function restartsOnPurpose(service: string, status: ClusterStatus): boolean {
  const { swarm } = observationOf(status);
  const view = swarm?.ok ? swarm.value?.services.find(({ name }) => name === service) : undefined;
  return view?.recurringCrash?.exitCode === 0 && !view.recurringCrash.unhealthy && exitsOnPurpose(service, status);
}
