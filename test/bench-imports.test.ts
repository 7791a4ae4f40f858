import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const ROOT = new URL('..', import.meta.url).pathname;
const benchmarks = readdirSync(join(ROOT, 'bench')).filter((name) => name.endsWith('.mjs'));

/** The source of a compiled file. Null: there is none. */
function sourceOf(compiled: string): string | null {
  const path = ['ts', 'tsx'].map((end) => join(ROOT, 'src', `${compiled}.${end}`)).find(existsSync);
  return path === undefined ? null : readFileSync(path, 'utf8');
}

it('every script in bench and build is type-checked, unless it predates that rule', () => {
  const older = readFileSync(join(ROOT, 'test/env/unchecked-scripts.txt'), 'utf8').split('\n');
  const unchecked = ['bench', 'build']
    .flatMap((directory) =>
      readdirSync(join(ROOT, directory), { recursive: true }).map((name) => `${directory}/${name}`),
    )
    .filter((path) => path.endsWith('.mjs') && !older.includes(path))
    .filter((path) => !readFileSync(join(ROOT, path), 'utf8').startsWith('// @ts-check\n'));
  expect(unchecked, 'start these files with // @ts-check').toEqual([]);
});

it('the benchmarks, of which the older ones are not type-checked, import only names that skep exports', () => {
  const imports = benchmarks.flatMap((name) => {
    const text = readFileSync(join(ROOT, 'bench', name), 'utf8');
    return [...text.matchAll(/import \{([^}]+)\} from '\.\.\/dist\/([^']+)\.js'/g)].flatMap(
      ([, names = '', file = '']) =>
        names.split(',').flatMap((each) => {
          const exported = each.trim().split(' as ')[0] ?? '';
          return exported === '' ? [] : [{ name, file, exported }];
        }),
    );
  });
  expect(imports.length).toBeGreaterThan(10);
  const missing = imports.filter(
    ({ file, exported }) => !new RegExp(`^export .*\\b${exported}\\b`, 'm').test(sourceOf(file) ?? ''),
  );
  expect(missing).toEqual([]);
});
