import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { launchBrowser, openPage, violationsOf, webOf } from '../support/browser.ts';
import {
  FAILING_SERVICES,
  type FailingSite,
  HEALTHY_SERVICES,
  PASSWORDS,
  SIX_FAILURES,
  scripted,
  startFailingSite,
} from '../support/failing-services.ts';

/** A directory for pictures of the pages. `cluster.png` is docs/guides/web.png. */
const PICTURES = process.env.SKEP_TEST_PICTURES;
const PATIENT = { timeout: 90_000, interval: 500 };
const LAPTOP = { width: 1_366, height: 768 };

let site: FailingSite;
let browser: Browser;
let page: Page;
let url: string;
const errors: string[] = [];

async function picture(name: string, height?: number): Promise<void> {
  if (PICTURES === undefined) return;
  const clip = height === undefined ? {} : { clip: { x: 0, y: 0, width: LAPTOP.width, height } };
  await page.screenshot({ path: join(PICTURES, `${name}.png`), fullPage: true, ...clip });
}

async function deployHealthy(services: object, subject: string): Promise<void> {
  const commit = await site.deploy(services, subject);
  await site.until(
    'deployed',
    ({ deployments: [last] = [] }) => last?.commit === commit && last.result === 'Succeeded',
  );
}

beforeAll(async () => {
  site = await startFailingSite('web-failures', ['--web', '127.0.0.1:0']);
  await site.until('Ready', ({ phase }) => phase === 'Ready');
  const web = await webOf(site.controller, site.workspace);
  url = web.url;
  browser = await launchBrowser();
  page = await openPage(browser, `${url}?token=${web.token}`, errors, { viewport: LAPTOP });
}, 600_000);
afterAll(async () => {
  await browser?.close();
  await site?.down();
});

describe('six failures on real engines, in a browser', () => {
  beforeAll(() => site.deploySixFailures().then(() => {}), 300_000);

  it.each(Object.entries(SIX_FAILURES))(
    'the cause of %s is on the screen after one click',
    async (service, { shows }) => {
      await page.goto(url);
      await page.locator('#problems').getByRole('link', { name: service }).click();
      const cause = page.locator('#diagnosis').getByText(shows).first();
      await cause.waitFor();
      const { y = Number.NaN, height = 0 } = (await cause.boundingBox()) ?? {};
      expect(y + height).toBeLessThan(LAPTOP.height);
      await page.locator('#facts').getByText('Ada Lovelace').waitFor();
      await picture(service);
      expect(await violationsOf(page)).toEqual([]);
      expect(await page.content()).not.toContain(PASSWORDS.wrong);
    },
  );

  it('lists them on the first page, with the failed deployment and the restarts', async () => {
    await page.goto(url);
    await page.locator('#deployments li', { hasText: /Add six services.*Failed after.*Ada Lovelace/ }).waitFor();
    await page.getByRole('img', { name: /^[1-9]\d* restarts? in the last/ }).waitFor();
    await picture('six-failures');
    expect(await violationsOf(page)).toEqual([]);
  });

  it('shows and stores no log text without a token', async () => {
    const path = 'clusters/prod/services/shop_password';
    const texts = await Promise.all(
      ['', path, `api/${path}`, 'history?all'].map(async (to) => (await fetch(url + to)).text()),
    );
    const all = [
      ...texts,
      site.controller.log(),
      await readFile(join(site.workspace.status, 'prod.json'), 'utf8'),
    ].join();
    expect(all).toContain('exits with code');
    for (const text of ['authentication failed', 'queue is stuck', ...Object.values(PASSWORDS)])
      expect(all).not.toContain(text);
    expect((await fetch(`${url}api/${path}/logs`)).status).toBe(401);
  });
});

describe('a healthy stack on real engines, in a browser', () => {
  const flood = scripted(
    'until [ -e /go ]; do sleep 1; done; i=0; while [ $$((i+=1)) -lt 100000 ]; do echo flood; done; while :; do echo calm; sleep 1; done',
  );
  const idle = (replicas: number) => scripted('echo started; exec sleep 100000', { replicas });
  const services = { ...HEALTHY_SERVICES, search: flood, worker: idle(1) };
  const lines = () => page.locator('#log-lines > div');

  beforeAll(() => deployHealthy(services, 'Replace the broken services'), 300_000);

  it('follows the logs of all replicas as text, filters them, and shows the usage of each task', async () => {
    await page.goto(`${url}clusters/prod/services/shop_web`);
    await page
      .locator('#tasks tbody', { hasText: /shop_web\.2.*[\d.]+%.*MiB/ })
      .first()
      .waitFor();
    const before = await lines().count();
    await expect.poll(() => lines().count(), PATIENT).toBeGreaterThan(before + 2);
    await picture('shop_web');
    await page.getByLabel('Filter logs').fill('<script>');
    await expect.poll(() => lines().count(), PATIENT).toBe(2);
    expect(await lines().first().textContent()).toContain('<script>alert(1)</script> \\x1b]0;title\\x07');
  });

  it('restarts a service, while the log continues with the new tasks', async () => {
    await page.getByText('Restart…').click();
    await page.getByRole('button', { name: 'Restart shop_web' }).click();
    await page.getByText('Restarted: 2 new tasks running').waitFor();
    const { Spec } = JSON.parse(await site.hosts.docker('m1', 'service', 'inspect', 'shop_web'))[0];
    expect(Spec.TaskTemplate.ForceUpdate).toBe(1);
    const ids = await site.hosts.docker('m1', 'service', 'ps', '-q', '-f', 'desired-state=running', 'shop_web');
    expect(ids.trim().split('\n')).toHaveLength(2);
    for (const id of ids.trim().split('\n')) await page.locator(`#log-lines [title*="${id}"]`).first().waitFor();
    expect(await violationsOf(page)).toEqual([]);
  });

  it('bounds a flood of log lines, and continues after it', async () => {
    await page.goto(`${url}clusters/prod/services/shop_search`);
    await page.getByText('Following', { exact: true }).waitFor();
    expect(await site.skep('exec', 'prod', 'shop_search', '--', 'sh', '-c', ': >/go')).toMatchObject({
      code: 0,
      stderr: '',
    });
    await expect.poll(() => page.locator('#log-lines').textContent(), PATIENT).toMatch(/flood.*calm$/);
    expect(await lines().count()).toBeLessThanOrEqual(2_000);
  });

  it('names the commit that broke a service', async () => {
    await page.goto(url);
    const scaled = { ...services, api: idle(3) };
    await deployHealthy(scaled, 'Add the order API');
    const commit = await site.deploy({ ...scaled, worker: FAILING_SERVICES.memory }, 'Preload the catalog');
    await page.locator('#deployments li', { hasText: /Preload the catalog.*Failed after/ }).waitFor();
    await page
      .locator('#problems li', { hasText: new RegExp(`shop_worker Out of memory.*${commit.slice(0, 8)}`) })
      .waitFor();
    await picture('cluster', 1_000);
    expect(errors).toEqual([]);
  });
});
