import { once } from 'node:events';
import { readFile, rm } from 'node:fs/promises';
import { createServer, request as forward } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import axe, { type AxeResults } from 'axe-core';
import { type Browser, type BrowserContext, chromium, type Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import { createActions } from '../../src/providers/simulated/actions.ts';
import { createWorldStore } from '../../src/providers/simulated/world-store.ts';
import { visit } from '../support/browser.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startController,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';

/** skep as people run it, and a browser as they have it. The tests follow one another: each begins where the last one ended. */
let browser: Browser;
let workspace: Workspace;
let skep: ControllerProcess;
let url: string;
let token: string;
/** Only what hangs takes so long, also on a busy machine. */
const HANGS_MS = 180_000;
/** The whole browser draws its own bars and menus for each test, which takes more CPU time than the page. */
const CHROMIUM = '/usr/bin/chromium-headless-shell';
const NAMES = '--host-resolver-rules=MAP ops.example 127.0.0.1';
/** What the browser complains of, the content policy among it. */
const errors: string[] = [];

const spec = (name: string, workers: number, more = ''): string => `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: ${name}}
spec:
  provider: simulated
  managers: {count: 3}
  workers: [{name: web, count: ${workers}}]
  simulated: {bootTime: 300ms, zones: [a, b, c]}
${more}`;

/** `port` 0: any. */
async function start(port: string, ...more: readonly string[]): Promise<void> {
  skep = startController(workspace, 'unix:///nowhere', { SKEP_WEB: `127.0.0.1:${port}` }, ['--resync', '1s', ...more]);
  const served = () => /"what":"(http:[^"]+)"/.exec(skep.log())?.[1] ?? Promise.reject(new Error(skep.log()));
  url = await vi.waitFor(served, { timeout: HANGS_MS });
}

async function open(path: string, options: Parameters<Browser['newContext']>[0] = {}): Promise<Page> {
  const context: BrowserContext = await browser.newContext({ timezoneId: 'Europe/Paris', ...options });
  context.setDefaultTimeout(HANGS_MS);
  const page = await context.newPage();
  page.on('console', (message) => {
    // Chromium drops its connections when a test engine next to it creates a network interface.
    if (message.type() === 'error' && !message.text().includes('ERR_NETWORK_CHANGED')) errors.push(message.text());
  });
  page.on('pageerror', (error) => void errors.push(String(error)));
  await visit(page, `${url}?token=${token}`);
  if (path !== '') await visit(page, page.url() + path);
  return page;
}

beforeAll(async () => {
  workspace = await createWorkspace();
  browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox', NAMES] });
  await start('0');
  token = (await readFile(join(workspace.state, 'web-token'), 'utf8')).trim().split(' ').at(-1) ?? '';
});
beforeEach(() => void errors.splice(0));
// Open pages go on asking.
afterEach(async () => void (await Promise.all(browser.contexts().map((context) => context.close()))));
afterAll(async () => {
  await browser?.close();
  await skep?.stop();
  await workspace?.remove();
});

it('an open page shows a committed cluster becoming Ready', async () => {
  const page = await open('');
  await page.getByText('No clusters yet').waitFor();
  await workspace.commit('shop.yaml', spec('shop', 2, '  deletionPolicy: Confirm\n'));
  await page.getByRole('heading', { name: 'shop' }).waitFor();
  await page.getByText('5 of 5 nodes ready').waitFor();
  expect(errors).toEqual([]);
});

it('the page shows a killed node and its replacement in place', async () => {
  const page = await open('clusters/shop');
  const { status } = await workspace.untilPhase('shop', 'Ready');
  const [node] = status.nodes.filter(({ pool }) => pool === 'web');
  const acts = createActions(createWorldStore({ at: join(workspace.state, 'worlds'), clock: systemClock }));
  await acts.removeMachine('shop' as ClusterName, node?.name as MachineId);
  await page.locator(`#node-${node?.name}`).waitFor({ state: 'detached' });
  await page.getByText('5 of 5 nodes ready').waitFor();
});

it('the filter finds a node as the user types, and is saved in the URL', async () => {
  const { status } = await workspace.untilPhase('shop', 'Ready');
  const [node = { name: '' }] = status.nodes;
  const page = await open('');
  await page.getByRole('searchbox').fill(node.name);
  await page.getByText('1 node with').waitFor();
  expect(new URL(page.url()).searchParams.get('q')).toBe(node.name);
  expect(await page.locator('#nodes tbody').count()).toBe(1);
});

it('the page shows the progress and changes of a rollout, and counts its nodes as ready', async () => {
  const changed = '  deletionPolicy: Confirm\n  rollout: {settle: 1s}\n  engine: {config: {debug: true}}\n';
  await workspace.commit('shop.yaml', spec('shop', 2, changed));
  const page = await open('clusters/shop');
  await page.getByText(/^ *\d of 5 nodes up to date/).waitFor();
  await page.getByText('engine.config.debug: changed', { exact: true }).waitFor();
  await page.getByText('5 of 5 nodes ready').waitFor();
  await page.getByRole('link', { name: 'History', exact: true }).click();
  await page.getByText('engine.config.debug: changed').first().waitFor();
  expect(errors).toEqual([]);
});

