import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '../../../src/base/clock.ts';
import { systemRandom } from '../../../src/base/random.ts';
import { openRegion } from '../../../src/local-aws/region.ts';
import { openStore } from '../../../src/local-aws/store.ts';
import { createHostEngine } from '../../../src/providers/local/host.ts';
import { dindHostConfig } from '../../../src/providers/local/machine-options.ts';
import { buildOnce } from '../engine/build-once.ts';
import { NODE_FLAGS, type RealEngine, startEngine } from '../engine/real-engine.ts';
import { serve } from '../engine/serve.ts';

/** The product's region with a real engine. */
export interface RealRegion {
  readonly engine: RealEngine;
  /** Opens the region, again if it was open, as another process does. Answers what AWS's clients need to know. */
  open(): Promise<{
    readonly endpoint: string;
    readonly region: string;
    readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string };
  }>;
  down(): Promise<void>;
}

export async function realRegion(name: string): Promise<RealRegion> {
  const directory = mkdtempSync(join(tmpdir(), 'skep-region-'));
  const images = await buildOnce('instance-image');
  const engine = await startEngine(name, []);
  await engine.docker('import', '--change', 'CMD ["/sbin/init"]', join(images, 'engine.tar'), 'instance:engine');
  let close = async (): Promise<void> => {};
  return {
    engine,
    async open() {
      await close();
      const store = openStore(join(directory, 'region.db'));
      if (!store) throw new Error('somebody has it');
      const host = createHostEngine(engine.dockerHost, systemClock);
      const region = openRegion({
        ...{ store, engine: host, clock: systemClock, random: systemRandom, report: console.error },
        ...{ hostConfig: await dindHostConfig(NODE_FLAGS), imageOf: () => 'instance:engine' },
        ...{ logs: directory, notify: console.log },
      });
      const served = await serve(region.app);
      close = async () => {
        await Promise.all([served.close(), region.close()]);
        host.close();
        store.close();
      };
      const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
      return { endpoint: served.endpoint, region: 'eu-west-1', credentials };
    },
    async down() {
      await close();
      await engine.down();
      rmSync(directory, { recursive: true });
    },
  };
}
