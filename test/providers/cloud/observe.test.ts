import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import type { MachineId, NodeId } from '../../../src/model/ids.ts';
import type { InfrastructureView, Machine } from '../../../src/model/observed.ts';
import { createObserve } from '../../../src/providers/cloud/observe.ts';
import type { ClusterMachines, Tracker } from '../../../src/providers/cloud/tracker.ts';
import { must } from '../../conformance/subject.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { aCloudRef } from './a-cloud-ref.ts';

const { signal } = new AbortController();
const id = 'prod-web-a1b2' as MachineId;
const engine = { version: '20.10.24', swarm: 'inactive', nodeId: null, isManager: false, error: null } as const;

interface Case {
  /** What the machine says of itself. */
  readonly says: Partial<Machine>;
  readonly version?: string;
  readonly isInstalling?: boolean;
  readonly lastError?: string;
}

async function look({ says, version, isInstalling = false, lastError }: Case): Promise<Machine | undefined> {
  const claim = { name: id, pool: 'web', zone: 'a', hash: 'v1:a', at: 0, id: '1' };
  const facts = { zone: 'a', address: '10.0.0.1', private: null, createdAt: null, ends: null, tags: {} };
  const listed = { id: '1', name: id, state: 'running', ...facts } as const;
  const seen: ClusterMachines = {
    tracked: {
      machines: [{ claim, listed }],
      duplicates: [],
      impostors: [],
      listedCount: 1,
      undeleted: [],
      others: [],
      doubt: null,
      isEmpty: false,
    },
    ...{ stored: { account: null, claims: [claim] }, listing: { account: null, machines: [listed] }, fingerprint: '' },
  };
  const tracker: Pick<Tracker, 'read' | 'operationOn' | 'isNew' | 'lastFailureOf'> = {
    read: async () => ok(seen),
    operationOn: () => (isInstalling ? 'install' : null),
    isNew: () => false,
    lastFailureOf: () => ({ lastError: lastError ?? null, isRefused: false }),
  };
  const machine: Machine = {
    ...{ id, pool: 'web', zone: 'a', address: '10.0.0.1', hash: '', state: 'running', neverStarted: false },
    ...{ createdAt: 0, engine: null, detail: null, ...says },
  };
  const view = { machines: [machine], shared: {}, unmanaged: [] } as unknown as InfrastructureView;
  const observe = createObserve({
    ...{ owner: 'me', clusters: async () => [], tracker: tracker as Tracker, clock: createFakeClock() },
    sshList: { sshMachines: undefined as never, idOf: () => null, set: () => {} },
    watch: { hasSubscribers: () => false, follow: () => signal, pollSoon: () => {} },
    livenessProbe: { follow: () => {}, isUnreachable: () => false },
    visit: async () => ok(view),
  });
  const ref = aCloudRef();
  const spec = structuredClone(ref.spec);
  Object.assign(spec.spec.engine, { version: version ?? null });
  return must(await observe({ ...ref, spec }, signal)).machines[0];
}

const BARE = { state: 'stopped', neverStarted: true } as const;

describe('a new machine', () => {
  it.each<[string, Case, Partial<Machine>]>([
    [
      'without Docker needs to be started, which installs it',
      { says: BARE, version: '28.5.2' },
      { state: 'stopped', neverStarted: true, detail: 'Docker is not installed yet' },
    ],
    [
      'with another Docker version gets the declared one first',
      { says: { engine }, version: '28.5.2' },
      { state: 'stopped', neverStarted: true, engine: null, detail: 'its engine is 20.10.24, declared 28.5.2' },
    ],
    [
      'reports why Docker could not be installed',
      { says: BARE, version: '28.5.2', lastError: 'apt has no docker-ce' },
      { state: 'stopped', detail: 'apt has no docker-ce' },
    ],
    [
      'counts as booting while Docker is being installed, even if an engine responds',
      { says: { engine }, version: '28.5.2', isInstalling: true },
      { state: 'booting', engine: null, detail: 'Docker 28.5.2 is being installed' },
    ],
    [
      'without Docker waits until the spec declares a version',
      { says: BARE },
      { state: 'unknown', detail: expect.stringContaining('set spec.engine.version') },
    ],
    ['with the declared Docker can join', { says: { engine }, version: '20.10' }, { state: 'running', engine }],
  ])('%s', async (_, its, expected) => {
    expect(await look(its)).toMatchObject(expected);
  });
});

it('a machine with an unexpected host key counts as a different machine, and cannot be trusted manually', async () => {
  const silence = { kind: 'host-key-changed' } as const;
  const silent = await look({ says: { silence, detail: 'If the change is expected: skep trust prod a1b2' } });
  expect(silent).toMatchObject({ state: 'running', silence: { kind: 'another-machine' }, detail: null });
});

it('a cloud machine is never removed for lacking an entry in the spec', async () => {
  const leaving = { cause: 'undeclared', at: null } as const;
  expect((await look({ says: { engine, leaving } }))?.leaving).toBeUndefined();
});

