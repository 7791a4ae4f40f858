import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import type { Engine } from '../../docker/engine.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';

/** What a provider supplies to connect to a swarm. */
export interface SwarmOptions {
  /** The engine of a machine. The call is cheap, since a connection opens only at its first use. */
  readonly engineOf: (cluster: ClusterName, machine: MachineId) => Engine;
  /** The machine's fixed address. Rejects with the same errors as an engine call. */
  readonly addressOf: (cluster: ClusterName, machine: MachineId, signal: AbortSignal) => Promise<string>;
  /**
   * Whether a machine whose engine is not in a swarm still has a manager's swarm state on disk. Undefined if the
   * provider cannot tell.
   */
  readonly managed?: (machine: MachineId, signal: AbortSignal, cluster: ClusterName) => Promise<boolean>;
  readonly clock: Clock;
  readonly failpoint: Failpoint;
}
