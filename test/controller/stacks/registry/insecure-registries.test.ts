import { expect, it } from 'vitest';
import { insecureRegistries } from '../../../../src/controller/stacks/registry/insecure-registries.ts';
import type { ClusterSpec } from '../../../../src/model/cluster-spec/schema.ts';

it('an insecure registry range with an invalid prefix length is ignored', () => {
  const config = { 'insecure-registries': ['10.0.0.0/33', '192.168.0.0/16'] };
  const isInsecure = insecureRegistries({ spec: { engine: { config } } } as unknown as ClusterSpec);
  expect(['10.0.0.0:5000', '192.168.1.1:5000'].map(isInsecure)).toEqual([false, true]);
});
