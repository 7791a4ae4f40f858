import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import axe, { type AxeResults } from 'axe-core';
import { type Browser, type BrowserContextOptions, chromium, type Page, type Request } from 'playwright-core';
import { vi } from 'vitest';
import type { ControllerProcess, Workspace } from './real-cluster/controller-process.ts';

/** The full browser draws its own bars and menus, which takes more CPU time than the page. */
const CHROMIUM = '/usr/bin/chromium-headless-shell';
/** Only something that hangs takes this long, even on a busy machine. */
const TIMEOUT_MS = 90_000;
const MAX_VISITS = 3;

export const launchBrowser = (...args: readonly string[]): Promise<Browser> =>
  chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox', ...args] });

/** Chromium aborts its requests when an address of the machine changes, as it does when another suite starts an engine. */
export async function visit(page: Page, url: string): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    let isAborted = false;
    const note = (request: Request): void => {
      isAborted ||= request.failure()?.errorText.includes('ERR_NETWORK_CHANGED') === true;
    };
    page.on('requestfailed', note);
    try {
      await page.goto(url);
      if (!isAborted || attempt === MAX_VISITS) return;
    } catch (error) {
      if (!String(error).includes('ERR_NETWORK_CHANGED') || attempt === MAX_VISITS) throw error;
    } finally {
      page.off('requestfailed', note);
    }
  }
}

/** The address and the act token of a controller's web UI. */
export async function webOf(
  controller: ControllerProcess,
  workspace: Workspace,
): Promise<{ url: string; token: string }> {
  const served = () =>
    /"what":"(http:[^"]+)"/.exec(controller.log())?.[1] ?? Promise.reject(new Error(controller.log()));
  const url = await vi.waitFor(served, { timeout: TIMEOUT_MS });
  const token = (await readFile(join(workspace.state, 'web-token'), 'utf8')).trim().split(' ').at(-1) ?? '';
  return { url, token };
}

/** Opens a page in a new context. Script errors, dialogs and violations of the content policy go to `errors`. */
export async function openPage(
  browser: Browser,
  url: string,
  errors: string[],
  options: BrowserContextOptions = {},
): Promise<Page> {
  const context = await browser.newContext(options);
  context.setDefaultTimeout(TIMEOUT_MS);
  const page = await context.newPage();
  page.on('console', (message) => {
    // Chromium drops its connections when a test engine next to it creates a network interface.
    if (message.type() === 'error' && !message.text().includes('ERR_NETWORK_CHANGED')) errors.push(message.text());
  });
  page.on('pageerror', (error) => void errors.push(String(error)));
  page.on('dialog', (dialog) => {
    errors.push(`dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  await visit(page, url);
  return page;
}

/** What axe-core finds on the page, one line per rule. */
export async function violationsOf(page: Page): Promise<readonly string[]> {
  await page.evaluate(axe.source);
  // Preloading would fetch the style sheets in a way that the content policy forbids.
  const { violations } = (await page.evaluate('axe.run({ preload: false })')) as AxeResults;
  return violations.map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html).join(' ')}`);
}
