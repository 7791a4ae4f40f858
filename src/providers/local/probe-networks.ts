import { text } from 'node:stream/consumers';
import type { Clock } from '../../base/clock.ts';
import { withTimeout } from '../../base/limit.ts';
import type { Engine } from '../../docker/engine.ts';
import { execIn } from '../../docker/exec-in.ts';
import { createExecStream } from '../../docker/exec-stream.ts';
import type { Provider } from '../provider.ts';
import { examineMachines } from '../swarm/network/examine-networks.ts';
import { networkScript } from '../swarm/network/network-script.ts';
import { parseFindings } from '../swarm/network/parse-findings.ts';
import type { LocalConnections } from './connections.ts';

/** The same timeout as for a server reached over SSH. */
const PROBE_TIMEOUT_MS = 30_000;

/** Runs the network probes in a shell in each node's container. */
export const createNetworkProbe =
  (host: Engine, connections: LocalConnections, clock: Clock): NonNullable<Provider['probeNetworks']> =>
  (cluster, machines, signal) =>
    examineMachines(
      machines,
      (id) => connections.to(cluster, id),
      (id, probe) =>
        withTimeout(clock, PROBE_TIMEOUT_MS, signal, async (innerSignal) => {
          const shell = createExecStream(await execIn(host, id, ['sh', '-c', networkScript(probe)], innerSignal));
          return parseFindings(await text(shell), probe);
        }),
      clock,
      signal,
    );
