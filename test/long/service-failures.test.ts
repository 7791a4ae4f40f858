import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { noFailpoint } from '../../src/base/failpoint.ts';
import { systemRandom } from '../../src/base/random.ts';
import { buildProvider } from '../../src/main/providers.ts';
import { REMEDIATION_COMMANDS } from '../../src/model/commands.ts';
import { openServices } from '../../src/operations/services/access.ts';
import { followLogs } from '../../src/operations/services/follow-logs.ts';
import type { LogLine } from '../../src/operations/services/logs.ts';
import { launchBrowser, openPage, violationsOf, webOf } from '../support/browser.ts';
import {
  APP_IMAGE,
  FAILING_SERVICES,
  type FailingSite,
  HEALTHY_SERVICES,
  PASSWORDS,
  SIX_FAILURES,
  scripted,
  startFailingSite,
} from '../support/failing-services.ts';
import { runAdvice } from '../support/run-advice.ts';

/** A directory for pictures of the pages. */
const PICTURES = process.env.SKEP_TEST_PICTURES;
const PATIENT = { timeout: 90_000, interval: 500 };
const LAPTOP = { width: 1_366, height: 768 };

let site: FailingSite;
let browser: Browser;
let page: Page;
let url: string;
const errors: string[] = [];
const docker = (...args: string[]) => site.hosts.docker('m1', ...args);
const inspect = async (service: string) => JSON.parse(await docker('service', 'inspect', service))[0];
const deployments = (): number => site.controller.log().match(/deploy(ed|ing)? stack shop/g)?.length ?? 0;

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
  site = await startFailingSite('six-failures', ['--web', '127.0.0.1:0']);
  await site.deploySixFailures();
  const web = await webOf(site.controller, site.workspace);
  url = web.url;
  browser = await launchBrowser();
  page = await openPage(browser, `${url}?token=${web.token}`, errors, { viewport: LAPTOP });
  url = page.url();
}, 600_000);
afterAll(async () => {
  await browser?.close();
  await site?.down();
});

