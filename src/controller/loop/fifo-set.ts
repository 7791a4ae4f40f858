/** A FIFO queue of unique values that supports removal from any position. All operations take constant time. */
export interface FifoSet<T> {
  readonly size: number;
  has(value: T): boolean;
  add(value: T): void;
  delete(value: T): void;
  /** Removes and returns the oldest value, or undefined if the queue is empty. */
  shift(): T | undefined;
}

export function createFifoSet<T>(): FifoSet<T> {
  const values = new Set<T>();
  // Reuse the iterator: a new one would have to skip every entry deleted since V8 last compacted the set.
  let oldest = values.values();
  return {
    get size() {
      return values.size;
    },
    has: (value) => values.has(value),
    add: (value) => void values.add(value),
    delete: (value) => void values.delete(value),
    shift() {
      let next = oldest.next();
      if (next.done) {
        // An exhausted iterator stays exhausted, so create a new one.
        oldest = values.values();
        next = oldest.next();
      }
      if (next.done) return undefined;
      values.delete(next.value);
      return next.value;
    },
  };
}
