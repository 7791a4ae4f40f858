import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { type Failpoint, noFailpoint } from '../../../src/base/failpoint.ts';
import { seededRandom } from '../../../src/base/random.ts';
import { ok } from '../../../src/base/result.ts';
import { missingRecordHold } from '../../../src/controller/plan/lifecycle/missing-record.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { expand } from '../../../src/model/desired.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import { detailOf } from '../../../src/model/problem.ts';
import { createCloudProvider } from '../../../src/providers/cloud/provider.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import type { ClusterRef } from '../../../src/providers/refs.ts';
import { createDirectoryStore } from '../../../src/providers/remote/host-store.ts';
import { kindOf, must, requestFor } from '../../conformance/subject.ts';
import { createFakeClock, type FakeClock } from '../../support/fake-clock.ts';
import { makeKey } from '../../support/hosts/sshd.ts';
import { anObserved, aRecord } from '../../support/planner/builders.ts';
import { removeFolder } from '../../support/remove-folder.ts';
import { aCloudRef } from './a-cloud-ref.ts';

const { signal } = new AbortController();
const PROGRAM = fileURLToPath(new URL('../../support/cloud/file-cloud.js', import.meta.url));
const keys = mkdtempSync(join(tmpdir(), 'skep-keys-'));

/** The real provider and a real program, whose cloud is a folder. */
let folder: string;
let clock: FakeClock;
let provider: Provider;
const at = (...names: string[]): string => join(folder, ...names);

const open = (owner = 'me', failpoint: Failpoint = noFailpoint): Provider =>
  createCloudProvider({
    ...{
      specs: '/',
      owner,
      textStore: createDirectoryStore(at(owner, 'cloud')),
      orders: createDirectoryStore(at(owner, 'orders')),
    },
    env: {
      PATH: process.env.PATH,
      SKEP_PROGRAMS: at('programs'),
      FILE_CLOUD: folder,
      PAPER_ORDERS: at(owner, 'orders', 'prod.json'),
    },
    ...{ clock, random: seededRandom(1), failpoint },
  });

beforeAll(() => {
  makeKey(join(keys, 'key'));
  return () => removeFolder(keys);
});
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skep-paper-'));
  mkdirSync(at('programs'));
  writeFileSync(at('programs', 'paper'), `#!/bin/sh\nexec ${process.execPath} ${PROGRAM}\n`, { mode: 0o755 });
  clock = createFakeClock();
  provider = open();
});
afterEach(async () => {
  await provider.close();
  rmSync(folder, { recursive: true });
});

const aRef = (cloud: object = {}): ClusterRef => aCloudRef({ ssh: { identityFile: join(keys, 'key') }, ...cloud });
const ref = aRef();
function named(name: string): ClusterRef {
  const spec = structuredClone(ref.spec);
  Object.assign(spec.metadata, { name });
  return { ...ref, cluster: name as ClusterName, spec };
}
const one = requestFor(ref, 'one1').id;

const blame = (faults: object): void => writeFileSync(at('faults.json'), JSON.stringify(faults));
const there = (): readonly { id: string; name: string; zone: string }[] =>
  existsSync(at('machines'))
    ? readdirSync(at('machines')).map((name) => JSON.parse(readFileSync(at('machines', name), 'utf8')))
    : [];
const asked = (what: string): number =>
  readFileSync(at('asked'), 'utf8')
    .split('\n')
    .filter((line) => line.startsWith(what)).length;
/** After the last list has lost its worth. */
async function look(by = provider, its = ref) {
  await clock.step(6_000);
  return must(await by.infrastructure.observe(its, signal));
}
const grow = (suffixes: readonly string[], by = provider, its = ref) => {
  const machines = suffixes.map((suffix) => requestFor(its, suffix));
  return by.infrastructure.resize(its, { pool: 'managers', count: machines.length, machines }, signal);
};
/** After the last list of a step has lost its worth. */
async function ensure(by = provider) {
  await clock.step(2_000);
  return by.infrastructure.ensure(ref, { forwardTo: [] }, signal);
}
/** From now on skep takes these machines for nodes, as after they joined. */
function haveJoined(): void {
  const file = at('me', 'orders', 'prod.json');
  const stored = JSON.parse(readFileSync(file, 'utf8'));
  const orders = stored.orders.map((order: object) => ({ ...order, hostKey: 'ssh-ed25519 AAAA' }));
  writeFileSync(file, JSON.stringify({ ...stored, orders }));
}
const stateOf = async (id: MachineId) => (await look()).machines.find((machine) => machine.id === id);

