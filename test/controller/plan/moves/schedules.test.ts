import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../src/base/random.ts';
import { ok } from '../../../../src/base/result.ts';
import { planMoves } from '../../../../src/controller/plan/moves/moves.ts';
import type { LiveSituation } from '../../../../src/controller/plan/situation.ts';
import type { BackupsRecord } from '../../../../src/model/data/backups.ts';
import type { DataResult, DataWork } from '../../../../src/model/data/data-work.ts';
import { type Placement, pinnedNodeFromConstraints, withPinnedNode } from '../../../../src/model/policy/pinned-node.ts';
import type { Intent } from '../../../../src/model/record.ts';
import type { Step } from '../../../../src/model/step.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aDesired, aRecord, aService, aTask, START } from '../../../support/planner/builders.ts';
import { aNode } from '../../../support/planner/worlds.ts';

/**
 * Two nodes whose volumes are lists of rows. Containers add a row each second, and each is confirmed to somebody. The
 * controllers die, come late and are two; a request arrives late, twice or never; nodes and the store fall silent.
 */

const NODES = [aNode('web', 1), aNode('web', 2)];
const [W1 = '', W2 = ''] = NODES.map(({ member }) => member.hostname);
const { spec } = aDesired({ workers: { web: 2 }, spec: { backups: { to: 'rest:http://s/', env: 'e' } } });
const RECORD = aRecord();
const QUIET_MS = 180_000;

interface Helper {
  readonly work: DataWork;
  readonly endsAt: number;
  readonly fails: boolean;
  result: DataResult | null;
}
/** What a node has of the volume: the rows in their places, what is on its way there, and what was put aside. */
interface Disk {
  rows: number[];
  coming: readonly number[] | null;
  readonly aside: (readonly number[])[];
}

