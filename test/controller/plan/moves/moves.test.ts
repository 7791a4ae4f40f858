import { describe, expect, it } from 'vitest';
import { type Failpoint, noFailpoint } from '../../../../src/base/failpoint.ts';
import { fail, ok } from '../../../../src/base/result.ts';
import { withoutEmptiedVolumes } from '../../../../src/controller/plan/moves/emptied.ts';
import { planMove } from '../../../../src/controller/plan/moves/move.ts';
import { operationForPhase } from '../../../../src/controller/plan/moves/phase-work.ts';
import type { Move } from '../../../../src/model/data/move.ts';
import type { Intent } from '../../../../src/model/record.ts';
import { aMachine, anInfrastructure, aService, aSwarm } from '../../../support/planner/builders.ts';
import { namesOf, recordOf } from '../../../support/planner/healing.ts';
import { createSimulatedController } from '../../../support/planner/simulated-controller.ts';
import { aNode } from '../../../support/planner/worlds.ts';

const STORE = { to: 'rest:http://store/', env: {}, image: 'restic' };

/** A database on the first of two workers, in a simulated world. */
async function aDatabase(failpoint: Failpoint = noFailpoint, sharers: readonly string[] = []) {
  const backups = { to: STORE.to, env: 'backup.env' };
  const sim = createSimulatedController(1, { failpoint });
  sim.declare({ managers: 1, workers: { web: 2 }, spec: { backups } });
  await sim.keep();
  const store = { isSilent: false };
  const read = async () => (store.isSilent ? fail('the store does not answer') : ok(STORE));
  Object.assign(sim.ports, { stores: { read } });
  const [w1 = '', w2 = ''] = await namesOf(sim, 'web');
  const constraints = [`node.hostname==${w1}`];
  for (const name of ['db', ...sharers])
    await sim.acts.deployService(sim.cluster, { name, replicas: 1, localData: ['pg'], constraints });
  await sim.clock.step(10_000);
  const ask = (to: string) => {
    const intent = { id: to, kind: 'move', by: 'ada', at: sim.clock.now(), reason: null, until: null } as const;
    sim.intents.push({ ...intent, service: 'db', to, limitMs: 60_000 } as Intent);
  };
  const move = async (): Promise<Move | undefined> => (await recordOf(sim)).backups?.move;
  async function until(phase: Move['phase']): Promise<Move> {
    for (let i = 0; i < 400; i += 1) {
      // A controller that was killed is followed by the next one.
      const { nextMs } = await sim.pass().catch(() => ({ nextMs: 1_000 }));
      const now = await move();
      if (now?.phase === phase) return now;
      await sim.clock.step(Math.min(nextMs ?? 1_000, 1_000));
    }
    throw new Error(`still ${JSON.stringify(await move())}`);
  }
  const services = async () => (await sim.world()).swarm?.services ?? [];
  const service = async () => (await services()).find(({ name }) => name === 'db');
  /** What people read afterwards, in the status and in the history. */
  const told = () => {
    const { done = [] } = sim.status().status;
    const logged = sim.events.flatMap(({ code, data }) => (code === 'SKP212' ? [data?.what] : []));
    return {
      done: done.filter(({ request }) => request).map(({ what, why }) => (why ? `${what}: ${why}` : what)),
      logged,
    };
  };
  return { sim, store, w1, w2, ask, until, service, services, told };
}

