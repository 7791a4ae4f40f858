import { execFileSync } from 'node:child_process';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { createInbox } from '../../../src/controller/store/inbox.ts';
import { routeFiles } from '../../../src/install/managers/routes.ts';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { specHashOf } from '../../../src/model/desired.ts';
import { layerDigest } from '../../../src/model/installed/file-set.ts';
import { isoTime } from '../../../src/model/iso-time.ts';
import { refused } from '../../../src/model/problem.ts';
import type { ServiceData } from '../../../src/providers/service-data.ts';
import { aCluster } from '../../support/planner/healing.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aBackup, aRequest } from '../support/backup-cli.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { aRoute, createInstalledHarness, MANAGERS, RUNS_ON, specOf } from '../support/fake-managers.ts';
import { aStatus, put, putController, putStatus } from '../support/status-builder.ts';

const TO = 'rest:https://backup.example.com/';
const SPEC =
  'apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: {name: demo}\nspec:\n  provider: simulated\n  managers: {count: 1}\n';
const FILE = 'clusters/demo-backup.env';

interface Scenario {
  readonly env?: Readonly<Record<string, string>>;
  /** The password of the repository. If omitted, it is not initialized. */
  readonly password?: string;
  readonly controllerHasBackups?: true;
  readonly phase?: 'Ready' | 'Held' | 'Paused';
  readonly backups?: readonly ReturnType<typeof aBackup>[];
}

/** A cluster without backups, next to a scripted controller that applies the spec and completes every request. */
async function aSite({
  env = {},
  password,
  controllerHasBackups,
  phase = 'Ready',
  backups = [aBackup('shop_db')],
}: Scenario = {}) {
  const declared = controllerHasBackups ? { backups: { to: TO, env: 'backup.env' } } : {};
  const { provider } = await aCluster({ managers: 1, workers: { web: 1 }, spec: declared });
  const list: ServiceData['list'] = async (_ref, _machine, _cluster, repository) =>
    password === undefined || password === repository.env.RESTIC_PASSWORD
      ? ok({ hasRepository: password !== undefined, snapshots: [] })
      : refused('wrong password');
  const operator = { answer: 'yes' };
  const harness = await createCliHarness({
    env,
    ask: async () => operator.answer,
    provider: async () => ({ ...provider, data: { ...(provider.data as ServiceData), list }, close: async () => {} }),
  });
  const { dir, clock } = harness;
  await put(dir, 'clusters/demo.yaml', SPEC);
  const read = (file: string) => readFile(join(dir, file), 'utf8').catch(() => null);
  const inbox = createInbox(join(dir, '.skep'), { emit: () => {} });
  const intents = async () => (await inbox.list()).map(({ intent }) => intent);
  async function reconcile(): Promise<void> {
    const spec = parseFile('demo.yaml', (await read('clusters/demo.yaml')) ?? '').documents[0]?.spec;
    const specHash = spec ? specHashOf(spec) : null;
    const backupRequests = (await intents()).map(({ service = '', id }) => aRequest(service, 'Succeeded', id));
    const more = spec?.spec.backups && { backups: [...backups], backupRequests };
    await putStatus(dir, aStatus('demo', { specHash, observedSpecHash: specHash, phase, ...more }));
    await putController(dir, { beatAt: isoTime(clock.now()) });
  }
  async function type(line: string): Promise<number> {
    await reconcile();
    let isOver = false;
    const running = harness.run(...line.split(' ').slice(1)).finally(() => {
      isOver = true;
    });
    while (!isOver) await (clock.sleepers() > 0 ? reconcile().then(() => clock.step(1_000)) : setTimeout(1));
    return running;
  }
  const run = (to = TO) => type(`skep backup demo --to ${to}`);
  return { dir, operator, type, run, read, intents, output: () => harness.stdout.text() + harness.stderr.text() };
}

