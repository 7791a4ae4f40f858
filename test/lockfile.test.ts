import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

/**
 * `npm ci` refuses a lockfile that lacks an optional package of another platform, and `npm install` leaves such a package
 * out when the registry it asked does not have it.
 */
describe('package-lock.json', () => {
  it('has only versions of the AWS SDK that package.json pins, because later ones do not support Node.js 20', () => {
    const read = (file: string) => JSON.parse(readFileSync(new URL(`../${file}`, import.meta.url), 'utf8'));
    const { dependencies, optionalDependencies } = read('package.json');
    const locked = Object.entries<{ version: string }>(read('package-lock.json').packages)
      .filter(([path]) => /^node_modules\/@(aws|aws-sdk|smithy)\/[^/]+$/.test(path))
      .map(([path, { version }]) => [path.replace('node_modules/', ''), version]);
    expect(locked.length).toBeGreaterThan(20);
    expect({ ...dependencies, ...optionalDependencies }).toMatchObject(Object.fromEntries(locked));
  });

  it('lists every optional dependency of every package, for every platform', () => {
    const lock = JSON.parse(readFileSync(new URL('../package-lock.json', import.meta.url), 'utf8')) as {
      packages: Record<string, { optionalDependencies?: Record<string, string> }>;
    };
    const names = new Set(Object.keys(lock.packages).map((path) => path.replace(/^.*node_modules\//, '')));
    const wanted = Object.values(lock.packages).flatMap((entry) => Object.keys(entry.optionalDependencies ?? {}));
    expect(wanted.length).toBeGreaterThan(0);
    expect(wanted.filter((name) => !names.has(name))).toEqual([]);
  });
});
