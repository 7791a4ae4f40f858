import { chown, mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import type { ClusterSpec } from '../../../src/model/cluster-spec/schema.ts';
import { specHashOf } from '../../../src/model/desired.ts';
import { PROVIDER_KINDS } from '../../../src/model/ids.ts';
import { type CliHarness, createCliHarness } from '../support/cli-context.ts';
import { anExam } from '../support/host-exam.ts';
import { aStatus, put, putController, putStatus } from '../support/status-builder.ts';

const read = (harness: CliHarness, path: string) => readFile(join(harness.dir, path), 'utf8');
const intents = async ({ dir }: CliHarness) => {
  const names = await readdir(join(dir, '.skep/intents'));
  return Promise.all(names.map(async (name) => JSON.parse(await readFile(join(dir, '.skep/intents', name), 'utf8'))));
};

const SHOP = `# The shop.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: shop}
spec:
  provider: simulated
  managers: {count: 1}
  workers:
    - name: web # front
      count: 2
`;

describe('skep create', () => {
  it('writes a spec with the local provider by default, and warns when no controller is running', async () => {
    const harness = await createCliHarness();
    expect(await harness.run('create', 'demo', '--manager-size', '3', '--size', '5')).toBe(0);
    expect(await read(harness, 'clusters/demo.yaml')).toBe(`# yaml-language-server: $schema=../.skep/clusterspec.json
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: demo
spec:
  provider: local
  managers:
    count: 3 # 1, 3, 5 or 7
  workers:
    - name: default
      count: 5
`);
    expect(harness.stdout.text()).toBe('clusters/demo.yaml declares demo: local, 8 nodes.\n');
    expect(harness.stderr.text()).toContain('No controller is running here');
    expect(await harness.run('validate', 'clusters')).toBe(0);
  });

  it('warns immediately when no Docker engine is reachable', async () => {
    const silent = { answers: false, why: 'ENOENT', isApiIncompatible: false } as const;
    const harness = await createCliHarness({ hostPreflight: async () => anExam(silent) });
    expect(await harness.run('up', 'demo')).toBe(0);
    expect(harness.stderr.text()).toContain(
      'No Docker engine is reachable on this host yet (ENOENT). To diagnose, run: skep doctor',
    );
    expect(await harness.run('up', 'sim', '--provider', 'simulated')).toBe(0);
    expect(harness.stderr.text().split('No Docker engine')).toHaveLength(2);
  });

  it('copies another spec, preserving its comments', async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'base.yaml', SHOP);
    expect(await harness.run('create', 'two', '--from', 'base.yaml', '--size', '4', '--set', 'paused=true')).toBe(0);
    expect(await read(harness, 'clusters/two.yaml')).toBe(
      `# yaml-language-server: $schema=../.skep/clusterspec.json\n${SHOP.replace('name: shop', 'name: two').replace('count: 2', 'count: 4')}  paused: true\n`,
    );
  });

  it.each([
    [['create', 'Demo'], 'DNS label'],
    [['create', 'demo', '--managers', '2'], 'spec.managers.count'],
    [['create', 'demo', '--set', 'spec.colour=red'], 'unknown key'],
    [['create', 'shop'], 'already declared in shop.yaml:2'],
    [['up', '5'], 'To set the node count: --size 5'],
    [['up', 'demo', '5'], 'To set the node count: --size 5'],
    [['up', 'demo', 'web'], 'unexpected argument web'],
    [['adopt'], 'For example: skep adopt deploy@203.0.113.11'],
    [['explain', 'shop'], 'shop is declared, but no controller has observed it yet'],
    [['create', 'demo', '--provider', 'paper'], `Allowed choices are ${PROVIDER_KINDS.join(', ')}`],
  ])('writes nothing when the result would be invalid: %j', async (argv, why) => {
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/shop.yaml', SHOP);
    expect(await harness.run(...argv)).toBe(2);
    expect(harness.stderr.text()).toContain(why);
    expect(await readdir(join(harness.dir, 'clusters'))).toEqual(['shop.yaml']);
  });
});

