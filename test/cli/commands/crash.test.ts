import { expect, it } from 'vitest';
import { createCliBench } from '../support/cli-context.ts';
import { aStatus, put } from '../support/status-builder.ts';

it.each(['local', 'hosts', 'cloud', 'aws'] as const)(
  'skep crash refuses a cluster with provider %s',
  async (provider) => {
    const bench = await createCliBench({ provider: () => Promise.reject(new Error('must not be opened')) });
    await put(bench.dir, 'status/prod.json', JSON.stringify(aStatus('prod', { provider })));
    expect(await bench.run('crash', 'prod')).toBe(2);
    expect(bench.stderr.text()).toContain('only nodes of simulated clusters');
  },
);
