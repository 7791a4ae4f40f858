import type { Located } from './locate.ts';
import { networkText, overlap, parseNetwork } from './network.ts';
import { addressPools, type ComplainAt, type Item } from './written.ts';

/** The machines' networks must not overlap the swarm's overlay networks. */
export function complainOfOverlap(root: Located, networks: readonly Item[], complainAt: ComplainAt): void {
  for (const { path, text } of networks) {
    const own = parseNetwork(text);
    if (own === null) continue;
    for (const pool of addressPools(root)) {
      const network = parseNetwork(pool.text);
      if (network === null || !overlap(network, own)) continue;
      complainAt(path, `${text} overlaps ${networkText(network)} of spec.swarm.addressPools (allowed: apart)`);
    }
  }
}
