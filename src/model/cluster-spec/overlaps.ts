import type { Located } from './locate.ts';
import { networkText, overlap, parseNetwork } from './network.ts';
import { addressPools, type DocumentItem, type ReportErrorAt } from './raw-document.ts';

/** The machines' networks must not overlap the swarm's overlay networks. */
export function validateNoOverlap(root: Located, networks: readonly DocumentItem[], reportAt: ReportErrorAt): void {
  for (const { path, text } of networks) {
    const machineNetwork = parseNetwork(text);
    if (machineNetwork === null) continue;
    for (const pool of addressPools(root)) {
      const network = parseNetwork(pool.text);
      if (network === null || !overlap(network, machineNetwork)) continue;
      reportAt(path, `${text} overlaps ${networkText(network)} of spec.swarm.addressPools`);
    }
  }
}