describe('a move', () => {
  it('restarts its service after a cancellation only once the old container has exited', async () => {
    const { sim, w1, w2, ask, until, service } = await aDatabase();
    let isRunning = true;
    const runsService = async (_: unknown, machine: string) => ok(isRunning && machine === w1);
    Object.assign(sim.provider.data ?? {}, { runsService });
    ask(w2);
    await until('last-copy');
    ask(w1);
    await until('return');
    for (let pass = 0; pass < 3; pass++) await sim.pass();
    expect((await service())?.replicas).toBe(0);
    isRunning = false;
    await until('over');
    expect((await service())?.replicas).toBe(1);
  });

  it.each([
    ['the default', undefined, 40_000],
    ['its own', 90_000, 120_000],
  ])('restarts its service on a silent engine only after %s grace period and a margin', async (_, graceMs, waitMs) => {
    const { sim, w1, w2, ask, until, service } = await aDatabase();
    const runsService = async () => fail({ kind: 'unreachable', what: w1 });
    Object.assign(sim.provider.data ?? {}, { runsService, stopTimesOf: async () => ok({ graceMs }) });
    ask(w2);
    const { stoppedAt = 0 } = await until('last-copy');
    ask(w1);
    await until('return');
    await sim.clock.step(stoppedAt + waitMs - 1_000 - sim.clock.now());
    for (let pass = 0; pass < 3; pass++) await sim.pass();
    expect((await service())?.replicas).toBe(0);
    await sim.clock.step(1_000);
    await sim.pass();
    expect((await service())?.replicas).toBe(1);
  });

  it('finishes past its limit if an operator started it, and its source is lost after the final copy', async () => {
    const { sim, w1, w2, ask, until, service } = await aDatabase();
    ask(w2);
    await until('last-bring');
    await sim.acts.removeMachine(sim.cluster, w1 as never);
    await sim.clock.step(600_000);
    expect((await until('over')).why).toBeUndefined();
    expect(await service()).toMatchObject({ replicas: 1, constraints: [`node.hostname==${w2}`] });
  });

  it('returns to the source node when it is canceled or the destination is unschedulable', async () => {
    const { sim, w1, w2, ask, until, service, told } = await aDatabase();
    const here = { replicas: 1, constraints: [`node.hostname==${w1}`] };
    ask(w2);
    await until('last-copy');
    expect(await service()).toMatchObject({ ...here, replicas: 0 });
    await sim.clock.step(1_000);
    ask(w1);
    expect(await until('over')).toMatchObject({ why: 'canceled by ada', awayMs: expect.any(Number) });
    expect(await service()).toMatchObject(here);
    expect(told().done).toEqual([
      expect.stringMatching(`^did not move db to ${w2}: canceled by ada; downtime \\d+ s$`),
    ]);
    await sim.clock.step(1_000);
    ask(w2);
    await until('last-bring');
    await sim.acts.drainByHand(sim.cluster, w2 as never);
    expect(await until('return')).toMatchObject({ why: `${w2} is not accepting tasks` });
    await sim.clock.step(1_000);
    await sim.pass();
    expect(await service()).toMatchObject(here);
  });

  it('records the disk of the destination before the service is seen running there', async () => {
    const { sim, w2, ask, until, service } = await aDatabase();
    ask(w2);
    await until('start');
    // The clock stands still, so no task starts.
    for (let i = 0; i < 4; i += 1) await sim.pass();
    expect((await service())?.constraints).toEqual([`node.hostname==${w2}`]);
    expect((await sim.world()).swarm?.tasks).toMatchObject([{ state: 'starting' }]);
    expect((await recordOf(sim)).disks).toMatchObject({ db: { node: w2 } });
  });

  describe('leaves an empty volume that', () => {
    async function afterMove() {
      const { sim, w1, w2, ask, until } = await aDatabase();
      ask(w2);
      await until('over');
      async function markOnSource() {
        for (let i = 0; i < 5; i += 1) await sim.clock.step(2_000).then(() => sim.pass());
        const { disks = [], volumes = {} } = (await recordOf(sim)).data ?? {};
        return volumes.pg?.find(({ disk = -1 }) => disks[disk]?.node === w1)?.mark;
      }
      return { sim, w1, w2, markOnSource };
    }

    it('stays recorded as empty, so that it blocks no later removal of its node', async () => {
      expect(await (await afterMove()).markOnSource()).toBe('emptied');
    });

    it('is not mistaken for network storage when the destination is lost', async () => {
      const { sim, w2, markOnSource } = await afterMove();
      await markOnSource();
      await sim.acts.removeMachine(sim.cluster, w2 as never);
      expect(await markOnSource()).toBe('emptied');
      expect((await recordOf(sim)).data?.disks).toContainEqual(expect.objectContaining({ node: w2 }));
    });

    it('no longer counts as empty once a task has run on it', async () => {
      const { sim, w1, markOnSource } = await afterMove();
      await markOnSource();
      const constraints = [`node.hostname==${w1}`];
      await sim.acts.deployService(sim.cluster, { name: 'db', replicas: 1, localData: ['pg'], constraints });
      expect(await markOnSource()).not.toBe('emptied');
    });
  });

  it('is not mistaken for an empty start when the source node is lost before the next backup', async () => {
    const { sim, w1, w2, ask, until } = await aDatabase();
    const database = { name: 'db', replicas: 1, localData: ['pg'], constraints: [`node.hostname==${w1}`] };
    await sim.acts.deployService(sim.cluster, { ...database, labels: { 'skep.backup': 'files' } });
    async function untilBackedUpOn(node: string) {
      for (let i = 0; i < 200; i += 1) {
        await sim.pass();
        const { operation, services } = (await recordOf(sim)).backups ?? {};
        if (!operation && services?.db?.good?.node === node) return services.db;
        await sim.clock.step(operation ? 1_000 : 1_800_000);
      }
      throw new Error(`no backup on ${node}`);
    }
    await untilBackedUpOn(w1);
    ask(w2);
    await until('over');
    await sim.acts.removeMachine(sim.cluster, w1 as never);
    const entry = await untilBackedUpOn(w2);
    expect([entry.notRestored, entry.movedTo]).toEqual([undefined, undefined]);
  });

  it('catches up once more, and prepares the containers of the final copy, before it stops the service', async () => {
    const { sim, w1, w2, ask, until, service } = await aDatabase();
    const prepared: (readonly [string, string, number | null | undefined])[] = [];
    const { data } = sim.ports.providers.simulated;
    Object.assign(data ?? {}, {
      prepare: (_: unknown, machine: string, { id }: { id: string }) =>
        void prepared.push([machine, id, sim.worlds.read(sim.cluster)?.swarms[0]?.services[0]?.replicas]),
    });
    const workIn = async (phase: Move['phase']) => {
      await until(phase);
      const { machine, id } = (await recordOf(sim)).backups?.work ?? {};
      return [machine, id, 1];
    };
    ask(w2);
    expect(await until('stop')).toMatchObject({ rounds: 2 });
    const final = [await workIn('last-copy'), await workIn('last-bring')];
    expect(prepared).toEqual(final);
    expect(final.map(([machine]) => machine)).toEqual([w1, w2]);
    expect(await service()).toMatchObject({ replicas: 0 });
  });

  it('repeats the final copy as a new operation when the service was updated meanwhile', async () => {
    const { sim, w1, w2, ask, until } = await aDatabase();
    const workId = async () => (await recordOf(sim)).backups?.work?.id;
    ask(w2);
    await until('last-copy');
    const first = await workId();
    const constraints = [`node.hostname==${w1}`];
    await sim.acts.deployService(sim.cluster, { name: 'db', replicas: 1, localData: ['pg'], constraints });
    await until('stop');
    await until('last-copy');
    expect(await workId()).not.toBe(first);
  });

  it('leaves no service stopped when the cluster is paused', async () => {
    const { sim, w1, w2, ask, until, service } = await aDatabase();
    ask(w2);
    await until('last-copy');
    expect(await service()).toMatchObject({ replicas: 0 });
    const pause = { id: 'pause', kind: 'pause', by: 'ada', at: sim.clock.now(), reason: null, until: null } as const;
    sim.intents.push(pause as Intent);
    expect(await until('tidy')).toMatchObject({ why: 'the cluster was paused' });
    expect(await service()).toMatchObject({ replicas: 1, constraints: [`node.hostname==${w1}`] });
    expect(sim.status().status.holds).toMatchObject([{ reason: 'Paused' }]);
  });

  it('loses nothing when the controller is killed before and after each step', async () => {
    const deaths = new Set<string>();
    let phase = (): string | undefined => undefined;
    const { sim, w1, w2, ask, until, service } = await aDatabase((name) => {
      const moment = `${phase()} ${name}`;
      if (phase() === undefined || deaths.has(moment)) return;
      deaths.add(moment);
      throw new Error(`killed at ${moment}`);
    });
    const world = () => sim.worlds.read(sim.cluster);
    phase = () => world()?.record?.backups?.move?.phase;
    ask(w2);
    const { why, awayMs } = await until('over');
    expect([why, typeof awayMs]).toEqual([undefined, 'number']);
    expect(deaths.size).toBeGreaterThan(20);
    expect(await service()).toMatchObject({ replicas: 1, constraints: [`node.hostname==${w2}`] });
    const volumeOn = (id: string) => world()?.machines.find((machine) => machine.id === id)?.things?.[0];
    expect(volumeOn(w2)?.hasUntil).toBeGreaterThanOrEqual(volumeOn(w1)?.wroteAt ?? Number.POSITIVE_INFINITY);
  });

  it('is reported once in the history, with the downtime of the service', async () => {
    const { sim, w1, w2, ask, until, told } = await aDatabase();
    ask(w2);
    await until('over');
    for (let i = 0; i < 3; i += 1) await sim.pass();
    const said = expect.stringMatching(`^moved db from ${w1} to ${w2}, downtime \\d+ s$`);
    expect(told()).toEqual({ done: [said], logged: [said] });
  });

  it('includes services that share the volume, and never lets two nodes write, even if the controller is killed at each step', async () => {
    const deaths = new Set<string>();
    let phase = (): string | undefined => undefined;
    const { sim, w1, w2, ask, until, services } = await aDatabase(
      (name) => {
        const moment = `${phase()} ${name}`;
        if (phase() === undefined || deaths.has(moment)) return;
        deaths.add(moment);
        throw new Error(`killed at ${moment}`);
      },
      ['cron', 'web'],
    );
    const world = () => sim.worlds.read(sim.cluster);
    phase = () => world()?.record?.backups?.move?.phase;
    const both: string[] = [];
    sim.hooks.beforePass = async () => {
      const { machines = [], swarms = [] } = world() ?? {};
      const writers = swarms.flatMap(({ tasks }) => tasks.filter(({ state }) => state === 'running'));
      const at = machines.filter(({ membership }) => writers.some(({ node }) => node === membership?.node));
      if (at.length > 1) both.push(`${phase()}: ${at.map(({ id }) => id).join(' and ')}`);
    };
    ask(w2);
    const { why, awayMs, others } = await until('over');
    expect([why, typeof awayMs, others]).toEqual([undefined, 'number', { cron: 1, web: 1 }]);
    expect(both).toEqual([]);
    const there = { replicas: 1, constraints: [`node.hostname==${w2}`] };
    expect(await services()).toMatchObject([there, there, there]);
    const volumeOn = (id: string) => world()?.machines.find((machine) => machine.id === id)?.things?.[0];
    expect(volumeOn(w2)?.hasUntil).toBeGreaterThanOrEqual(volumeOn(w1)?.wroteAt ?? Number.POSITIVE_INFINITY);
  });

  it('returns all services that share the volume to the source node when it is canceled', async () => {
    const { sim, w1, w2, ask, until, services } = await aDatabase(noFailpoint, ['cron']);
    ask(w2);
    await until('last-bring');
    expect((await services()).map(({ replicas }) => replicas)).toEqual([0, 0]);
    await sim.clock.step(1_000);
    ask(w1);
    await until('over');
    const here = { replicas: 1, constraints: [`node.hostname==${w1}`] };
    expect(await services()).toMatchObject([here, here]);
  });

  it('is canceled when another service starts using the volume', async () => {
    const { sim, w1, w2, ask, until, services } = await aDatabase();
    ask(w2);
    await until('bring');
    const constraints = [`node.hostname==${w1}`];
    await sim.acts.deployService(sim.cluster, { name: 'cron', replicas: 1, localData: ['pg'], constraints });
    expect(await until('over')).toMatchObject({ why: expect.stringContaining('cron started using a volume of db') });
    expect(await services()).toMatchObject([
      { replicas: 1, constraints },
      { replicas: 1, constraints },
    ]);
  });

  it('is canceled when its service gets another volume, which would stay behind', async () => {
    const { sim, w1, w2, ask, until, service } = await aDatabase();
    ask(w2);
    await until('bring');
    await sim.worlds.change(sim.cluster, 'set-swarm', new AbortController().signal, ({ world }) => {
      for (const db of world?.swarms[0]?.services ?? []) Object.assign(db, { localData: ['pg', 'wal'] });
    });
    expect(await until('over')).toMatchObject({ why: expect.stringContaining('db started using wal during the move') });
    expect(await service()).toMatchObject({ replicas: 1, constraints: [`node.hostname==${w1}`] });
  });

  it("sets aside the destination's own data when it is canceled, so that no later move builds on it", async () => {
    const { sim, w1, w2, ask, until } = await aDatabase();
    const constraints = [`node.hostname==${w2}`];
    await sim.acts.deployService(sim.cluster, { name: 'old', replicas: 1, localData: ['pg'], constraints });
    await sim.clock.step(10_000);
    await sim.pass();
    await sim.acts.removeService(sim.cluster, 'old');
    await sim.clock.step(60_000);
    ask(w2);
    await until('bring');
    await sim.clock.step(1_000);
    ask(w1);
    await until('tidy');
    const { work } = (await recordOf(sim)).backups ?? {};
    expect(work).toMatchObject({ machine: w2, act: { kind: 'aside', mark: expect.stringMatching(/^_before_/) } });
  });

  it('does not stop the service while the repository is unavailable', async () => {
    const { store, w2, ask, until, service } = await aDatabase();
    store.isSilent = true;
    ask(w2);
    expect(await until('over')).toMatchObject({ why: 'the store does not answer' });
    expect(await service()).toMatchObject({ replicas: 1 });
  });
});

