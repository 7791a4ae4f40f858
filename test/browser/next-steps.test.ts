import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openWeb } from '../../src/web/open-web.ts';
import { launchBrowser, openPage, violationsOf } from '../support/browser.ts';
import { aFailedAwsUpdate } from '../web/support/failed-aws-update.ts';
import {
  aCrashingService,
  aDataHold,
  aHeldUpgrade,
  aLostDatabaseNode,
  aPlainUpgrade,
  aSiteThatIsDown,
  aWithdrawnRelease,
} from '../web/support/situations.ts';
import { TOKENS } from '../web/support/web-harness.ts';

/** A directory for pictures of the pages. `withdrawn-release-top.png` is docs/guides/web.png. */
const PICTURES = process.env.SKEP_TEST_PICTURES;

it.each([
  {
    name: 'data-hold',
    create: aDataHold,
    first: /^Next step:\s+let the rollout move the data/,
    buttons: [],
    collapsed: 'skep.data=discard',
  },
  {
    name: 'withdrawn-release',
    create: aWithdrawnRelease,
    first: /^Next step:\s+read the log of web: skep logs demo shop_web/,
    buttons: ['Retry', 'Roll back shop'],
  },
  {
    name: 'lost-node',
    create: aLostDatabaseNode,
    first: /^Next step:\s+because \S+ no longer exists, restore the backup of/,
    buttons: [],
  },
  {
    name: 'held-upgrade',
    create: aHeldUpgrade,
    first: /^Next step:\s+to retain the data as it is, return the image to PostgreSQL 16/,
    buttons: ['Upgrade the database'],
    collapsed: '--as-is',
  },
  { name: 'plain-upgrade', create: aPlainUpgrade, buttons: [] },
  {
    name: 'crashing-service',
    create: aCrashingService,
    first: /^Next step:\s+to return to the last healthy deployment, run skep rollback/,
    buttons: ['Roll back shop', 'Retry'],
  },
  { name: 'site-down', create: aSiteThatIsDown, first: /^Next step:\s+read the log/, buttons: [] },
  {
    name: 'failed-aws-update',
    create: aFailedAwsUpdate,
    first: /^Next step:\s+if the spec is the cause, correct it/,
    buttons: ['Retry'],
  },
])('the page of a $name offers the safe action first', async ({ name, create, first, buttons, collapsed }) => {
  const server = await openWeb({ host: '127.0.0.1', port: 0 }, (await create()).web.needs, 'ada');
  // The virtual clock waits for child processes, so no browser may run while a situation is created.
  const browser = await launchBrowser();
  onTestFinished(async () => {
    await browser.close();
    await server?.close();
  });
  const errors: string[] = [];
  const page = await openPage(browser, `${server?.url}?token=${TOKENS.ada}`, errors);
  const steps = page.locator('.ways').first();
  for (const width of [1_366, 390]) {
    await page.setViewportSize({ width, height: 900 });
    if (PICTURES) await page.screenshot({ path: join(PICTURES, `${name}-${width}.png`) });
    if (PICTURES && width === 1_366) {
      const { y = 0, height = 0 } = (await page.locator('.summary').boundingBox()) ?? {};
      await page.screenshot({
        path: join(PICTURES, `${name}-top.png`),
        fullPage: true,
        clip: { x: 0, y: 0, width, height: y + height + 14 },
      });
    }
    if (first) expect((await steps.boundingBox())?.y).toBeLessThan(800);
    if (buttons.length > 0)
      expect((await page.locator('main > :not(.title) a.button:visible').first().boundingBox())?.y).toBeLessThan(800);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(width);
  }
  if (first) expect(await steps.textContent()).toMatch(first);
  else expect(await steps.isVisible()).toBe(false);
  const labels = await page.locator('main > :not(.title) a.button:visible').allTextContents();
  expect(labels.map((label) => label.split('…')[0])).toEqual(buttons);
  if (collapsed) {
    const shown = page.getByText(collapsed).filter({ visible: true });
    expect(await shown.count()).toBe(0);
    await steps.getByText('can lose data').click();
    expect(await shown.count()).toBeGreaterThan(0);
  } else expect(await violationsOf(page)).toEqual([]);
  expect(errors).toEqual([]);
});
