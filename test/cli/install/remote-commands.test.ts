import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Command } from 'commander';
import { describe, expect, it, vi } from 'vitest';
import { remoteCommandOf } from '../../../src/cli/remote/forward-command.ts';
import { buildProgram, runCli } from '../../../src/cli/run-cli.ts';
import { routeFiles } from '../../../src/install/managers/routes.ts';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import { specHashOf } from '../../../src/model/desired.ts';
import { layerDigest } from '../../../src/model/installed/file-set.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { aRoute, createInstalledHarness, MANAGERS, RUNS_ON, specOf } from '../support/fake-managers.ts';
import { aStatus, put, putController, putStatus } from '../support/status-builder.ts';

const statusOfSpec = (text: string) => {
  const spec = parseFile('prod.yaml', text).documents[0]?.spec;
  const hash = spec ? specHashOf(spec) : null;
  return aStatus('prod', { specHash: hash, observedSpecHash: hash });
};
const CURRENT = statusOfSpec(specOf('prod', RUNS_ON));

describe('a request for a cluster whose skep is installed', () => {
  it("runs on the leader, with the operator's name and the leader's exit code", async () => {
    const { run, managers } = await createInstalledHarness();
    managers.exitCode = 2;
    expect(await run('pause', 'prod', '--state', 'here', '--reason', "it's late")).toBe(2);
    expect(managers.sessions).toEqual([
      {
        machine: 'm2',
        script: expect.stringMatching(/'SKEP_OPERATOR=ada'.* 'pause' 'prod' '--reason=it'\\''s late' </),
      },
    ]);
  });

  it('waits for the next leader during a failover', async () => {
    const { run, managers, clock, output } = await createInstalledHarness();
    managers.leader = null;
    const running = run('retry', 'prod');
    await vi.waitFor(() => expect(output()).toContain('has no leader'), 20_000);
    await clock.step(20_000);
    expect(managers.sessions).toEqual([]);
    managers.leader = 'm3';
    await clock.step(2_000);
    expect([await running, managers.sessions[0]?.machine]).toEqual([0, 'm3']);
  });

  it('is not repeated after a lost connection', async () => {
    const { run, managers, output } = await createInstalledHarness();
    managers.exitCode = null;
    expect(await run('restore', 'prod', 'shop_db')).toBe(1);
    expect(managers.sessions).toHaveLength(1);
    expect(output()).toContain('the result is unknown');
  });

  it('runs on the named survivor if there is no quorum', async () => {
    const { run, managers } = await createInstalledHarness();
    Object.assign(managers, { leader: null, othersRole: 'observer' });
    await run('recover', 'prod', '--survivor', 'm3');
    expect(managers.sessions[0]?.machine).toBe('m3');
  });

  it('names the files that must be copied', async () => {
    const { context } = await createInstalledHarness();
    const backup = buildProgram(context, () => async () => {}).commands.find((each) => each.name() === 'backup');
    const argv = ['backup', 'prod', '--key-file=my key', '-oout', '--no-wait', '--specs', 'x'];
    expect(remoteCommandOf(backup as Command, argv, { memory: '/run/d', disk: '/var/d' })).toEqual({
      args: ['backup', 'prod', '--key-file=/run/d/key-file', '--no-wait'],
      inputs: [{ local: 'my key', path: '/run/d/key-file' }],
      output: { local: 'out', path: '/var/d/output' },
    });
  });

  it.each([
    ['an unknown field', specOf('prod', `${RUNS_ON}  typo: 1\n`)],
    ['a syntax error', specOf('prod', `${RUNS_ON}  typo: [\n`)],
  ])('is not queued locally if the spec has %s', async (_, text) => {
    const { run, dir, output } = await createInstalledHarness();
    await put(dir, 'clusters/prod.yaml', text);
    expect(await run('pause', 'prod')).toBe(2);
    expect(output()).toContain('cannot find its controller');
  });

  it("fails at once if the leader rejects the user's key", async () => {
    const { run, servers, output } = await createInstalledHarness();
    const original = servers.run;
    servers.run = (machine, ...rest) =>
      machine === 'm2' ? Promise.reject(new Error('Permission denied (publickey).')) : original(machine, ...rest);
    expect([await run('resume', 'prod'), output()]).toEqual([
      1,
      expect.stringContaining('m2 leads prod, and does not'),
    ]);
  });

  it('names the error in the only spec if no cluster is given', async () => {
    const { run, dir, output } = await createInstalledHarness();
    await put(dir, 'clusters/prod.yaml', specOf('prod', `${RUNS_ON}  typo: 1\n`));
    expect(await run('push')).toBe(2);
    expect(output()).toMatch(/prod\.yaml:\d+:\d+.*typo/);
  });

  it('is queued locally without spec.controller only once a local controller runs', async () => {
    const { run, dir, managers, output } = await createInstalledHarness();
    expect(await run('status')).toBe(0);
    managers.down = MANAGERS;
    expect(await run('resume', 'prod')).toBe(1);
    expect(output()).toContain('disaster-recovery.md');
    await put(dir, 'clusters/prod.yaml', specOf('prod'));
    expect(await run('retry', 'prod')).toBe(2);
    await putController(dir);
    expect([await run('retry', 'prod'), managers.sessions]).toEqual([0, []]);
  });

  it.each([
    ['update', 'prod', '--set', 'spec.paused=true'],
    ['set-image', 'prod', 'shop_web', 'web:2'],
    ['rm', 'prod'],
  ])('does not edit the files on a manager: %s', async (...argv) => {
    const { context, output } = await createInstalledHarness();
    expect(await runCli(argv, { ...context, env: { ...context.env, SKEP_INSTALLED: '/nonexistent' } })).toBe(2);
    expect(output()).toMatch(/read-only on a manager.*skep push prod/s);
  });

  it('stays local for another cluster', async () => {
    const { run, managers, dir } = await createInstalledHarness();
    await put(dir, 'clusters/staging.yaml', specOf('staging'));
    expect([await run('retry', 'staging'), managers.sessions]).toEqual([0, []]);
  });
});

describe('the status of a cluster whose skep is installed', () => {
  it('comes from the leader, even if a manager is down and the clocks differ, and is stored for pipelines', async () => {
    const { run, managers, dir, output } = await createInstalledHarness();
    Object.assign(managers, { down: ['m1'], skewMs: -600_000 });
    expect(await run('status')).toBe(0);
    expect(output()).toContain('prod  Ready');
    expect(output()).not.toMatch(/no controller/i);
    expect(JSON.parse(await readFile(join(dir, 'status/prod.json'), 'utf8'))).toEqual(managers.status);
  });

  it("names the new leader, and marks its predecessor's status as the last known state", async () => {
    const { run, managers, output } = await createInstalledHarness();
    const controllers = MANAGERS.map((node) => ({
      node,
      role: node === 'm3' ? ('leader' as const) : ('standby' as const),
    }));
    Object.assign(managers, { isReconciling: false, status: aStatus('prod', { controllers }) });
    expect(await run('status')).toBe(0);
    expect(output()).toMatch(/last known state.*leader: m2; standby: m1; unavailable: m3/s);
  });

  it('is marked as the last known state while the leader does not respond', async () => {
    const { run, managers, output } = await createInstalledHarness();
    managers.down = ['m2'];
    expect(await run('status')).toBe(0);
    expect(output()).toMatch(/No leader of prod responds, so this is the last known state.*m2: no route to host/s);
    expect(output()).toMatch(/not compared .*does not respond/);
  });

  it("does not take the predecessor's heartbeat for a stopped controller", async () => {
    const { run, managers, clock, output } = await createInstalledHarness();
    const heartbeat = { term: 2, beatAt: new Date(clock.now() - 32_000).toISOString() };
    Object.assign(managers, { isReconciling: false, heartbeat });
    expect(await run('status')).toBe(0);
    expect(output()).toContain('the new leader has not reconciled prod yet');
    expect(output()).not.toMatch(/no controller/i);
  });

  it('fails skep wait at once if the controller refused the checked-out commit with that version', async () => {
    const { run, managers, dir, output } = await createInstalledHarness();
    const commit = 'a'.repeat(40);
    const refused = { commit, because: 'page.dat is a Git LFS pointer' };
    managers.heartbeat = { git: { branch: 'main', commit: null, fetchedAt: null, refused } };
    await put(dir, '.git/HEAD', `${commit}\n`);
    expect(await run('wait', 'prod')).toBe(1);
    expect(output()).toContain('the controller refused commit aaaaaaaa: page.dat is a Git LFS pointer');
    managers.status = CURRENT;
    expect(await run('wait', 'prod')).toBe(0);
  });

  it('satisfies skep wait only while the controller runs', async () => {
    const { run, managers, clock, output } = await createInstalledHarness();
    const heartbeat = { beatAt: new Date(clock.now() - 600_000).toISOString() };
    Object.assign(managers, { status: CURRENT, heartbeat });
    const running = run('wait', 'prod');
    await vi.waitFor(() => expect(output()).toContain('this state cannot be verified'), 20_000);
    managers.heartbeat = {};
    await clock.step(3_000);
    expect(await running).toBe(0);
  });

  it.each([true, false])('is downloaded again during a wait only when it has changed (gzip: %s)', async (hasGzip) => {
    const { run, managers, clock, output } = await createInstalledHarness();
    managers.hasGzip = hasGzip;
    managers.status = { ...CURRENT, status: { ...CURRENT.status, conditions: [] } };
    const running = run('wait', 'prod');
    for (let polls = 0; polls < 4; polls++) {
      await vi.waitFor(() => expect(output()).toContain('prod  '), 20_000);
      await clock.step(1_000);
    }
    expect(managers.statusDownloads).toBe(1);
    managers.status = CURRENT;
    await clock.step(3_000);
    expect([await running, managers.statusDownloads]).toEqual([0, 2]);
  });

  it('fails with the cause if the leader cannot write it, although requests still work', async () => {
    const { run, managers, output } = await createInstalledHarness();
    managers.diskProblem = 'its disk is full';
    expect([await run('status'), await run('retry', 'prod')]).toEqual([1, 0]);
    expect(output()).toContain('skep leads on m2, but its disk is full');
  });

  it.each(['status', 'wait'])('is never taken from an earlier copy by %s', async (command) => {
    const { run, managers, dir, output } = await createInstalledHarness();
    await putStatus(dir, CURRENT);
    managers.down = MANAGERS;
    expect(await run(command, 'prod')).toBe(1);
    expect(output()).toContain('m1: no route to host');
  });

  it('is not taken from an earlier copy while the local spec has errors', async () => {
    const { run, dir, stderr } = await createInstalledHarness();
    await putStatus(dir, CURRENT);
    await put(dir, 'clusters/prod.yaml', specOf('prod', `${RUNS_ON}  unknown: 1\n`));
    expect(await run('status')).toBe(0);
    expect(stderr.text()).toMatch(/cannot find its controller.*\n.*prod.yaml:\d+:\d+: .*unknown/);
    expect([await run('status', 'prod'), await run('wait', 'prod')]).toEqual([2, 2]);
  });

  it('does not report a stopped controller while the local spec has errors', async () => {
    const { run, dir, clock, output } = await createInstalledHarness();
    await putStatus(dir, { ...CURRENT, status: { ...CURRENT.status, observation: { now: clock.now() - 120_000 } } });
    await put(dir, 'clusters/prod.yaml', specOf('prod', `${RUNS_ON}  unknown: 1\n`));
    expect([await run('status'), await run('ls')]).toEqual([0, 0]);
    expect(output().replace(/\s+/g, ' ')).toContain(
      '? the controller was not contacted showing the last known state, written 2m ago',
    );
    expect(output()).toContain('This is the last known state.');
    expect(output()).not.toMatch(/no controller is running/i);
  });

  it('is listed next to local clusters, and fails the command if it is unknown', async () => {
    const { run, managers, dir, stdout } = await createInstalledHarness();
    await put(dir, 'clusters/staging.yaml', specOf('staging'));
    await putStatus(dir, aStatus('staging'));
    await putController(dir);
    expect(await run('status', '-o', 'json')).toBe(0);
    expect(JSON.parse(stdout.text()).items).toHaveLength(2);
    managers.down = MANAGERS;
    expect(await run('status')).toBe(1);
  });

  it('satisfies skep wait only for the local version of the spec, also across a failover', async () => {
    const { run, managers, clock, output } = await createInstalledHarness();
    const running = run('wait', '--file', 'clusters/prod.yaml');
    await vi.waitFor(() => expect(output()).toContain('has not seen this version'), 20_000);
    Object.assign(managers, { down: ['m2'], leader: 'm3', status: CURRENT });
    await clock.step(3_000);
    expect(await running).toBe(0);
  });
});

describe('skep status, for a spec that differs from that of the installed controller', () => {
  const EDITED = specOf('prod', `${RUNS_ON}  alerts: {delay: 7m}\n`);

  it('names the push until it has run', async () => {
    const { run, managers, dir, stderr } = await createInstalledHarness();
    const files = routeFiles(MANAGERS.map((name) => aRoute(name)));
    managers.fileSet = {
      sequence: 1,
      git: null,
      pushed: { files, digest: layerDigest(files), commit: null, by: 'ada', at: 0 },
    };
    const warnings = () => stderr.text().match(/^prod: .*controller's alerts.*\n.*skep push prod$/gm);
    expect(await run('push', 'prod'), stderr.text()).toBe(0);
    managers.status = CURRENT;
    expect([await run('status'), warnings()]).toEqual([0, null]);
    await put(dir, 'clusters/prod.yaml', EDITED);
    expect([await run('status'), warnings()?.length]).toEqual([0, 1]);
    expect(await run('push', 'prod'), stderr.text()).toBe(0);
    expect([await run('status'), warnings()?.length]).toEqual([0, 1]);
  });

  it("is planned and compared with one download of the controller's files", async () => {
    const { run, managers, dir, stderr, context } = await createInstalledHarness();
    const provider = { ...createSimulatedController().provider, close: async () => {} };
    Object.assign(context, { provider: async () => provider });
    const files = routeFiles(MANAGERS.map((name) => aRoute(name)));
    const pushed = { files, digest: layerDigest(files), commit: null, by: 'ada', at: 0 };
    managers.fileSet = { sequence: 1, git: null, pushed };
    expect(await run('push', 'prod'), stderr.text()).toBe(0);
    Object.assign(managers, { status: CURRENT, fileSetDownloads: 0 });
    await put(dir, 'clusters/prod.yaml', EDITED);
    await run('plan');
    expect(stderr.text()).toMatch(/^prod: .*controller's alerts.*\n.*skep push prod$/m);
    expect(managers.fileSetDownloads).toBe(1);
  });

  it('names the branch that the controller follows', async () => {
    const { run, managers, dir, stderr } = await createInstalledHarness();
    Object.assign(managers, { status: CURRENT, heartbeat: { git: { branch: 'live', commit: null, fetchedAt: null } } });
    await put(dir, 'clusters/prod.yaml', EDITED);
    await run('status');
    expect(stderr.text()).toContain('commit it, and push the branch live');
  });
});
