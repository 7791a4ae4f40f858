import { hasBusyTimeouts, type NetworkFindings, type NetworkProbeRequest, type PathProbeResult } from '../network.ts';
import { isSameJson } from '../same-json.ts';
import { conntrackLevelOf } from './server-state.ts';

/**
 * The cheap part of a probe: connectivity, published ports, the conntrack table and the rules for IPsec. It runs between full probes, and
 * only decides whether to start the next one early.
 */
export function quickRequestOf({
  networks,
  ways,
  ports,
  loadBalancers = [],
}: NetworkProbeRequest): NetworkProbeRequest {
  const readsRules = loadBalancers.some(({ isEncrypted }) => isEncrypted);
  return {
    isQuick: true,
    networks,
    ways,
    names: [],
    entries: [],
    ...(ports && { ports }),
    ...(readsRules && { loadBalancers: [] }),
  };
}

/** Whether a quick probe contradicts the last full one. On an overloaded server, only the start or the end of timeouts counts. */
export function hasChanged(full: NetworkFindings, quick: NetworkFindings): boolean {
  if (quick.conntrack && conntrackLevelOf(full) !== conntrackLevelOf(quick)) return true;
  if (full.isBusy || quick.isBusy) return hasBusyTimeouts(full) !== hasBusyTimeouts(quick);
  const pathOf = ({ to, network }: PathProbeResult): string => `${to} ${network}`;
  // A path that the full probe could not test is not compared.
  const tested = new Set(full.ways.map(pathOf));
  const summaryOf = ({ ways, ports = [], dataPlane }: NetworkFindings) => ({
    closed: ways
      .filter((path) => path.is === 'closed' && tested.has(pathOf(path)))
      .map(pathOf)
      .sort(),
    ports,
    encrypted: (quick.dataPlane && dataPlane?.firewall?.encryptedVxlanIds) ?? null,
  });
  return !isSameJson(summaryOf(full), summaryOf(quick));
}
