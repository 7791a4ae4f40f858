import type { CandidateServer } from '../../install/managers/inspect-server.ts';
import { SKEP } from '../../model/commands.ts';
import {
  describeUnreachableServers,
  outageEvidenceOf,
  type UnreachableServer,
} from '../../model/hosts/unreachable-cause.ts';

/** Decides whether `skep init --replace` may give a server up, from the same evidence as `skep recover --lost`. Pure. */

const GUIDE = 'docs/guides/more-servers.md';

export const REBUILD_ADVICE = 'rebuild the cluster: see docs/guides/disaster-recovery.md#if-skep-ran-on-the-managers';

const retirementAdvice = (name: string): string =>
  `To retire ${name} with its data, see ${GUIDE}#retire-a-running-server. To give it up, power it off and run this command again`;

/** For a spec whose managers are all still workers, because its edit has not reached the swarm. */
export const describeUnsentExchange = (cluster: string, name: string): string =>
  `no manager of this spec has been promoted yet. If ${name} is running, run ${SKEP.push(cluster)}, and leave both servers on until ${SKEP.waitUntilReady(cluster)} has succeeded. If it is permanently lost, ${REBUILD_ADVICE}`;

/** For a server that the controller is retiring. */
export const describeRetiringManager = (cluster: string, name: string): string =>
  `${name} has left the spec, but is still a running manager, so it is not lost. Leave it on until ${SKEP.waitUntilReady(cluster)} has succeeded. For the moves that remain, run ${SKEP.status(cluster)}`;

/** Why no replacement can start: no other manager responds, or none of them has a quorum. */
export function describeLostQuorum(
  cluster: string,
  name: string,
  managers: {
    readonly responding: number;
    readonly unreachable: readonly UnreachableServer[];
    readonly includeLost: boolean;
  },
): string {
  const { responding, unreachable, includeLost } = managers;
  if (responding === 0) {
    const { why, cure } = describeUnreachableServers(unreachable, cluster);
    return `no other manager responds: ${why}. First ${cure}. If all managers are permanently lost, ${REBUILD_ADVICE}`;
  }
  const lost = [...(includeLost ? [name] : []), ...unreachable.map(({ id }) => id)];
  return `the swarm has lost its quorum. Start the managers that are down. If they are permanently lost, first run ${SKEP.recover(cluster, lost.length > 0 ? { lost } : {})}`;
}

export interface LossEvidence {
  readonly name: string;
  /** The swarm's nodes with that name. */
  readonly members: CandidateServer['members'];
  /** Null if the server responds with its recorded host key, even if it then rejects the login. */
  readonly failure: UnreachableServer | null;
}

export const isUnknown = (members: LossEvidence['members'], name: string): boolean =>
  members.some((member) => member.name === name && member.state === 'unknown');

/** Null if the server may be off, or another server has its address. */
export function reasonNotLost(cluster: string, { name, members, failure }: LossEvidence): string | null {
  if (isUnknown(members, name))
    return `the swarm has just elected a leader, and does not know yet whether ${name} is up. Run this command again in a minute`;
  if (members.some(({ state, isReachableManager }) => state !== 'down' || isReachableManager))
    return `the swarm lists ${name} as up, and notices a failure within a minute. ${retirementAdvice(name)}`;
  if (failure === null)
    return `${name} responds with its recorded host key, so it is not lost. For the cause of its outage, run ${SKEP.explain(cluster)}. ${retirementAdvice(name)}`;
  if (outageEvidenceOf(failure) !== 'nothing') return null;
  const { why, cure } = describeUnreachableServers([failure], cluster);
  return `there is no evidence that ${name} is permanently down: ${why}. First ${cure}`;
}
