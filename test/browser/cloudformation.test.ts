import { Hono } from 'hono';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { listStacks } from '../../src/local-aws/client/find-stack.ts';
import { startAws } from '../support/aws/aws-provider.ts';
import { namesOnly, startRegion } from '../support/aws/region.ts';
import { launchBrowser, openPage, violationsOf, visit, webOf } from '../support/browser.ts';
import { serve } from '../support/engine/serve.ts';
import { createWorkspace, startController } from '../support/real-cluster/controller-process.ts';
import { ANY_SECRET, MARKUP, SECRET, SECRET_SCRIPT, SHOP, startLocalStacks } from '../web/support/local-stacks.ts';

const PHONE = { colorScheme: 'dark', viewport: { width: 375, height: 667 } } as const;

let browser: Browser;
const errors: string[] = [];

beforeAll(async () => {
  browser = await launchBrowser();
});
afterEach(async ({ task }) => {
  await Promise.all(browser.contexts().map((context) => context.close()));
  // Chromium logs the status of a refused form, and of the sign-in page.
  const unexpected = errors.splice(0).filter((error) => !/status of 40[013]/.test(error));
  if (hasNetworkChanged && task.result?.state === 'fail') throw new Error('ERR_NETWORK_CHANGED');
  expect(unexpected).toEqual([]);
});
afterAll(() => browser?.close());

/** Chromium aborts its requests when another suite starts an engine. Only a test to which that happened runs again. */
let hasNetworkChanged = false;
// Vitest drops a condition that is a function, and then retries every failure.
const RETRY = { retry: { count: 2, condition: /ERR_NETWORK_CHANGED/ } };

async function open(url: string, options?: BrowserContextOptions): Promise<Page> {
  hasNetworkChanged = false;
  const page = await openPage(browser, url, errors, options);
  return page.on('requestfailed', (request) => {
    hasNetworkChanged ||= request.failure()?.errorText.includes('ERR_NETWORK_CHANGED') === true;
  });
}

const follow = (page: Page, name: string) => page.getByRole('link', { name }).click();
const press = (page: Page, name: string) => page.getByRole('button', { name }).click();
const untilStatus = (page: Page, status: string) =>
  page
    .locator('#stack-title')
    .getByText(new RegExp(` ${status}$`))
    .waitFor();

/** The page with this heading is accessible, fits the screen, and has neither a secret nor a template's markup. */
async function check(page: Page, heading: string): Promise<void> {
  await page.getByRole('heading', { name: heading, exact: true }).waitFor();
  await page.waitForLoadState();
  expect(await violationsOf(page)).toEqual([]);
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(page.viewportSize()?.width);
  expect(await page.locator('main img').count()).toBe(0);
  expect(page.url() + (await page.content())).not.toMatch(ANY_SECRET);
}

async function expectFailureOnFirstScreen(page: Page, text: RegExp): Promise<void> {
  expect(await page.locator('#failure').textContent()).toMatch(text);
  const box = await page.locator('#failure .reason').boundingBox();
  expect(box && box.y + box.height).toBeLessThan(page.viewportSize()?.height ?? 0);
}

it(
  'a local stack is launched in three clicks, explains a failed update, and is deleted except for a stuck resource',
  RETRY,
  async () => {
    const server = await startLocalStacks({ hold: 'yes', 'broken.yaml': 'Resources: [' });
    const page = await open(server.link, PHONE);
    await follow(page, 'Launch… shop.yaml');
    await check(page, 'Launch shop.yaml');
    await press(page, 'Review');
    await check(page, 'Review the launch of shop');
    await page.getByRole('button', { name: 'Create stack' }).dblclick();
    await untilStatus(page, 'CREATE_IN_PROGRESS');
    await server.write('hold', '');
    await untilStatus(page, 'CREATE_COMPLETE');
    expect(await page.locator('#outputs').textContent()).toContain(MARKUP);
    expect(await listStacks(server.region)).toHaveLength(1);

    await server.write('fail', '"ResourceProperties":{[^}]*"Size":"2"\nDelete');
    await follow(page, 'Update…');
    await page.getByRole('link', { name: 'Select…' }).first().click();
    await page.getByLabel('Size').fill('2');
    await press(page, 'Review');
    await press(page, 'Update stack');
    await untilStatus(page, 'UPDATE_ROLLBACK_COMPLETE');
    await expectFailureOnFirstScreen(page, /was rolled back.*Setup \(Custom::Step\).*quota exceeded <img/s);
    await check(page, 'shop');
    await follow(page, 'Local CloudFormation');
    await check(page, 'Local CloudFormation');
    await page.locator('#stacks').getByRole('link').click();

    await follow(page, 'Delete…');
    expect(await page.locator('#data').textContent()).toContain('Orders');
    await page.getByLabel('Type shop to confirm').fill('shop');
    await press(page, 'Delete stack');
    await untilStatus(page, 'DELETE_FAILED');
    await follow(page, 'Delete…');
    await check(page, 'Delete shop');
    await page.getByLabel('Retain Setup').check();
    await page.getByLabel('Type shop to confirm').fill('shop');
    await press(page, 'Delete stack');
    await untilStatus(page, 'DELETE_COMPLETE');
    expect(await listStacks(server.region)).toEqual([]);
  },
);

