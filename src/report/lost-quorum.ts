import { isLegacyNoLeader } from '../model/status/legacy-text.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import { nameList } from './words.ts';

const NUMBERS = ['no', 'one', 'two', 'three', 'four'];

/** Describes the impact of a lost quorum on services, for an on-call engineer. Null if no loss of quorum is known. */
export function describeLostQuorum(status: ClusterStatus): string | null {
  const { holds, managers, services = [], lastProblem, lastFailure } = status;
  const hasNoLeader = lastFailure
    ? lastFailure.problem === 'no-leader' && !lastFailure.step
    : isLegacyNoLeader(lastProblem ?? '');
  // Unreachable servers may only be partitioned from skep, but a no-leader error from a manager is conclusive.
  const isLost = ({ reason }: ClusterStatus['holds'][number]): boolean =>
    reason === 'QuorumLost' || (reason === 'SwarmUnreachable' && hasNoLeader);
  if (!holds.some(isLost)) return null;
  const missing = managers ? managers.quorum - managers.reachable : 0;
  const count = NUMBERS[missing] ?? String(missing);
  const subject = missing <= 0 ? 'enough managers are' : missing === 1 ? 'one manager is' : `${count} managers are`;
  return `${describeServices(services)}Nothing can be changed until ${subject} back.`;
}

function describeServices(services: NonNullable<ClusterStatus['services']>): string {
  if (services.length === 0) return '';
  const underReplicated = services.filter(({ running, declared }) => running < (declared ?? 0));
  return `${describeImpact(underReplicated, services)} `;
}

/** Describes under-replicated services when all nodes are present. Null if there are none. */
export const describeServiceImpact = ({
  servicesBelowStrength: underReplicated,
  services = [],
}: ClusterStatus): string | null => (underReplicated.length === 0 ? null : describeImpact(underReplicated, services));

type ServiceTaskCount = Pick<NonNullable<ClusterStatus['services']>[number], 'name' | 'running' | 'declared'>;

function describeImpact(
  underReplicated: readonly ServiceTaskCount[],
  services: NonNullable<ClusterStatus['services']>,
): string {
  const failing = services.filter(
    ({ name, cause, job }) => cause && !job && underReplicated.every((other) => other.name !== name),
  );
  const impacts = [
    ...underReplicated.map(({ name, running, declared }) =>
      running === 0 ? `${name} is down` : `${name} has ${running} of ${declared} tasks running`,
    ),
    ...failing.map(({ name }) => `${name} is failing`),
  ];
  if (impacts.length === 0) return 'All services are running.';
  return `${nameList(impacts, 4)}${impacts.length < services.length ? '; all other services are running' : ''}.`;
}
