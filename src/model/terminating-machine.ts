import type { Machine } from './observed.ts';

/** A machine that only may be reclaimed, or that the spec no longer lists, can still run a service. */
export const isTerminating = ({ leaving, instance }: Machine): boolean =>
  leaving?.cause === 'spot' || leaving?.cause === 'terminating' || instance?.state === 'terminated';
