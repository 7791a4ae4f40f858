import { expect, it } from 'vitest';
import { planCluster } from '../../src/controller/plan/plan-cluster.ts';
import type { PlanFacts } from '../../src/controller/plan/situation.ts';
import { reconcile } from '../../src/controller/reconcile.ts';
import { isoTime } from '../../src/model/iso-time.ts';
import { aCluster } from '../support/planner/healing.ts';

it('downtime before a controller became leader is not counted, so managers have time to elect a leader after a power outage', async () => {
  const { cluster, clock, ports, status } = await aCluster({ managers: 3, workers: { web: 1 } });
  const { status: well, ...file } = status();
  const begun = clock.now() - 3_600_000;
  const seen = async (leadsSince: number): Promise<number | null> => {
    await ports.statuses.write(cluster, { ...file, status: { ...well, staleSince: isoTime(begun) } });
    let facts: PlanFacts | null = null;
    const plan: typeof planCluster = (declared, observed, more) => {
      facts = more;
      return planCluster(declared, observed, more);
    };
    await reconcile(cluster, { ...ports, leadsSince }, { plan, forecast: () => null });
    return (facts as PlanFacts | null)?.unreachableSince ?? null;
  };
  expect(await seen(clock.now())).toBe(clock.now());
  expect(await seen(begun - 1)).toBe(begun);
});
