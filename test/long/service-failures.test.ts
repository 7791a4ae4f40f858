import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { noFailpoint } from '../../src/base/failpoint.ts';
import { systemRandom } from '../../src/base/random.ts';
import { buildProvider } from '../../src/main/providers.ts';
import { REMEDIATION_COMMANDS } from '../../src/model/commands.ts';
import { openServices } from '../../src/operations/services/access.ts';
import { followLogs } from '../../src/operations/services/follow-logs.ts';
import type { LogLine } from '../../src/operations/services/logs.ts';
import {
  APP_IMAGE,
  type FailingSite,
  HEALTHY_SERVICES,
  PASSWORDS,
  SIX_FAILURES,
  scripted,
  startFailingSite,
} from '../support/failing-services.ts';
import { runAdvice } from '../support/run-advice.ts';

let site: FailingSite;
const docker = (...args: string[]) => site.hosts.docker('m1', ...args);
const inspect = async (service: string) => JSON.parse(await docker('service', 'inspect', service))[0];
const deployments = (): number => site.controller.log().match(/deploy(ed|ing)? stack shop/g)?.length ?? 0;
const PATIENT = { timeout: 90_000, interval: 500 };

beforeAll(async () => {
  site = await startFailingSite('six-failures');
  await site.deploySixFailures();
}, 600_000);
afterAll(() => site?.down());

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

  it('fails skep wait with a cause, and writes no log text or password to the status or the log', async () => {
    const { code, stderr } = await site.skep('wait', 'prod', '--for', 'Deployed');
    expect(code).toBe(1);
    expect(stderr).toContain(`Cause in shop_constraint: no node satisfies the ${SIX_FAILURES.shop_constraint.shows}`);
    const written = (await readFile(join(site.workspace.status, 'prod.json'), 'utf8')) + site.controller.log();
    for (const text of ['authentication failed', 'loading the catalog', 'queue is stuck', ...Object.values(PASSWORDS)])
      expect(written).not.toContain(text);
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

describe('a healthy stack on real engines', () => {
  /** Fails if another task uses the volume, and counts its runs there. */
  const exclusive =
    'mkdir /data/lock || exit 9; trap "rmdir /data/lock; exit" TERM; echo run >>/data/runs; sleep 100000 & wait';
  const files = scripted(
    exclusive,
    { update_config: { order: 'start-first', monitor: '2s', failure_action: 'rollback' } },
    { volumes: ['files:/data'], stop_grace_period: '10s' },
  );
  const flood = scripted(
    'until [ -e /go ]; do sleep 1; done; busybox yes flood | busybox head -n 100000; while :; do echo calm; sleep 1; done',
  );

  beforeAll(async () => {
    const commit = await site.deploy({ web: HEALTHY_SERVICES.web, files, flood });
    await site.until('healthy', ({ stacks }) => stacks?.[0]?.state === 'Healthy' && stacks[0].commit === commit);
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
    await site.deploy({ web: { ...HEALTHY_SERVICES.web, image: `${APP_IMAGE}-missing` }, files, flood });
    const { status } = await site.until('refused', ({ stacks }) => stacks?.[0]?.state === 'Failed');
    expect(status.stacks?.[0]?.because).toMatch(/^no node can run the image of shop_web: .*connection refused/);
    await site.deploy({ web: HEALTHY_SERVICES.web, files, flood });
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
    await site.deploy({ migrate: scripted('echo migrated', { restart_policy: { condition: 'on-failure' } }) });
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
    await site.deploy({ flaky: scripted('sleep 20; exit 3', { restart_policy: { delay: '1s' } }) });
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
    await site.deploy({ ingress: scripted('sleep 100000', { endpoint_mode: 'vip' }, { ports: ['8081:80'] }) });
    await site.until('failed', ({ stacks }) => stacks?.[0]?.state === 'Failed');
    expect((await site.skep('explain', 'prod', 'shop_ingress')).stdout).toMatch(/Missing[\s\S]*Cause .*8081.*by-hand/);
  });
});
