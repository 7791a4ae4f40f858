import { isSameLease } from '../../../../src/controller/loop/lease-times.ts';
import type { Lease, LeaseStore } from '../../../../src/model/lease.ts';

export interface MemoryLease extends LeaseStore {
  stored: Lease | null;
  /** What the next calls meet: `lost-reply` writes and then does not answer. */
  fault: 'none' | 'error' | 'silence' | 'lost-reply';
}

export function createMemoryLease(stored: Lease | null = null): MemoryLease {
  const never = <T>() => new Promise<T>(() => {});
  const store: MemoryLease = {
    stored,
    fault: 'none',
    async read() {
      if (store.fault === 'error') throw new Error('store is down');
      return store.fault === 'silence' ? never() : store.stored;
    },
    async swap(seen, next) {
      if (store.fault === 'error') throw new Error('store is down');
      if (store.fault === 'silence') return never();
      if (!isSameLease(store.stored, seen)) return false;
      store.stored = next;
      return store.fault === 'lost-reply' ? never() : true;
    },
  };
  return store;
}
