import { afterAll, beforeAll, describe, it } from 'vitest';
import { type DatabaseCluster, databaseCluster, expectRoundTrip } from '../support/databases/round-trip.ts';

/** test/long/database-matrix.test.ts runs the other servers, and test/long/{postgres,mysql}-restores.test.ts the special cases. */
describe('skep backup and skep restore', () => {
  let cluster: DatabaseCluster;
  beforeAll(async () => {
    cluster = await databaseCluster('sql');
  });
  afterAll(() => cluster?.kept.down());

  it.each(['postgres-17', 'mysql-8.4'] as const)(
    'restore the dump of %s exactly, and keep its current configuration and passwords',
    (server) => expectRoundTrip(cluster, server),
  );
});