describe('a cloud machine', () => {
  it('is recorded before it is requested', async () => {
    expect(kindOf(await grow(['one1', 'two2']))).toBe('ok');
    expect(readFileSync(at('noted'), 'utf8')).toBe('true\ntrue\n');
    expect(there()).toHaveLength(2);
  });

  it('is found and not created again if the response was lost', async () => {
    blame({ create: 'lost' });
    expect(kindOf(await grow(['one1']))).toBe('unreachable');
    blame({});
    expect(await stateOf(one)).toMatchObject({ state: 'booting', neverStarted: false });
    expect(kindOf(await provider.infrastructure.startMachine(ref, one, signal))).toBe('ok');
    expect(there()).toHaveLength(1);
  });

  it('is requested again under the same name if it was not created, also after a controller restart', async () => {
    blame({ create: 'silent' });
    expect(kindOf(await grow(['one1']))).toBe('unreachable');
    blame({});
    expect(await stateOf(one)).toMatchObject({ state: 'stopped', neverStarted: true });
    await provider.close();
    provider = open();
    expect(await stateOf(one)).toMatchObject({ state: 'stopped', neverStarted: true });
    expect(kindOf(await provider.infrastructure.startMachine(ref, one, signal))).toBe('ok');
    expect(there().map(({ name }) => name)).toEqual([one]);
  });

  it('has its duplicate deleted by the next cleanup', async () => {
    blame({ create: 'twice' });
    must(await grow(['one1']));
    const known = JSON.parse(readFileSync(at('me', 'orders', 'prod.json'), 'utf8')).orders[0].id;
    expect((await look()).shared.differences).toContain(`${one} exists twice`);
    must(await ensure());
    expect(there().map(({ id }) => id)).toEqual([known]);
  });

  it('has a late duplicate detected between two observations', async () => {
    const hinted: string[] = [];
    const stop = new AbortController();
    provider.infrastructure.hints((cluster) => hinted.push(cluster), stop.signal);
    must(await grow(['one1']));
    await look();
    hinted.length = 0;
    writeFileSync(at('machines', 'late'), JSON.stringify({ ...there()[0], id: 'late' }));
    await clock.step(30_000);
    await expect.poll(() => hinted).toContain('prod');
    stop.abort();
  });

  it('is not reported missing if the cloud accepted the request but never created it', async () => {
    blame({ create: 'accepted' });
    must(await grow(['one1']));
    await clock.step(60_000);
    await look();
    await clock.step(30_000);
    const { machines, shared } = await look();
    expect(machines).toMatchObject([{ state: 'stopped', neverStarted: true }]);
    expect(shared.growable).toBeUndefined();
  });

  it('is deleted and requested again if it was partially created', async () => {
    blame({ create: 'half' });
    must(await grow(['one1']));
    expect((await look()).shared.differences).toContain(`${one} is only partly created`);
    blame({});
    must(await ensure());
    expect(there()).toEqual([]);
    await clock.step(60_000);
    expect(await stateOf(one)).toMatchObject({ state: 'stopped', neverStarted: true });
  });

  it('is created in another zone if its zone has no capacity', async () => {
    blame({ full: ['a'] });
    must(await grow(['one1']));
    expect(there()).toMatchObject([{ name: one, zone: 'b' }]);
    blame({ full: ['a', 'b'] });
    expect(kindOf(await grow(['two2']))).toBe('no-capacity');
    expect(await stateOf(requestFor(ref, 'two2').id)).toMatchObject({
      detail: expect.stringContaining('no room in b'),
    });
  });

  it('uses the next type if the first is sold out, and another zone if all are', async () => {
    const its = aRef({ machine: { type: ['large', 'small'] } });
    blame({ soldOut: ['large'] });
    must(await grow(['one1'], provider, its));
    expect(there()).toMatchObject([{ name: one, zone: 'a', size: 'small' }]);
    blame({ soldOut: ['large', 'small'] });
    expect(await grow(['two2'], provider, its)).toMatchObject({
      problem: { what: 'paper: no large in a; paper: no small in a; paper: no large in b; paper: no small in b' },
    });
  });

  it('is not created beyond the limit', async () => {
    const small = aRef({ limit: 2 });
    expect(kindOf(await grow(['one1', 'two2'], provider, small))).toBe('ok');
    expect(kindOf(await grow(['thr3'], provider, small))).toBe('no-capacity');
    expect(there()).toHaveLength(2);
  });

  it('counts as deleted only after it has been unlisted for a while', async () => {
    must(await grow(['one1', 'two2']));
    must(await ensure());
    haveJoined();
    await clock.step(60_000);
    rmSync(at('machines', there().find(({ name }) => name === one)?.id ?? ''));
    expect(await stateOf(one)).toMatchObject({ state: 'unknown' });
    await clock.step(30_000);
    expect(await stateOf(one)).toBeUndefined();
    must(await ensure());
    expect(readFileSync(at('me', 'orders', 'prod.json'), 'utf8')).not.toContain(one);
  });
});

