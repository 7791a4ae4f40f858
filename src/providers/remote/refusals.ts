import type { Clock } from '../../base/clock.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { RefusedMachine } from '../../model/observed.ts';

/** Delay before a host that could not be claimed is retried, which gives operators time to fix it. */
const RETRY_DELAY_MS = 30_000;

/** Hosts that recently could not be claimed. This is only a cache: losing it causes one extra attempt. */
export interface Refusals {
  of(cluster: ClusterName): readonly RefusedMachine[];
  note(cluster: ClusterName, machine: MachineId, why: string): void;
}

export function createRefusals(clock: Clock): Refusals {
  const known = new Map<string, RefusedMachine & { readonly cluster: ClusterName; readonly until: number }>();
  return {
    of: (cluster) =>
      [...known.values()]
        .filter((each) => each.cluster === cluster && clock.monotonic() < each.until)
        .map(({ id, why }) => ({ id, why })),
    note(cluster, id, why) {
      known.set(`${cluster}/${id}`, { cluster, id, why, until: clock.monotonic() + RETRY_DELAY_MS });
    },
  };
}
