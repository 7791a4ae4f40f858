import { expect, it } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import type { Cloud } from '../../../src/providers/cloud/cloud.ts';
import { createPreflight } from '../../../src/providers/cloud/preflight.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { aCloudRef } from './a-cloud-ref.ts';

it.each([
  ['waits for a cloud that is briefly busy', 2_000, 3, 'ok'],
  ['does not wait for a long retry delay', 60_000, 1, 'trouble'],
])('the doctor %s', async (_, retryAfterMs, asks, level) => {
  const clock = createFakeClock();
  let asked = 0;
  const list = async () => {
    asked += 1;
    return asked < 3 ? fail({ kind: 'throttled', retryAfterMs }) : ok({ account: null, machines: [] });
  };
  const preflight = createPreflight({
    ...{ owner: 'me', clock, clusters: async () => [], loginKeys: async () => ok(['key']) },
    cloud: { list } as unknown as Cloud,
  });
  const told = preflight(aCloudRef(), new AbortController().signal);
  await clock.step(20_000);
  expect((await told)[0]?.level).toBe(level);
  expect(asked).toBe(asks);
});
