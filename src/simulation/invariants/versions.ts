import { expand } from '../../model/desired.ts';
import { canonicalJson } from '../../model/hash.ts';
import type { Machine } from '../../model/observed.ts';
import { isRestarted, isStale, memberOn, type Snapshot, snapshotsOf } from '../snapshot.ts';
import { type Change, changesOf, type Invariant, isBeingDeleted, type Violation } from '../trace.ts';

/**
 * S14: a newer skep replaces machines whose inputs are unchanged, whatever their hash. Detected at the start of the
 * rollout: a complete, healthy, up-to-date pool grows beyond its count, or one of its nodes is drained.
 */
export const S14: Invariant = (trace) =>
  changesOf(trace, 'grow-pool', 'set-node').flatMap((change): readonly Violation[] => {
    if (isBeingDeleted(change) || change.before?.record?.firstReadyAt == null || !change.look) return [];
    const touched = new Set(poolsTouchedBy(change));
    const [seen, truth] = snapshotsOf(change).map((sight) => upToDatePools(sight));
    const pools = (seen ?? []).filter((pool) => truth?.includes(pool) && touched.has(pool));
    return pools.map((pool) => ({
      invariant: 'S14',
      at: change.at,
      why: `${change.cluster}: ${pool} is replaced although its machine settings are unchanged`,
    }));
  });

/** Pools in which a machine was added, or a node was drained to be replaced. */
function poolsTouchedBy({ before, after }: Change): readonly string[] {
  const old = new Set(before?.machines.map((m) => m.id));
  const made = (after?.machines ?? []).filter((m) => !old.has(m.id)).map((m) => m.pool);
  const was = new Map(before?.swarms.flatMap((s) => s.members.map((m) => [m.id, m.availability])));
  const drained = (after?.swarms ?? [])
    .flatMap((s) => s.members)
    .filter(
      (m) => m.availability === 'drain' && was.get(m.id) !== 'drain' && m.labels['skep.intent']?.startsWith('replace'),
    );
  const pools = drained.map((m) => after?.machines.find(({ membership }) => membership?.node === m.id)?.pool ?? '');
  return [...made, ...pools];
}

/** Pools at their declared size whose nodes are all healthy, admitted and up to date. */
function upToDatePools(sight: Snapshot): readonly string[] {
  const { record } = sight;
  if (!record) return [];
  return expand(record.spec, record.source, record.sizes)
    .pools.filter((pool) => {
      const here = sight.machines.filter((m) => m.pool === pool.name);
      const isGood = (m: Machine): boolean => {
        const member = memberOn(sight, m);
        const inputs = record.hashInputs[m.hash];
        const isWell =
          !m.leaving &&
          !isStale(sight, m) &&
          !isRestarted(sight, m) &&
          m.state === 'running' &&
          member?.state === 'ready' &&
          member.labels['skep.pool'] !== undefined;
        const isRightRole = (pool.role === 'manager') === (member?.manager?.reachability === 'reachable');
        return (
          isWell && isRightRole && inputs !== undefined && canonicalJson(inputs) === canonicalJson(pool.hashInputs)
        );
      };
      return here.length === pool.count && here.every(isGood);
    })
    .map((pool) => pool.name);
}
