/** The only place that compares versions: those of skep, of Docker and its API, and of other programs. */

const numbersOf = (version: string): readonly number[] =>
  (/^\d+(\.\d+)*/.exec(version)?.[0] ?? '').split('.').map(Number);

/**
 * Compares versions numerically, and ignores a suffix such as `-rc1`. Negative if `a` is older. An `a` such as `28.2`
 * means the latest 28.2 release, and a `b` such as `28.2` means 28.2.0.
 */
export function compareVersions(a: string, b: string): number {
  const left = numbersOf(a);
  const right = numbersOf(b);
  for (const i of [0, 1, 2]) {
    const leftPart = left[i] ?? Number.MAX_VALUE;
    const rightPart = right[i] ?? 0;
    if (leftPart !== rightPart) return leftPart - rightPart;
  }
  return 0;
}

/** Compares only the first two numbers. Negative if `a` is older. */
export function compareMinors(a: string, b: string): number {
  const [leftMajor = 0, leftMinor = 0] = numbersOf(a);
  const [rightMajor = 0, rightMinor = 0] = numbersOf(b);
  return leftMajor - rightMajor || leftMinor - rightMinor;
}

export const isNewerMinor = (version: string, than: string): boolean => compareMinors(version, than) > 0;

/** `0.13` for `0.13.2`. */
export const minorOf = (version: string): string => version.split('.').slice(0, 2).join('.');
