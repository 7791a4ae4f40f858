import { it, onTestFinished } from 'vitest';
import { loseEverythingAndRebuild, openShop } from '../support/hosts/disaster-guide.ts';
import { startShopSite } from '../support/hosts/shop-site.ts';

/** `test/long/disaster-recovery.test.ts` has a second loss, a lost node and controller crashes. */
it('the disaster recovery guide rebuilds a lost server with every backed-up row, and nothing starts empty', async () => {
  const site = await startShopSite('disaster', ['old']);
  onTestFinished(() => site.down());
  await openShop(site);
  await loseEverythingAndRebuild(site, ['new']);
});