describe('skep scale, update and up', () => {
  it('edit the file in place and preserve its mode', async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/shop.yaml', SHOP);
    const { mode } = await stat(join(harness.dir, 'clusters/shop.yaml'));
    expect(await harness.run('scale', 'shop', 'web=3')).toBe(0);
    expect(await harness.run('scale', 'shop', '4')).toBe(0);
    expect(await harness.run('update', 'shop', '--set', 'workers.web.nodeLabels={tier: web}')).toBe(0);
    expect(await harness.run('up', '--size', '7')).toBe(0);
    expect(await read(harness, 'clusters/shop.yaml')).toBe(
      `${SHOP.replace('count: 2', 'count: 7')}      nodeLabels:\n        tier: web\n`,
    );
    expect(harness.stdout.text()).toBe(`shop.yaml: spec.workers[0].count 2 → 3
shop.yaml: spec.workers[0].count 3 → 4
shop.yaml: spec.workers[0].nodeLabels unset → {"tier":"web"}
shop.yaml: spec.workers[0].count 4 → 7
`);
    expect((await stat(join(harness.dir, 'clusters/shop.yaml'))).mode).toBe(mode);
    expect(await readdir(join(harness.dir, 'clusters'))).toEqual(['shop.yaml']);
  });

  it("preserve the file's encoding and owner, even when run as root", async () => {
    const harness = await createCliHarness();
    await mkdir(join(harness.dir, 'clusters'));
    const [shop, root] = [join(harness.dir, 'clusters/shop.yaml'), process.getuid?.() === 0];
    const written = (text: string) => Buffer.from(`\uFEFF${text.replaceAll('\n', '\r\n')}`, 'utf16le');
    await writeFile(shop, written(SHOP));
    if (root) for (const path of [shop, join(harness.dir, 'clusters')]) await chown(path, 12_345, 12_346);
    expect(await harness.run('scale', 'shop', 'web=4')).toBe(0);
    expect(Buffer.compare(await readFile(shop), written(SHOP.replace('count: 2', 'count: 4')))).toBe(0);
    expect(await harness.run('create', 'two', '--specs', 'clusters/new')).toBe(0);
    for (const path of ['shop.yaml', 'new', 'new/two.yaml']) {
      const { uid, gid } = await stat(join(harness.dir, 'clusters', path));
      expect([uid, gid]).toEqual(root ? [12_345, 12_346] : [process.getuid?.(), process.getgid?.()]);
    }
  });

  it("refuse an invalid change with the parser's message, and write nothing", async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/shop.yaml', SHOP);
    expect(await harness.run('scale', 'shop', 'managers=2')).toBe(2);
    expect(harness.stderr.text()).toMatch(/^shop\.yaml:7:\d+: spec\.managers\.count/);
    expect(harness.stderr.text()).toContain('Nothing was written.');
    expect(await read(harness, 'clusters/shop.yaml')).toBe(SHOP);
  });

  it('set an autoscaling range, which a fixed count cannot replace by accident', async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/shop.yaml', SHOP);
    expect(await harness.run('scale', 'shop', 'web=2..10')).toBe(0);
    expect(harness.stdout.text()).toBe('shop.yaml: spec.workers[0].count 2 → {"min":2,"max":10}\n');
    const ranged = await read(harness, 'clusters/shop.yaml');
    expect(ranged).toBe(SHOP.replace('count: 2', 'count: {min: 2, max: 10}'));
    expect(await harness.run('scale', 'shop', 'web=6')).toBe(2);
    expect(harness.stderr.text()).toContain('skep scale shop web=6 --for 2h');
    expect(harness.stderr.text()).toContain('skep update shop --set workers.web.count=6');
    expect(await harness.run('up', '--size', '6')).toBe(2);
    expect(await read(harness, 'clusters/shop.yaml')).toBe(ranged);
    expect(await harness.run('update', 'shop', '--set', 'workers.web.count=6')).toBe(0);
    expect(await read(harness, 'clusters/shop.yaml')).toBe(SHOP.replace('count: 2', 'count: 6'));
  });

  it('request nodes temporarily without changing the file', async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/shop.yaml', SHOP);
    expect(await harness.run('scale', 'shop', 'web=6', '--for', '2h')).toBe(2);
    expect(harness.stderr.text()).toContain('skep scale shop web=2..10');
    expect(await harness.run('scale', 'shop', 'web=2..10')).toBe(0);
    expect(await harness.run('scale', 'shop', 'web=11', '--for', '2h')).toBe(2);
    expect(await harness.run('scale', 'shop', 'web=6', '--for', '2h')).toBe(0);
    expect(harness.stdout.text()).toContain('shop: at least 6 nodes requested for web until');
    expect(await read(harness, 'clusters/shop.yaml')).toContain('max: 10');
    expect(await intents(harness)).toMatchObject([{ intent: { kind: 'scale', size: { pool: 'web', count: 6 } } }]);
  });

  it('up declares the cluster demo when there are no specs', async () => {
    const harness = await createCliHarness();
    expect(await harness.run('up', '--size', '1')).toBe(0);
    expect(await readdir(join(harness.dir, 'clusters'))).toEqual(['demo.yaml']);
  });
});

