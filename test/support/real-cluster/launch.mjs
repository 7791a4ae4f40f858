// The program as users run it, with the test times set in its composition root: `node test/support/real-cluster/launch.mjs ARGS…`.
// SKEP_TEST_FAILPOINTS arms failpoints (`name@n`, see src/base/failpoint.ts): the process kills itself there.
import { main } from '../../../dist/bundle/main.js';

// SKEP_TEST_LEASE_TIMES=3 makes the times of the lease three times as long, for a store that is slower than a file.
const times = Number(process.env.SKEP_TEST_LEASE_TIMES ?? 1);
const lease = { leaseMs: 1_500, renewMs: 250, renewDeadlineMs: 1_000, pollMs: 250, callMs: 200 };

process.exitCode = await main(process.argv.slice(2), {
  lease: Object.fromEntries(Object.entries(lease).map(([name, ms]) => [name, ms * times])),
  agent: { activePollMs: 300, graceMs: 1_500, watchMs: 1_000 },
  failpoints: process.env.SKEP_TEST_FAILPOINTS,
});
