import { segment } from '../../../docker/engine.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ContainerMount, NodeContext } from './job.ts';
import { VOLUME_KIND, volumesOfKind } from './journal.ts';

/**
 * The mount for restic's cache of the index and the snapshots: see programs/data/cache.sh. restic does not notice damage to
 * an index file that it has cached, so each day has its own volume. Those of other days are removed, which Docker refuses
 * while a job still uses one. Empty if the engine does not respond, because a job needs no cache.
 */
export async function prepareCacheVolume({ engine, signal }: NodeContext): Promise<readonly ContainerMount[]> {
  try {
    const { SystemTime } = await engine.call<{ readonly SystemTime: string }>({ method: 'GET', path: '/info' }, signal);
    const today = `skep-cache-${SystemTime.slice(0, 10)}`;
    for (const { Name } of await volumesOfKind(engine, VOLUME_KIND.cache, signal))
      if (Name !== today)
        await engine.call({ method: 'DELETE', path: `/volumes/${segment(Name)}` }, signal).catch(() => {});
    const Labels = { [LABEL.kind]: VOLUME_KIND.cache, [LABEL.data]: 'discard' };
    return [{ Type: 'volume', Source: today, Target: '/skep-cache', VolumeOptions: { Labels } }];
  } catch {
    signal.throwIfAborted();
    return [];
  }
}
