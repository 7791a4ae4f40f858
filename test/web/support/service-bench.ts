import type { Services } from '../../../src/providers/services.ts';
import { putController } from '../../cli/support/status-builder.ts';
import { aStackCluster } from '../../services/support/stack-cluster.ts';
import { createWebBench, type WebBench } from './web-bench.ts';

/** The web UI of a simulated cluster `demo` with the stack `shop`, in virtual time. */
export async function createServiceBench(declared: object, wrap?: (services: Services) => Services) {
  const cluster = await aStackCluster(wrap);
  const bench = await createWebBench({ clock: cluster.clock, services: async () => cluster.access().services });
  async function publish(): Promise<void> {
    await cluster.clock.step(1_000);
    await bench.show(cluster.sim.status());
    await putController(bench.dir, { beatAt: new Date(cluster.clock.now()).toISOString() });
  }
  await cluster.deploy(declared);
  await publish();
  const text: WebBench['text'] = async (path, options) => textOf(await bench.text(path, options));
  return { ...bench, cluster, publish, html: bench.text, text };
}

/** The text of a page, without its markup. */
export const textOf = (html: string): string =>
  html
    .replaceAll(/<[^>]+>/g, ' ')
    .replaceAll('&quot;', '"')
    .replaceAll(/\s+/g, ' ');