describe('a machine that is missing from the list', () => {
  it('counts as a failed launch, so that skep stops after several, and is deleted by its ID', async () => {
    must(await grow(['one1']));
    must(await ensure());
    await clock.step(60_000);
    blame({ hidden: [requestFor(ref, 'two2').id] });
    must(await grow(['two2']));
    for (let i = 0; i < 9; i += 1) expect((await look()).machines).toHaveLength(2);
    await clock.step(30_000);
    await look();
    await clock.step(30_000);
    const two = requestFor(ref, 'two2').id;
    expect(await stateOf(two)).toMatchObject({ state: 'stopped', neverStarted: true });
    expect(kindOf(await provider.infrastructure.startMachine(ref, two, signal))).toBe('gone');
    must(await ensure());
    expect([there().length, asked('create')]).toEqual([2, 2]);
    must(await provider.infrastructure.removeMachine(ref, two, signal));
    expect(there().map(({ name }) => name)).toEqual([one]);
  });

  it('can still be deleted', async () => {
    must(await grow(['one1', 'two2']));
    blame({ list: 'empty' });
    must(await provider.infrastructure.removeMachine(ref, one, signal));
    expect(there()).toHaveLength(1);
    must(await provider.infrastructure.destroy(ref, signal));
    expect(there()).toEqual([]);
  });

  it('is not recreated when it is started', async () => {
    must(await grow(['one1']));
    blame({ list: 'empty' });
    await look();
    await provider.infrastructure.startMachine(ref, one, signal);
    expect(asked('create')).toBe(1);
  });

  it('keeps the zone that the cloud chose, so that its node keeps its zone-constrained tasks', async () => {
    const its = aRef({ zones: [] });
    const machines = ['one1', 'two2'].map((suffix) => ({ ...requestFor(its, suffix), zone: '' }));
    must(await provider.infrastructure.resize(its, { pool: 'managers', count: 2, machines }, signal));
    expect((await look(provider, its)).shared.differences).toContain(
      `${one} was created, but is not in the cluster record yet`,
    );
    must(await ensure());
    blame({ hidden: [one] });
    expect((await look(provider, its)).machines.map(({ zone }) => zone)).toEqual(['north', 'north']);
  });

  it('keeps its claim when it reappears', async () => {
    must(await grow(['one1', 'two2']));
    must(await ensure());
    haveJoined();
    await clock.step(60_000);
    const order = () => JSON.parse(readFileSync(at('me', 'orders', 'prod.json'), 'utf8')).orders[0];
    const before = order();
    blame({ hidden: [one] });
    await look();
    await clock.step(30_000);
    expect(await stateOf(one)).toBeUndefined();
    blame({});
    must(await ensure());
    expect(order()).toEqual(before);
  });
});

