import type { Clock } from '../../base/clock.ts';
import { createEngine, type Engine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { ClusterName } from '../../model/ids.ts';
import { readRecord } from '../../model/read-record.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { LocalDataItem } from '../../model/swarm/local-data-item.ts';
import { labelsOf, readRecordConfig } from '../remote/record-config.ts';
import type { SshTarget } from '../remote/ssh/ssh-args.ts';
import type { Tunnels } from '../remote/ssh/tunnels.ts';
import { listLocalData } from '../swarm/list-local-data.ts';

const LIST_TIMEOUT_MS = 30_000;

/** The record, which says where the data of each volume is. Null if skep does not manage the swarm. */
export async function storedRecordOf(manager: Engine, signal: AbortSignal): Promise<ClusterRecord | null> {
  const { [LABEL.cluster]: cluster = '', [LABEL.record]: text = '' } = labelsOf(
    await readRecordConfig(manager, signal),
  );
  const record = readRecord(cluster as ClusterName, text);
  return record.ok ? record.value : null;
}

/** Lists a server's local data. Returns null if its engine did not respond. */
export async function readServerLocalData(
  server: SshTarget,
  tunnels: Tunnels,
  clock: Clock,
  signal: AbortSignal,
): Promise<readonly LocalDataItem[] | null> {
  const engine = createEngine({ clock, poolSize: 1, connect: (inner) => tunnels.connect(server, inner) });
  const localData = await tryEngineCall(server.ssh, signal, () => listLocalData(engine, LIST_TIMEOUT_MS, signal));
  engine.close();
  return localData.ok ? localData.value : null;
}