it('a refused parameter is shown at its field, and the form keeps every value but the secret', RETRY, async () => {
  const page = await open((await startLocalStacks()).link);
  await follow(page, 'Launch… shop.yaml');
  await page.getByLabel('Stack name').fill('my_outlet');
  expect(await page.locator('#stack-name:invalid').count()).toBe(1);
  await page.getByLabel('Stack name').fill('outlet');
  await page.getByLabel('Size').fill('9');
  await page.getByLabel('Key').selectOption('sku');
  await page.getByLabel('Password').fill(SECRET);
  await page.getByLabel('Keep the resources').check();
  await press(page, 'Review');
  await page.locator('#parameter-Size-help').getByText('is more than 5').waitFor();
  await check(page, 'Launch shop.yaml');
  const values = ['Stack name', 'Size', 'Key', 'Note', 'Password'].map((label) => page.getByLabel(label).inputValue());
  expect(await Promise.all(values)).toEqual(['outlet', '9', 'sku', `">${MARKUP}`, '']);
  expect(await page.getByLabel('Keep the resources').isChecked()).toBe(true);
  expect(await page.locator('input:invalid').getAttribute('name')).toBe('parameter-Password');
});

it('going back from a review keeps the values of the form', RETRY, async () => {
  const page = await open((await startLocalStacks()).link);
  await follow(page, 'Launch… shop.yaml');
  await page.getByLabel('Size').fill('4');
  await press(page, 'Review');
  await page.waitForURL(/changes/);
  await page.goBack();
  expect(await page.getByLabel('Size').inputValue()).toBe('4');
});

const GROUPED = `Metadata: {AWS::CloudFormation::Interface: {ParameterGroups: [{Label: {default: Storage}, Parameters: [Key]}]}}
${SHOP.replace('Resources:', 'Resources:\n  Alerts: {Type: AWS::SNS::Topic}')}  Topic: {Value: !Ref Alerts, Export: {Name: alerts}}`;

it('a review marks stubs and replacements, and returns to its form', RETRY, async () => {
  const page = await open((await startLocalStacks({ 'shop.yaml': GROUPED })).link, PHONE);
  const changes = page.locator('#changes');
  await follow(page, 'Launch… shop.yaml');
  await page.getByLabel('Size').fill('4');
  await press(page, 'Review');
  expect(await changes.textContent()).toMatch(/Alerts .* is created stub/);
  await follow(page, 'Back');
  await check(page, 'Launch shop.yaml');
  expect(await page.getByLabel('Size').inputValue()).toBe('4');
  await press(page, 'Review');
  await press(page, 'Create stack');
  await untilStatus(page, 'CREATE_COMPLETE');
  expect(await page.locator('#outputs').textContent()).toContain('exported as alerts');

  await follow(page, 'Update…');
  await page.getByRole('link', { name: 'Select…' }).first().click();
  await page.getByLabel('Key').selectOption('sku');
  await press(page, 'Review');
  await check(page, 'Review the update of shop');
  expect(await changes.textContent()).toMatch(/1 replacement.*Orders.*caused by KeySchema/);
});

