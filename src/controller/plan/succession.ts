import { SKEP } from '../../model/commands.ts';
import { clearedBy, commandStep } from '../../model/diagnosis.ts';
import { MANAGERS } from '../../model/ids.ts';
import { raftOf } from '../../model/swarm/quorum.ts';
import type { Node } from './nodes.ts';
import { type LiveSituation, type PartialPlan, SLOW_RECHECK_MS } from './situation.ts';

/**
 * A controller that runs on the managers has the only copy of the cluster's files, releases and secrets. So a reachable
 * manager is demoted only while a manager that stays can run the controller (safety.md 2).
 */

/** An installation takes about a minute, and the leader retries a failed one every minute. */
const HANDOVER_TIMEOUT_MS = 10 * 60_000;

const isInRaft = ({ member }: Node): boolean => member?.role === 'manager' && member.manager !== null;
const namesOf = (nodes: readonly Node[]): string => nodes.map(({ machine }) => machine.id).join(', ');

/** The Raft members that the spec declares as managers, except those in `leaving`. */
export const stayingManagers = ({ nodes }: LiveSituation, leaving: readonly Node[] = []): readonly Node[] =>
  nodes.filter(
    (node) => isInRaft(node) && node.machine.pool === MANAGERS && !node.machine.leaving && !leaving.includes(node),
  );

/**
 * Whether no manager that stays can run the controller yet. Always false if the controller is not on the managers.
 * @param leaving declared managers that leave Raft too
 */
export function awaitsSuccessor(situation: LiveSituation, leaving: readonly Node[] = []): boolean {
  const { succession } = situation.facts;
  if (succession === undefined) return false;
  return !stayingManagers(situation, leaving).some(({ machine }) => succession.successors.includes(machine.id));
}

/** The wait that replaces a demotion while `awaitsSuccessor`, or the hold once it has lasted too long or has failed. */
export function planHandoverWait(
  situation: LiveSituation,
  leaving: readonly Node[],
): Pick<PartialPlan, 'holds' | 'waits'> {
  const { facts, record, swarm, nodes, now } = situation;
  const staying = stayingManagers(situation, leaving);
  const retiring = namesOf(nodes.filter((node) => isInRaft(node) && !staying.includes(node)));
  const obstacles = staying.flatMap(({ machine, member }) => {
    const obstacle = facts.succession?.obstacles[machine.id];
    // The time before its promotion does not count.
    return obstacle ? { ...obstacle, name: machine.id, since: Math.max(obstacle.since, member?.changedAt ?? 0) } : [];
  });
  const causes = obstacles.map(({ name, reason }) => `${name}: ${reason}`).join('; ');
  const mustStayOn =
    raftOf(swarm.members).n === 2
      ? 'both servers must stay on, because the swarm loses its quorum if either fails'
      : 'the old and the new managers must stay on';
  const isHeld =
    obstacles.length > 0 &&
    obstacles.every(({ since, hasInstallFailed }) => hasInstallFailed || now - since >= HANDOVER_TIMEOUT_MS);
  if (!isHeld) {
    const what = `the controller moves from ${retiring} to ${namesOf(staying) || 'a new manager'}, and ${mustStayOn}`;
    return { holds: [], waits: [{ what: causes === '' ? what : `${what} (${causes})`, recheckMs: SLOW_RECHECK_MS }] };
  }
  const hold = {
    reason: 'MembershipUnsettled',
    what: `demote ${retiring}`,
    why: `no manager that stays can take over the controller (${causes}); ${mustStayOn}`,
    ...clearedBy(
      commandStep('fix the cause, and run ', SKEP.install(record.cluster)),
      commandStep(
        `or revert the edit of the spec, so that the managers include ${retiring} again, and commit it if the controller follows git, or else run `,
        SKEP.push(record.cluster),
      ),
    ),
  } as const;
  return { holds: [hold], waits: [] };
}
