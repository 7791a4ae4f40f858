import { formatUtcTime } from '../iso-time.ts';

/** Why a machine is about to be removed, as reported by the provider or the machine. */
export interface Leaving {
  /**
   * `terminating`: the provider has started termination and waits only for skep to release the machine. `spot`: the
   * provider reclaims it within minutes, regardless of its tasks. `rebalance`: the provider may reclaim it soon.
   * `undeclared`: the machine existed before skep, and the spec no longer lists it.
   */
  readonly cause: 'terminating' | 'spot' | 'rebalance' | 'undeclared';
  /**
   * When the machine will be reclaimed, in ms since the epoch. For `rebalance`, when that was announced. Null if
   * unknown.
   */
  readonly at: number | null;
}

export function describeLeaving({ cause, at }: Leaving): string {
  switch (cause) {
    case 'terminating':
      return 'its provider is terminating it';
    case 'spot':
      return `its provider will reclaim it${at === null ? ' within minutes' : ` at ${formatUtcTime(at)}`}`;
    case 'rebalance':
      return 'its provider expects to reclaim it soon';
    case 'undeclared':
      return 'its entry was removed from spec.hosts.machines';
  }
}
