import type { LeaseStore, PlacedLease } from '../../model/lease.ts';
import { createMemoryLeaseStore } from '../../providers/simulated/memory-lease.ts';

/**
 * One owner's lease, which each process opens separately. `takeAway` simulates deleting the lease file, which a new one
 * replaces.
 */
export interface SharedLease {
  open(): PlacedLease;
  takeAway(): void;
}

export function createSharedLease(): SharedLease {
  let file = createMemoryLeaseStore();
  let files = 1;
  return {
    takeAway() {
      file = createMemoryLeaseStore();
      files += 1;
    },
    open() {
      let swappedIn: LeaseStore | null = null;
      let place = '';
      return {
        place: () => place,
        isInPlace: () => swappedIn === null || swappedIn === file,
        read: (signal) => file.read(signal),
        async swap(seen, next, signal) {
          const [into, name] = [file, `file ${files}`];
          const swapped = await into.swap(seen, next, signal);
          if (swapped) [swappedIn, place] = [into, name];
          return swapped;
        },
      };
    },
  };
}
