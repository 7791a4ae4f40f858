import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { database, type EditedSite, startEditedSite } from '../support/hosts/edited-site.ts';

/** test/long/volume-edits.test.ts has the other edits, on three servers. */
describe('a database whose service is renamed, and whose volume is not', () => {
  let edited: EditedSite;
  beforeAll(async () => {
    edited = await startEditedSite('renames', ['solo']);
  });
  afterAll(() => edited?.site.down());

  it('loses no acknowledged write', async () => {
    await edited.write('shop', { postgres: database() });
    await edited.deployed();
    await edited.expectAllRows('shop_postgres');
    await edited.expectCleanStart('shop_postgres');
    expect(await edited.skep(0, 'volumes', 'prod')).toMatch(/shop_data +solo +Bound +shop_postgres +PostgreSQL 17/);
  });
});
