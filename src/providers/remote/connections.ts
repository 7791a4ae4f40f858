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
export interface RemoteConnections {
  to(cluster: ClusterName, machine: MachineId): Engine;
  /**
   * Resolves when the first connection attempt to an engine has succeeded or failed. Connecting to a hundred hosts
   * takes longer than a request timeout allows. Later attempts are not awaited, because one that hangs would delay
   * every observation.
   */
  awaitFirstAttempt(cluster: ClusterName, machine: MachineId, signal: AbortSignal): Promise<void>;
  close(): void;
}

export function createConnections(sshMachines: SshMachines, tunnels: Tunnels, clock: Clock): RemoteConnections {
  const open = new Map<string, { readonly engine: Engine; readonly sshMachine: SshMachine | null }>();
  const attempted = new WeakSet<Engine>();
  const connections: RemoteConnections = {
    async awaitFirstAttempt(cluster, machine, signal) {
      const engine = connections.to(cluster, machine);
      const sshMachine = sshMachines.find(cluster, machine);
      if (sshMachine === null || attempted.has(engine)) return;
      await tunnels.addressOf(sshTargetOf(sshMachine), signal).catch(() => {}); // the next call reports it
      attempted.add(engine);
    },
    to(cluster, machine) {
      const key = `${cluster}/${machine}`;
      const sshMachine = sshMachines.find(cluster, machine);
      const cached = open.get(key);
      if (
        cached &&
        isSameJson(cached.sshMachine && sshTargetOf(cached.sshMachine), sshMachine && sshTargetOf(sshMachine))
      )
        return cached.engine;
      cached?.engine.close();
      const engine = createEngine({
        clock,
        poolSize: KEEP_ALIVE_CONNECTIONS,
        async connect(signal) {
          if (sshMachine === null) throw new Error(sshMachines.messages.missingEntry(machine));
          return tunnels.connect(sshTargetOf(sshMachine), signal).catch((error: Error) => {
            if (!(error instanceof NotReached)) throw error;
            const message = withName(error.message, cluster);
            // Prefer the original error: its subclass carries more information, e.g. that Docker is not installed.
            throw message === error.message ? error : new NotReached(message, error.unreachableCause);
          });
        },
      });
      open.set(key, { engine, sshMachine });
      return engine;
    },
    close() {
      for (const { engine } of open.values()) engine.close();
      open.clear();
    },
  };
  return connections;
}
