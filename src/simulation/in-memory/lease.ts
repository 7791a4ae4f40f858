import type { LeaseStore, LocatedLease } from '../../model/lease.ts';
import { createMemoryLeaseStore } from '../../providers/simulated/memory-lease.ts';

/**
 * One owner's lease, which each process opens separately. `deleteFile` simulates losing the lease file, which a new one
 * replaces.
 */
export interface SharedLease {
  open(): LocatedLease;
  deleteFile(): void;
}

export function createSharedLease(): SharedLease {
  let file = createMemoryLeaseStore();
  let files = 1;
  return {
    deleteFile() {
      file = createMemoryLeaseStore();
      files += 1;
    },
    open() {
      let swappedIn: LeaseStore | null = null;
      let place = '';
      return {
        storeId: () => place,
        isInPlace: () => swappedIn === null || swappedIn === file,
        read: (signal) => file.read(signal),
        async swap(expected, next, signal) {
          const target = file;
          const name = `file ${files}`;
          const swapped = await target.swap(expected, next, signal);
          if (swapped) [swappedIn, place] = [target, name];
          return swapped;
        },
      };
    },
  };
}