it('a held deletion is confirmed on the page by typing the cluster name', async () => {
  const page = await open('');
  await workspace.uncommit('shop.yaml');
  await page.getByText('1 option that can lose data').click();
  await page.locator('.hold').getByRole('button', { name: 'Copy' }).click();
  await page.getByText('Copied').waitFor();
  expect(await page.evaluate('getSelection().toString()')).toBe('skep confirm shop');
  await page.getByRole('link', { name: 'Delete the cluster…' }).click();
  await page.getByText('This cannot be undone').waitFor();
  await page.getByRole('textbox').fill('shop');
  await page.getByRole('button', { name: 'Delete the cluster' }).click();
  await page.locator('.phase', { hasText: 'Deleted' }).waitFor();
  await workspace.untilPhase('shop', 'Deleted');
  expect(errors).toEqual([]);
});

it("a page left open past midnight adds dates to the previous day's times", async () => {
  const page = await open('history');
  await page.clock.install();
  await page.reload();
  const time = page.locator('main time:not(.until)').first();
  await expect.poll(() => time.textContent()).toMatch(/^\d+:\d+:\d+ [AP]M$/);
  await page.clock.fastForward('24:00:00');
  await expect.poll(() => time.textContent()).toMatch(/^\w{3}, \w{3} \d+, /);
  await page.context().close();
});

it('the page is marked stale while the server is unreachable, and recovers automatically', async () => {
  await workspace.commit('blog.yaml', spec('blog', 1));
  const page = await open('');
  await page.getByText('Everything is as declared').waitFor();
  const { port } = new URL(url);
  await skep.stop();
  await page.getByText('No response since').waitFor();
  await start(port);
  await page.getByText('No response since').waitFor({ state: 'hidden' });
});

it('behind a proxy that rewrites Host, a shared link asks for the token, redirects, and has a working button', async () => {
  const addresses: string[] = [];
  const proxy = createServer((request, response) => {
    addresses.push(request.url ?? '');
    const { host, port } = new URL(url);
    const headers = { ...request.headers, host, 'x-forwarded-for': '10.0.0.7' };
    const options = {
      host: '127.0.0.1',
      port,
      headers,
      method: request.method,
      path: request.url?.replace('/ops/', '/'),
    };
    const onward = forward(options, (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers);
      answer.pipe(response);
    });
    onward.on('error', () => response.destroy());
    request.pipe(onward);
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void proxy.close().closeAllConnections());
  await once(proxy, 'listening');
  const page = await (await browser.newContext()).newPage();
  // A name that is not localhost: there the browser says less of where a form comes from.
  await visit(page, `http://ops.example:${(proxy.address() as AddressInfo).port}/ops/clusters/blog/do/pause`);
  await page.getByLabel('Token').fill(token);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByLabel('Reason, for other operators').fill('disks');
  await page.getByRole('button', { name: 'Pause' }).click();
  await page.locator('.phase', { hasText: 'Paused' }).waitFor();
  expect(new URL(page.url()).pathname).toBe('/ops/clusters/blog');
  expect(addresses.filter((address) => address.includes(token))).toEqual([]);
});

it('the page fits a phone without horizontal scrolling, and its buttons are large enough to tap', async () => {
  const viewport = { width: 375, height: 700 };
  for (const path of ['', 'clusters/blog', 'clusters/blog/do/pause', 'history']) {
    const page = await open(path, { viewport, hasTouch: true });
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(viewport.width);
    for (const button of await page.locator('.button, button').all()) {
      expect((await button.boundingBox())?.height).toBeGreaterThanOrEqual(44);
    }
  }
});

it('the page has the same content without JavaScript, and refreshes itself', async () => {
  const page = await open('', { javaScriptEnabled: false });
  await page.getByRole('heading', { name: 'blog' }).waitFor();
  expect(await page.content()).toContain('http-equiv="refresh"');
});

it.each([
  ['light', ['', 'clusters/blog', 'clusters/bad']],
  ['light', ['?q=blog', 'clusters/blog/do/pause', 'history?all', 'token']],
  ['dark', ['', 'clusters/bad', 'history']],
] as const)('axe finds no accessibility violations in the %s theme on %j', async (colorScheme, paths) => {
  await workspace.commit('bad.yaml', 'kind: ClusterSpec\nmetadata: {name: bad}\n');
  for (const path of paths) {
    const page = await open(path, { colorScheme, bypassCSP: true });
    await page.evaluate(axe.source);
    const { violations } = (await page.evaluate('axe.run()')) as AxeResults;
    expect(violations.map(({ id, nodes }) => `${path} ${id}: ${nodes.map(({ html }) => html).join(' ')}`)).toEqual([]);
  }
});

it('the page counts down to a pending deletion, and the primary button prevents it', async () => {
  const { port } = new URL(url);
  await skep.stop();
  await start(port, '--deletion-grace', '40s');
  await workspace.commit('last.yaml', spec('last', 1));
  await workspace.untilPhase('last', 'Ready');
  const page = await open('clusters/last', { bypassCSP: true });
  await rm(join(workspace.specs, 'bad.yaml'), { force: true }); // it could hide the document
  await workspace.uncommit('last.yaml');
  const left = page.locator('time.until');
  await expect.poll(() => left.textContent()).toMatch(/^in [123]\d s$/);
  const before = await left.textContent();
  await expect.poll(() => left.textContent()).not.toBe(before);
  expect(await page.title()).toBe('✗ last will be deleted · skep');
  await page.evaluate(axe.source);
  const { violations } = (await page.evaluate('axe.run()')) as AxeResults;
  expect(violations.map(({ id }) => id)).toEqual([]);
  await page.getByRole('link', { name: 'Pause…' }).click();
  await page.getByRole('button', { name: 'Pause' }).click();
  await page.locator('.phase', { hasText: 'Paused' }).waitFor();
  await page.getByRole('link', { name: 'Resume…' }).click();
  await page.getByText('This starts the deletion of last').waitFor();
  expect(errors).toEqual([]);
});