/** Another server on 127.0.0.1, such as a stack's published port. It records the headers that it receives. */
async function startNeighbor(html: string) {
  const received: string[] = [];
  const { endpoint, close } = await serve(
    new Hono().all('*', (c) => {
      received.push(JSON.stringify(c.req.header()));
      return c.html(html);
    }),
  );
  onTestFinished(close);
  return { url: endpoint, received };
}

it('another server on the same address receives neither the token nor the path of its cookie', RETRY, async () => {
  const [server, neighbor] = await Promise.all([startLocalStacks(), startNeighbor('<h1>Neighbor</h1>')]);
  const page = await open(server.link);
  const home = page.url();
  await page.evaluate(`location.href = '${neighbor.url}'`);
  await page.getByRole('heading', { name: 'Neighbor' }).waitFor();
  expect(neighbor.received.join()).toContain('"host":"127.0.0.1:');
  expect(neighbor.received.join()).not.toMatch(/"(cookie|referer)"/);
  const anonymous = await fetch(server.url);
  expect(anonymous.url + (await anonymous.text())).not.toContain(new URL(home).pathname.slice(1, -1));

  await visit(page, home);
  await follow(page, 'Your token');
  await press(page, 'Sign out');
  await expect.poll(() => page.context().cookies()).toEqual([]);
  await page.waitForURL(home);
  await visit(page, `${home}templates/shop.yaml`);
  await page.getByLabel('Token').fill(new URL(server.link).searchParams.get('token') ?? '');
  await press(page, 'Sign in');
  await page.getByRole('heading', { name: 'Launch shop.yaml' }).waitFor();
});

const specWith = (instanceType: string): string => `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: prod}
spec:
  provider: aws
  managers: {count: 1}
  workers: [{name: web, count: 1, machine: {instanceType: ${instanceType}}}]
  aws:
    region: us-east-1
    image: {id: ami-0123456789abcdef0}
    agent: {source: 'https://example.com/agent.tgz', sha256: ${'a'.repeat(64)}}
    userData: {before: ${JSON.stringify(SECRET_SCRIPT)}}
`;

it("one click from a cluster's page shows why a change of its instance type was rolled back", RETRY, async () => {
  const pool = 'skep-prod-Pool-web';
  const aws = await startAws(() => startRegion({ ...namesOnly(), failsUpdate: (stack) => stack === pool }));
  const workspace = await createWorkspace();
  await workspace.commit('prod.yaml', specWith('t3.medium'));
  const controller = startController(workspace, 'unix:///nowhere', {
    SKEP_WEB: '127.0.0.1:0',
    AWS_ENDPOINT_URL: aws.url,
    AWS_REGION: 'us-east-1',
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
    AWS_EC2_METADATA_DISABLED: 'true',
  });
  onTestFinished(async () => {
    await controller.kill();
    await Promise.all([workspace.remove(), aws.end()]);
  });
  const untilPool = (expected: string) =>
    workspace.until(
      'prod',
      expected,
      ({ status }) => status.infrastructure.stacks?.find(({ name }) => name === pool)?.status === expected,
    );
  await untilPool('CREATE_COMPLETE');
  await workspace.commit('prod.yaml', specWith('t3.large'));
  await untilPool('UPDATE_ROLLBACK_COMPLETE');

  const { url, token } = await webOf(controller, workspace);
  const page = await open(`${url}?token=${token}`, PHONE);
  await check(page, 'CloudFormation');
  await page.locator('#cloudformation').getByRole('link', { name: pool }).click();
  await untilStatus(page, 'UPDATE_ROLLBACK_COMPLETE');
  await expectFailureOnFirstScreen(page, /was rolled back.*AWS::EC2::LaunchTemplate.*Internal error/s);
  expect(await page.locator('#parameter-InstanceType td').allTextContents()).toEqual(['t3.large', 't3.medium']);
  await check(page, pool);

  // The cookie of the token form does reach other ports, so their forms are refused even with the right key.
  await page.request.post(`${url}token`, { form: { token } });
  await visit(page, `${url}clusters/prod/do/pause`);
  const fields = await page.locator('form.ask').innerHTML();
  const neighbor = await startNeighbor(`<form method="post" action="${page.url()}" novalidate>${fields}</form>`);
  await visit(page, neighbor.url);
  const response = page.waitForResponse((candidate) => candidate.request().method() === 'POST');
  await press(page, 'Pause');
  expect((await response).status()).toBe(403);
});
