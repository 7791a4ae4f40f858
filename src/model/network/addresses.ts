import type { OverlayNetwork } from '../network.ts';

/** The number of free addresses. A network of unknown size is never full. */
export const freeAddressesIn = ({ size, used }: Pick<OverlayNetwork, 'size' | 'used'>): number =>
  (size ?? Number.POSITIVE_INFINITY) - used.services - used.tasks - used.servers;