describe('the machine list', () => {
  const settled = async (): Promise<void> => {
    must(await grow(['one1', 'two2']));
    must(await ensure());
    await clock.step(60_000);
  };

  it.each([
    [{ list: 'empty' }, 'the cloud no longer lists any of its machines', 'skep retry prod --deleted-machines'],
    [
      { account: 'theirs', list: 'empty' },
      'the machines are in account ours, but the credentials are for theirs',
      'give the plugin credentials for account ours',
    ],
  ])('with %j causes no machine to be removed or created', async (faults, why, release) => {
    await settled();
    blame(faults);
    for (let i = 0; i < 5; i += 1) {
      const { machines, shared } = await look();
      expect(machines.map(({ state }) => state)).toEqual(['unknown', 'unknown']);
      expect(shared.growable).toEqual([]);
      must(await ensure());
      await clock.step(60_000);
    }
    expect((await look()).shared.stuck).toEqual({
      why,
      release: expect.stringContaining(release),
      nextSteps: [
        { text: expect.any(String) },
        expect.objectContaining({ command: 'skep retry prod --deleted-machines', losesData: true }),
      ],
    });
    expect(kindOf(await grow(['thr3']))).toBe('refused');
    expect(kindOf(await provider.infrastructure.removeMachine(ref, one, signal))).toBe('refused');
    blame({});
    must(await ensure());
    expect(await look()).toMatchObject({ shared: { state: 'ready' }, machines: [{ id: one }, {}] });
    expect(there()).toHaveLength(2);
  });

  it.each(['silent', 'denied'])('that fails (%s) is not used, and nothing is created without it', async (list) => {
    await settled();
    blame({ list });
    await clock.step(6_000);
    expect((await provider.infrastructure.observe(ref, signal)).ok).toBe(false);
    expect((await grow(['thr3'])).ok).toBe(false);
    const begun = provider.records.swap(ref.cluster, null, aRecord({ cluster: ref.cluster, spec: ref.spec }), signal);
    expect((await begun).ok).toBe(false);
    expect(asked('create')).toBe(2);
  });
});

describe('another owner', () => {
  it.each(['My_Team', 'x-ray', 'Großes Team'])('is reported by the name that --owner accepts: %s', async (name) => {
    const first = open(name);
    must(await grow(['one1'], first));
    await first.close();
    expect(await ensure()).toMatchObject({
      problem: { detail: expect.stringContaining(`continue with ${SKEP.runAs(name)},`) },
    });
  });

  it('can neither create a cluster of the same name nor delete its machines, and is told who owns them', async () => {
    must(await grow(['one1']));
    const other = open('you');
    try {
      const told = { ok: false, problem: { detail: expect.stringContaining('skep run --owner me') } };
      const record = aRecord({ cluster: ref.cluster, spec: ref.spec });
      expect(await other.records.swap(ref.cluster, null, record, signal)).toMatchObject(told);
      expect(await ensure(other)).toMatchObject(told);
      expect(await grow(['two2'], other)).toMatchObject(told);
      await other.infrastructure.removeMachine(ref, one, signal);
      await other.infrastructure.destroy(ref, signal);
      const { machines, unmanaged } = await look(other);
      expect([machines, unmanaged]).toEqual([
        [],
        [expect.objectContaining({ why: expect.stringContaining('owner me') })],
      ]);
    } finally {
      await other.close();
    }
    expect(there()).toHaveLength(1);
  });
});

it('a cluster of another provider has no cloud record, and no plugin is called for it', async () => {
  const { cloud: _, ...spec } = { ...ref.spec.spec, provider: 'local' as const };
  provider.registerSpec?.({ ...ref, spec: { ...ref.spec, spec } });
  expect(await provider.records.read(ref.cluster, signal)).toEqual({ ok: true, value: null });
  expect(must(await provider.listUnmanaged(signal))).toEqual([]);
  expect(existsSync(at('asked'))).toBe(false);
});