describe('six failures on real engines', () => {
  it.each(Object.entries(SIX_FAILURES))('one command shows the cause of %s', async (service, { shows }) => {
    const { code, stdout, stderr } = await site.skep('explain', 'prod', service);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    expect(stdout).toContain(shows);
    expect(stdout).toMatch(/Next step +\S/);
    expect(stdout).toMatch(/Commit +\w{8} by Ada Lovelace: Add six services/);
    expect(stdout).not.toContain(PASSWORDS.wrong);
    if (service === 'shop_health') expect(stdout).toMatch(/Health check +queue is stuck/);
    if (service === 'shop_memory') expect(stdout).toContain('  loading the catalog');
  });

  it.each(Object.entries(SIX_FAILURES))(
    'the cause of %s is in the browser after one click',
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
    for (const text of ['authentication failed', 'loading the catalog', 'queue is stuck', ...Object.values(PASSWORDS)])
      expect(all).not.toContain(text);
    expect((await fetch(`${url}api/${path}/logs`)).status).toBe(401);
  });

  it('fails skep wait with a cause', async () => {
    const { code, stderr } = await site.skep('wait', 'prod', '--for', 'Deployed');
    expect(code).toBe(1);
    expect(stderr).toContain(`Cause in shop_constraint: no node satisfies the ${SIX_FAILURES.shop_constraint.shows}`);
  });

  it('lists the usage of running tasks and the exit codes of failed ones', async () => {
    expect((await site.skep('ps', 'prod', 'shop_db')).stdout).toMatch(
      /shop_db\.1 +w1 +running .* [\d.]+% +[1-9][\d.]* MiB/,
    );
    expect((await site.skep('ps', 'prod', 'shop_memory')).stdout).toMatch(
      /failed .* 137 +out of memory \(limit 16 MiB\)/,
    );
  });

  it('fails a restart with the cause', async () => {
    const { code, stdout } = await site.skep('restart', 'prod', 'shop_memory');
    expect({ code, stdout }).toEqual({ code: 1, stdout: expect.stringContaining('out of memory') });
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

describe('a healthy stack on real engines', () => {
  /** Fails if another task uses the volume, and counts its runs there. */
  const exclusive =
    'mkdir /data/lock || exit 9; trap "rmdir /data/lock; exit" TERM; echo run >>/data/runs; sleep 100000 & wait';
  const files = scripted(
    exclusive,
    { update_config: { order: 'start-first', monitor: '2s', failure_action: 'rollback' } },
    { volumes: ['files:/data'], stop_grace_period: '10s' },
  );
  /** These stay in every commit, because skep holds one in which a new service may replace them. */
  const data = { db: HEALTHY_SERVICES.db, files };
  const flood = scripted(
    'until [ -e /go ]; do sleep 1; done; busybox yes flood | busybox head -n 100000; while :; do echo calm; sleep 1; done',
  );

  beforeAll(async () => {
    // The cases count the tasks of web, so it starts without a history.
    await deployHealthy({ ...data, flood }, 'Remove the web server');
    await deployHealthy({ web: HEALTHY_SERVICES.web, ...data, flood }, 'Add the web server');
  }, 300_000);

  async function follow(service: string): Promise<readonly LogLine[]> {
    const file = await site.until('observed', () => true);
    const { specs, state } = site.workspace;
    const basics = { clock: systemClock, random: systemRandom, failpoint: noFailpoint, variable: () => undefined };
    const needs = { ...basics, version: '0.0.0', owner: file.status.controller?.owner ?? '', specs, state };
    const provider = await buildProvider('hosts', { ...needs, table: undefined, stateTable: undefined });
    const services = openServices(provider, systemClock);
    const stop = new AbortController();
    const lines: LogLine[] = [];
    const access = { services, file, clock: systemClock };
    const following = followLogs(access, service, { tail: 1_000 }, (more) => void lines.push(...more), stop.signal);
    onTestFinished(async () => {
      stop.abort();
      await expect(following).rejects.toThrow();
      services.close();
      await provider.close();
    });
    return lines;
  }

  it('restarts a service without drift, while its logs are followed from the old tasks to the new ones', async () => {
    const lines = await follow('shop_web');
    await expect.poll(() => new Set(lines.map(({ taskId }) => taskId)).size, PATIENT).toBe(2);
    const before = deployments();
    expect(before).toBeGreaterThan(0);
    expect(await site.skep('restart', 'prod', 'shop_web')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('Restarted shop_web: 2 tasks'),
    });
    await expect.poll(() => new Set(lines.map(({ taskId }) => taskId)).size, PATIENT).toBe(4);
    for (const id of new Set(lines.map(({ taskId }) => taskId))) {
      const [first, ...requests] = lines.filter(({ taskId }) => taskId === id).map(({ text }) => text);
      expect(first).toBe('<script>alert(1)</script> \\x1b]0;title\\x07');
      expect(requests).toEqual(requests.map((_, i) => `request ${i + 1}`));
    }
    await site.until('healthy', ({ stacks }) => stacks?.[0]?.state === 'Healthy');
    expect(deployments()).toBe(before);
  });

  it('is untouched by an image that no server can pull, which skep checks over SSH', async () => {
    const { Version } = await inspect('shop_web');
    await site.deploy({ web: { ...HEALTHY_SERVICES.web, image: `${APP_IMAGE}-missing` }, ...data, flood });
    const { status } = await site.until('refused', ({ stacks }) => stacks?.[0]?.state === 'Failed');
    expect(status.stacks?.[0]?.because).toMatch(/^no node can run the image of shop_web: .*connection refused/);
    await site.deploy({ web: HEALTHY_SERVICES.web, ...data, flood });
    await site.until('healthy', ({ stacks }) => stacks?.[0]?.state === 'Healthy');
    expect((await inspect('shop_web')).Version).toEqual(Version);
  });

  it('restarts a start-first service with a volume on its node, stopping it first, even if the command is killed', async () => {
    const { Spec } = await inspect('shop_files');
    const unchanged = (ForceUpdate: number) => ({ ...Spec, TaskTemplate: { ...Spec.TaskTemplate, ForceUpdate } });
    const runs = async () => (await site.skep('exec', 'prod', 'shop_files', 'cat', '/data/runs')).stdout;
    const before = deployments();
    const restarted = await site.skep('restart', 'prod', 'shop_files');
    expect(restarted.code, restarted.stderr).toBe(0);
    expect(await runs()).toBe('run\n'.repeat(2));
    await expect.poll(async () => (await inspect('shop_files')).Spec, PATIENT).toEqual(unchanged(1));

    const { child, output } = site.start('restart', 'prod', 'shop_files');
    await expect.poll(() => output.stderr, { timeout: 60_000, interval: 20 }).toContain('Restarting');
    child.kill('SIGKILL');
    await expect.poll(async () => (await inspect('shop_files')).Spec, PATIENT).toEqual(unchanged(2));
    expect(await runs()).toBe('run\n'.repeat(3));
    expect(deployments()).toBe(before);
  });

  it('skips a flood of log lines, and continues with the lines after it', async () => {
    const lines = await follow('shop_flood');
    expect(await site.skep('exec', 'prod', 'shop_flood', 'mkdir', '/go')).toMatchObject({ code: 0 });
    await expect.poll(() => lines.at(-1)?.text, PATIENT).toBe('calm');
    expect(lines.length).toBeLessThan(50_000);
    expect(lines.filter(({ stream }) => stream === 'skep')[0]?.text).toContain('skipped');
  });

  it('refuses to restart a migration that has completed, and its advice runs it again', async () => {
    await site.deploy({ ...data, migrate: scripted('echo migrated', { restart_policy: { condition: 'on-failure' } }) });
    const states = () => docker('service', 'ps', '--format', '{{.CurrentState}}', 'shop_migrate').catch(() => '');
    await expect.poll(states, PATIENT).toMatch(/^Complete.*$/);
    await site.until('aware of it', ({ services = [] }) => services.some(({ name }) => name === 'shop_migrate'));
    const { code, stderr } = await site.skep('restart', 'prod', 'shop_migrate');
    expect(code).not.toBe(0);
    await runAdvice(stderr, REMEDIATION_COMMANDS.forceUpdate('prod', 'shop_migrate'), async (line) => {
      site.start(...line.split(' ').slice(1));
      await expect.poll(states, PATIENT).toMatch(/^Complete.*\nComplete/);
    });
  });

  it('reports a crash loop in the status while the task is running', async () => {
    await site.deploy({ ...data, flaky: scripted('sleep 20; exit 3', { restart_policy: { delay: '1s' } }) });
    await site.until('aware of the loop', ({ services = [] }) =>
      services.some(
        ({ name, running, cause }) => name === 'shop_flaky' && running === 1 && cause?.reason === 'Crashed',
      ),
    );
    expect((await site.skep('ps', 'prod')).stdout).toMatch(/shop_flaky +(Failing|Down)/);
  });

  it('ignores the failures of a removed replica, but not those of a start-first update', async () => {
    const create = ['--detach', '--no-resolve-image', '--name', 'scaled', '--replicas', '2', '--restart-delay', '1s'];
    const placement = ['--constraint', 'node.hostname==m1', '--entrypoint', 'sleep'];
    await docker('service', 'create', ...create, ...placement, APP_IMAGE, '100000');
    onTestFinished(async () => void (await docker('service', 'rm', 'scaled')));
    const containers = async () => (await docker('ps', '-qf', 'name=scaled')).split('\n').filter(Boolean);
    const explain = async () => (await site.skep('explain', 'prod', 'scaled')).stdout;
    await expect.poll(containers, PATIENT).toHaveLength(2);
    await docker('kill', ...(await containers()));
    await expect.poll(containers, PATIENT).toHaveLength(2);
    await docker('service', 'scale', 'scaled=1');
    expect((await docker('service', 'ps', 'scaled')).match(/non-zero exit \(137\)/g)).toHaveLength(2);
    expect(await explain()).toMatch(/Healthy/);

    const policy = [
      '--update-order',
      'start-first',
      '--update-failure-action',
      'continue',
      '--restart-condition',
      'none',
    ];
    await docker('service', 'update', '--detach', '--no-resolve-image', ...policy, '--entrypoint', 'absent', 'scaled');
    await expect.poll(explain, PATIENT).toMatch(/Cause .*command cannot be run/);
  });

  it('explains a service that Docker refuses to create because its ingress port is in use', async () => {
    const byHand = ['--detach', '--no-resolve-image', '--name', 'by-hand', '--replicas', '0', '--publish', '8081:80'];
    await docker('service', 'create', ...byHand, APP_IMAGE);
    await site.deploy({ ...data, ingress: scripted('sleep 100000', { endpoint_mode: 'vip' }, { ports: ['8081:80'] }) });
    await site.until('failed', ({ stacks }) => stacks?.[0]?.state === 'Failed');
    expect((await site.skep('explain', 'prod', 'shop_ingress')).stdout).toMatch(/Missing[\s\S]*Cause .*8081.*by-hand/);
  });
});
