import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { releasesOf, withReleases } from '../../../../../src/controller/plan/stacks/rollback/release-list.ts';
import type { HealthyRelease } from '../../../../../src/model/stack-record.ts';

const RECORD = { hash: 'h', at: 0, commit: null, services: {}, isClean: true };
const aRelease = (fields: Partial<HealthyRelease>): HealthyRelease => ({
  ...{ hash: 'h', at: 0, commit: null, jobs: [], services: {}, verified: {}, images: {} },
  ...fields,
});

describe('the stored releases', () => {
  it('read back as they were', () => {
    const value = fc.option(fc.constantFrom('1', '2'), { nil: undefined });
    const service = fc.record({ hash: fc.constantFrom('1', '2'), digest: value, image: value });
    const release = fc.dictionary(fc.constantFrom('a', 'b', 'c'), service).map((services) => {
      const field = <T>(of: (one: (typeof services)[string]) => T | undefined) =>
        Object.fromEntries(Object.entries(services).flatMap(([name, one]) => (of(one) ? [[name, of(one) as T]] : [])));
      const verified = field(({ digest }) => (digest ? { of: 'x', digest } : undefined));
      return aRelease({ services: field(({ hash }) => hash), images: field(({ image }) => image), verified });
    });
    fc.assert(
      fc.property(fc.array(release, { maxLength: 6 }), (releases) => {
        expect(releasesOf(withReleases(RECORD, releases))).toEqual(releases);
      }),
    );
  });

  it('take little more room than the two that skep 0.7 reads', () => {
    const names = Array.from({ length: 300 }, (_, i) => `shop_service${i}`);
    const verified = Object.fromEntries(names.map((name) => [name, { of: 'x', digest: 'f'.repeat(71) }]));
    const releases = [1, 2, 3, 4, 5, 6].map((version) =>
      aRelease({ services: Object.fromEntries(names.map((name, i) => [name, `${i < 3 ? version : 0}`])), verified }),
    );
    const size = (count: number) => JSON.stringify(withReleases(RECORD, releases.slice(0, count))).length;
    expect(size(6)).toBeLessThan(size(2) * 1.05);
  });
});
