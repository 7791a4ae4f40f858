import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { launchBrowser, openPage, violationsOf, webOf } from '../support/browser.ts';
import { createWorkspace, startController, type Workspace } from '../support/real-cluster/controller-process.ts';

const SPEC = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: demo}
spec:
  provider: simulated
  managers: {count: 1}
  simulated: {bootTime: 300ms}
  backups: {to: 'rest:https://backup.example.com/', env: backup.env}
  stacks: [{name: shop, compose: [shop.compose], timeout: 10s}]
`;
const COMPOSE = `services:
  web: {image: 'web:1', deploy: {replicas: 2}}
  api: {image: 'api:1', deploy: {labels: {skep.simulated: fails}}}
  db: {image: 'postgres:17', volumes: ['db:/var/lib/postgresql/data'], deploy: {labels: {skep.backup: postgres}}}
volumes: {db: {}}
`;
const PATIENT = { timeout: 60_000 };

let browser: Browser;
let workspace: Workspace;
let web: { url: string; token: string };
const errors: string[] = [];

const open = (path: string, options?: BrowserContextOptions): Promise<Page> =>
  openPage(browser, `${web.url}${path}?token=${web.token}`, errors, options);

beforeAll(async () => {
  workspace = await createWorkspace();
  await workspace.commit('shop.compose', COMPOSE);
  await workspace.commit('demo.yaml', SPEC);
  const controller = startController(workspace, 'unix:///nowhere', { SKEP_WEB: '127.0.0.1:0' });
  [browser, web] = await Promise.all([launchBrowser(), webOf(controller, workspace)]);
  await workspace.until('demo', 'diagnosed', ({ status }) => status.deployments?.[0]?.result === 'Failed');
});
afterEach(async () => {
  await Promise.all(browser.contexts().map((context) => context.close()));
  expect(errors.splice(0)).toEqual([]);
});
afterAll(async () => {
  await browser?.close();
  await workspace?.remove();
});

it.each([
  ['light', 1_366],
  ['dark', 375],
] as const)(
  'one click leads to the cause, and both pages are accessible and fit: %s, %i px',
  async (colorScheme, width) => {
    const page = await open('', { colorScheme, viewport: { width, height: 768 } });
    const check = async () => {
      expect(await violationsOf(page)).toEqual([]);
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(width);
    };
    await check();
    await page.locator('#problems').getByRole('link', { name: 'shop_api' }).click();
    await page.locator('#diagnosis').getByText('FATAL: password authentication failed').waitFor();
    await page.locator('#log-lines').getByText('FATAL').waitFor();
    await page.getByText('Restart…').click();
    await check();
  },
);

it('the table of volumes links to the service that uses each', async () => {
  const page = await open('');
  const row = page.locator('#volumes').getByRole('row', { name: /shop_db/ });
  expect(await row.textContent()).toMatch(/Bound.*17/s);
  await row.getByRole('link', { name: 'shop_db' }).click();
  await page.waitForURL(/services\/shop_db/);
});

it('the log viewer follows, filters and selects a task, and survives the refreshes of the page', async () => {
  const page = await open('clusters/demo/services/shop_web');
  const lines = page.locator('#log-lines > div');
  await lines.first().waitFor();
  const before = await lines.count();
  await expect.poll(() => lines.count(), PATIENT).toBeGreaterThan(before);
  await page.getByLabel('Filter logs').fill('LISTENING');
  await expect.poll(() => lines.locator('mark').allTextContents(), PATIENT).toEqual(['listening', 'listening']);
  await page.getByRole('button', { name: 'Show logs of shop_web.2' }).click();
  await expect.poll(() => lines.locator('.source').allTextContents(), PATIENT).toEqual(['#2']);
  await page.waitForResponse(page.url());
  await page.waitForResponse(page.url());
  expect([await page.getByLabel('Filter logs').inputValue(), await lines.count()]).toEqual(['LISTENING', 1]);
});

it('the restart button asks once, and reports the result', async () => {
  const page = await open('clusters/demo/services/shop_web');
  await page.getByText('Restart…').click();
  await page.getByRole('button', { name: 'Restart shop_web' }).click();
  await page.getByText('Restarted: 2 new tasks running').waitFor();
});

it('the rollback button returns a failed stack to its last healthy deployment', async () => {
  const until = (state: string) => workspace.until('demo', state, ({ status }) => status.stacks?.[0]?.state === state);
  await workspace.commit('shop.compose', COMPOSE.replace('skep.simulated: fails', ''));
  await until('Healthy');
  await workspace.commit('shop.compose', COMPOSE.replace('api:1', 'api:2'));
  await until('Failed');
  const page = await open('');
  await page.locator('a.main', { hasText: 'Roll back shop' }).click();
  await page.getByRole('button', { name: 'Roll back' }).click();
  const { status } = await until('RolledBack');
  expect(status.services?.find(({ name }) => name === 'shop_api')).toMatchObject({ image: 'api:1', running: 1 });
});
