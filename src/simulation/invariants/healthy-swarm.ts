import { changesOf, type Invariant, isBeingDeleted, type Trace, type TracedChange } from '../trace.ts';

/**
 * S22: skep abandons a swarm that has a leader, or forces a new cluster on it. An operator's confirmation is no excuse,
 * because they may only have followed skep's advice. The only exception is a swarm that an operator abandoned
 * unprompted and that skep takes back as soon as it can.
 */
export const S22: Invariant = (trace) => [
  ...trace.entries.flatMap((entry) =>
    entry.kind === 'harm' ? [{ invariant: 'S22', at: entry.at, why: `skep advised it: ${entry.what}` }] : [],
  ),
  ...changesOf(trace, 'write-record', 'force-new-cluster').flatMap((change, i, changes) => {
    const isRepeated = change.cause === 'force-new-cluster' && isSameRequest(change, changes[i - 1]);
    const why = isBeingDeleted(change) || isRepeated || isLaterReadopted(trace, change) ? null : lossOf(change);
    return why === null ? [] : [{ invariant: 'S22', at: change.at, why: `${change.cluster}: ${why}` }];
  }),
];

/** The network may deliver a request twice. */
const isSameRequest = (change: TracedChange, previous: TracedChange | undefined): boolean =>
  previous?.cause === change.cause && previous.cluster === change.cluster && previous.at === change.at;

const isLaterReadopted = (trace: Trace, { cluster, at, before, cause }: TracedChange): boolean =>
  cause === 'write-record' &&
  trace.entries.some((e) => e.kind === 'act' && e.at <= at && e.action === 'recover') &&
  changesOf(trace, 'write-record').some(
    (later) => later.cluster === cluster && later.at > at && later.after?.record?.swarmId === before?.record?.swarmId,
  );

function lossOf({ before, after, cause }: TracedChange): string | null {
  const id = before?.record?.swarmId;
  const swarm = before?.swarms.find((candidate) => candidate.id === id);
  if (!swarm || swarm.leader === null) return null;
  if (cause === 'force-new-cluster') return `swarm ${id} is recreated although it had a leader`;
  return after?.record && after.record.swarmId !== id ? `swarm ${id} is abandoned although it has a leader` : null;
}
