import type { Result } from '../base/result.ts';
import type { ClusterName } from '../model/ids.ts';
import type { Problem } from '../model/problem.ts';
import type { ClusterRecord } from '../model/record.ts';
import { rollbackRequestOf } from '../model/stack.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import type { Provider } from '../providers/provider.ts';
import { isElsewhere, otherWriter } from './plan/lifecycle/other-writer.ts';
import { stamp } from './plan/record.ts';
import type { Reconciliation } from './reconcile-context.ts';

/**
 * Copies intents from the inbox to the cluster's record, which outlives any database, and then removes them from the
 * inbox. After a crash in between, the next reconciliation deduplicates them by ID. Intents for a cluster that has yet
 * to be created stay in the inbox. Intents for a nonexistent cluster are dropped with an event.
 * @param mayBeCreated false if no spec names the cluster, which then exists only if it has a record
 * @param stacks as last reported, so that an event can name the stack to which a digest belongs
 */
export async function persistIntents(
  cluster: ClusterName,
  provider: Provider | null,
  stored: Result<ClusterRecord | null, Problem>,
  reconciliation: Reconciliation,
  mayBeCreated: boolean,
  stacks?: ClusterStatus['stacks'],
): Promise<Result<ClusterRecord | null, Problem>> {
  if (reconciliation.intents.length === 0 || !stored.ok || !reconciliation.mayStart()) return stored;
  const pending = reconciliation.intents
    .map(({ intent }) => intent)
    .filter(({ id }) => reconciliation.claimIntent?.(id) ?? true);
  const removeFromInbox = () => Promise.all(pending.map(({ id }) => reconciliation.intentDone(id)));
  if (stored.value === null && !mayBeCreated) {
    for (const { kind, by } of pending) reconciliation.sink.emit('SKP307', { cluster, what: `${kind} by ${by}` });
    await removeFromInbox();
  }
  if (provider === null || stored.value === null) return stored;
  const record = stored.value;
  const takeovers = isElsewhere(record, reconciliation.keeper) ? pending.filter(({ kind }) => kind === 'resume') : [];
  const isResumed = takeovers.length > 0;
  if (otherWriter(record, { ...reconciliation, takesOver: reconciliation.takesOver || isResumed, isResumed }))
    return stored;
  const knownIds = new Set(record.intents.map((i) => i.id));
  const newIntents = pending.filter((i) => !knownIds.has(i.id));
  // An operator who takes over a cluster cannot see its pauses yet, so that `resume` must not clear them. Put it first:
  // later pauses on the record still apply.
  const intents = [...takeovers, ...record.intents, ...newIntents.filter((i) => !takeovers.includes(i))];
  const next = stamp({ ...record, intents }, reconciliation);
  if (newIntents.length > 0) {
    const swapped = await provider.records.swap(cluster, record.revision, next, reconciliation.signal);
    if (!swapped.ok) return swapped;
  }
  await removeFromInbox();
  for (const { kind, service, change, by, reason, ...intent } of newIntents) {
    const stack = stacks?.find(
      (one) => change && [one.change, one.alternativeChange, rollbackRequestOf(one)].includes(change),
    );
    const subject = intent.subject ?? (stack && `stack/${stack.name}`);
    const request = kind === 'save' ? `backup of ${service}` : subject ? `${kind} of ${subject}` : kind;
    reconciliation.sink.emit('SKP306', { cluster, what: `${request} by ${by}${reason ? `: ${reason}` : ''}` });
  }
  return { ok: true, value: newIntents.length > 0 ? next : record };
}