it('a node with an undeclared Docker version is left unchanged until it is replaced', async () => {
  const member = { ...engine, swarm: 'active', nodeId: 'node1' as NodeId } as const;
  expect(await look({ says: { engine: member }, version: '28.5.2' })).toMatchObject({
    state: 'running',
    engine: member,
  });
});

describe('an unreachable node', () => {
  const member = { ...engine, swarm: 'active', nodeId: 'node1' as NodeId } as const;
  const localData = [{ kind: 'volume', name: 'db' }] as const;

  interface Silence {
    readonly isSilent?: boolean;
    /** skep started the machine a moment ago, and the first list had it so. */
    readonly startedAs?: 'running' | 'stopped';
    /** When the cloud says why, a look is under way, which waits for the machine. */
    readonly isWaitedFor?: boolean;
  }

  /** How it is seen after it answered, by how the cloud lists it then. */
  async function silentNode(
    listed: 'running' | 'stopped' | null,
    { isSilent = false, startedAs, isWaitedFor = false }: Silence = {},
  ) {
    const news = new AbortController();
    const isNew = (): boolean => startedAs !== undefined;
    const clock = createFakeClock();
    const facts = { zone: 'a', address: '10.0.0.1', private: null, createdAt: null, ends: null, tags: {} };
    const claim = { name: id, pool: 'web', zone: 'a', hash: 'v1:a', at: 0, id: '1', isListed: true } as const;
    const others = { claim: { ...claim, name: 'other' as MachineId, id: '2' } };
    let state: 'running' | 'stopped' | null = startedAs ?? 'running';
    const asked: (number | undefined)[] = [];
    const look = async () => {
      const machine = state && ({ id: '1', name: id, state, ...facts } as const);
      const machines = [
        { claim, listed: machine },
        { ...others, listed: { id: '2', name: 'other', state: 'running', ...facts } as const },
      ];
      const none = { duplicates: [], impostors: [], undeleted: [], others: [], doubt: null, isEmpty: false };
      const tracked = { machines, listedCount: 2, ...none };
      return ok({
        tracked,
        stored: { account: null, claims: [claim] },
        listing: { account: null, machines: [] },
        fingerprint: '',
      });
    };
    const observe = createObserve({
      ...{ owner: 'me', clusters: async () => [], clock },
      tracker: { read: look, operationOn: () => null, isNew, lastFailureOf: () => ({}) } as unknown as Tracker,
      sshList: { sshMachines: undefined as never, idOf: () => null, set: () => {} },
      watch: { hasSubscribers: () => true, follow: () => news.signal, pollSoon: () => {} },
      livenessProbe: { follow: () => {}, isUnreachable: () => isSilent },
      visit: async (_, until, patience) => {
        asked.push(patience.get(id));
        if (isWaitedFor && asked.length === 2) {
          state = listed;
          news.abort();
          until.throwIfAborted();
        }
        const answer = asked.length === 1 ? { engine: member, localData } : { engine: null, localData: null };
        const at = { pool: 'web', zone: 'a', address: '10.0.0.1', hash: '', neverStarted: false, createdAt: 0 };
        const machines = [{ id, ...at, state: 'running', detail: null, ...answer }];
        return ok({ machines, shared: {}, unmanaged: [] } as unknown as InfrastructureView);
      },
    });
    const ref = aCloudRef();
    must(await observe(ref, signal));
    if (!isWaitedFor) state = listed;
    const seen = must(await observe(ref, signal)).machines.find((each) => each.id === id);
    return { seen, patienceMs: asked.at(-1) };
  }

  it('is dead if the cloud reports it stopped or deleted, and keeps its known local data', async () => {
    expect((await silentNode('stopped')).seen).toMatchObject({ isDead: true, state: 'stopped', localData });
    expect((await silentNode(null)).seen).toMatchObject({ isDead: true, state: 'unknown', localData });
  });

  it('is only unreachable while the cloud reports it running', async () => {
    const { seen, patienceMs } = await silentNode('running');
    expect(seen?.isDead).toBeUndefined();
    expect(patienceMs).toBeUndefined();
  });

  it('is probed briefly if the cloud reports it stopped, and not at all if it just became unreachable', async () => {
    expect((await silentNode('stopped')).patienceMs).toBe(1_000);
    expect((await silentNode('stopped', { isSilent: true })).patienceMs).toBe(0);
  });

  it('is no longer waited for once the cloud reports the cause', async () => {
    const { seen, patienceMs } = await silentNode('stopped', { isSilent: true, isWaitedFor: true });
    expect([seen?.isDead, patienceMs]).toEqual([true, 0]);
  });

  it('is dead even if skep just started it, unless the list may predate the start', async () => {
    expect((await silentNode('stopped', { startedAs: 'running' })).seen?.isDead).toBe(true);
    expect((await silentNode('stopped', { startedAs: 'stopped' })).seen?.isDead).toBeUndefined();
  });
});
