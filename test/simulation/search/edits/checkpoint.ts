/** Returns the state to what it was at the checkpoint. It can be called many times. */
export type Restore = () => void;

/** A checkpoint of maps and sets whose values are immutable. */
export function checkpointOf(...collections: readonly (Map<string, unknown> | Set<string>)[]): Restore {
  const saved = collections.map((collection) => [collection, [...collection.entries()]] as const);
  return () => {
    for (const [collection, entries] of saved) {
      collection.clear();
      for (const [key, value] of entries)
        if (collection instanceof Map) collection.set(key, value);
        else collection.add(key);
    }
  };
}
