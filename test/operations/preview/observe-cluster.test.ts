import { expect, it } from 'vitest';
import { fail } from '../../../src/base/result.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { observeForCommand } from '../../../src/operations/preview/observe-cluster.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { createCliHarness } from '../../cli/support/cli-context.ts';

it('a record that cannot be read is reported as that, and not as a cluster that does not exist', async () => {
  const timeout = fail({ kind: 'unreachable', what: 'the record of prod', detail: 'the request to AWS timed out' });
  const provider = { records: { read: async () => timeout } } as unknown as Provider;
  const { context } = await createCliHarness();
  expect(await observeForCommand('prod' as ClusterName, null, provider, context)).toMatchObject({ record: timeout });
});
