import type { Duplex } from 'node:stream';
import { fail, type Result } from '../../base/result.ts';
import type { Engine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Problem } from '../../model/problem.ts';
import { readEngineView } from '../swarm/engine-view.ts';
import type { LocalConnections } from './connections.ts';
import type { MachineDial } from './dial.ts';
import { asMachineId, labelsOf } from './names.ts';
import { listContainers, nameOf } from './resources.ts';

/** Timeout for a machine to report whether it is a manager. */
const INFO_TIMEOUT_MS = 3_000;

interface DialDependencies {
  readonly host: Engine;
  readonly owner: string;
  readonly connections: LocalConnections;
  readonly dial: MachineDial;
}

/** Opens a new stream to the engine of the first manager that reports no error, or else of the first manager. */
export async function dialManager(
  { host, owner, connections, dial }: DialDependencies,
  cluster: ClusterName,
  signal: AbortSignal,
): Promise<Result<Duplex, Problem>> {
  const subject = `a manager of ${cluster}`;
  const rows = await tryEngineCall("the host's Docker engine", signal, () =>
    listContainers(host, labelsOf(owner, cluster, 'machine'), signal),
  );
  if (!rows.ok) return rows;
  const running = rows.value.filter(({ State }) => State === 'running').map((row) => asMachineId(nameOf(row)));
  const views = await Promise.all(
    running.map(async (id) => ({
      id,
      view: await tryEngineCall(id, signal, () =>
        readEngineView(connections.to(cluster, id), [], INFO_TIMEOUT_MS, signal),
      ),
    })),
  );
  const managers = views.filter(({ view }) => view.ok && view.value.isManager);
  const manager = managers.find(({ view }) => view.ok && view.value.error === null) ?? managers[0];
  if (!manager) {
    const unreachable = views.filter(({ view }) => !view.ok).map(({ id }) => id);
    const detail =
      unreachable.length > 0
        ? `no response from ${unreachable.join(', ')}`
        : `none of the cluster's running machines (${running.length}) is a manager`;
    return fail({ kind: 'unreachable', what: subject, detail });
  }
  return tryEngineCall(subject, signal, () => dial(manager.id, signal));
}
