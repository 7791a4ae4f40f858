import { createHttpChecks } from '../../../src/controller/sites/http-checks.ts';
import { aReleaseCluster } from '../plan/stacks/release-cluster.ts';

export const URL = 'https://shop.test/';

/** A simulated cluster whose stack has a check. An image with the tag `500` is healthy for Docker, and broken for clients. */
export async function aSiteCluster(fields: object = {}) {
  const cluster = await aReleaseCluster({ httpChecks: [{ url: URL }], ...fields });
  const site = { hangs: false, status: 200 };
  async function simulatedProbe() {
    if (site.hangs) await new Promise(() => {});
    return { status: (await cluster.images()).some((image) => image?.endsWith(':500')) ? 500 : site.status };
  }
  let httpChecks = createHttpChecks(cluster.clock);
  Object.assign(cluster.sim.ports, { httpChecks, simulatedProbe });
  return {
    ...cluster,
    site,
    /** Forgets what a controller knows only in memory. */
    async restart(): Promise<void> {
      await httpChecks.close();
      httpChecks = createHttpChecks(cluster.clock);
      Object.assign(cluster.sim.ports, { httpChecks });
      cluster.restartController();
    },
  };
}
