import { afterEach, beforeEach, describe, it } from 'vitest';
import { stringify } from 'yaml';
import { createPromotion, expectPromotion, type Promotion } from '../support/real-cluster/promotion.ts';

const document = (name: string) =>
  stringify({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name },
    spec: {
      provider: 'simulated',
      managers: { count: 1 },
      stacks: [{ name: 'shop', compose: ['stacks/shop.yaml'], timeout: '10s' }],
      simulated: { bootTime: '100ms' },
    },
  });
const service = (fails: boolean) => ({
  image: 'example.org/shop',
  deploy: {
    ...(fails && { labels: { 'skep.simulated': 'fails' } }),
    update_config: { monitor: '1s', failure_action: 'rollback' },
  },
});

describe('the job that promotes stacks between clusters', () => {
  let promotion: Promotion;
  beforeEach(async () => {
    promotion = await createPromotion({ dockerHost: 'unix:///nonexistent.sock', document, service });
  });
  afterEach(() => promotion?.close());

  it('promotes a good version to all clusters, and stops at the first cluster where a bad version fails', () =>
    expectPromotion(promotion));
});
