import type { Clock } from '../../base/clock.ts';
import { describeError } from '../../base/events.ts';
import { withTimeout } from '../../base/limit.ts';
import { sleepUnlessAborted } from '../../controller/loop/lease-times.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { CopyRequest, SubmitResult } from '../../model/installed/protocol.ts';
import type { Intent } from '../../model/record.ts';
import type { Appointment } from './appointment.ts';
import { type CopyFacts, otherLeaderOf } from './eligibility.ts';
import type { PeerWatch } from './peer-watch.ts';
import { hasQuorum } from './raft-link.ts';
import { ACCEPT_TIMEOUT_MS, type TermInbox } from './term-inbox.ts';
import { PEER_TIMEOUT_MS } from './times.ts';

export interface SubmitOptions {
  readonly cluster: ClusterName;
  readonly facts: () => CopyFacts;
  /** Null unless this copy leads. */
  readonly inbox: () => TermInbox | null;
  /** Why this copy cannot lead. */
  readonly problem: () => string | null;
  readonly appointment: Appointment;
  readonly watch: Pick<PeerWatch, 'call'>;
  readonly clock: Clock;
}

/** How long a request waits for a leader. Covers a handover, and an appointed copy's start. */
const LEADER_WAIT_MS = 20_000;
const POLL_MS = 250;
/** Any other request would wait on the record until the swarm is recovered. */
const KINDS_DURING_RECOVERY: readonly Intent['kind'][] = ['recover', 'pause', 'resume'];

/** Takes an operator's request to the leader, once. A recovery appoints this copy if there is no leader. */
export async function submitIntent(
  { cluster: named, intent, isForwarded }: Extract<CopyRequest, { kind: 'submit' }>,
  { cluster, facts, inbox, problem, appointment, watch, clock }: SubmitOptions,
  signal: AbortSignal,
): Promise<SubmitResult> {
  if (named !== cluster) return rejected(`this copy of skep manages only ${cluster}`);
  if (intent.kind === 'recover' && !hasQuorum(facts().raft)) {
    if (inbox() !== null) appointment.extend();
    else if (!isForwarded && otherLeaderOf(facts()) === null) {
      const objection = await appointment.request(signal);
      if (objection !== null) return rejected(objection);
    }
  }
  const deadline = clock.monotonic() + LEADER_WAIT_MS;
  while (!signal.aborted && clock.monotonic() < deadline) {
    const own = inbox();
    if (own && appointment.isActive() && !KINDS_DURING_RECOVERY.includes(intent.kind))
      return rejected('the swarm is being recovered');
    if (own) return own.submit({ cluster, intent }, signal);
    if (isForwarded) return rejected(`the copy on ${facts().machine} no longer leads`);
    const leader = otherLeaderOf(facts());
    if (facts().peers.some(({ machine, report }) => machine === leader && report?.role === 'leader')) {
      const forward = (inner: AbortSignal) =>
        watch.call(leader ?? '')({ kind: 'submit', cluster, intent, isForwarded: true }, inner);
      return withTimeout(clock, ACCEPT_TIMEOUT_MS + PEER_TIMEOUT_MS, signal, forward).catch((error) => ({
        kind: 'unknown',
        reason: `the leader on ${leader} did not respond: ${describeError(error)}`,
      }));
    }
    await sleepUnlessAborted(clock, POLL_MS, signal);
  }
  const why = problem();
  return rejected(`no reachable copy of skep is leading${why === null ? '' : ` (${facts().machine}: ${why})`}`);
}

const rejected = (reason: string): SubmitResult => ({ kind: 'rejected', reason });
