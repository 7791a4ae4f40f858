import { describe, expect, it } from 'vitest';
import { compareMinors, compareVersions, minorOf } from '../../src/base/versions.ts';

describe('versions', () => {
  it.each([
    ['0.9.0', '0.10.0', -1, -1],
    ['0.13.1', '0.13.0', 1, 0],
    ['29.0.0', '28.10.3', 1, 1],
    ['1.100', '1.52', 1, 1],
    ['29.10.2-rc.1', '29.10.2', 0, 0],
    ['28.2', '28.2.9', 1, 0],
    ['28.2.0', '28.2', 0, 0],
    ['0.13.0', '0', 1, 1],
    ['0.13.0', '', 1, 1],
  ])('%s and %j compare as %i, and their minor versions as %i', (a, b, whole, minor) => {
    expect([compareVersions(a, b), compareMinors(a, b)].map(Math.sign)).toEqual([whole, minor]);
  });

  it('have a minor version without the patch and its suffix', () => {
    expect(['0.13.2', '0.13.0-1a2b', '0.13'].map(minorOf)).toEqual(['0.13', '0.13', '0.13']);
  });
});
