import { expect, it } from 'vitest';
import { isExcluded } from '../../../../src/operations/deploy/build/dockerignore.ts';

it.each([
  ['ops/clusters', true],
  ['/ops/clusters/\r\n', true],
  ['./ops', true],
  ['**/clusters', true],
  ['*/c[k-m]uster?', true],
  ['ops/clusters/**', true],
  ['*\n!src\n!.env.example', true],
  ['ops\n!**/*.py\nops/clusters', true],
  ['**ters', true],
  ['o**clusters', true],
  ['ops\n!**.env', false],
  ['o**x', false],
  ['', false],
  ['clusters', false],
  ['# ops', false],
  ['ops/cluster', false],
  ['o.s', false],
  ['ops/clusters/*.yaml', false],
  ['ops\n!ops/clusters/prod.yaml', false],
  ['*\n!ops', false],
  ['ops\n!**/*.yaml', false],
])('with the .dockerignore %j, all of ops/clusters is excluded: %s', (rules, expected) => {
  expect(isExcluded(rules, ['ops', 'clusters'])).toBe(expected);
});
