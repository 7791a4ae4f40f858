import { expect, it } from 'vitest';
import { isoTime } from '../../src/model/iso-time.ts';
import { indexFileSchema } from '../../src/model/status/fleet-status.ts';
import { indexRowOf } from '../../src/model/status/index-row.ts';
import { shownSitesOf, siteBranches } from '../../src/report/sites.ts';
import { createMetrics } from '../../src/web/metrics.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { createFakeClock } from '../support/fake-clock.ts';
import { textOf } from './support/service-harness.ts';
import { createWebHarness } from './support/web-harness.ts';

const clock = createFakeClock();
const common = { stack: 'shop', since: isoTime(clock.now()), checkedAt: isoTime(clock.now()) };
const certificateExpiresAt = isoTime(clock.now() + 30 * 86_400_000);
const file = aStatus('prod', {
  httpChecks: [
    {
      ...common,
      url: 'https://a.test/',
      state: 'Passing',
      because: 'status 200',
      responseMs: 42,
      certificateExpiresAt,
    },
    {
      ...common,
      url: 'https://b.test/',
      state: 'Failing',
      because: 'status 502',
      responseMs: 5_003,
      route: true,
      upstream: 'shop_web:81',
    },
  ],
});

it('the web UI and the status show each check with its response time', async () => {
  const harness = await createWebHarness();
  await harness.show(file);
  const page = textOf(await harness.text('/clusters/prod'));
  expect(page).toMatch(/Failing https:\/\/b\.test\/ shop 5003 ms.*Passing https:\/\/a\.test\/ shop 42 ms/);
  expect(JSON.stringify(siteBranches(shownSitesOf(file.status)))).toMatch(/a\.test.*42 ms.*b\.test.*5003 ms/);
});

it('the metrics have each check, by way of a valid index', async () => {
  const index = indexFileSchema.parse({
    apiVersion: 'skep/v1alpha1',
    kind: 'FleetIndex',
    clusters: [indexRowOf(file)],
  });
  const metrics = createMetrics({ version: '1', clock, statuses: { readIndex: async () => index }, fleet: {} });
  metrics.trackLeadership(() => ({ waiting: 0, oldestMs: 0, out: 0 }), new AbortController().signal);
  const lines = (await metrics.read()).text.split('\n').filter((line) => line.startsWith('skep_http_check'));
  expect(lines.map((line) => line.replace('cluster="prod",stack="shop",', ''))).toEqual([
    'skep_http_check_up{url="https://a.test/"} 1',
    'skep_http_check_up{url="https://b.test/"} 0',
    'skep_http_check_response_seconds{url="https://a.test/"} 0.042',
    'skep_http_check_response_seconds{url="https://b.test/"} 5.003',
    'skep_http_check_certificate_remaining_seconds{url="https://a.test/"} 2592000',
  ]);
});
