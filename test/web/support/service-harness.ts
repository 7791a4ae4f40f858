import type { Services } from '../../../src/providers/services.ts';
import { putController } from '../../cli/support/status-builder.ts';
import { aStackCluster } from '../../operations/services/support/stack-cluster.ts';
import { createWebHarness, type WebHarness } from './web-harness.ts';

/** The web UI of a simulated cluster `demo` with the stack `shop`, in virtual time. */
export async function createServiceHarness(declared: object, wrap?: (services: Services) => Services) {
  const cluster = await aStackCluster(wrap);
  const harness = await createWebHarness({ clock: cluster.clock, services: async () => cluster.access().services });
  async function publish(): Promise<void> {
    await cluster.clock.step(1_000);
    await harness.show(cluster.sim.status());
    await putController(harness.dir, { beatAt: new Date(cluster.clock.now()).toISOString() });
  }
  await cluster.deploy(declared);
  await publish();
  const text: WebHarness['text'] = async (path, options) => textOf(await harness.text(path, options));
  return { ...harness, cluster, publish, html: harness.text, text };
}

/** The text of a page, without its markup. */
export const textOf = (html: string): string =>
  html
    .replaceAll(/<[^>]+>/g, ' ')
    .replaceAll('&quot;', '"')
    .replaceAll(/\s+/g, ' ');