describe('skep rm', () => {
  it('removes only the named spec, and then queues a confirmation', async () => {
    const harness = await createCliHarness();
    const other = SHOP.replaceAll('shop', 'lab');
    await put(harness.dir, 'clusters/all.yaml', `${SHOP}---\n${other}`);
    await putController(harness.dir);
    expect(await harness.run('rm', 'lab')).toBe(0);
    expect(await read(harness, 'clusters/all.yaml')).toBe(SHOP);
    expect(await harness.run('rm', 'shop')).toBe(0);
    expect(await readdir(join(harness.dir, 'clusters'))).toEqual([]);
    const left = await intents(harness);
    expect(left.map(({ cluster }) => cluster).sort()).toEqual(['lab', 'shop']);
    expect(left[0].intent).toMatchObject({ kind: 'confirm', by: 'ada', until: null });
    expect(harness.stderr.text()).toBe('');
  });

  it('shows on a terminal what will be deleted and when, and asks for the cluster name', async () => {
    const asked: string[] = [];
    let answer = 'yes';
    const ask = async (question: string) => {
      asked.push(question);
      return answer;
    };
    const harness = await createCliHarness({ ask });
    await put(harness.dir, 'clusters/demo.yaml', SHOP.replaceAll('shop', 'demo'));
    await putStatus(harness.dir, aStatus());
    await putController(harness.dir, { deletionGraceMs: 30_000 });
    expect(await harness.run('rm', 'demo')).toBe(1);
    expect(await readdir(join(harness.dir, 'clusters'))).toEqual(['demo.yaml']);
    expect(asked).toMatchInlineSnapshot(`
      [
        "skep removes demo: 3 machines with 3 running tasks, their disks, and the shared infrastructure. This cannot be undone.
      Deletion starts in 30s, and cannot be stopped once started. To retain demo, restore its spec before then or run: skep pause demo
      To delete demo, type its name: ",
      ]
    `);
    answer = ''; // Ctrl-C
    expect(await harness.run('rm', 'demo')).toBe(1);
    expect(await harness.run('rm', 'demo', '--yes-i-know', 'shop')).toBe(2);
    answer = 'demo';
    expect(await harness.run('rm', 'demo')).toBe(0);
    expect(await intents(harness)).toHaveLength(1);
  });

  it('does not prompt when nothing is lost, and reports that the swarm keeps running', async () => {
    const harness = await createCliHarness({ ask: async () => 'no' });
    await put(harness.dir, 'clusters/shop.yaml', `${SHOP}  deletionPolicy: Retain\n`);
    await putStatus(harness.dir, aStatus('shop'));
    expect(await harness.run('rm', 'shop')).toBe(0);
    expect(harness.stdout.text()).toContain(
      'shop: its deletionPolicy is Retain, so it keeps running, but skep no longer manages it',
    );
  });

  it('refuses an unknown cluster', async () => {
    const harness = await createCliHarness();
    expect(await harness.run('rm', 'nobody')).toBe(2);
  });
});

