import type { ClusterStatus } from './status.ts';

/** The number of declared nodes that are ready. A surplus in one pool does not offset a shortfall in another. */
export const countReadyNodes = (pools: readonly Pick<ClusterStatus['pools'][number], 'ready' | 'declared'>[]): number =>
  pools.reduce((sum, { ready, declared }) => sum + Math.min(ready, declared), 0);