describe('a service that is manually rescheduled to the destination node', () => {
  const common = { service: 'db', from: 'w1', to: 'w2', sources: ['pg'], replicas: 1, asked: 0, limitMs: 60_000 };
  const move: Move = { ...common, phase: 'copy', since: 0, roundAt: 0, rounds: 0, failures: 0 };
  const service = { version: 2, home: 'w2', replicas: 1 };
  const sight = { now: 1, service, others: {}, tasks: [], result: null, obstacle: null };

  it('leaves its data on the source node', () => {
    expect(planMove(move, sight).next).toMatchObject({
      phase: 'over',
      why: 'the service was pinned to w2 during the move',
    });
    expect(planMove({ ...move, phase: 'start', isWhole: true }, sight).next.phase).toBe('aside');
  });

  it('stays pinned to the destination once it runs there, even if its constraint is removed', () => {
    const anywhere = { ...sight, service: { ...service, home: null } };
    expect(planMove({ ...move, phase: 'aside', isWhole: true }, anywhere).placement).toEqual({ home: 'w2' });
    expect(planMove({ ...move, phase: 'start', isWhole: true }, anywhere).placement).toEqual({ home: 'w1' });
  });
});

it('a move keeps the snapshots of its rounds if its service is removed before the final copy', () => {
  const common = { service: 'db', from: 'w1', to: 'w2', sources: ['pg'], replicas: 1, asked: 0, limitMs: 60_000 };
  const copied = { id: 'round', bytes: 1 };
  const move: Move = { ...common, phase: 'bring', since: 0, roundAt: 0, rounds: 1, failures: 0, copied };
  const { next } = planMove(move, { now: 1, service: null, others: {}, tasks: [], result: null, obstacle: null });
  expect(operationForPhase(next)).toMatchObject({ hostname: 'w2', act: { kind: 'aside', keepsRounds: true } });
});

