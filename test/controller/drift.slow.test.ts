import { beforeEach, describe, expect, it } from 'vitest';
import type { MachineId } from '../../src/model/ids.ts';
import type { Member } from '../../src/model/swarm/swarm-view.ts';
import type { SpecOptions } from '../support/planner/builders.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

const SPEC = {
  managers: 3,
  workers: { web: { count: 2, nodeLabels: { tier: 'web' } } },
} as const satisfies SpecOptions;

describe('a running cluster', () => {
  let sim: ReturnType<typeof createSimulatedController>;
  let worker: MachineId;

  const members = async (): Promise<readonly Member[]> => (await sim.world()).swarm?.members ?? [];
  const member = async (hostname: string = worker): Promise<Member> => {
    const found = (await members()).find((m) => m.hostname === hostname);
    if (!found) throw new Error(`no member ${hostname}`);
    return found;
  };
  const options = async () => (await sim.world()).swarm?.options;
  const told = (code: string): readonly string[] =>
    sim.events.flatMap((event) => (event.code === code ? [event.data?.what ?? ''] : []));
  const relabelled = (): number => told('SKP302').filter((what) => what.includes('with its labels')).length;
  const drift = () => sim.status().status.drift;
  const record = () => sim.worlds.read(sim.cluster)?.record;

  beforeEach(async () => {
    sim = createSimulatedController();
    sim.declare(SPEC);
    await sim.keep();
    worker = (await sim.world()).machines.find((m) => m.pool === 'web')?.id as MachineId;
    sim.events.length = 0;
  });

  describe('whose labels were changed manually', () => {
    it('has them restored, keeps additional labels, and reports the drift', async () => {
      await sim.acts.labelByHand(sim.cluster, worker, { tier: 'db', 'skep.zone': null, rack: '7' });
      const { zone } = (await sim.world()).machines.find((m) => m.id === worker) ?? {};
      const passes = await sim.keep();
      expect(await member()).toMatchObject({
        availability: 'active',
        labels: { tier: 'web', rack: '7', 'skep.zone': zone },
      });
      expect(passes[0]?.status.drift).toMatchObject([
        {
          what: `node ${worker}`,
          difference: `skep.zone is missing, declared ${zone}, tier is db, declared web`,
          count: 0,
        },
      ]);
      expect(told('SKP208')).toEqual([expect.stringContaining('tier is db, declared web')]);
      expect([relabelled(), drift()]).toEqual([1, []]);
    });

    it('has the pool label of a healthy node restored without pausing the node', async () => {
      await sim.acts.labelByHand(sim.cluster, worker, { 'skep.pool': null });
      await sim.keep();
      expect(await member()).toMatchObject({ availability: 'active', labels: { 'skep.pool': 'web' } });
      expect(told('SKP208')).toHaveLength(1);
    });

    it('is corrected immediately even if the last correction has a timestamp in the future', async () => {
      await sim.acts.labelByHand(sim.cluster, worker, { tier: 'db' });
      await sim.keep();
      const before = relabelled();
      sim.ports.clock = { ...sim.clock, now: () => sim.clock.now() - 3_600_000 };
      await sim.acts.labelByHand(sim.cluster, worker, { tier: 'db' });
      await sim.pass();
      expect(relabelled()).toBe(before + 1);
    });

    it('backs off from repeated corrections, reports them, and eventually converges', async () => {
      const fight = async (ms: number, everyMs: number): Promise<number> => {
        const before = relabelled();
        for (const end = sim.clock.now() + ms; sim.clock.now() < end; await sim.clock.step(everyMs)) {
          await sim.acts.labelByHand(sim.cluster, worker, { tier: 'db' });
          await sim.pass();
        }
        return relabelled() - before;
      };
      expect(await fight(60_000, 500)).toBeLessThanOrEqual(7); // after 0, 1, 3, 7, 15, 31 s
      expect(await fight(600_000, 5_000)).toBeLessThanOrEqual(5);
      expect(told('SKP209').length).toBeGreaterThan(0);
      expect(sim.status().status.because).toMatch(/it has recurred \d+ times/);
      expect(drift()[0]?.answer).toMatch(/corrected again at \d{4}-/);
      await sim.keep(400_000);
      expect((await member()).labels.tier).toBe('web');
      // Long quiet, and the next hand is an accident again.
      await sim.clock.step(1_200_000);
      await sim.keep();
      expect(record()?.corrections).toEqual({});
    });

    it('is corrected immediately when the spec changes, regardless of earlier backoff', async () => {
      for (let i = 0; i < 20; i++) {
        await sim.acts.labelByHand(sim.cluster, worker, { tier: 'db' });
        await sim.pass();
      }
      expect((await member()).labels.tier).toBe('db');
      sim.declare({ ...SPEC, workers: { web: { count: 2, nodeLabels: { tier: 'front' } } } });
      for (let i = 0; i < 3; i++) await sim.pass();
      expect((await member()).labels.tier).toBe('front');
    });

    it('leaves a node labeled skep.hold unchanged, and reports that', async () => {
      await sim.acts.labelByHand(sim.cluster, worker, { tier: 'db', 'skep.hold': 'mine' });
      await sim.keep();
      expect((await member()).labels).toMatchObject({ tier: 'db', 'skep.hold': 'mine' });
      expect(sim.status().status.holds).toMatchObject([{ reason: 'Paused', what: `change ${worker}` }]);
    });
  });

  it('applies the labels in its spec, and removes only labels that came from the spec', async () => {
    await sim.acts.labelByHand(sim.cluster, worker, { disk: 'mine' });
    sim.declare({ ...SPEC, workers: { web: { count: 2, nodeLabels: { tier: 'front', ssd: 'yes' } } } });
    await sim.keep();
    expect((await member()).labels).toMatchObject({ tier: 'front', ssd: 'yes', disk: 'mine' });
    sim.declare({ ...SPEC, workers: { web: { count: 2 } } });
    await sim.keep();
    const { labels } = await member();
    expect([labels.tier, labels.ssd, labels.disk]).toEqual([undefined, undefined, 'mine']);
    expect([told('SKP208'), sim.status().status.phase]).toEqual([[], 'Ready']);
    // What a person puts there afterwards is theirs, though it was ours once.
    await sim.acts.labelByHand(sim.cluster, worker, { ssd: 'mine' });
    await sim.clock.step(60_000);
    await sim.keep();
    expect((await member()).labels.ssd).toBe('mine');
  });

  it('removes labels from a spec that was superseded before it was fully applied', async () => {
    sim.declare({ ...SPEC, workers: { web: { count: 2, nodeLabels: { half: 'way' } } } });
    for (let i = 0; i < 3; i++) await sim.pass();
    expect((await member()).labels.half).toBe('way');
    sim.declare(SPEC);
    await sim.keep();
    expect((await members()).filter((m) => m.labels.half !== undefined)).toEqual([]);
  });

  describe('whose swarm options were changed', () => {
    it('manually has them corrected and reported', async () => {
      await sim.acts.setOptionsByHand(sim.cluster, { taskHistoryLimit: 1, certExpiryMs: 3_600_000 });
      await sim.keep();
      expect(await options()).toEqual({
        taskHistoryLimit: 5,
        dispatcherHeartbeatMs: 5_000,
        certExpiryMs: 7_776_000_000,
      });
      expect(told('SKP208')).toEqual([
        'swarm options: taskHistoryLimit is 1, declared 5, certExpiry is 1h, declared 90d; corrected',
      ]);
    });

    it('in the spec applies them without reporting drift', async () => {
      const before = (await sim.world()).swarm;
      sim.declare({
        ...SPEC,
        spec: { swarm: { taskHistoryLimit: 3, dispatcherHeartbeat: '7s', certExpiry: '30d' } },
      });
      await sim.keep();
      expect(await options()).toEqual({
        taskHistoryLimit: 3,
        dispatcherHeartbeatMs: 7_000,
        certExpiryMs: 2_592_000_000,
      });
      expect([told('SKP208'), sim.status().status.phase]).toEqual([[], 'Ready']);
      expect((await sim.world()).swarm?.id).toBe(before?.id);
    });

    it('is created with the options in its spec, in a single step', async () => {
      const other = createSimulatedController(2);
      other.declare({ spec: { swarm: { taskHistoryLimit: 9 } } });
      await other.keep();
      expect((await other.world()).swarm?.options.taskHistoryLimit).toBe(9);
      expect(other.events.filter((e) => e.data?.what?.includes('options of the swarm'))).toEqual([]);
    });
  });

  describe('with a manually drained or paused node', () => {
    it.each(['drain', 'pause'] as const)('keeps the %s and shows how to clear it', async (availability) => {
      await sim.acts.editMember(sim.cluster, worker, { availability });
      await sim.keep();
      expect((await member()).availability).toBe(availability);
      const { status } = sim.status();
      expect(status.drift).toMatchObject([
        {
          what: `node ${worker}`,
          difference: `availability was manually set to ${availability}`,
          answer: expect.stringContaining(worker),
        },
      ]);
      expect(status.nodes.filter(({ aside }) => aside).map(({ name }) => name)).toEqual([worker]);
      expect(status.phase).toBe('Ready');
      expect(status.because).toContain(`availability was manually set to ${availability}`);
      expect(status.pools.find((p) => p.name === 'web')).toMatchObject({ declared: 2, ready: 1 });
      const since = status.drift[0]?.since;
      await sim.clock.step(60_000);
      await sim.pass();
      expect(drift()[0]?.since).toBe(since);
      expect(told('SKP208')).toHaveLength(1);
    });

    it('reactivates the node if its pool sets undoManualDrain', async () => {
      const manager = (await sim.world()).machines.find((m) => m.pool === 'managers')?.id as MachineId;
      for (const id of [worker, manager]) await sim.acts.drainByHand(sim.cluster, id);
      sim.declare({ ...SPEC, workers: { web: { ...SPEC.workers.web, health: { undoManualDrain: true } } } });
      await sim.keep();
      expect([(await member()).availability, (await member(manager)).availability]).toEqual(['active', 'drain']);
    });
  });

  describe('whose spec drains the managers', () => {
    const drained = { ...SPEC, spec: { managers: { count: 3, availability: 'Drain' } } } as const;
    const availabilities = async () => (await members()).filter((m) => m.manager !== null).map((m) => m.availability);

    it('drains them, counts them as ready, and reactivates them when the spec changes back', async () => {
      sim.declare(drained);
      await sim.keep();
      expect(await availabilities()).toEqual(['drain', 'drain', 'drain']);
      expect(sim.status().status.pools[0]).toMatchObject({ name: 'managers', ready: 3 });
      expect([drift(), told('SKP208')]).toEqual([[], []]);
      sim.declare(SPEC);
      await sim.keep();
      expect(await availabilities()).toEqual(['active', 'active', 'active']);
      expect((await members()).filter((m) => m.labels['skep.availability'] !== undefined)).toEqual([]);
    });

    it('drains a manually reactivated manager again', async () => {
      sim.declare(drained);
      await sim.keep();
      const manager = (await sim.world()).machines.find((m) => m.pool === 'managers')?.id as MachineId;
      await sim.acts.editMember(sim.cluster, manager, { availability: 'active' });
      await sim.keep();
      expect(await availabilities()).toEqual(['drain', 'drain', 'drain']);
      expect(told('SKP208')).toEqual([expect.stringContaining('availability is active, declared drain')]);
    });
  });

  it('repairs a damaged network, and reports what was missing', async () => {
    await sim.acts.damageInfrastructure(sim.cluster, 'the forwarder is missing');
    const passes = await sim.keep();
    expect(passes[0]?.status.drift).toMatchObject([{ what: 'infrastructure', difference: 'the forwarder is missing' }]);
    expect(told('SKP208')).toEqual(['infrastructure: the forwarder is missing; corrected']);
    expect(sim.status().status.infrastructure.state).toBe('ready');
  });

  it('reports no drift before it has matched its spec once', async () => {
    const other = createSimulatedController(2);
    other.declare(SPEC);
    while (other.worlds.read(other.cluster)?.carriers == null) await other.pass();
    await other.acts.damageInfrastructure(other.cluster, 'the forwarder is missing');
    await other.keep();
    expect(other.events.filter(({ code }) => code === 'SKP208')).toEqual([]);
  });

  it('shows a manually joined member, and never modifies it', async () => {
    await sim.acts.joinByHand(sim.cluster, 'laptop');
    await sim.clock.step(60_000);
    await sim.keep();
    expect(sim.status().status.strangers).toEqual([
      { what: 'member laptop', why: 'it belongs to no machine of this cluster' },
    ]);
    sim.declare({ ...SPEC, workers: {} });
    await sim.keep();
    expect(await member('laptop')).toMatchObject({ state: 'ready', availability: 'active', labels: {} });
  });

  it('keeps its earlier machine hash without engine.config, and gets a different hash with it', () => {
    const hash = (spec: object) => sim.declare({ ...SPEC, spec: { ...spec } }).pools.map((p) => p.machineHash);
    const [plain] = hash({});
    expect(hash({ engine: { config: {} } })[0]).toBe(plain);
    expect(hash({ engine: { config: { debug: true } } })[0]).not.toBe(plain);
    expect(hash({ swarm: { taskHistoryLimit: 1 }, health: { undoManualDrain: true } })[0]).toBe(plain);
  });
});
