import type { Clock } from '../../base/clock.ts';
import { createEngine, type Engine } from '../../docker/engine.ts';
import { NotReached } from '../../docker/not-reached.ts';
import { withName } from '../../model/commands.ts';
import type { SshMachine, SshMachines } from '../../model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { isSameJson } from '../../model/same-json.ts';
import { sshTargetOf } from './ssh/ssh-args.ts';
import type { Tunnels } from './ssh/tunnels.ts';

/** Keep-alive connections per engine. An observation sends four requests concurrently. */
const KEEP_ALIVE_CONNECTIONS = 4;

/** Engine clients for hosts. A client is replaced when its host's SSH settings change. */
export interface Connections {
  to(cluster: ClusterName, machine: MachineId): Engine;
  /**
   * Resolves when the first connection attempt to an engine has succeeded or failed. Connecting to a hundred hosts
   * takes longer than a request timeout allows. Later attempts are not awaited, because one that hangs would delay
   * every observation.
   */
  tried(cluster: ClusterName, machine: MachineId, signal: AbortSignal): Promise<void>;
  close(): void;
}

export function createConnections(places: SshMachines, tunnels: Tunnels, clock: Clock): Connections {
  const open = new Map<string, { readonly engine: Engine; readonly place: SshMachine | null }>();
  const tried = new WeakSet<Engine>();
  const connections: Connections = {
    async tried(cluster, machine, signal) {
      const engine = connections.to(cluster, machine);
      const place = places.find(cluster, machine);
      if (place === null || tried.has(engine)) return;
      await tunnels.addressOf(sshTargetOf(place), signal).catch(() => {}); // the next call reports it
      tried.add(engine);
    },
    to(cluster, machine) {
      const key = `${cluster}/${machine}`;
      const place = places.find(cluster, machine);
      const known = open.get(key);
      if (known && isSameJson(known.place && sshTargetOf(known.place), place && sshTargetOf(place)))
        return known.engine;
      known?.engine.close();
      const engine = createEngine({
        clock,
        keep: KEEP_ALIVE_CONNECTIONS,
        async connect(signal) {
          if (place === null) throw new Error(places.words.lacks(machine));
          return tunnels.connect(sshTargetOf(place), signal).catch((error: Error) => {
            if (!(error instanceof NotReached)) throw error;
            const message = withName(error.message, cluster);
            // Prefer the original error: its subclass carries more information, e.g. that Docker is not installed.
            throw message === error.message ? error : new NotReached(message, error.silence);
          });
        },
      });
      open.set(key, { engine, place });
      return engine;
    },
    close() {
      for (const { engine } of open.values()) engine.close();
      open.clear();
    },
  };
  return connections;
}