describe('a move whose volume fails the admission check', () => {
  const common = { service: 'db', from: 'w1', to: 'w2', sources: ['pg'], replicas: 1, asked: 0, limitMs: 60_000 };
  const move: Move = { ...common, phase: 'copy', since: 0, roundAt: 0, rounds: 0, failures: 0 };
  const result = { problem: 'the volume pg mounts :/export (nfs)', isRefused: true } as const;
  const sight = {
    now: 1,
    service: { version: 2, home: 'w1', replicas: 1 },
    others: {},
    tasks: [],
    result,
    obstacle: null,
  };

  it.each([
    ['copy', 'w1'],
    ['bring', 'w2'],
  ] as const)('ends in the phase %s, without a retry or a cleanup', (phase, node) =>
    expect(planMove({ ...move, phase }, sight)).toMatchObject({
      next: { phase: 'over', why: expect.stringContaining(`on ${node}, ${result.problem}`) },
      placement: null,
    }),
  );

  it('removes the pin that it has added', () =>
    expect(planMove({ ...move, wasUnpinned: true }, sight).placement).toEqual({ home: null }));
});

describe('a final copy that succeeds without reporting its snapshot', () => {
  it('is repeated after a second, because the previous copy lacks the latest rows', () => {
    const common = { service: 'db', from: 'w1', to: 'w2', sources: ['pg'], replicas: 1, asked: 0, limitMs: 60_000 };
    const copied = { id: 'while-it-ran', bytes: 1 };
    const move: Move = {
      ...common,
      phase: 'last-copy',
      since: 0,
      roundAt: 0,
      rounds: 1,
      failures: 0,
      version: 2,
      copied,
    };
    const service = { version: 2, home: 'w1', replicas: 0 };
    const sight = { now: 1, service, others: {}, tasks: [], result: { problem: null }, obstacle: null };
    expect(planMove(move, { ...sight, now: 999 }).next).toBe(move);
    expect(planMove(move, { ...sight, now: 1_000 }).next).toMatchObject({ phase: 'last-copy', since: 1_000 });
  });
});

describe('a volume that a move set aside', () => {
  const { member, machine } = aNode('web', 1);
  const thing = { kind: 'volume', name: 'pg' } as const;
  const seen = anInfrastructure([{ ...aMachine(machine.id), ...machine, localData: [thing] }]);
  const copies = [{ source: 'pg', disk: { node: member.hostname }, users: ['db'], mark: 'emptied' }] as const;
  const kindWith = (constraints: readonly string[]) => {
    const swarm = aSwarm({ members: [member], services: [aService('db', { localData: ['pg'], constraints })] });
    return withoutEmptiedVolumes(seen, swarm, copies).machines[0]?.localData?.[0]?.kind;
  };

  it('does not block node removal while its service is pinned elsewhere', () => {
    expect(kindWith(['node.hostname==w9'])).toBe('free');
    expect(kindWith([`node.hostname==${member.hostname}`])).toBe('volume');
    expect(kindWith([]), 'it may come back').toBe('volume');
  });
});