describe('skep pause, resume, confirm and retry', () => {
  it('queue their intents in the inbox', async () => {
    const harness = await createCliHarness();
    await putStatus(harness.dir, aStatus());
    expect(await harness.run('pause', 'demo', '--reason', 'maintenance', '--for', '2h')).toBe(0);
    expect(await intents(harness)).toMatchObject([
      { cluster: 'demo', intent: { kind: 'pause', reason: 'maintenance', until: harness.clock.now() + 7_200_000 } },
    ]);
    expect(await harness.run('pause', 'demo', '--for', '0s')).toBe(2);
    expect(await intents(harness)).toHaveLength(1);
    expect(await harness.run('resume', 'demo')).toBe(0);
    expect(await harness.run('confirm', 'demo')).toBe(0);
    expect(await harness.run('retry', 'demo')).toBe(0);
    expect(await harness.run('rebalance', 'demo', '--reason', 'new nodes are empty')).toBe(0);
    expect((await intents(harness)).map(({ intent }) => intent.kind).sort()).toEqual([
      'confirm',
      'pause',
      'rebalance',
      'resume',
      'retry',
    ]);
    expect(harness.stderr.text()).toContain('No controller is running here, so nothing happens yet');
  });

  it('warn that resuming starts the deletion when the spec is missing', async () => {
    const harness = await createCliHarness();
    const why = 'paused by ada; its document is missing, so 30s after the end of the pause skep deletes the cluster';
    const hold = { reason: 'Paused', what: 'x', since: new Date(0).toISOString(), release: 'z' } as const;
    await putStatus(harness.dir, aStatus('demo', { holds: [{ ...hold, why, beginsDeletion: true }] }));
    expect(await harness.run('resume', 'demo')).toBe(0);
    expect(harness.stderr.text()).toContain(`demo was ${why}. To retain the cluster without a spec: skep pause demo`);
  });

  it('confirm a single change by its digest, and only a pending one', async () => {
    const harness = await createCliHarness();
    const hold = {
      reason: 'ReplacementHeld',
      what: 'x',
      why: 'y',
      since: new Date(0).toISOString(),
      release: 'z',
    } as const;
    await putStatus(harness.dir, aStatus('demo', { holds: [{ ...hold, change: '3f2a' }] }));
    expect(await harness.run('confirm', 'demo', '--change', '3f2b')).toBe(2);
    expect(harness.stderr.text()).toContain('demo has no held change 3f2b (held: 3f2a)');
    expect(await harness.run('confirm', 'demo', '--change', '3f2a')).toBe(0);
    expect(await intents(harness)).toMatchObject([{ intent: { kind: 'confirm-change', change: '3f2a' } }]);
  });

  it('include the spec hash in rollout intents', async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/shop.yaml', SHOP);
    const specHash = specHashOf(parseFile('', SHOP).documents[0]?.spec as ClusterSpec);
    expect(await harness.run('abort', 'shop', '--reason', 'wrong image')).toBe(0);
    expect(await intents(harness)).toMatchObject([{ intent: { kind: 'abort', reason: 'wrong image', specHash } }]);
    expect(harness.stdout.text()).toContain('rollout.moveData: true, set that to false');
    await put(harness.dir, 'clusters/again.yaml', SHOP);
    expect(await harness.run('rollout', 'shop', '--now')).toBe(0);
    const said = (await intents(harness)).find(({ intent }) => intent.kind === 'rollout');
    expect(said.intent).toMatchObject({ reason: null, specHash: null });
  });
});
