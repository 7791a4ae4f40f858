import { expect, it } from 'vitest';
import { withDriftStarts } from '../../../src/controller/status/drift-starts.ts';
import { withLabelledImages } from '../../../src/controller/status/image-labels.ts';
import type { StatusInput } from '../../../src/controller/status/status-input.ts';
import type { ClusterStatus } from '../../../src/model/status/status.ts';
import { aStatus } from '../../cli/support/status-builder.ts';

const IMAGE = '127.0.0.1:0/shop/amd64:0123456789abcdef';

it('names a shipped image by its commit in a notice, and in a drift, which keeps its start', () => {
  const file = aStatus('prod');
  function next(previous: ClusterStatus, since: string): ClusterStatus {
    const drift = [
      { what: 'service shop_web', difference: `image web:1 instead of ${IMAGE}`, answer: '', count: 0, since },
    ];
    const notices = [{ kind: 'NewerImage' as const, what: `no node has ${IMAGE}`, cure: '' }];
    const input = { before: { ...file, status: previous }, observed: {} } as StatusInput;
    return withDriftStarts(withLabelledImages({ ...file.status, drift, notices }, input), input.before);
  }
  const first = next({ ...file.status, imageLabels: { [IMAGE]: '4e1a9c2f' } }, '2026-01-01T00:00:00.000Z');
  expect(next(first, '2026-01-02T00:00:00.000Z')).toMatchObject({
    drift: [{ difference: 'image web:1 instead of 4e1a9c2f', since: '2026-01-01T00:00:00.000Z' }],
    notices: [{ what: 'no node has 4e1a9c2f' }],
  });
});
