import { expect } from 'vitest';
import { fail, ok } from '../../../../../src/base/result.ts';
import { makeForecast } from '../../../../../src/controller/plan/forecast/forecast.ts';
import { planCluster } from '../../../../../src/controller/plan/plan-cluster.ts';
import type { BackupsRecord } from '../../../../../src/model/data/backups.ts';
import type { DataAction, DataHelper, DataResult, ObservedListing } from '../../../../../src/model/data/data-work.ts';
import type { Snapshot } from '../../../../../src/model/data/snapshot.ts';
import type { EngineView, Machine } from '../../../../../src/model/observed.ts';
import type { Plan } from '../../../../../src/model/plan.ts';
import {
  AWAITING_RESTORE,
  isAwaitingRestore,
  type Placement,
  pinnedNodeFromConstraints,
  withPinnedNode,
} from '../../../../../src/model/policy/pinned-node.ts';
import { readRecord } from '../../../../../src/model/read-record.ts';
import type { Intent } from '../../../../../src/model/record.ts';
import type { ObservedStack } from '../../../../../src/model/stack.ts';
import type { Step } from '../../../../../src/model/step.ts';
import type { Member, ServiceView } from '../../../../../src/model/swarm/swarm-view.ts';
import { aService, aTask, START } from '../../../../support/planner/builders.ts';
import { aSituation, FACTS, seen, withMachine } from '../../../../support/planner/worlds.ts';

export const MINUTE = 60_000;
export const DAY = 86_400_000;
export const BACKUPS = { to: 'rest:http://store.example.com/', env: 'backup.env' };
export const HOME = 'demo-web-0001';
export const OTHER = 'demo-web-0002';
export const DB = aService('shop_db', { image: 'postgres:17', localData: ['shop_pg'] });
export const FILES = aService('shop_db', { localData: ['pictures'], labels: { 'skep.backup': 'files' } });
export const STOPS = { ...FILES, labels: { 'skep.backup': 'stop' } };

/** The service as a deployment creates it when its data is in the repository. */
export const waiting = (service: ServiceView): ServiceView => ({
  ...service,
  ...withPinnedNode(service, AWAITING_RESTORE),
});

/** How container work ends. Null: it keeps running. */
export type Ending = (Partial<DataResult> & { readonly bytes?: number }) | null;
type Endings = Partial<Record<DataAction['kind'], Ending>>;

export const aSnapshot = (id: string, at: number, more: Partial<Snapshot> = {}): Snapshot => ({
  ...{ id, at, service: 'shop_db', bytes: 1e6, way: 'postgres', marks: [] },
  ...more,
});

