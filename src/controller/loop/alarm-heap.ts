/** The time (ms, on any single clock) at which a key is due. */
interface Alarm<K> {
  readonly dueAt: number;
  readonly key: K;
}

/** A binary min-heap of alarms. With 10,000 alarms, an operation takes about 14 steps instead of 10,000. */
export interface AlarmHeap<K> {
  readonly size: number;
  push(alarm: Alarm<K>): void;
  first(): Alarm<K> | undefined;
  shift(): Alarm<K> | undefined;
}

export function createAlarmHeap<K>(): AlarmHeap<K> {
  const heap: Alarm<K>[] = [];
  const dueAtOf = (i: number): number => heap[i]?.dueAt ?? Number.POSITIVE_INFINITY;

  function swap(i: number, j: number): void {
    const a = heap[i];
    const b = heap[j];
    if (a && b) [heap[i], heap[j]] = [b, a];
  }

  return {
    get size() {
      return heap.length;
    },
    first: () => heap[0],
    push(alarm) {
      let i = heap.push(alarm) - 1;
      for (let parent = (i - 1) >> 1; i > 0 && dueAtOf(i) < dueAtOf(parent); parent = (i - 1) >> 1) {
        swap(i, parent);
        i = parent;
      }
    },
    shift() {
      const last = heap.pop();
      const first = heap[0];
      if (last === undefined || first === undefined) return last;
      heap[0] = last;
      for (let i = 0; ;) {
        const child = dueAtOf(2 * i + 1) <= dueAtOf(2 * i + 2) ? 2 * i + 1 : 2 * i + 2;
        if (dueAtOf(i) <= dueAtOf(child)) return first;
        swap(i, child);
        i = child;
      }
    },
  };
}