describe('skep backup --to', () => {
  it('generates a private password, declares the repository and backs up every service', async () => {
    const env = { RESTIC_REST_USERNAME: 'ada', RESTIC_REST_PASSWORD: 'k9$x #', AWS_SECRET_ACCESS_KEY: 'unrelated' };
    const site = await aSite({ env, backups: [aBackup('shop_db'), aBackup('shop_web')] });
    await site.type('skep backup demo');
    const type = (line: string) => site.type(line.replace('REPOSITORY', TO));
    expect(await runAdvice(site.output(), SKEP.firstBackup('demo', 'REPOSITORY'), type)).toBe(0);
    const [, password = '', rest] = /^RESTIC_PASSWORD='(\w{32})'\n(.*)$/s.exec((await site.read(FILE)) ?? '') ?? [];
    expect(rest).toBe("RESTIC_REST_USERNAME='ada'\nRESTIC_REST_PASSWORD='k9$x #'\n");
    expect((await stat(join(site.dir, FILE))).mode & 0o777).toBe(0o600);
    expect(await site.read('clusters/.gitignore')).toBe('/demo-backup.env\n');
    expect(await site.read('clusters/demo.yaml')).toContain(TO);
    expect((await site.intents()).map(({ service }) => service).sort()).toEqual(['shop_db', 'shop_web']);
    for (const secret of [password, 'k9$x']) expect(site.output()).not.toContain(secret);
  });

  it.each([
    ['Held', 0],
    ['Paused', 1],
  ] as const)('in a cluster that is %s exits with %d', async (phase, code) =>
    expect(await (await aSite({ phase })).run()).toBe(code),
  );

  it('dumps a database before it copies files', async () => {
    const site = await aSite({
      backups: [aBackup('shop_app', { way: 'files' }), aBackup('shop_db', { way: 'postgres' })],
    });
    await site.run();
    expect((await site.intents()).toSorted((a, b) => a.at - b.at).map(({ service }) => service)).toEqual([
      'shop_db',
      'shop_app',
    ]);
  });

  it('declares nothing until the password is stored elsewhere, and then keeps that password', async () => {
    const site = await aSite();
    site.operator.answer = 'no';
    expect(await site.run()).toBe(1);
    expect(await site.read('clusters/demo.yaml')).toBe(SPEC);
    const generated = await site.read(FILE);
    site.operator.answer = 'yes';
    expect([await site.run(), await site.run()]).toEqual([0, 0]);
    expect(await site.read(FILE)).toBe(generated);
  });

  it('keeps a file that the operator wrote out of git', async () => {
    const site = await aSite();
    await put(site.dir, FILE, 'RESTIC_PASSWORD=mine\n');
    site.operator.answer = 'no';
    await site.run();
    await site.run();
    expect([await site.read('clusters/.gitignore'), await site.read(FILE)]).toEqual([
      '/demo-backup.env\n',
      'RESTIC_PASSWORD=mine\n',
    ]);
    for (const args of [
      ['init', '-q'],
      ['add', '-f', FILE],
    ])
      execFileSync('git', args, { cwd: site.dir });
    await site.run();
    expect(site.output()).toContain(`git tracks ${FILE}`);
  });

  it.each<[string, Scenario, string]>([
    ['the repository is initialized', { password: 'old' }, 'also set RESTIC_PASSWORD'],
    ['the controller has one', { controllerHasBackups: true }, 'Update your checkout'],
  ])('generates no password if %s', async (_, scenario, advice) => {
    const site = await aSite(scenario);
    expect(await site.run()).toBe(1);
    expect(site.output()).toContain(advice);
    expect([await site.read(FILE), await site.read('clusters/demo.yaml')]).toEqual([null, SPEC]);
  });

  it('uses the password of an existing repository from the environment', async () => {
    const site = await aSite({ password: 'old', env: { RESTIC_PASSWORD: 'old' } });
    expect(await site.run()).toBe(0);
    expect(await site.read(FILE)).toBe("RESTIC_PASSWORD='old'\n");
  });

  it('fails and names a service whose data it cannot back up', async () => {
    const site = await aSite({ backups: [aBackup('shop_db'), aBackup('shop_web', { state: 'None' })] });
    expect(await site.run()).toBe(1);
    expect(site.output()).toMatch(/Skipping shop_web.*backup of shop_db.*Not backed up: shop_web/s);
    expect(await site.intents()).toMatchObject([{ service: 'shop_db' }]);
  });

  it('pushes the credentials to an installed controller, and backs up on its leader', async () => {
    const declared = `  backups: {to: "${TO}", env: prod-backup.env}\n`;
    const { run, dir, managers } = await createInstalledHarness(declared);
    await put(dir, 'clusters/prod-backup.env', 'RESTIC_PASSWORD=x');
    const files = routeFiles(MANAGERS.map((name) => aRoute(name)));
    const pushed = { files, digest: layerDigest(files), commit: null, by: 'ada', at: 0 };
    managers.fileSet = { sequence: 1, git: null, pushed };
    const spec = parseFile('prod.yaml', specOf('prod', RUNS_ON + declared)).documents[0]?.spec;
    const specHash = spec ? specHashOf(spec) : null;
    managers.status = aStatus('prod', { specHash, observedSpecHash: specHash, backups: [aBackup('shop_db')] });
    expect(await run('backup', 'prod', '--to', TO)).toBe(0);
    expect(Object.keys(managers.fileSet.pushed?.files ?? {})).toContain('project/prod-backup.env');
    expect(managers.sessions).toEqual([
      { machine: 'm2', script: expect.stringContaining("'backup' 'prod' 'shop_db' </dev/null") },
    ]);
  });

  it('refuses a second repository, an address with a password, and credentials that expire', async () => {
    const site = await aSite({ env: { AWS_SESSION_TOKEN: 't' } });
    const codes = [await site.run('rest:https://ada:hunter2@example.com/'), await site.run('s3:https://example.com/b')];
    await site.run();
    expect([...codes, await site.run('rest:https://other.example.com/')]).toEqual([2, 2, 2]);
    expect(site.output()).not.toContain('hunter2');
  });
});
