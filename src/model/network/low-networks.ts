import type { SwarmNetworks } from '../network.ts';
import { freeAddressesIn } from './addresses.ts';

/** A network that is running out of addresses. With none left, new tasks hang or fail, and Docker gives no reason. */
export interface LowNetwork {
  readonly name: string;
  /** The total number of addresses. */
  readonly size: number;
  /** True if no address is free. */
  readonly isFull: boolean;
}

/** Warn when less than this fraction of the addresses is free. */
const MIN_FREE_FRACTION = 1 / 4;

/** An update may start all of a service's new tasks before the old ones stop. */
export function lowNetworks({ networks, services }: SwarmNetworks): readonly LowNetwork[] {
  return networks.flatMap((network) => {
    const free = freeAddressesIn(network);
    if (network.size === null) return [];
    const largest = Math.max(0, ...services.map(({ tasks }) => tasks.filter((t) => network.id in t.addresses).length));
    const isLow = free < network.size * MIN_FREE_FRACTION || free < largest;
    return isLow ? [{ name: network.name, size: network.size, isFull: free <= 0 }] : [];
  });
}
