import type { Result } from '../base/result.ts';
import type { ClusterName } from '../model/ids.ts';
import type { Problem } from '../model/problem.ts';
import type { ClusterRecord } from '../model/record.ts';
import type { Provider } from '../providers/provider.ts';
import { isElsewhere, otherWriter } from './plan/lifecycle/other-writer.ts';
import { stamp } from './plan/record.ts';
import type { Reconciliation } from './reconcile-context.ts';

/**
 * Copies intents from the inbox to the cluster's record, which outlives any database, and then removes them from the
 * inbox. After a crash in between, the next reconciliation deduplicates them by ID. Intents for a cluster that has yet
 * to be created stay in the inbox. Intents for a nonexistent cluster are dropped with an event.
 * @param mayBeBorn false if no spec names the cluster, which then exists only if it has a record
 */
export async function persistIntents(
  cluster: ClusterName,
  provider: Provider | null,
  read: Result<ClusterRecord | null, Problem>,
  pass: Reconciliation,
  mayBeBorn: boolean,
): Promise<Result<ClusterRecord | null, Problem>> {
  const waiting = pass.intents.map(({ intent }) => intent);
  if (waiting.length === 0 || !read.ok || !pass.mayBegin()) return read;
  const settle = () => Promise.all(waiting.map(({ id }) => pass.intentDone(id)));
  if (read.value === null && !mayBeBorn) {
    for (const { kind, by } of waiting) pass.sink.emit('SKP307', { cluster, what: `${kind} by ${by}` });
    await settle();
  }
  if (provider === null || read.value === null) return read;
  const record = read.value;
  const takeovers = isElsewhere(record, pass.keeper) ? waiting.filter(({ kind }) => kind === 'resume') : [];
  if (otherWriter(record, { ...pass, takesOver: pass.takesOver || takeovers.length > 0 })) return read;
  const known = new Set(record.intents.map((i) => i.id));
  const fresh = waiting.filter((i) => !known.has(i.id));
  // An operator who takes over a cluster cannot see its pauses yet, so that `resume` must not clear them. Put it first:
  // later pauses on the record still apply.
  const intents = [...takeovers, ...record.intents, ...fresh.filter((i) => !takeovers.includes(i))];
  const next = stamp({ ...record, intents }, pass);
  if (fresh.length > 0) {
    const swapped = await provider.records.swap(cluster, record.revision, next, pass.signal);
    if (!swapped.ok) return swapped;
  }
  await settle();
  for (const { kind, by, reason } of fresh)
    pass.sink.emit('SKP306', { cluster, what: `${kind} by ${by}${reason ? `: ${reason}` : ''}` });
  return { ok: true, value: fresh.length > 0 ? next : record };
}
