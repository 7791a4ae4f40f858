/** Converts a number, or a percentage of `count` such as `20%`, to nodes. The caller rounds. */
export function nodeShare(of: number | string, count: number): number {
  return typeof of === 'number' ? of : (Number(of.slice(0, -1)) * count) / 100;
}
