import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { launchBrowser, openPage, violationsOf, webOf } from '../support/browser.ts';
import { createWorkspace, startController, type Workspace } from '../support/real-cluster/controller-process.ts';

/** The web UI for a simulated cluster with 60 services. SKEP_TEST_PICTURES names a directory for screenshots. */

const STACKS = ['shop', 'billing', 'monitoring'];
const SERVICES_PER_STACK = 20;
const FAILURES: Readonly<Record<string, string>> = { worker7: 'out-of-memory', worker15: 'no-image' };
const SPEC = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: prod}
spec:
  provider: simulated
  managers: {count: 3}
  workers: [{name: apps, count: 4}]
  simulated: {bootTime: 100ms}
  stacks: ${JSON.stringify(STACKS.map((name) => ({ name, compose: [`${name}.compose`], timeout: '20s' })))}
`;
const LAYOUTS = [
  ['light', 1_366],
  ['dark', 1_366],
  ['light', 375],
  ['dark', 375],
] as const;

function composeOf(stack: string, failures: typeof FAILURES = {}): string {
  const services = Array.from({ length: SERVICES_PER_STACK }, (_, i) => {
    const name = `worker${i}`;
    const labels = failures[name] ? { 'skep.simulated': failures[name] } : {};
    return [name, { image: `registry.example.com/${stack}/${name}:1.4.${i}`, deploy: { replicas: 5, labels } }];
  });
  return JSON.stringify({ services: Object.fromEntries(services) });
}

let browser: Browser;
let workspace: Workspace;
let web: { url: string; token: string };

async function inLayout(colorScheme: 'light' | 'dark', width: number, visit: (page: Page) => Promise<void>) {
  const errors: string[] = [];
  const options = { colorScheme, viewport: { width, height: 768 } };
  const page = await openPage(browser, `${web.url}?token=${web.token}`, errors, options);
  await visit(page);
  await page.context().close();
  expect(errors).toEqual([]);
}

async function expectAccessible(page: Page, picture: string): Promise<void> {
  const directory = process.env.SKEP_TEST_PICTURES;
  if (directory) await page.screenshot({ path: join(directory, `many-${picture}.png`), fullPage: true });
  expect(await violationsOf(page)).toEqual([]);
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(page.viewportSize()?.width);
}

beforeAll(async () => {
  workspace = await createWorkspace();
  for (const stack of STACKS) await workspace.commit(`${stack}.compose`, composeOf(stack));
  await workspace.commit('prod.yaml', SPEC);
  const controller = startController(workspace, 'unix:///nowhere', { SKEP_WEB: '127.0.0.1:0' });
  [browser, web] = await Promise.all([launchBrowser(), webOf(controller, workspace)]);
  await workspace.until(
    'prod',
    'deployed',
    ({ status }) => status.stacks?.filter(({ state }) => state === 'Healthy').length === STACKS.length,
  );
});

afterAll(async () => {
  await browser?.close();
  await workspace?.remove();
});

it.each(LAYOUTS)('the page of a healthy cluster is accessible and fits: %s, %i px', (colorScheme, width) =>
  inLayout(colorScheme, width, async (page) => {
    const names = await page.locator('#services tbody th').allTextContents();
    expect(names.slice(0, 3)).toEqual(['billing_worker0', 'billing_worker1', 'billing_worker2']);
    await expectAccessible(page, `healthy-${colorScheme}-${width}`);
  }),
);

it.each(LAYOUTS)('failing services are on the first screen: %s, %i px', async (colorScheme, width) => {
  await workspace.commit('billing.compose', composeOf('billing', FAILURES));
  await workspace.until(
    'prod',
    'diagnosed',
    ({ status }) => status.services?.filter(({ cause }) => cause).length === 2,
  );
  await inLayout(colorScheme, width, async (page) => {
    const link = page.locator('#problems').getByRole('link', { name: 'billing_worker7' });
    expect((await link.boundingBox())?.y).toBeLessThan(768);
    await expectAccessible(page, `broken-${colorScheme}-${width}`);
    await link.click();
    await page
      .locator('#diagnosis')
      .getByText(/out of memory/i)
      .first()
      .waitFor();
    await expectAccessible(page, `service-${colorScheme}-${width}`);
  });
});
