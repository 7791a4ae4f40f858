import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { pathsOf } from '../../../src/cli/files/paths.ts';
import { withReleaseStore } from '../../../src/cli/install/open-release-store.ts';
import { enqueueIntent } from '../../../src/controller/store/inbox.ts';
import { routeFiles, routesIn } from '../../../src/install/managers/routes.ts';
import { scriptText } from '../../../src/install/managers/server-scripts.ts';
import { ON_SERVER } from '../../../src/model/commands.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { layerDigest } from '../../../src/model/installed/file-set.ts';
import type { Intent } from '../../../src/model/record.ts';
import { decodeFile, encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { findClusterSpec } from '../../../src/spec-files/find-spec.ts';
import { aRelease } from '../../support/releases.ts';
import { aRoute, createInstalledHarness, MANAGERS, RUNS_ON, specOf } from '../support/fake-managers.ts';
import { put } from '../support/status-builder.ts';

const STACK = `  stacks:
    - {name: shop, compose: [shop/compose.yaml], env: prod.env}
  backups: {to: "rest:http://127.0.0.1:1/", env: backup.env}
`;
const COMPOSE = `services:
  web: {image: web, env_file: web.env}
configs:
  site: {file: site.conf}
secrets:
  db: {file: "secrets/\${STAGE}.txt"}
`;

async function shopHarness() {
  const harness = await createInstalledHarness(STACK);
  const files = {
    'shop/compose.yaml': COMPOSE,
    'shop/web.env': 'A=1',
    'shop/site.conf': 'one',
    'shop/secrets/prod.txt': 'for prod',
    'shop/secrets/staging.txt': 'for staging',
    'prod.env': 'STAGE=prod',
    'staging.env': 'STAGE=staging',
    'backup.env': 'RESTIC_PASSWORD=x',
  };
  for (const [path, text] of Object.entries(files)) await put(harness.dir, `clusters/${path}`, text);
  const routes = routeFiles(MANAGERS.map((name) => aRoute(name)));
  const pushed = { files: routes, digest: layerDigest(routes), commit: null, by: 'ada', at: 0 };
  harness.managers.fileSet = { sequence: 1, git: null, pushed };
  const stored = () => harness.managers.fileSet?.pushed?.files ?? {};
  return { ...harness, stored, storedText: (path: string) => decodeFile(stored()[path]) };
}

/** Lets the managers list the swarm's nodes, of which w9 is not in the spec. A new spec demotes them at once. */
function reportNodes({ servers, managers }: Awaited<ReturnType<typeof shopHarness>>): void {
  const { run } = servers;
  const { fileSet } = managers;
  const members = [...MANAGERS, 'w9'].map((name) => `member=${name} ${name} worker 29.8.1 10.0.0.${name.slice(1)}`);
  servers.run = async (machine, request, signal) => {
    if (request.script.endsWith(scriptText('survey'))) return 'user=root\nconnection=10.0.1.1 50000 10.0.0.2 22';
    if (!request.script.endsWith(scriptText('inspect'))) return run(machine, request, signal);
    return managers.fileSet === fileSet ? members.join('\n') : '';
  };
}

const FIREWALL = ON_SERVER.limitSwarmPorts(['10.0.0.1', '10.0.0.9'], 4789);

const withoutServers = (spec: string): string => spec.replace('count: 3', 'count: 1').replace(/.*name: m[23].*\n/g, '');

/** Publishes a release with this spec, as `skep deploy` does, from a clone whose own spec lists only m1. */
async function releaseWith({ dir, context }: Awaited<ReturnType<typeof shopHarness>>, sent: string): Promise<void> {
  await put(dir, 'clusters/prod.yaml', withoutServers(specOf('prod', RUNS_ON + STACK)));
  const paths = pathsOf({}, context);
  const publication = { stack: 'shop', source: aRelease(1), project: { 'project/prod.yaml': encodeFile(sent) } };
  await withReleaseStore(await findClusterSpec('prod', paths), paths, context, async (store) =>
    store.publish(await store.read(), publication),
  );
}

it('skep push sends no path or redirect to a controller that would reject the spec', async () => {
  const harness = await shopHarness();
  const route = '{host: shop.test, service: web, port: 80, certificate: prod.env, redirectFrom: [www.test]}';
  const stack = STACK.replace('env: prod.env}', `env: prod.env, routes: [${route}]}`);
  await put(harness.dir, 'clusters/prod.yaml', specOf('prod', RUNS_ON + stack));
  const before = harness.stored();
  expect([await harness.run('push'), harness.stderr.text(), harness.stored()]).toEqual([
    2,
    expect.stringContaining('needs skep 0.13'),
    before,
  ]);
});

it('skep push says that removing an application restarts the proxy', async () => {
  const harness = await shopHarness();
  const entry = (name: string) =>
    `    - {name: ${name}, compose: [shop/compose.yaml], env: prod.env, routes: [{host: ${name}.test, service: web, port: 80}]}\n`;
  for (const names of [['shop', 'blog'], ['shop']]) {
    const fields = `  https: {acme: {email: ops@shop.test}}\n  stacks:\n${names.map(entry).join('')}`;
    await put(harness.dir, 'clusters/prod.yaml', specOf('prod', RUNS_ON + fields));
    expect(await harness.run('push'), harness.stderr.text()).toBe(0);
  }
  expect(harness.stdout.text()).toMatch(/- route blog.test.*\n.*skep-edge restarts .* loses its open connections/);
});

describe('a release that sends a spec', () => {
  it("retires no server that only the clone's own, older spec lacks", async () => {
    const harness = await shopHarness();
    await releaseWith(harness, specOf('prod', RUNS_ON + STACK));
    expect(routesIn(harness.stored())).toEqual(MANAGERS.map((name) => aRoute(name)));
  });

  it('gives the firewall rules for the remaining nodes if it removes a server', async () => {
    const harness = await shopHarness();
    reportNodes(harness);
    await releaseWith(harness, withoutServers(specOf('prod', RUNS_ON + STACK)));
    expect(harness.output()).toContain(FIREWALL);
  });
});

describe('skep push', () => {
  it("sends the files that the spec refers to, and nothing of another cluster's", async () => {
    const { run, dir, stored, storedText } = await shopHarness();
    const other = specOf('staging');
    await put(dir, 'clusters/prod.yaml', `${other}---\n${specOf('prod', RUNS_ON + STACK)}`);
    expect(await run('push')).toBe(0);
    expect(
      Object.keys(stored())
        .filter((path) => path.startsWith('project/'))
        .sort(),
    ).toEqual(
      [
        'backup.env',
        'prod.env',
        'prod.yaml',
        'shop/compose.yaml',
        'shop/secrets/prod.txt',
        'shop/site.conf',
        'shop/web.env',
      ].map((path) => `project/${path}`),
    );
    expect(storedText('project/prod.yaml')).toBe(
      `${other.replace(/[^\n]/g, '')}---\n${specOf('prod', RUNS_ON + STACK)}`,
    );
  });

  it('reaches a leader whose entry was deleted, and gives the firewall rules for the remaining nodes once', async () => {
    const harness = await shopHarness();
    const { run, dir, managers, stdout, storedText } = harness;
    reportNodes(harness);
    managers.unlisted = ['m2', 'm3'];
    const spec = withoutServers(specOf('prod', RUNS_ON));
    await put(dir, 'clusters/prod.yaml', spec);
    expect([await run('push'), await run('push')]).toEqual([0, 0]);
    expect([storedText('project/prod.yaml'), [...managers.added]]).toEqual([spec, [['m2', 'm2.prod.example.com']]]);
    expect(stdout.text().split(FIREWALL)).toHaveLength(2);
  });

  it('gives the firewall rules that admit a new server at once, and still admit the one that it replaces', async () => {
    const harness = await shopHarness();
    reportNodes(harness);
    const { servers } = harness;
    const { run } = servers;
    servers.run = async (machine, request, signal) =>
      request.script.endsWith(scriptText('authorize')) ? '' : run(machine, request, signal);
    await put(
      harness.dir,
      'clusters/prod.yaml',
      specOf('prod', RUNS_ON).replace('name: m3', 'name: m4, address: 10.0.0.4'),
    );
    await harness.run('push');
    const rulesFor = (...hosts: number[]) =>
      ON_SERVER.limitSwarmPorts(
        hosts.map((host) => `10.0.0.${host}`),
        4789,
      );
    const [now, later] = harness.output().split('may still admit m3');
    expect(now).toContain(rulesFor(1, 2, 3, 4, 9));
    expect(later).toContain(rulesFor(1, 2, 4, 9));
  });

  it("prints no firewall rules if it cannot list the swarm's nodes", async () => {
    const { run, dir, stdout } = await shopHarness();
    await put(dir, 'clusters/prod.yaml', withoutServers(specOf('prod', RUNS_ON)));
    expect(await run('push')).toBe(0);
    expect(stdout.text()).toMatch(/may still admit m2, m3 .* update it\.\n$/);
  });

  it('keeps a secret that this clone lacks, and the settings of earlier pushes', async () => {
    const { run, dir, storedText } = await shopHarness();
    await put(dir, 'notify.txt', 'json https://example.com/hook\n');
    expect(await run('push', '--notify-file', 'notify.txt')).toBe(0);
    for (const path of ['prod.env', 'shop/secrets/prod.txt']) await rm(join(dir, 'clusters', path));
    await put(dir, 'clusters/shop/site.conf', 'two');
    expect(await run('push')).toBe(0);
    expect(['project/shop/secrets/prod.txt', 'project/shop/site.conf', 'notify'].map(storedText)).toEqual([
      'for prod',
      'two',
      'json https://example.com/hook\n',
    ]);
  });

  it("does not overwrite a colleague's push without --force", async () => {
    const { run, dir, storedText, output } = await shopHarness();
    expect(await run('push')).toBe(0);
    await put(dir, 'clusters/shop/site.conf', 'theirs');
    expect(await run('push', '--force', '--state', 'colleague')).toBe(0);
    await put(dir, 'clusters/shop/site.conf', 'mine');
    expect([await run('push'), storedText('project/shop/site.conf')]).toEqual([1, 'theirs']);
    expect(output()).not.toContain('theirs');
    expect([await run('push', '--force'), storedText('project/shop/site.conf')]).toEqual([0, 'mine']);
  });

  it.each([
    ['a missing file', 'shop/compose.yaml', 'configs: {a: {file: nowhere}}', 'do not exist: shop/nowhere'],
    ['a file outside the specs directory', 'shop/compose.yaml', 'configs: {a: {file: ../../key}}', 'outside of'],
    ['an encrypted file without its key', 'backup.env', 'A=ENC[AES256_GCM,data:x]\nsops_version=3', '--sops-key-file'],
    ['an invalid spec', 'prod.yaml', specOf('prod', `${RUNS_ON}  unknown: 1\n`), 'has errors'],
  ])('rejects %s, and sends nothing', async (_, path, text, message) => {
    const { run, dir, managers, output } = await shopHarness();
    await put(dir, `clusters/${path}`, text);
    expect([await run('push', 'prod'), managers.fileSet?.sequence]).toEqual([2, 1]);
    expect(output()).toContain(message);
  });

  it.each([
    ['--sops-key-file', 'hunter2', 'age identity'],
    ['--git-key-file', 'ssh-ed25519 hunter2', 'private SSH key'],
    ['--registry-auth-file', '{"credsStore": "hunter2"}', 'credential helper'],
  ])('rejects a wrong %s without quoting it', async (flag, text, message) => {
    const { run, dir, output } = await shopHarness();
    await put(dir, 'file', text);
    expect(await run('push', flag, 'file')).toBe(2);
    expect(output()).toContain(message);
    expect(output()).not.toContain('hunter2');
  });

  it('delivers a takeover that adopt confirmed, once, and no other queued request', async () => {
    const { run, dir, managers, clock } = await shopHarness();
    const base = { by: 'ada', at: 0, reason: null, until: clock.now() + 1_000 };
    const intents: readonly Intent[] = [
      { ...base, id: 'takeover', kind: 'confirm-change', takeovers: [] },
      { ...base, id: 'expired', kind: 'confirm-change', takeovers: [], until: 1 },
      { ...base, id: 'restore', kind: 'restore', service: 'shop_db' },
    ];
    for (const intent of intents) await enqueueIntent(join(dir, '.skep'), { cluster: 'prod' as ClusterName, intent });
    expect([await run('push'), await run('push')]).toEqual([0, 0]);
    expect([managers.calls, await readdir(join(dir, '.skep/intents'))]).toEqual([['m2 submit takeover'], []]);
  });

  it('replaces a push that was lost with its managers, but only with --force', async () => {
    const { run, managers, output } = await shopHarness();
    managers.lostDigest = 'lost';
    expect(await run('push')).toBe(1);
    expect(output()).toMatch(/lacks the files that bob pushed.*skep push prod --force/);
    expect(await run('push', 'prod', '--force')).toBe(0);
  });

  it('retains the pushed files that the deployed branch needs and the local spec lacks', async () => {
    const { run, dir, managers, storedText } = await shopHarness();
    expect(await run('push')).toBe(0);
    const files = {
      'project/prod.yaml': encodeFile(specOf('prod', STACK)),
      'project/shop/compose.yaml': encodeFile(COMPOSE),
    };
    const git = { files, digest: layerDigest(files), commit: 'abc', by: 'bob', at: 0 };
    const { 'project/prod.yaml': _, ...ignored } = managers.fileSet?.pushed?.files ?? {};
    managers.fileSet = { sequence: 2, git, pushed: { ...git, files: ignored } };
    await put(dir, 'clusters/prod.yaml', specOf('prod', RUNS_ON));
    expect(await run('push', '--force')).toBe(0);
    expect(
      ['backup.env', 'shop/secrets/prod.txt', 'shop/compose.yaml'].map((path) => storedText(`project/${path}`)),
    ).toEqual(['RESTIC_PASSWORD=x', 'for prod', '']);
  });

  it('is suggested after an edit of the spec', async () => {
    const { run, managers, output } = await shopHarness();
    expect([await run('update', 'prod', '--set', 'spec.paused=true'), managers.fileSet?.sequence]).toEqual([0, 1]);
    expect(output()).toContain('skep push prod');
  });
});
