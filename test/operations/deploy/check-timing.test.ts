import { describe, expect, it } from 'vitest';
import { fileForClient } from '../../../src/compose/start-probes.ts';
import { checksOnlyProcess, isDataStore, suppliedProbeOf } from '../../../src/operations/deploy/probes/check-timing.ts';

const CURL = ['CMD-SHELL', '/usr/bin/curl -f http://localhost/ || exit 1'];
const RAILS = ['CMD-SHELL', 'test -e ready && bin/rails runner Check.run'];

describe('the supplied start probe', () => {
  it.each([
    ['a light check', { test: CURL }, { intervalMs: 250, periodMs: 30_000 }],
    ['a costly check', { test: RAILS }, { intervalMs: 1_000, periodMs: 30_000 }],
    ['a short interval', { test: CURL, interval: 5_000 }, { intervalMs: 250, periodMs: 5_000 }],
    ['an interval that is short enough', { test: RAILS, interval: 1_000 }, undefined],
    ['a long start period', { test: CURL, start_period: 120_000 }, { intervalMs: 1_000 }],
    ['a long and costly start', { test: RAILS, start_period: 300_000 }, undefined],
    ['a start period of zero', { test: CURL, start_period: 0 }, undefined],
    ['a start interval', { test: CURL, start_interval: 3_000 }, { periodMs: 30_000 }],
    ['both values', { test: CURL, start_interval: 3_000, start_period: 9_000 }, undefined],
  ])('fits %s', (_, check, expected) => expect(suppliedProbeOf(check)).toEqual(expected));

  it.each<readonly [string, string[], boolean]>([
    ...['postgres:17', 'mysql:8', 'redis', 'mongo', 'rabbitmq:4', 'memcached'].map(
      (image) => [image, CURL, true] as const,
    ),
    ['built', ['CMD', 'pg_isready'], true],
    ['built', CURL, false],
  ])('takes %s with the check %j for a data store: %s', (image, test, expected) =>
    expect(isDataStore('a', { services: { a: { image } } }, { test })).toBe(expected),
  );

  it.each([
    ['/bin/true', true],
    ['ps aux | grep -q "[p]uma" || exit 1', true],
    ['node --version', true],
    ['pgrep puma && curl localhost', false],
    ['echo >/dev/tcp/127.0.0.1/80', false],
    ['grep -q ready /tmp/state', false],
  ])('takes %s for a check of the process alone: %s', (command, expected) =>
    expect(checksOnlyProcess({ test: ['CMD-SHELL', command] })).toBe(expected),
  );

  it('does not reach a docker client that would reject it', () => {
    const file = { services: { a: { healthcheck: { retries: 3, start_interval: '1s' } }, b: {} } };
    expect(fileForClient(file, 24)).toEqual({ services: { a: { healthcheck: { retries: 3 } }, b: {} } });
    expect(fileForClient(file, 25)).toEqual(file);
  });
});
