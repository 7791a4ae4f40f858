import type { Located } from './locate.ts';
import { networkText, overlap, parseNetwork } from './network.ts';
import { addressPools, type Item, type ReportErrorAt } from './raw-document.ts';

/** The machines' networks must not overlap the swarm's overlay networks. */
export function validateNoOverlap(root: Located, networks: readonly Item[], complainAt: ReportErrorAt): void {
  for (const { path, text } of networks) {
    const own = parseNetwork(text);
    if (own === null) continue;
    for (const pool of addressPools(root)) {
      const network = parseNetwork(pool.text);
      if (network === null || !overlap(network, own)) continue;
      complainAt(path, `${text} overlaps ${networkText(network)} of spec.swarm.addressPools`);
    }
  }
}
