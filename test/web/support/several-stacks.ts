import { isoTime } from '../../../src/model/iso-time.ts';
import type { StatusFile } from '../../../src/model/status/status.ts';
import { BACKUPS, createDataCluster, HOME, labelled, postgres } from '../../controller/plan/data/data-cluster.ts';

const SCHEDULE = { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '0 4 * * *' };

const application = (tag: string) => ({
  services: {
    web: { image: `web:${tag}` },
    db: postgres('data', labelled({ ...HOME, 'skep.backup': 'postgres' })),
    report: { image: 'report:1', ...labelled(SCHEDULE, { replicas: 0, restart_policy: { condition: 'none' } }) },
  },
});

/** `blog` and `wiki` are healthy, and the last release of `shop` has failed. Each has a site, a backed-up database and a job. */
export async function severalStacks() {
  const cluster = createDataCluster(BACKUPS);
  const others = { blog: application('1'), wiki: application('1') };
  await cluster.commit({ ...others, shop: application('1') }, 70);
  await cluster.commit({ ...others, shop: application('fails') }, 30);
  const { sim } = cluster;
  const at = isoTime(sim.clock.now());
  // A simulated cluster has no proxy.
  const httpChecks = ['blog', 'shop', 'wiki'].map(
    (stack) =>
      ({
        stack,
        url: `https://${stack}.example.com/`,
        state: 'Passing',
        because: 'status 200',
        responseMs: 12,
        since: at,
        checkedAt: at,
      }) as const,
  );
  const file: StatusFile = { ...sim.status(), status: { ...cluster.status(), httpChecks } };
  return { sim, file };
}
