import { afterAll, beforeAll, describe, it } from 'vitest';
import { type DatabaseCluster, databaseCluster, expectRoundTrip } from '../support/databases/round-trip.ts';
import { SERVERS } from '../support/databases/servers.ts';

/** Set SKEP_TEST_ENTRYPOINTS to use the official images' entrypoint scripts: see test/env/database-image. */
describe('skep backup and skep restore', () => {
  let cluster: DatabaseCluster;
  beforeAll(async () => {
    cluster = await databaseCluster('matrix');
  });
  afterAll(() => cluster?.kept.down());

  it.each(SERVERS)('restore the dump of %s exactly, and keep its current configuration and passwords', (server) =>
    expectRoundTrip(cluster, server),
  );
});