/** @param names of the services that use the volume. The first one is to move */
function aWorld(seed: number, names: readonly string[]) {
  const random = seededRandom(seed);
  const chance = (p: number): boolean => now < QUIET_MS && random.next() < p;
  const upTo = (ms: number): number => Math.floor(random.next() * ms);
  let now = 0;
  let rows = 0;
  let stopsAt = 0;
  let started: { readonly index: number; readonly version: number | undefined } = { index: 0, version: undefined };
  const broken: string[] = [];
  const data = { version: 1, localData: ['shop_pg'], constraints: [`node.hostname==${W1}`] };
  const services = names.map((name) => aService(name, data));
  const disks: Record<string, Disk> = {
    [W1]: { rows: [], coming: null, aside: [] },
    [W2]: { rows: [], coming: null, aside: [] },
  };
  const copies = new Map<string, readonly number[]>();
  const helpers: Record<string, Helper | undefined> = {};
  /** When the container of each service on each node begins and ends. */
  const runs: Record<string, { from: number; until: number } | undefined> = Object.fromEntries(
    names.map((name) => [`${name} ${W1}`, { from: 0, until: Infinity }]),
  );
  const upOn = (at: string): readonly string[] =>
    names.filter((name) => {
      const run = runs[`${name} ${at}`];
      return run !== undefined && run.from <= now && now < run.until;
    });
  const isUp = (at: string): boolean => upOn(at).length > 0;
  const intents = [{ id: 'm', kind: 'move', by: 'me', at: START, service: 'shop_db', to: W2, limitMs: 300_000 }];
  const record: { revision: number; backups: BackupsRecord } = { revision: 1, backups: { services: {} } };
  /** The work IDs in the order in which they first appeared on the record. */
  const recordedIds: string[] = [];
  let late: { readonly at: number; readonly step: Step }[] = [];
  /** A controller looks, writes the record and acts. It may be slow or die in between. */
  let passes: { readonly at: number; readonly revision: number; readonly plan: ReturnType<typeof planMoves> }[] = [];

  function change(index: number, { home, replicas }: Placement): void {
    const before = services[index] as ServiceView;
    const count = replicas ?? before.replicas ?? 0;
    const service = {
      ...before,
      ...(home && withPinnedNode(before, home)),
      replicas: count,
      version: before.version + 1,
    };
    services[index] = service;
    for (const at of [W1, W2]) {
      const key = `${service.name} ${at}`;
      const run = runs[key];
      const isWanted = count > 0 && pinnedNodeFromConstraints(service) === at;
      // The swarm does not wait for the old task, and a node hears late that it lost one.
      if (isWanted && (!run || run.until < Infinity))
        runs[key] = {
          from: Math.max(now + upTo(3_000), upOn(at).includes(service.name) ? (run?.until ?? 0) : 0),
          until: Infinity,
        };
      if (!isWanted && run?.until === Infinity)
        runs[key] = { from: run.from, until: Math.max(now, run.from) + upTo(now < QUIET_MS ? 12_000 : 1_000) };
    }
  }

  function carryOut(step: Step): void {
    if (step.kind === 'place-service') {
      const index = services.findIndex(({ name }) => name === step.name);
      if (step.version === services[index]?.version) change(index, step.to);
    }
    if (step.kind === 'end-data-work') delete helpers[step.machine];
    if (step.kind !== 'begin-data-work') return;
    const { machine: at, work } = step;
    const disk = disks[at] as Disk;
    // Starting work takes several responses from the engine, so it never arrives after the next work on that node.
    if (recordedIds.indexOf(helpers[at]?.work.id ?? '') >= recordedIds.indexOf(work.id)) return;
    const { act } = work;
    const needsFree = act.kind === 'aside' || act.kind === 'restore' || (act.kind === 'copy' && act.round === 'last');
    const isRefused = needsFree && isUp(at);
    if (act.kind === 'copy') copies.set(work.id, [...disk.rows]);
    // Half of it is there at once, and may stay so.
    if (act.kind === 'restore' && !isRefused) disk.coming = (copies.get(act.backup) ?? []).slice(0, 1);
    const fails = isRefused || chance(0.15);
    helpers[at] = { work, endsAt: isRefused ? now : now + 500 + upTo(6_000), fails, result: null };
  }

  function endWork(): void {
    for (const at of [W1, W2]) {
      const helper = helpers[at];
      const disk = disks[at] as Disk;
      if (!helper || helper.result || helper.endsAt > now) continue;
      const { act, id } = helper.work;
      if (helper.fails) {
        helper.result = { problem: 'no room' };
        continue;
      }
      helper.result = { problem: null, ...(act.kind === 'copy' && { copied: { id, bytes: 1 } }) };
      if (act.kind === 'aside' || (act.kind === 'restore' && 'way' in act && act.way === 'files' && !act.isAhead)) {
        if (isUp(at)) broken.push(`work in a volume that is used, at ${now}`);
        if (disk.rows.length > 0) disk.aside.push(disk.rows);
        disk.rows = [];
      }
      if (act.kind === 'restore' && act.way === 'files') {
        disk.coming = copies.get(act.backup) ?? [];
        if (!act.isAhead) {
          disk.rows = [...disk.coming];
          disk.coming = null;
        }
      }
    }
  }

  function look(): LiveSituation {
    const { work } = record.backups;
    const helper = work && helpers[work.machine];
    const isSilent = chance(0.1);
    const seen = helper ? { id: helper.work.id, result: helper.result } : null;
    const problem = { kind: 'unreachable', what: 'w', detail: 'no answer' } as const;
    const tasks = names.flatMap((name) =>
      [W1, W2].flatMap((at) => {
        const run = runs[`${name} ${at}`];
        if (!run || now >= run.until) return [];
        const desired = run.until === Infinity ? 'running' : 'remove';
        return [aTask(name, `n-${at}`, { desired, state: upOn(at).includes(name) ? 'running' : 'preparing' })];
      }),
    );
    return {
      now: START + now,
      desired: { spec },
      record: { ...RECORD, ...record, intents: intents as unknown as Intent[] },
      nodes: NODES,
      stacks: [],
      swarm: { members: NODES.map(({ member }) => member), services: [...services], tasks },
      data: { helper: isSilent ? { ok: false, problem } : ok(seen), repositoryError: null },
    } as unknown as LiveSituation;
  }

  function pass(): void {
    passes.push({ at: now + (chance(0.2) ? upTo(15_000) : 0), revision: record.revision, plan: planMoves(look()) });
  }
  function act(): void {
    const due = passes.filter(({ at }) => at <= now);
    passes = passes.filter(({ at }) => at > now);
    for (const { plan, revision } of due) {
      if (plan === null || revision !== record.revision) continue;
      const backups = { services: {}, ...plan.nextRecord };
      if (JSON.stringify(backups) !== JSON.stringify(record.backups))
        Object.assign(record, { backups, revision: revision + 1 });
      if (backups.work && !recordedIds.includes(backups.work.id)) recordedIds.push(backups.work.id);
      for (const step of plan.steps) {
        if (!chance(0.15)) late.push({ at: now + (chance(0.2) ? upTo(20_000) : 0), step });
        if (chance(0.1)) late.push({ at: now + upTo(20_000), step });
      }
    }
  }

  return {
    broken,
    rows: () => rows,
    move: () => record.backups.move,
    services: () => services,
    volume: () => (disks[pinnedNodeFromConstraints(services[0] as ServiceView) ?? ''] as Disk).rows,
    tick() {
      now += 500;
      endWork();
      const due = late.filter(({ at }) => at <= now);
      late = late.filter(({ at }) => at > now);
      for (const { step } of due) carryOut(step);
      if (isUp(W1) && isUp(W2)) broken.push(`two nodes write at ${now}`);
      for (const at of [W1, W2]) {
        if (now % 1_000 !== 0) continue;
        for (const _ of upOn(at)) {
          rows += 1;
          (disks[at] as Disk).rows.push(rows);
        }
      }
      const one = names.length === 1 ? 0 : upTo(names.length);
      // Somebody deploys a new version, or lets a service run again by hand.
      if (chance(0.004)) change(one, {});
      if (chance(0.002)) change(one, { replicas: 1 });
      // Somebody starts it for a moment, between two looks.
      if (chance(0.01) && services[one]?.replicas === 0) {
        change(one, { replicas: 1 });
        started = { index: one, version: services[one]?.version };
        stopsAt = now + 4_000;
      }
      if (stopsAt === now && services[started.index]?.version === started.version)
        change(started.index, { replicas: 0 });
      pass();
      if (chance(0.1)) pass();
      act();
    },
  };
}

describe('a move of a service with its data', () => {
  it.each([
    ['alone', ['shop_db']],
    ['with other services that share its volume', ['shop_db', 'shop_cron', 'shop_web']],
  ])('loses no row and never lets two nodes write, despite crashes, delays and duplicates: %s', (_, names) => {
    let moved = 0;
    for (let seed = 1; seed <= 150; seed += 1) {
      const world = aWorld(seed, names);
      for (let i = 0; i < 2_400 && !(i > 400 && world.move()?.phase === 'over'); i += 1) world.tick();
      const volume = new Set(world.volume());
      const missing = Array.from({ length: world.rows() }, (_, i) => i + 1).filter((row) => !volume.has(row));
      const [home, ...homes] = world.services().map(pinnedNodeFromConstraints);
      expect({
        seed,
        broken: world.broken,
        missing,
        phase: world.move()?.phase,
        replicas: world.services().map(({ replicas }) => replicas),
        homes,
      }).toEqual({
        seed,
        broken: [],
        missing: [],
        phase: 'over',
        replicas: names.map(() => 1),
        homes: names.slice(1).map(() => home),
      });
      if (home === W2) moved += 1;
    }
    expect(moved, 'most reach the other node').toBeGreaterThan(100);
  });
});
