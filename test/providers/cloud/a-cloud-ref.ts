import { clusterSpecSchema } from '../../../src/model/cluster-spec/schema.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { ClusterRef } from '../../../src/providers/refs.ts';

/** The cluster `prod` on the cloud on paper. */
export function aCloudRef(cloud: object = {}): ClusterRef {
  const spec = clusterSpecSchema.parse({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'prod' },
    spec: { provider: 'cloud', managers: { count: 3 }, cloud: { program: 'paper', zones: ['a', 'b'], ...cloud } },
  });
  return { cluster: 'prod' as ClusterName, spec, path: 'prod.yaml' };
}
