import type { MachineId } from './ids.ts';

/**
 * Self-healing state that neither the machine nor the swarm can provide. Stored on the record, so it survives
 * controller restarts.
 */
export interface HealthMarker {
  /**
   * What `at` marks. `bad`: the machine became unhealthy. `start`: skep started it. `startup`: skep gave up on it
   * because it never joined.
   */
  readonly kind: 'bad' | 'start' | 'startup';
  readonly machine: MachineId;
  readonly pool: string;
  /** ms since the epoch. */
  readonly at: number;
}
