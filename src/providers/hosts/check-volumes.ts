import type { Clock } from '../../base/clock.ts';
import { createEngine, type Engine } from '../../docker/engine.ts';
import { answer } from '../../docker/problems.ts';
import type { VolumeLocations } from '../../model/data/volume-locations.ts';
import type { ClusterName } from '../../model/ids.ts';
import { readRecord } from '../../model/read-record.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { LocalThing } from '../../model/swarm/local-thing.ts';
import { configIn, labelsOf } from '../remote/record-config.ts';
import type { SshTarget } from '../remote/ssh/ssh-args.ts';
import type { Tunnels } from '../remote/ssh/tunnels.ts';
import { readLocalThings } from '../swarm/local-things.ts';

const LIMIT_MS = 30_000;

/** Where the swarm's controller last saw each service's volumes. Empty if skep does not manage the swarm. */
export async function recordedVolumes(manager: Engine, signal: AbortSignal): Promise<VolumeLocations> {
  const { [LABEL.cluster]: cluster = '', [LABEL.record]: text = '' } = labelsOf(await configIn(manager, signal));
  const record = readRecord(cluster as ClusterName, text);
  return (record.ok && record.value.volumes) || {};
}

/** Lists a server's local data. Returns null if its engine did not respond. */
export async function thingsOnServer(
  server: SshTarget,
  tunnels: Tunnels,
  clock: Clock,
  signal: AbortSignal,
): Promise<readonly LocalThing[] | null> {
  const engine = createEngine({ clock, keep: 1, connect: (inner) => tunnels.connect(server, inner) });
  const things = await answer(server.ssh, signal, () => readLocalThings(engine, LIMIT_MS, signal));
  engine.close();
  return things.ok ? things.value : null;
}