it('a machine is unmanaged if its cluster is neither declared nor recorded, and a failed list does not hide it', async () => {
  const other = named('other');
  must(await grow(['one1'], provider, other));
  const why = expect.stringContaining('its cluster other no longer exists');
  expect((await look()).unmanaged).toEqual([expect.objectContaining({ why })]);
  provider.registerSpec?.(other);
  expect((await look()).unmanaged).toEqual([]);
  expect(must(await provider.listUnmanaged(signal))).toEqual([]);
  const record = aRecord({ cluster: other.cluster, spec: other.spec });
  must(await provider.records.swap(other.cluster, null, record, signal));
  must(await provider.records.swap(other.cluster, 1, null, signal));
  expect((await look()).unmanaged).toEqual([expect.objectContaining({ why })]);
  provider.registerSpec?.(other);
  blame({ list: 'denied' });
  await clock.step(6_000);
  expect(kindOf(await provider.listUnmanaged(signal))).toBe('refused');
});

it('deleting a cluster deletes all its cloud resources', async () => {
  must(await grow(['one1', 'two2']));
  must(await ensure());
  for (const { id } of (await look()).machines) must(await provider.infrastructure.removeMachine(ref, id, signal));
  expect((await look()).shared.leftovers).toBe(1);
  must(await provider.infrastructure.destroy(ref, signal));
  expect(await look()).toMatchObject({ machines: [], shared: { state: 'absent', leftovers: 0 } });
  expect([there(), readdirSync(at('me', 'orders'))]).toEqual([[], []]);
});

it('a cluster counts as deleted when its machines are gone, not when the cloud accepts the request', async () => {
  must(await grow(['one1']));
  must(await ensure());
  blame({ delete: 'later' });
  must(await provider.infrastructure.removeMachine(ref, one, signal));
  expect(await look()).toMatchObject({ machines: [], shared: { leftovers: 2 } });
  const tried = provider.infrastructure.destroy(ref, signal);
  await clock.step(5_000);
  must(await tried);
  expect(asked('end')).toBe(0);
  // A minute later the list cannot be late any more, so the machine is deleted once more.
  await clock.step(60_000);
  expect((await look()).machines).toMatchObject([{ id: one }]);
  blame({});
  must(await provider.infrastructure.removeMachine(ref, one, signal));
  must(await provider.infrastructure.destroy(ref, signal));
  expect((await look()).shared).toMatchObject({ state: 'absent', leftovers: 0 });
});

it('a deletion resumes after a controller crash, even if the cloud lists no machines', async () => {
  must(await grow(['one1', 'two2']));
  must(await ensure());
  await clock.step(60_000);
  const dying = open('me', (name) => {
    if (name === 'remove-machine:during') throw new Error('it died');
  });
  for (const suffix of ['one1', 'two2'])
    await dying.infrastructure.removeMachine(ref, requestFor(ref, suffix).id, signal).catch(() => {});
  await dying.close();
  expect(there()).toEqual([]);
  expect(await look()).toMatchObject({ machines: [], shared: { leftovers: 1 } });
  must(await provider.infrastructure.destroy(ref, signal));
  expect((await look()).shared).toMatchObject({ state: 'absent', leftovers: 0 });
});

it('the doctor reports whether the plugin responds and whether an SSH key works', async () => {
  must(await grow(['one1']));
  const levels = async (document = ref) => {
    await clock.step(2_000);
    const exams = await provider.preflightMachines?.(document, signal);
    return exams?.map(({ machine, level, saw }) => `${machine} ${level}: ${saw}`);
  };
  expect(await levels()).toEqual([
    'paper ok: account ours, 1 machine owned by this controller',
    'ssh ok: new machines authorize 1 key',
  ]);
  blame({ list: 'denied' });
  expect(await levels(aRef({ ssh: { identityFile: '/no/key' } }))).toEqual([
    'program trouble: paper was denied access: the token is wrong',
    'ssh trouble: spec.cloud.ssh: /no/key contains no key that skep can read',
  ]);
  blame({});
  expect((await levels(named('other')))?.[2]).toMatch(
    /^paper warning: machine prod-managers-one1 .* is unused: its cluster prod no longer exists/,
  );
  provider.registerSpec?.(ref);
  expect(await levels(named('other'))).toHaveLength(2);
  expect(await levels(aRef({ program: 'none' }))).toEqual([
    expect.stringContaining('program trouble: spec.cloud: none: it is not in'),
    expect.any(String),
  ]);
});

