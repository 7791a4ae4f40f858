import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openWeb } from '../../src/web/open-web.ts';
import { launchBrowser, openPage, violationsOf } from '../support/browser.ts';
import { severalStacks } from '../web/support/several-stacks.ts';
import { webOf } from '../web/support/situations.ts';
import { TOKENS } from '../web/support/web-harness.ts';

/** A directory for pictures of the pages. */
const PICTURES = process.env.SKEP_TEST_PICTURES;

it('each stack has an accessible page that fits a phone, and leads back to its cluster', async () => {
  const { sim, file } = await severalStacks();
  const web = await webOf(sim);
  await web.show(file);
  const server = await openWeb({ host: '127.0.0.1', port: 0 }, web.needs, 'ada');
  const browser = await launchBrowser();
  onTestFinished(async () => {
    await browser.close();
    await server?.close();
  });
  const errors: string[] = [];
  const page = await openPage(browser, `${server?.url}?token=${TOKENS.ada}`, errors);
  for (const name of ['blog', 'shop']) {
    await page.locator('#stacks').getByRole('link', { name, exact: true }).click();
    await page.getByRole('heading', { name, level: 1 }).waitFor();
    await page.waitForLoadState();
    for (const width of [390, 1_366]) {
      await page.setViewportSize({ width, height: 900 });
      if (PICTURES) await page.screenshot({ path: join(PICTURES, `stack-${name}-${width}.png`) });
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(width);
    }
    expect(await violationsOf(page)).toEqual([]);
    await page.locator('nav.path').getByRole('link').click();
  }
  await page.locator('#stacks').waitFor();
  if (PICTURES) await page.screenshot({ path: join(PICTURES, 'stacks-1366.png'), fullPage: true });
  expect(errors).toEqual([]);
});
