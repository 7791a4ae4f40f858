import { ok } from '../../../src/base/result.ts';
import { startAws } from '../../support/aws/aws-provider.ts';
import { driftingCluster } from '../../support/aws/drifting-cluster.ts';
import { namesOnly, startRegion } from '../../support/aws/region.ts';
import { reconcileFor } from '../../support/planner/healing.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { webOf } from './situations.ts';

/** What the AWS provider observes on the emulator, after a change of the workers' instance type was rolled back. */
async function observeFailedUpdate() {
  let failingStack = '';
  const aws = await startAws(() => startRegion({ ...namesOnly(), failsUpdate: (stack) => stack === failingStack }));
  try {
    const cluster = driftingCluster(aws, 'demo');
    await cluster.reconcile();
    failingStack = cluster.stack('Pool-web');
    cluster.declare({ type: 't3.large' });
    return await cluster.reconcile();
  } finally {
    await aws.end();
  }
}

/** The emulator's instances never boot, so simulated nodes stand beside its stacks. */
export async function aFailedAwsUpdate() {
  const failed = await observeFailedUpdate();
  const sim = createSimulatedController();
  sim.declare({ workers: { web: 1 } });
  await reconcileFor(sim, 60_000);
  const { observe } = sim.provider.infrastructure;
  sim.provider.infrastructure.observe = async (...args) => {
    const seen = await observe(...args);
    return seen.ok ? ok({ ...failed, machines: seen.value.machines }) : seen;
  };
  await reconcileFor(sim, 10_000);
  return { sim, web: await webOf(sim) };
}
