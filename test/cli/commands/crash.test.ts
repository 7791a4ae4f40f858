import { expect, it } from 'vitest';
import { createCliHarness } from '../support/cli-context.ts';
import { aStatus, put } from '../support/status-builder.ts';

it.each(['local', 'hosts', 'cloud', 'aws'] as const)(
  'skep crash refuses a cluster with provider %s',
  async (provider) => {
    const harness = await createCliHarness({ provider: () => Promise.reject(new Error('must not be opened')) });
    await put(harness.dir, 'status/prod.json', JSON.stringify(aStatus('prod', { provider })));
    expect(await harness.run('crash', 'prod')).toBe(2);
    expect(harness.stderr.text()).toContain('only nodes of simulated clusters');
  },
);
