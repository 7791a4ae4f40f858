import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../../../src/base/result.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { BackupsNote } from '../../../../src/model/data/backups.ts';
import type { DataAct, DataHelper } from '../../../../src/model/data/data-work.ts';
import type { Snapshot } from '../../../../src/model/data/snapshot.ts';
import type { Plan } from '../../../../src/model/plan.ts';
import { keptAt, type Placement, withHome } from '../../../../src/model/policy/home.ts';
import type { Intent } from '../../../../src/model/record.ts';
import type { Step } from '../../../../src/model/step.ts';
import type { ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import { aService, aTask, START } from '../../../support/planner/builders.ts';
import { aSituation, FACTS, seen } from '../../../support/planner/worlds.ts';

const MINUTE = 60_000;
const DAY = 86_400_000;
const BACKUPS = { to: 'rest:http://store.example.com/', env: 'backup.env' };
const HOME = 'demo-web-0001';
const OTHER = 'demo-web-0002';
const DB = aService('shop_db', { image: 'postgres:17', localData: ['shop_pg'] });

interface End {
  readonly bytes?: number;
  readonly problem?: string | null;
  readonly rows?: number | null;
  readonly isCut?: true;
}

const tasksOf = (services: readonly ServiceView[]) =>
  services.flatMap(({ name, replicas }) => (replicas === 0 ? [] : [aTask(name, 'n-demo-web-0001')]));

/** A cluster whose planner keeps the backups of services, with a store that has what the work brought there. */
function aLife(services: readonly ServiceView[] = [DB], backups: object | null = BACKUPS) {
  const first = aSituation({ managers: 1, web: 2 }, { workers: { web: 2 }, spec: backups ? { backups } : {} });
  let at = {
    ...first,
    swarm: { ...first.swarm, services, tasks: tasksOf(services) },
  };
  let now = START;
  let helper: DataHelper | null = null;
  let isLost = false;
  const placed: Placement[] = [];
  const begun: Extract<Step, { kind: 'begin-data-work' }>[] = [];
  const proofs: number[] = [];
  let doing: DataAct | null = null;
  let store: readonly Snapshot[] = [];

  function pass(trouble: string | null = null): Plan {
    const silence = { kind: 'unreachable', what: 'skep-data', detail: 'no answer' } as const;
    const data = { helper: isLost ? fail(silence) : ok(helper), trouble };
    const plan = planCluster(at.declared, seen(at, { now, data }), { ...FACTS, listedAt: now });
    for (const step of plan.batch) {
      if (step.kind === 'write-record') at = { ...at, record: step.next };
      if (step.kind === 'end-data-work') helper = null;
      if (step.kind === 'place-service') {
        const { home, replicas } = step.to;
        const moved = (one: ServiceView) => ({
          ...one,
          ...(home !== undefined && withHome(one, home)),
          replicas: replicas ?? one.replicas,
          version: one.version + 1,
        });
        const services = at.swarm.services.map((one) => (one.id === step.service ? moved(one) : one));
        placed.push(step.to);
        at = { ...at, swarm: { ...at.swarm, services, tasks: tasksOf(services) } };
      }
      if (step.kind !== 'begin-data-work') continue;
      // Nobody uses the files.
      if (step.work.act.kind !== 'copy' && 'sources' in step.work.act && !('isAhead' in step.work.act))
        expect(at.swarm.tasks).toEqual([]);
      // What begins stands on the record already: so a crash repeats it under the same id.
      expect(seen(at).record).toMatchObject({ value: { backups: { work: { id: step.work.id } } } });
      helper = { id: step.work.id, result: null };
      if (step.work.act.kind === 'prove') proofs.push(now);
      else begun.push(step);
      doing = step.work.act;
    }
    return plan;
  }

  /** Lets the work end like this. */
  function end(helper: DataHelper, { bytes = 1e6, problem = null, rows = 7, ...more }: End): DataHelper {
    const act = doing;
    if (act?.kind === 'prove')
      return { ...helper, result: { problem, ...(rows !== null && { proof: { of: 'rows', count: rows } }) } };
    if (act?.kind === 'forget') store = store.filter(({ id }) => !act.backups.includes(id));
    if (act?.kind !== 'backup' || problem !== null) return { ...helper, result: { problem, backups: store, ...more } };
    const made = { id: `b${now}`, service: 'shop_db', at: now, bytes, way: act.way, marks: [] };
    store = [...store, made];
    return { ...helper, result: { problem, made, backups: store } };
  }

  const life = {
    pass,
    begun,
    proofs,
    placed,
    stored: () => store.map(({ id }) => id),
    now: () => now,
    record: () => at.record,
    state: () => pass().backups?.find(({ service }) => service === 'shop_db'),
    /** Passes until nothing more is begun. */
    settle(how: End = {}): void {
      for (let rest = 0; rest < 2; ) {
        rest = pass().batch.length === 0 ? rest + 1 : 0;
        if (helper && helper.result === null) helper = end(helper, how);
      }
    },
    /** Passes until then. What was begun goes on for ever. */
    settleUntil(isThere: () => boolean): void {
      for (let tries = 0; !isThere(); tries += 1) {
        expect(tries).toBeLessThan(30);
        pass();
        if (helper?.result === null && doing?.kind === 'copy') helper = end(helper, {});
      }
    },
    /** Neither its engine nor the swarm hears of it. */
    lose(hostname: string): void {
      isLost = true;
      const members = at.swarm.members.map((one) =>
        one.hostname === hostname ? { ...one, state: 'down' as const } : one,
      );
      at = { ...at, swarm: { ...at.swarm, members } };
    },
    /** Its tasks fail, or run again. */
    runs(does: boolean): void {
      at = { ...at, swarm: { ...at.swarm, tasks: does ? tasksOf(at.swarm.services) : [] } };
    },
    note(backups: BackupsNote): void {
      at = { ...at, record: { ...at.record, backups } };
    },
    meet(trouble: string): void {
      if (helper) helper = { ...helper, trouble };
    },
    endWith(problem: string | null): void {
      if (helper) helper = { ...helper, result: { problem } };
    },
    wantNone(): void {
      at = { ...at, declared: aSituation({ managers: 1, web: 2 }, { workers: { web: 2 } }).declared };
    },
    wait(ms: number): void {
      now += ms;
    },
    ask(service: string, more: object = {}): void {
      const intent: Intent = {
        id: `i${now}`,
        kind: 'save',
        by: 'me',
        at: now,
        reason: null,
        until: null,
        service,
        ...more,
      };
      at = { ...at, record: { ...at.record, intents: [...at.record.intents, intent] } };
    },
  };
  pass();
  life.wait(3 * MINUTE);
  return life;
}

describe('backups of services', () => {
  it('begin nothing and note nothing unless the document wants them', () => {
    const life = aLife([DB], null);
    life.wait(3 * DAY);
    expect(life.pass().batch).toEqual([]);
    expect(life.record()).not.toHaveProperty('backups');
  });

  it('are made when a service is new, and then each night', () => {
    const life = aLife();
    life.settle();
    expect(life.begun.map(({ machine, work }) => [machine, work.act])).toEqual([
      ['demo-web-0001', { kind: 'backup', way: 'postgres' }],
    ]);
    expect(life.state()).toMatchObject({ state: 'Good', bytes: 1e6 });
    life.wait(life.pass().lookAgainMs ?? 0);
    life.settle();
    expect(life.begun).toHaveLength(2);
    expect(new Date(life.now()).toISOString()).toMatch(/T02:00:00/);
  });

  it('are tried again after growing pauses, and the last good one stays known', () => {
    const life = aLife();
    life.settle();
    life.wait(DAY);
    life.settle({ problem: 'pg_dump: server closed the connection' });
    expect(life.begun).toHaveLength(2);
    expect(life.state()).toMatchObject({ state: 'Failed', bytes: 1e6, because: expect.stringContaining('pg_dump') });
    expect(life.pass().lookAgainMs).toBe(10 * MINUTE);
    life.wait(10 * MINUTE);
    life.settle({ problem: 'again' });
    expect(life.pass().lookAgainMs).toBe(20 * MINUTE);
    life.wait(2 * DAY);
    expect(life.state()?.state).not.toBe('Good');
    life.settle();
    expect(life.state()).toMatchObject({ state: 'Good' });
  });

  it('are old after two nights without a good one', () => {
    const life = aLife();
    life.settle();
    for (let night = 0; night < 2; night += 1) {
      life.wait(DAY);
      life.settle({ problem: 'no space left' });
    }
    expect(life.state()).toMatchObject({ state: 'Old', because: 'no space left' });
  });

  // Somebody's tool wrote 20 bytes for eight nights, said that all was well, and removed a real backup each night.
  it('never remove the last good one, and none while the newest is not good', () => {
    const life = aLife();
    life.settle();
    for (let night = 0; night < 12; night += 1) {
      life.wait(DAY);
      life.settle();
    }
    const before = life.stored();
    expect(before.length).toBeLessThan(12);
    for (let night = 0; night < 10; night += 1) {
      life.wait(DAY);
      life.settle({ bytes: 2_000 });
    }
    expect(life.stored()).toEqual(expect.arrayContaining(before));
    expect(life.state()).toMatchObject({ state: 'Shrank', bytes: 1e6 });
    life.wait(MINUTE);
    life.ask('shop_db');
    life.settle({ bytes: 2_000 });
    expect(life.state()).toMatchObject({ state: 'Good', bytes: 2_000 });
    life.wait(DAY);
    life.settle({ bytes: 2_000 });
    expect(life.stored().length).toBeLessThan(before.length + 10);
  });

  it('keep nobody waiting who wants a restore on another node, when theirs is lost meanwhile', () => {
    const life = aLife();
    life.settle();
    life.wait(DAY);
    life.settleUntil(() => life.begun.length > 1);
    life.lose(HOME);
    life.wait(30_000);
    life.settle();
    expect(life.state()?.state).toBe('Running');
    life.wait(MINUTE);
    life.settle();
    expect(life.state()).toMatchObject({ state: 'Failed', because: expect.stringContaining('no answer') });
  });

  it('are made once when a person asks, and that removes none: the one of last night may be wanted next', () => {
    const life = aLife();
    life.settle();
    life.wait(MINUTE);
    life.ask('shop_db');
    life.settle();
    expect(life.begun.map(({ work }) => work.act.kind)).toEqual(['backup', 'backup']);
    expect(life.record().intents).toEqual([]);
  });

  it('are not good when they are much smaller, though a person asked who knew nothing of that', () => {
    const life = aLife();
    life.settle();
    life.wait(MINUTE);
    life.ask('shop_db');
    life.settle({ bytes: 2_000 });
    expect(life.state()).toMatchObject({ state: 'Shrank', bytes: 1e6 });
  });

  it('can be restored when the record is new and the volume empty', () => {
    const life = aLife();
    life.settle();
    const { restorable } = life.state() ?? {};
    life.note({ services: {} });
    life.pass();
    life.wait(3 * MINUTE);
    life.settle({ bytes: 0 });
    expect(life.state()).toMatchObject({ state: 'Failed', restorable });
  });

  it('are given up when one does not end, and are old while skep tries again', () => {
    const life = aLife();
    life.settle();
    life.wait(DAY);
    life.settleUntil(() => life.begun.length > 1);
    life.wait(DAY + MINUTE);
    life.settleUntil(() => life.record().backups?.work === undefined);
    life.wait(10 * MINUTE);
    life.settleUntil(() => life.begun.length > 2);
    expect(life.state()).toMatchObject({ state: 'Old', because: 'it did not end within a day' });
  });

  it('keep the last one that was restored, and say at once that newer ones could not be', () => {
    const life = aLife([DB], { ...BACKUPS, keep: { daily: 2, weekly: 0, monthly: 0 } });
    life.settle();
    const [proved] = life.stored();
    for (let night = 0; night < 9; night += 1) {
      life.wait(DAY);
      life.settle({ rows: 0 });
    }
    expect(life.stored()).toEqual([proved, expect.any(String), expect.any(String)]);
    expect(life.state()?.because).toMatch('the last trial to restore one failed: it has no rows');
  });

  it('are not restored days after a person asked, when the service runs again at last', () => {
    const life = aLife();
    life.settle();
    life.wait(MINUTE);
    life.runs(false);
    life.ask('shop_db', { kind: 'restore', from: life.state()?.restorable[0] });
    life.settle();
    life.wait(3 * DAY);
    life.runs(true);
    life.settle();
    expect(life.begun.map(({ work }) => work.act.kind)).toEqual(['backup', 'backup']);
    expect(life.state()?.because).toMatch('failed: it could not begin for a day');
  });

  it('say what keeps a database from starting on a node that it has moved away from', () => {
    const life = aLife();
    life.settle();
    life.note({ services: {}, ...life.record().backups, outdated: { [OTHER]: ['shop_pg'] } });
    life.wait(MINUTE);
    life.ask('shop_db', { kind: 'restore', from: life.state()?.restorable[0], to: OTHER });
    life.settle();
    expect(life.state()?.because).toMatch(`goes on. shop_pg on ${OTHER} has a folder .skep_moved_`);
  });

  it('are restored beside their service each week, after the new one of the night', () => {
    const life = aLife();
    for (let night = 0; night < 16; night += 1) {
      life.settle();
      life.wait(life.pass().lookAgainMs ?? 0);
    }
    life.settle();
    expect(life.proofs).toHaveLength(3);
    expect(life.state()).toMatchObject({ state: 'Good', proof: { of: 'rows', count: 7 } });
  });

  it('are tried each night when one could not be restored, and a person hears of it after two weeks', () => {
    const life = aLife();
    life.settle();
    for (let night = 0; night < 16; night += 1) {
      life.wait(life.pass().lookAgainMs ?? 0);
      // A backup without rows proves nothing when there were some before.
      life.settle({ rows: 0 });
    }
    expect(life.proofs.length).toBeGreaterThan(8);
    expect(life.state()).toMatchObject({ state: 'Unproved', because: 'it has no rows, and the last one had 7' });
  });

  it('are restored again when something cut that off, and taken back when a person asks', () => {
    const life = aLife();
    life.settle();
    life.wait(MINUTE);
    const from = life.state()?.restorable[0];
    life.ask('shop_db', { kind: 'restore', from });
    life.settle({ problem: 'the task ended', isCut: true });
    expect(life.state()?.because).toMatch('was cut off, and skep begins it again: the task ended');
    life.wait(life.pass().lookAgainMs ?? 0);
    life.settle();
    const acts = () => life.begun.map(({ work }) => work.act).filter(({ kind }) => kind !== 'backup');
    // Under the same mark, so that the work knows how far it came.
    expect(acts()).toEqual([acts()[0], acts()[0]]);
    expect(life.state()).toMatchObject({ restored: from, because: expect.stringContaining('restored as of') });
    life.wait(MINUTE);
    life.ask('shop_db', { kind: 'restore' });
    life.settle();
    const [first] = acts();
    expect(acts().at(-1)).toMatchObject({ kind: 'undo', before: first?.kind === 'restore' && first.mark });
    expect(life.state()?.because).toMatch('was taken back');
  });

  it('are restored once when a person asks, also when the controller dies meanwhile', () => {
    const life = aLife();
    life.settle();
    life.wait(MINUTE);
    const from = life.state()?.restorable[0];
    expect(from).toBeDefined();
    life.ask('shop_db', { kind: 'restore', from });
    life.settle();
    expect(life.begun.filter(({ work }) => work.act.kind === 'restore')).toHaveLength(1);
    expect(life.state()?.because).toMatch('restored as of');
    expect(life.record().intents).toEqual([]);
  });

  const FILES = aService('shop_db', { localData: ['pictures'], labels: { 'skep.backup': 'stop' } });

  it('are made of a service at rest after a first copy, and it starts again', () => {
    const life = aLife([FILES]);
    life.settle();
    expect(life.begun.map(({ work }) => work.act.kind)).toEqual(['copy', 'backup']);
    expect(life.placed).toEqual([{ replicas: 0, home: HOME }, { replicas: 1 }]);
    expect(life.state()).toMatchObject({ state: 'Good' });
  });

  it('start a service again where its data is, also when somebody took out what keeps it there', () => {
    const life = aLife([{ ...FILES, labels: { ...FILES.labels, ...keptAt(HOME).labels } }]);
    life.settle();
    expect(life.placed).toEqual([{ replicas: 0, home: HOME }, { replicas: 1 }]);
  });

  it('come to their end when somebody pauses skep meanwhile, and the service starts again', () => {
    const life = aLife([FILES]);
    life.settleUntil(() => life.begun.length > 1);
    life.ask('shop_db', { kind: 'pause' });
    life.settle();
    expect(life.pass().holds).toMatchObject([{ reason: 'Paused' }]);
    expect(life.placed).toEqual([{ replicas: 0, home: HOME }, { replicas: 1 }]);
  });

  it('wait for a container that the swarm has forgotten before it ended', () => {
    const life = aLife([FILES]);
    life.settleUntil(() => life.begun.length > 1);
    life.endWith('web.1 still uses pictures');
    life.settle();
    expect(life.begun).toHaveLength(2);
    life.wait(1_000);
    life.settle();
    expect(life.begun.map(({ work }) => work.act.kind)).toEqual(['copy', 'backup', 'backup']);
    expect(life.placed).toEqual([{ replicas: 0, home: HOME }, { replicas: 1 }]);
  });

  it('never stop a service when the store does not take the first copy', () => {
    const life = aLife([FILES]);
    life.settle({ problem: 'no answer' });
    expect(life.placed).toEqual([]);
    expect(life.state()).toMatchObject({ state: 'Failed' });
  });

  it('tell what the store answers while they wait for it, and let no service stand still for that', () => {
    const life = aLife([FILES]);
    life.settleUntil(() => life.begun.length > 1);
    life.meet('the store is full');
    expect(life.state()).toMatchObject({ state: 'Running', because: expect.stringContaining('the store is full') });
    life.wait(2 * MINUTE);
    life.settle();
    expect(life.placed).toEqual([{ replicas: 0, home: HOME }, { replicas: 1 }]);
    expect(life.state()).toMatchObject({ state: 'Failed', because: 'the store is full; skep tries again' });
    life.wait(10 * MINUTE);
    life.settle({ problem: 'the store is full' });
    expect(life.begun.at(-1)?.work.act.kind).toBe('copy');
    expect(life.placed).toHaveLength(2);
  });

  it('let a service start again when the store falls silent, and when nobody wants backups any more', () => {
    const life = aLife([FILES]);
    life.settleUntil(() => life.placed.length > 0);
    life.wait(11 * MINUTE);
    life.settleUntil(() => life.placed.length > 1);
    expect(life.placed.at(-1)).toEqual({ replicas: 1 });
    const other = aLife([FILES]);
    other.settleUntil(() => other.placed.length > 0);
    other.wantNone();
    other.settle();
    expect(other.placed.at(-1)).toEqual({ replicas: 1 });
    expect(other.record()).not.toHaveProperty('backups');
  });

  it('bring files to their node while the service runs, and put them into their places at rest', () => {
    const life = aLife([{ ...FILES, labels: { 'skep.backup': 'files' } }]);
    life.settle();
    life.wait(MINUTE);
    life.ask('shop_db', { kind: 'restore', from: life.state()?.restorable[0] });
    life.settle();
    const acts = life.begun.map(({ work }) => work.act).filter(({ kind }) => kind === 'restore');
    expect(acts.map((act) => 'isAhead' in act)).toEqual([true, false]);
    expect(life.placed).toEqual([{ replicas: 0, home: HOME }, { replicas: 1 }]);
    expect(life.state()?.because).toMatch('restored as of');
  });

  it.each([
    ['there when the files are', null, { replicas: 1, home: OTHER }],
    ['where it was when they are not', 'no room', { replicas: 1 }],
  ])('start a service whose files are restored on another node %s', (_, problem, place) => {
    const life = aLife([{ ...FILES, labels: { 'skep.backup': 'files' } }]);
    life.settle();
    life.wait(MINUTE);
    life.ask('shop_db', { kind: 'restore', from: life.state()?.restorable[0], to: OTHER });
    life.settleUntil(() => life.begun.length > 1);
    life.endWith(null);
    life.settle({ problem });
    expect(life.placed).toEqual([{ replicas: 0, home: HOME }, place]);
  });

  it('send a database to another node first, where it begins empty', () => {
    const life = aLife();
    life.settle();
    life.wait(MINUTE);
    life.ask('shop_db', { kind: 'restore', from: life.state()?.restorable[0], to: HOME });
    life.settle();
    expect(life.placed).toEqual([{ home: HOME }]);
    expect(life.state()?.because).toMatch('restored as of');
  });

  it('say what is wrong with the keys, and begin nothing without them', () => {
    const life = aLife();
    life.pass();
    life.pass('backup.env has no RESTIC_PASSWORD');
    expect(life.begun).toEqual([]);
    expect(life.state()?.because).toMatch('backup.env has no RESTIC_PASSWORD');
  });

  it.each<[string, Partial<ServiceView>, string | undefined]>([
    ['a mirror of an official image', { image: 'registry.example.com/library/mariadb:11' }, 'mysql'],
    ['a label', { labels: { 'skep.backup': 'files' } }, 'files'],
    ['volumes without a label', { localData: ['pictures'] }, 'None'],
    ['a label that is none', { labels: { 'skep.backup': 'fils' } }, 'None'],
    ['none', { image: 'postgres:17', labels: { 'skep.backup': 'none' } }, undefined],
    ['no volume', { image: 'nginx' }, undefined],
  ])('are made as the service says: %s', (_, service, expected) => {
    const life = aLife([aService('shop_db', service)]);
    const state = life.state()?.state;
    life.settle();
    const act = life.begun[0]?.work.act;
    expect(act?.kind === 'backup' ? act.way : state).toBe(expected);
  });
});
