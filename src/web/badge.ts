import type { IndexFile } from '../model/status/fleet-status.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import { type Headline, headlineFor, headlineOf } from '../report/headline.ts';

/** The headline for badges and tab titles. A lost quorum takes precedence: `Held` does not show that the swarm has stopped. */

export const QUORUM_LOST: Headline = { code: 'QuorumLost', label: 'Quorum lost', sign: '✗', tone: 'bad' };

const hasLostQuorum = (problems: readonly { readonly reason: string }[]): boolean =>
  problems.some(({ reason }) => reason === 'QuorumLost');

export const badgeOfStatus = (status: ClusterStatus): Headline =>
  hasLostQuorum(status.holds) ? QUORUM_LOST : headlineOf(status);

export const badgeOfRow = ({ phase, problem, problems, troubles = [] }: IndexFile['clusters'][number]): Headline =>
  hasLostQuorum(problems ?? troubles) ? QUORUM_LOST : headlineFor(phase, problem?.reason, problems?.[0]?.severity);
