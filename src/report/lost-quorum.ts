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
  const who = missing <= 0 ? 'enough managers are' : missing === 1 ? 'one manager is' : `${count} managers are`;
  return `${howServicesRun(services)}Nothing can be changed until ${who} back.`;
}

function howServicesRun(services: NonNullable<ClusterStatus['services']>): string {
  if (services.length === 0) return '';
  const weak = services.filter(({ running, declared }) => running < (declared ?? 0));
  return `${weak.length === 0 ? 'All services are running.' : describeUnderReplicated(weak, services.length)} `;
}

/** Describes under-replicated services when all nodes are present. Null if there are none. */
export const describeServiceImpact = ({ servicesBelowStrength: weak, services = [] }: ClusterStatus): string | null =>
  weak.length === 0 ? null : describeUnderReplicated(weak, services.length);

type ServiceTaskCount = Pick<NonNullable<ClusterStatus['services']>[number], 'name' | 'running' | 'declared'>;

function describeUnderReplicated(weak: readonly ServiceTaskCount[], all: number): string {
  const names = weak.map(({ name, running, declared }) =>
    running === 0 ? `${name} is down` : `${name} has ${running} of ${declared} tasks running`,
  );
  return `${nameList(names, 4)}${weak.length < all ? '; all other services are running' : ''}.`;
}
