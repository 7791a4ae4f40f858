import type { Result } from '../../base/result.ts';
import { forwarderAddress } from '../../docker/addresses.ts';
import type { Engine } from '../../docker/engine.ts';
import { isPortTaken, isStatus, tryEngineCall } from '../../docker/problems.ts';
import type { Problem } from '../../model/problem.ts';
import type { ClusterRef } from '../refs.ts';
import { nameTaken, reconcileForwarder, refused, targetsOf } from './forwarder-container.ts';
import { belongsToCluster, forwarderName, labelsOf } from './names.ts';
import { type ContainerRow, listContainers } from './resources.ts';

export interface Forwarder {
  /**
   * Creates, updates or removes the forwarder, and routes new connections to `targets`. Existing connections are
   * unaffected.
   */
  ensure(
    ref: ClusterRef,
    subnet: string,
    targets: readonly string[],
    signal: AbortSignal,
  ): Promise<Result<void, Problem>>;
  /** Reads the forwarder's current targets from its log. Null if no forwarder is working. */
  targets(ref: ClusterRef, rows: readonly ContainerRow[], signal: AbortSignal): Promise<readonly string[] | null>;
}

/** The forwarder of the ports in `local.publish`. */
export function createForwarder(host: Engine, owner: string): Forwarder {
  return {
    ensure(ref, subnet, targets, signal) {
      const { publish } = ref.spec.spec.local;
      const name = forwarderName(ref.cluster);
      const labels = labelsOf(owner, ref.cluster, 'forwarder');
      const run = async (): Promise<void> => {
        const [existing] = await listContainers(host, labels, signal);
        const request = { name, labels, publish, address: forwarderAddress(subnet) };
        await reconcileForwarder(host, ref, request, { found: existing, targets }, signal);
      };
      return tryEngineCall(name, signal, run, (error) => {
        if (isPortTaken(error)) return refused('spec.local.publish', error);
        if (isStatus(error, 400, 500)) return refused('spec.local', error);
        return isStatus(error, 409) ? nameTaken(name) : null;
      });
    },

    async targets({ cluster }, rows, signal) {
      const row = rows.find(({ Labels }) => belongsToCluster(Labels, owner, cluster, 'forwarder'));
      return row ? targetsOf(host, row, signal) : null;
    },
  };
}