it.each([
  ['damaged', () => writeFileSync(at('me', 'orders', 'prod.json'), '{')],
  ['from a newer skep', () => writeFileSync(at('me', 'orders', 'prod.json'), '{"machines": []}')],
  [
    'unreadable',
    () => {
      rmSync(at('me', 'orders', 'prod.json'));
      mkdirSync(at('me', 'orders', 'prod.json'));
    },
  ],
])('claims that are %s are not treated as empty', async (_, spoil) => {
  must(await grow(['one1']));
  spoil();
  expect(kindOf(await grow(['two2']))).toBe('unreachable');
  await clock.step(6_000);
  expect(kindOf(await provider.infrastructure.observe(ref, signal))).toBe('unreachable');
  expect(there()).toHaveLength(1);
});

it('a corrupt claims file can be removed as advised, and machines are then found by their tags', async () => {
  must(await grow(['one1']));
  writeFileSync(at('me', 'orders', 'prod.json'), '{');
  await clock.step(6_000);
  const said = await provider.infrastructure.observe(ref, signal);
  const [, file = ''] = /or remove (\S+) so that/.exec(said.ok ? '' : detailOf(said.problem)) ?? [];
  rmSync(file);
  expect(await stateOf(one)).toBeDefined();
  must(await ensure());
  must(await grow(['one1']));
  expect([there().length, asked('create')]).toEqual([1, 1]);
});

it('a cluster does not count as deleted while one of its machines may still be created', async () => {
  blame({ create: 'silent' });
  expect(kindOf(await grow(['one1']))).toBe('unreachable');
  blame({});
  must(await provider.infrastructure.removeMachine(ref, one, signal));
  // The pass waits, or skep would ask the cloud again and again.
  const tried = provider.infrastructure.destroy(ref, signal);
  await clock.step(5_000);
  must(await tried);
  expect((await look()).shared.leftovers).toBe(1);
  await clock.step(60_000);
  must(await provider.infrastructure.destroy(ref, signal));
  expect((await look()).shared.leftovers).toBe(0);
});

it('the record is deleted after the machines, although a restarted controller reads their connection settings from it', async () => {
  // No sshd listens at this port of loopback.
  writeFileSync(at('ssh'), 'Host *\n  Port 1\n');
  blame({ address: '127.0.0.1' });
  const its = aRef({ ssh: { identityFile: join(keys, 'key'), config: at('ssh') } });
  const record = (revision: number) => aRecord({ cluster: its.cluster, spec: its.spec, revision });
  must(await provider.records.swap(its.cluster, null, record(1), signal));
  must(await grow(['one1'], provider, its));
  await look(provider, its);
  must(await provider.records.swap(its.cluster, 1, record(2), signal));
  expect(readFileSync(at('me', 'cloud', 'prod.json'), 'utf8')).toContain('"ssh": "127.0.0.1"');
  must(await provider.infrastructure.removeMachine(its, one, signal));
  await provider.close();
  provider = open();
  expect(must(await provider.records.read(its.cluster, signal))?.revision).toBe(2);
  await look(provider, its);
  must(await provider.infrastructure.destroy(its, signal));
  must(await provider.records.swap(its.cluster, 2, null, signal));
  expect(readdirSync(at('me', 'cloud'))).toEqual([]);
});

it('one empty listing after the loss of the state directory writes no new record, and the cluster is then held', async () => {
  must(await grow(['one1']));
  await provider.close();
  rmSync(at('me'), { recursive: true });
  provider = open();
  provider.registerSpec?.(ref);
  blame({ list: 'empty' });
  expect(must(await provider.records.read(ref.cluster, signal))).toBeNull();
  blame({});
  await clock.step(2_000);
  const record = aRecord({ cluster: ref.cluster, spec: ref.spec, revision: 1 });
  expect(kindOf(await provider.records.swap(ref.cluster, null, record, signal))).toBe('conflict');
  const observed = anObserved({ infrastructure: ok(await look()) });
  expect(missingRecordHold(expand(ref.spec, record.source), observed)?.why).toContain(one);
});