/** The real planner on a swarm that obeys its steps, with a repository. The record is stored and read like a real one. */
export function aBackupWorld(
  services: readonly ServiceView[] = [DB],
  backups: object | null = BACKUPS,
  more: object = {},
) {
  const situation = (spec: Record<string, unknown>) =>
    aSituation({ managers: 1, web: 2 }, { workers: { web: 2 }, spec });
  let at = situation({ ...(backups && { backups }), ...more });
  const everyMember = at.swarm.members;
  let helper: DataHelper | null = null;
  let act: DataAction | null = null;
  let listing: ObservedListing | undefined;
  let lost: string | null = null;

  function reschedule(all: readonly ServiceView[]): void {
    const runs = (one: ServiceView) =>
      world.tasksRun && one.image !== world.brokenImage && one.replicas !== 0 && !isAwaitingRestore(one);
    const placed = all
      .filter(runs)
      .map((one) => aTask(one.name, `n-${pinnedNodeFromConstraints(one) ?? world.unpinnedOn}`));
    const tasks = world.tasksStop ? placed.filter(({ nodeId }) => nodeId !== `n-${lost}`) : at.swarm.tasks;
    at = { ...at, swarm: { ...at.swarm, services: all, tasks } };
  }

  function perform(step: Step): void {
    if (step.kind === 'write-record') world.store(step.next);
    if (step.kind === 'end-data-work') helper = null;
    if (step.kind === 'list-backups') {
      const { repository: snapshots, listingError } = world;
      const result =
        listingError === null ? ok({ hasRepository: snapshots.length > 0, snapshots }) : fail(listingError);
      listing = { isRunning: false, last: { at: world.now, machine: step.machine, result } };
      world.listedOn.push(step.machine);
    }
    if (step.kind === 'place-service') {
      world.placed.push(step.to);
      world.update(step.name, step.to);
    }
    if (step.kind !== 'begin-data-work') return;
    act = step.work.act;
    const exclusive = ((act.kind === 'swap' || act.kind === 'backup') && act.sources) || [];
    const users = at.swarm.services.filter(({ localData }) => localData.some((source) => exclusive.includes(source)));
    const tasksThere = at.swarm.tasks.filter(({ nodeId }) => nodeId === `n-${step.machine}`);
    expect(tasksThere.filter(({ serviceId }) => users.some(({ id }) => id === serviceId))).toEqual([]);
    helper = { id: step.work.id, result: null };
    world.begun.push({ ...act, on: step.machine });
  }

  function resultOf(done: DataAction, { bytes = 1e6, ...ending }: NonNullable<Ending>): DataResult {
    if (ending.problem) return { problem: null, ...ending };
    if (done.kind === 'forget') world.repository = world.repository.filter(({ id }) => !done.backups.includes(id));
    const made =
      done.kind === 'backup' &&
      aSnapshot(`b${world.now}`, world.now, { bytes, way: done.way, marks: done.marks ?? [] });
    if (made) world.repository = [...world.repository, made];
    const common = { problem: null, backups: world.repository, replaced: ['shop_pg.replaced'] };
    return { ...common, proof: { of: 'rows', count: 7 }, ...(made && { made }), ...ending };
  }

  const world = {
    now: START,
    swarm: at.swarm.id,
    repository: [] as readonly Snapshot[],
    listingError: null as string | null,
    tasksRun: true,
    /** False: the tasks stay as they are, even if their service is scaled to zero. */
    tasksStop: true,
    stacks: [] as readonly ObservedStack[],
    /** Tasks with this image do not start. */
    brokenImage: null as string | null,
    /** Where Docker runs the services that are not pinned. */
    unpinnedOn: HOME,
    begun: [] as (DataAction & { readonly on: string })[],
    placed: [] as Placement[],
    listedOn: [] as string[],
    kinds: () => world.begun.map(({ kind }) => kind),
    stored: () => world.repository.map(({ id }) => id),
    record: () => at.record,
    service: (name = 'shop_db') => at.swarm.services.find((one) => one.name === name) as ServiceView,
    state: (name = 'shop_db') => world.reconcile().backups?.find(({ service }) => service === name),
    /** How the last request ended. */
    result: () => at.record.backups?.results?.at(-1),
    store(record: object): void {
      const read = readRecord(at.record.cluster, JSON.stringify(record));
      if (!read.ok) throw new Error(JSON.stringify(read.problem));
      at = { ...at, record: read.value };
    },
    /** Replaces what the record says about backups. */
    storeBackups: (backups: BackupsRecord | object) => world.store({ ...at.record, backups }),
    /** @param applies false for the steps that a crash of the controller prevents */
    reconcile(repositoryError: string | null = null, applies: (step: Step) => boolean = () => true): Plan {
      reschedule(at.swarm.services);
      const silence = { kind: 'unreachable', what: 'skep-data', detail: 'no answer' } as const;
      const isLost = lost !== null && at.record.backups?.work?.machine === lost;
      const data = { helper: isLost ? fail(silence) : ok(helper), repositoryError, ...(listing && { listing }) };
      const recorded = at.record.backups?.work?.id;
      const plan = planCluster(at.declared, seen(at, { now: world.now, data, stacks: world.stacks }), {
        ...FACTS,
        listedAt: world.now,
      });
      for (const step of plan.batch) {
        // A crash must repeat the work under the same ID.
        if (step.kind === 'begin-data-work') expect(step.work.id).toBe(recorded);
        if (applies(step)) perform(step);
      }
      return plan;
    },
    forecast: () => makeForecast(at.declared, seen(at, { now: world.now, stacks: world.stacks }), FACTS),
    /** Lets the running work end. */
    end(endings: Endings = {}): void {
      const ending = act && endings[act.kind];
      if (act && helper?.result === null && ending !== null)
        helper = { ...helper, result: resultOf(act, ending ?? {}) };
    },
    /** Reconciles until nothing changes. Time passes only while a restore checks that its services run. */
    settle(endings: Endings = {}): void {
      for (let quiet = 0, passes = 0; quiet < 2; passes += 1) {
        expect(passes).toBeLessThan(200);
        const { batch } = world.reconcile();
        const isChecking =
          world.tasksRun &&
          world.service()?.image !== world.brokenImage &&
          at.record.backups?.operation?.phase === 'check';
        if (isChecking) world.now += 1_000;
        quiet = isChecking || batch.some(({ kind }) => OWN_STEPS.includes(kind)) ? 0 : quiet + 1;
        world.end(endings);
      }
    },
    /** Settles once a day, or at this interval. */
    repeat(times: number, endings: Endings = {}, everyMs = DAY): void {
      for (let n = 0; n < times; n += 1) {
        world.now += everyMs;
        world.settle(endings);
      }
    },
    update(name: string, { home, replicas, database }: Placement): void {
      const updated = (one: ServiceView): ServiceView => ({
        ...one,
        ...(home !== undefined && withPinnedNode(one, home)),
        ...(database && { database, image: database.image }),
        replicas: replicas ?? one.replicas,
        version: one.version + 1,
      });
      reschedule(at.swarm.services.map((one) => (one.name === name ? updated(one) : one)));
    },
    /** Neither the node's engine nor the swarm hears from it. */
    lose(hostname: string): void {
      lost = hostname;
      const members = at.swarm.members.map((one) => (one.hostname === lost ? { ...one, state: 'down' as const } : one));
      at = { ...at, swarm: { ...at.swarm, members } };
    },
    /** Changes what the machine's engine reports, and its member. Null: the swarm has no such member. */
    change(hostname: string, machine: Partial<Machine>, member: Partial<Member> | null = {}): void {
      const { members } = at.swarm;
      const known = everyMember.filter((one) => one.hostname === hostname);
      const others = members.filter((one) => one.hostname !== hostname);
      const changed = member === null ? [] : known.map((one) => ({ ...one, ...member }));
      at = { ...withMachine(at, hostname, machine), swarm: { ...at.swarm, members: [...others, ...changed] } };
    },
    engine: (hostname: string) => at.machines.find(({ id }) => id === hostname)?.engine as EngineView,
    report(lastError: string): void {
      if (helper) helper = { ...helper, lastError };
    },
    declare(changed: object | null): void {
      at = { ...at, declared: situation(changed ? { backups: changed } : {}).declared };
    },
    request(kind: Intent['kind'], more: Partial<Intent> = {}): void {
      world.now += 1_000;
      const common = { id: `i${world.now}`, kind, by: 'me', at: world.now, reason: null, until: null };
      at = {
        ...at,
        record: { ...at.record, intents: [...at.record.intents, { ...common, service: 'shop_db', ...more }] },
      };
    },
    /** Requests a restore of the newest snapshot. */
    restore: (more: Partial<Intent> = {}) =>
      world.request('restore', { snapshot: world.repository.at(-1) as Snapshot, ...more }),
  };
  reschedule(services);
  world.reconcile(null, ({ kind }) => kind === 'write-record');
  world.now += 3 * MINUTE;
  return world;
}

const OWN_STEPS: readonly Step['kind'][] = [
  'write-record',
  'place-service',
  'list-backups',
  'begin-data-work',
  'end-data-work',
];

/** A world whose services have had their first backup and restore test. */
export function aBackedUpWorld(...args: Parameters<typeof aBackupWorld>): ReturnType<typeof aBackupWorld> {
  const world = aBackupWorld(...args);
  world.settle();
  world.now += MINUTE;
  world.begun.length = 0;
  world.placed.length = 0;
  return world;
}
