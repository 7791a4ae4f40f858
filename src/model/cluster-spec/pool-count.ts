import { z } from 'zod';

/** The size of a worker pool: a fixed number, or an autoscaling range. */

const nodes = () => z.int().min(0).max(1000);

export const poolCountSchema = () =>
  z.union([
    nodes(),
    z.strictObject({
      min: nodes().describe('Minimum number of nodes'),
      max: nodes().describe('Maximum number of nodes, exceeded only while nodes are replaced'),
    }),
  ]);
export type PoolCount = z.output<ReturnType<typeof poolCountSchema>>;

export interface CountRange {
  readonly min: number;
  readonly max: number;
}

/** Null if the count is fixed. */
export const rangeOf = (count: PoolCount): CountRange | null => (typeof count === 'number' ? null : count);

export const minCountOf = (count: PoolCount): number => (typeof count === 'number' ? count : count.min);
export const maxCountOf = (count: PoolCount): number => (typeof count === 'number' ? count : count.max);

/** The command-line form: `5` or `2..10`. */
export const countText = (count: PoolCount): string =>
  typeof count === 'number' ? String(count) : `${count.min}..${count.max}`;
