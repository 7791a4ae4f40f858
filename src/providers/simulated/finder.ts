/**
 * An indexed `all.find((one) => keyOf(one) === key)`. Each event in a large world looks up every machine and member.
 * The arrays and their elements may change between calls.
 */
export function createFinder<T, K>(keyOf: (one: T) => K | undefined): (all: readonly T[], key: K) => T | undefined {
  const known = new WeakMap<readonly T[], { readonly places: Map<K | undefined, number>; readonly length: number }>();
  return (all, key) => {
    let last = known.get(all);
    if (last?.length !== all.length) {
      const places = new Map<K | undefined, number>();
      for (let i = all.length - 1; i >= 0; i -= 1) places.set(keyOf(all[i] as T), i);
      last = { places, length: all.length };
      known.set(all, last);
    }
    const there = all[last.places.get(key) ?? -1];
    if (there !== undefined && keyOf(there) === key) return there;
    const place = all.findIndex((one) => keyOf(one) === key);
    if (place !== -1) last.places.set(key, place);
    return all[place];
  };
}
