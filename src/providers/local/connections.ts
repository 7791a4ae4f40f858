import type { Clock } from '../../base/clock.ts';
import { createEngine, type Engine } from '../../docker/engine.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { MachineDial } from './dial.ts';

/** Connections to the engines inside the machines, opened on first use and cached. Reopening one costs 0.1 s. */
export interface LocalConnections {
  to(cluster: ClusterName, machine: MachineId): Engine;
  /** Whether the engine responded to the last call. */
  isResponsive(machine: MachineId): boolean;
  setResponsive(machine: MachineId, responsive: boolean): void;
  forget(machine: MachineId): void;
  /** Closes the cluster's connections to machines that are not in `machines`. */
  retainOnly(cluster: ClusterName, machines: readonly MachineId[]): void;
  close(): void;
}

interface Connection {
  readonly cluster: ClusterName;
  readonly engine: Engine;
  responsive: boolean;
}

export function createConnections(dial: MachineDial, clock: Clock): LocalConnections {
  const open = new Map<MachineId, Connection>();
  function forget(machine: MachineId): void {
    open.get(machine)?.engine.close();
    open.delete(machine);
  }
  return {
    to(cluster, machine) {
      const connection = open.get(machine);
      if (connection) return connection.engine;
      // One stream per machine, because each costs 3 MiB in the machine and 0.1 s of CPU to open.
      const engine = createEngine({ clock, poolSize: 1, connect: (signal) => dial(machine, signal) });
      open.set(machine, { cluster, engine, responsive: false });
      return engine;
    },
    isResponsive: (machine) => open.get(machine)?.responsive === true,
    setResponsive(machine, responsive) {
      const connection = open.get(machine);
      if (connection) connection.responsive = responsive;
    },
    forget,
    retainOnly(cluster, machines) {
      const retained = new Set(machines);
      for (const [machine, connection] of [...open])
        if (connection.cluster === cluster && !retained.has(machine)) forget(machine);
    },
    close() {
      for (const machine of [...open.keys()]) forget(machine);
    },
  };
}
