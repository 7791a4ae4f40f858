/**
 * The stored format of a history entry's `change` when an existing cluster became Ready again:
 * `generation 4 (Updating)`. Released versions wrote the same format, so it must not be reworded.
 */
export interface Convergence {
  /** The spec generation that the cluster reached. */
  readonly generation: number;
  /** The reason of the `Ready` condition until then. */
  readonly after: string;
}

export const formatConvergence = ({ generation, after }: Convergence): string => `generation ${generation} (${after})`;

/** Returns null for the other changes: `created`, `adopted`, `released` and `deleted`. */
export function parseConvergence(change: string): Convergence | null {
  const [, generation, after] = /^generation (\d+) \((\w+)\)$/.exec(change) ?? [];
  return after === undefined ? null : { generation: Number(generation), after };
}
