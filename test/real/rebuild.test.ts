import { afterAll, beforeAll, it } from 'vitest';
import { loseEverythingAndRebuild, openShop } from '../support/hosts/disaster-guide.ts';
import { type ShopSite, startShopSite } from '../support/hosts/shop-site.ts';

// The short form of test/long/disaster-recovery.test.ts.
let site: ShopSite;

beforeAll(async () => {
  site = await startShopSite('rebuild', ['a0']);
  await openShop(site);
});
afterAll(() => site?.down());

it('rebuilds a lost swarm with its data on a new server, as the guide says', () =>
  loseEverythingAndRebuild(site, ['b0']));
