import { afterAll, beforeAll, describe, it } from 'vitest';
import { IMAGES, type RealEngine, SERVICE_IMAGE, startEngine } from '../support/engine/real-engine.ts';
import { localSpec } from '../support/real-cluster/local-spec.ts';
import { createPromotion, expectPromotion, type Promotion } from '../support/real-cluster/promotion.ts';

const quick = { interval: '1s', timeout: '1s', retries: 2 };

/** The same job as in test/process, with three real clusters and Docker's own health checks. */
describe('the job that promotes stacks across clusters', () => {
  let engine: RealEngine;
  let promotion: Promotion;
  beforeAll(async () => {
    engine = await startEngine('promote', ['--images', IMAGES]);
    promotion = await createPromotion({
      dockerHost: engine.dockerHost,
      document: (name, n) =>
        localSpec(name, engine, n + 1, {
          managers: 1,
          workers: {},
          local: { preloadImages: [SERVICE_IMAGE] },
          spec: { stacks: [{ name: 'shop', compose: ['stacks/shop.yaml'] }] },
        }),
      service: (fails) => ({
        image: SERVICE_IMAGE,
        command: ['sleep', '100000'],
        healthcheck: { test: ['CMD-SHELL', fails ? 'exit 1' : 'exit 0'], ...quick },
        deploy: { update_config: { monitor: '5s', failure_action: 'rollback' } },
      }),
    });
  });
  afterAll(async () => {
    await promotion?.close();
    await engine?.down();
  });

  it('deploys a good version to all clusters, and stops at the first cluster where a version fails its health check', () =>
    expectPromotion(promotion));
});
