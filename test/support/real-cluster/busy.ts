/**
 * How much longer than its limit a wait may take. The limits suit a machine that does nothing else, and the suites on real engines run
 * beside each other. Only a test that fails takes longer by it.
 */
export const BUSY = 3;
