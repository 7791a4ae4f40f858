import { execFile } from 'node:child_process';
import { chmod, mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { makeTableAt, type TestTable } from '../stores/tables.ts';
import { startOwnTables } from '../support/aws/own-tables.ts';
import type { StandIn } from '../support/aws/stand-ins.ts';
import { type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { composeFlags } from '../support/real-cluster/compose.ts';
import { removeFolder } from '../support/remove-folder.ts';

/** The controller as docs/guides/aws-manual.md has it run, its state in a table; its clusters are simulated. */
const run = promisify(execFile);
const path = (relative: string): string => fileURLToPath(new URL(`../../${relative}`, import.meta.url));
const READY_MS = 60_000;
const document = stringify({
  apiVersion: 'skep/v1alpha1',
  kind: 'ClusterSpec',
  metadata: { name: 'sim' },
  spec: { provider: 'simulated', managers: { count: 1 }, simulated: { bootTime: '200ms' } },
});

let engine: RealEngine;
let store: StandIn;
let table: TestTable;
let workspace: string;
/** Settings that only a stand-in for AWS needs. */
let standIn: Readonly<Record<string, string>>;

/** What a program in a container says; null while it fails. */
const said = (...command: string[]) => engine.docker('exec', ...command).catch(() => null);
const lease = async (owner: string) => {
  const [row] = await table.table.read([{ pk: 'lease', sk: owner }], new AbortController().signal);
  return row?.columns;
};

beforeAll(async () => {
  workspace = await mkdtemp(join(tmpdir(), 'skep-running-'));
  await mkdir(join(workspace, 'clusters'));
  await chmod(join(workspace, 'clusters'), 0o777);
  await writeFile(join(workspace, 'clusters', 'sim.yaml'), document);
  [engine, store] = await Promise.all([startEngine('running', ['--images', 'service']), startOwnTables()]);
  table = await makeTableAt(store.url, 'skep');
  standIn = { AWS_ENDPOINT_URL_DYNAMODB: store.url, AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' };
  const [images] = await Promise.all([
    run(path('test/env/instance-image')),
    run(process.execPath, [path('build/archive.mjs'), 'controller', join(workspace, 'archive')]),
  ]);
  await engine.docker('import', '--change', 'CMD ["/sbin/init"]', join(images.stdout.trim(), 'bare.tar'), 'debian');
}, 300_000);
afterAll(async () => {
  table?.close();
  await Promise.all([engine?.down(), store?.end()]);
  await removeFolder(workspace);
});

describe('the controller in a container', () => {
  let flags: readonly string[];

  beforeAll(async () => {
    // Nothing can be fetched here: the packages of the image are in its base.
    const { stdout: base } = await run(path('test/env/image-base'));
    await engine.docker('import', base.trim(), 'debian:packages');
    const file = path('manifests/docker/Dockerfile');
    const how = ['--build-arg', 'BASE=debian:packages', '--file', file, '--tag', 'skep'];
    await engine.docker('build', '-q', ...how, join(workspace, 'archive'));
    const compose = await readFile(path('manifests/docker/compose.yaml'), 'utf8');
    const settings = { AWS_REGION: 'eu-west-3', SKEP_OWNER: 'composed' };
    flags = composeFlags(compose, { settings, directory: workspace, more: standIn });
  });
  const start = (name: string) => engine.docker('run', '-d', '--name', name, ...flags);

  it("manages clusters with the Compose file's settings, and is read-only", async () => {
    await start('first');
    const status = () => said('first', '/opt/skep/skep', 'status', 'sim', '-o', 'json');
    await expect.poll(status, { timeout: READY_MS }).toContain('"phase": "Ready"');
    expect(await said('first', 'id', '-u')).toBe('10001');
    // Each of these anybody may write to, but for how they are mounted.
    for (const file of ['/var/tmp/x', '/etc/skep/clusters/x']) expect(await said('first', 'touch', file)).toBeNull();
    expect(await said('first', 'touch', '/var/lib/skep/x')).toBe('');
    expect(await said('first', 'grep', 'NoNewPrivs', '/proc/self/status')).toMatch(/1$/);
    expect(await said('first', 'grep', 'CapBnd', '/proc/self/status')).toMatch(/\t0+$/);
    const health = () => engine.docker('inspect', '--format', '{{.State.Health.Status}}', 'first');
    await expect.poll(health, { timeout: READY_MS }).toBe('healthy');
  });

  it('exits promptly on a signal, and its successor becomes the leader immediately', async () => {
    expect(await lease('composed')).toMatchObject({ term: 1, released: false });
    await engine.docker('stop', 'first');
    expect(await engine.docker('inspect', '--format', '{{.State.ExitCode}}', 'first')).toBe('0');
    expect(await lease('composed')).toMatchObject({ term: 1, released: true });
    await start('second');
    await expect.poll(() => lease('composed'), { timeout: READY_MS }).toMatchObject({ term: 2, released: false });
  });

  it('is healthy only while it keeps a status up to date', async () => {
    const judged = (...env: string[]) =>
      said(...env, 'second', '/opt/skep/node', '/opt/skep/manifests/docker/healthy.mjs');
    await expect.poll(() => judged(), { timeout: READY_MS }).toMatch(/^leading, \d+ s ago$/);
    const stale = JSON.stringify({ role: 'leading', beatAt: new Date(Date.now() - 61_000) });
    await said('second', 'sh', '-c', `mkdir -p /tmp/old && echo '${stale}' >/tmp/old/_controller.json`);
    expect(await judged('--env=SKEP_STATUS=/tmp/old')).toBeNull();
    await said('second', 'sh', '-c', "sed -i 's/leading/stopped/; s/20..-/2999-/' /tmp/old/_controller.json");
    expect(await judged('--env=SKEP_STATUS=/tmp/old')).toBeNull();
  });
});

describe('the controller under systemd', () => {
  // What systemd as the first process needs in the tests' engines.
  const SYSTEMD = [
    ...['--security-opt=seccomp=unconfined', '--security-opt=systempaths=unconfined', '--cap-add=SYS_ADMIN'],
    ...['--cgroupns=host', '--volume=/sys/fs/cgroup:/sys/fs/cgroup:rw', '--tmpfs=/run', '--tmpfs=/tmp'],
    ...['--env=container=docker', '--network=host'],
  ];
  const host = (script: string) => engine.docker('exec', 'host', 'sh', '-ec', script);

  beforeAll(async () => {
    const mounts = [`${workspace}:/srv/place:ro`, `${path('manifests')}:/srv/manifests:ro`];
    await engine.docker(
      'run',
      '-d',
      '--name',
      'host',
      ...SYSTEMD,
      ...mounts.map((each) => `--volume=${each}`),
      'debian',
    );
    await host('systemctl is-system-running --wait || true');
    const environment = { AWS_REGION: 'eu-west-3', SKEP_OWNER: 'unit', ...standIn };
    const lines = Object.entries(environment).map(([key, value]) => `${key}=${value}`);
    await writeFile(join(workspace, 'environment'), `${lines.join('\n')}\n`);
    await host(`
      tar -xzf /srv/place/archive/skep-*.tgz -C /opt
      useradd --system --home-dir /var/lib/skep --shell /usr/sbin/nologin skep
      mkdir -p /etc/skep
      cp -r /srv/place/clusters /srv/place/environment /etc/skep
      cp /srv/manifests/systemd/skep.service /etc/systemd/system
      systemctl daemon-reload`);
  });

  it('has a unit that systemd verifies and rates with low exposure', async () => {
    expect(await host('systemd-analyze verify skep.service 2>&1')).toBe('');
    const security = await host('systemd-analyze security --no-pager skep.service');
    expect(Number(/Overall exposure level for skep.service: ([\d.]+)/.exec(security)?.[1])).toBeLessThanOrEqual(1.5);
    // OpenTofu writes beside its module, and finishes what it makes when the unit stops.
    expect((await host('systemctl show --property KillMode,ReadWritePaths skep')).split('\n').sort()).toEqual([
      'KillMode=process',
      'ReadWritePaths=-/etc/skep/programs',
    ]);
  });

  it('manages clusters as a dedicated user, and exits promptly when it is stopped', async () => {
    await host('systemctl start skep');
    const status = () =>
      said('host', '/opt/skep/skep', 'status', 'sim', '-o', 'json', '--status', '/var/lib/skep/status');
    await expect.poll(status, { timeout: READY_MS }).toContain('"phase": "Ready"');
    expect(await host('stat -c %U "/proc/$(systemctl show --property MainPID --value skep)"')).toBe('skep');
    expect(await lease('unit')).toMatchObject({ term: 1, released: false });
    await host('systemctl stop skep');
    expect(await host('systemctl show --property ActiveState,Result skep')).toBe(
      'Result=success\nActiveState=inactive',
    );
    expect(await lease('unit')).toMatchObject({ term: 1, released: true });
  });
});
