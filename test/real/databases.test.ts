import { afterAll, beforeAll, describe, it } from 'vitest';
import { type DatabaseCluster, databaseCluster, expectRoundTrip } from '../support/databases/round-trip.ts';
import { SERVERS, type Server } from '../support/databases/servers.ts';

/** `npm run test:long -- databases` runs every server. */
const TESTED: readonly Server[] = process.env.SKEP_TEST_LONG === '1' ? SERVERS : ['postgres-17', 'mysql-8.4'];

/**
 * test/long/{postgres,mysql}-restores.test.ts have the special cases. Set SKEP_TEST_ENTRYPOINTS to use the official
 * images' entrypoint scripts: see test/env/database-image.
 */
describe('skep backup and skep restore', () => {
  let cluster: DatabaseCluster;
  beforeAll(async () => {
    cluster = await databaseCluster('sql');
  });
  afterAll(() => cluster?.kept.down());

  it.each(TESTED)('restore the dump of %s exactly, and keep its current configuration and passwords', (server) =>
    expectRoundTrip(cluster, server),
  );
});
