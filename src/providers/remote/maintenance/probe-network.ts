import { text } from 'node:stream/consumers';
import type { Clock } from '../../../base/clock.ts';
import { withTimeout } from '../../../base/limit.ts';
import { type NetworkFindings, type NetworkProbeRequest, noFindings } from '../../../model/network.ts';
import { networkScript } from '../../swarm/network/network-script.ts';
import { parseFindings } from '../../swarm/network/parse-findings.ts';
import { NeedsRoot } from '../ssh/run-script.ts';
import type { SshTarget } from '../ssh/ssh-args.ts';
import type { Tunnels } from '../ssh/tunnels.ts';

/** Measured: the probes take about 1 s, or 10 s if paths are blocked. */
const PROBE_TIMEOUT_MS = 30_000;

/** The result for a server where the user cannot become root. Callers compare it by identity. */
export const WITHOUT_ROOT = noFindings('not-root');

/**
 * Runs the network probes on a server. Rejects with a user-facing message. Returns `WITHOUT_ROOT` if the user cannot
 * become root.
 */
export function probeNetwork(
  tunnels: Pick<Tunnels, 'read'>,
  target: SshTarget,
  request: NetworkProbeRequest,
  clock: Clock,
  signal: AbortSignal,
): Promise<NetworkFindings> {
  return withTimeout(clock, PROBE_TIMEOUT_MS, signal, async (innerSignal) => {
    try {
      return parseFindings(
        await text(await tunnels.read(target, networkScript(request), PROBE_TIMEOUT_MS, innerSignal)),
        request,
      );
    } catch (error) {
      if (error instanceof NeedsRoot) return WITHOUT_ROOT;
      throw error;
    }
  });
}
