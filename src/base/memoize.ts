/** Caches for pure functions. Callers share the results, and must not modify them. */

/** Computes a result once for each object, which must be immutable. */
export function memoizeByIdentity<K extends object, T>(compute: (key: K) => T): (key: K) => T {
  const results = new WeakMap<K, T>();
  return (key) => {
    if (!results.has(key)) results.set(key, compute(key));
    return results.get(key) as T;
  };
}

/** Returns the result for a key, which must identify all that `compute` depends on. An error is not cached. */
type RecentResults<T> = (key: string, compute: () => T) => T;

/** Retains the results of the `limit` most recently used keys. */
export function createRecentResults<T>(limit: number): RecentResults<T> {
  const results = new Map<string, T>();
  return (key, compute) => {
    const result = results.has(key) ? (results.get(key) as T) : compute();
    results.delete(key);
    results.set(key, result);
    if (results.size > limit) results.delete(results.keys().next().value as string);
    return result;
  };
}
