import { describe, expect, it, onTestFinished } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { trackSuccession } from '../../../src/install/copy/controller-roles.ts';
import { limitedPlanner } from '../../../src/install/copy/mode-limits.ts';
import type { Peer } from '../../../src/install/copy/peer-watch.ts';
import type { CopyReport } from '../../../src/model/installed/copy-report.ts';
import type { Plan } from '../../../src/model/plan.ts';
import { createSite } from '../../simulation/search/copies/site.ts';
import { anObserved, aRecord } from '../../support/planner/builders.ts';

/** m1 leads, and has the files. The spec then names only m2, whose copy has not run yet. */
async function startExchange() {
  const site = createSite(1, { names: ['m1', 'm2'] });
  onTestFinished(() => site.close());
  const [old, successor] = [site.managerOf('m1'), site.managerOf('m2')];
  async function push() {
    const pushing = site.push(old);
    await site.run(15_000);
    return pushing;
  }
  successor.stop('crash', 60_000);
  await site.run(3_000);
  await push();
  const { raft } = old.server;
  const { spec } = raft.record;
  const hosts = spec.spec.hosts && { ...spec.spec.hosts, machines: spec.spec.hosts.machines.slice(1) };
  const edited = { ...spec, spec: { ...spec.spec, ...(hosts && { hosts }) } };
  raft.record = { ...raft.record, revision: raft.record.revision + 1, spec: edited };
  site.world.copyRecord(old.server, raft.record);
  await site.run(60_000);
  return { ...site, old, successor, push };
}

describe('the copy on a new manager', () => {
  it('fetches the files from a leader that has left the spec, and leads after its handover', async () => {
    const { old, successor, reportOf, run } = await startExchange();
    expect(await reportOf(successor)).toMatchObject({ role: 'standby', problem: null, files: { sequence: 1 } });
    old.controllerRun()?.handOver();
    await run(4_000);
    expect([(await reportOf(old))?.role, (await reportOf(successor))?.role]).toEqual(['standby', 'leader']);
  });

  it('publishes without a retiring manager whose copy is dead', async () => {
    const site = await startExchange();
    site.old.stop('crash', Number.POSITIVE_INFINITY);
    await site.run(40_000);
    const request = { layer: 'pushed', files: {}, commit: null, by: 'bo' } as const;
    const result = site.successor.call({ kind: 'publish', request }, new AbortController().signal);
    await site.run(15_000);
    expect(await result).toMatchObject({ kind: 'published' });
  });
});

describe('the copy on a retiring manager', () => {
  it('publishes a revert although its successor is dead', async () => {
    const { successor, push } = await startExchange();
    successor.stop('crash', Number.POSITIVE_INFINITY);
    expect(await push()).toBe('published');
  });

  it('leads again if nobody takes the lease', async () => {
    const { old, successor, reportOf, run } = await startExchange();
    successor.stop('crash', Number.POSITIVE_INFINITY);
    old.controllerRun()?.handOver();
    await run(10_000);
    expect((await reportOf(old))?.role).toBe('standby');
    await run(15_000);
    expect((await reportOf(old))?.role).toBe('leader');
  });

  it.each([
    ['m1', 0, true],
    ['m2', 1, false],
  ])('never demotes its own manager, but hands over (demoting %s)', (hostname, steps, expected) => {
    let isHandedOver = false;
    const handOver = (): void => {
      isHandedOver = true;
    };
    const plan = () => ({ batch: [{ kind: 'demote', hostname }] }) as unknown as Plan;
    const run = { mode: () => 'manage' as const, markRecovered() {}, handOver };
    const facts = { term: 1, succession: { successors: ['m1', 'm2'], obstacles: {} } };
    const planner = limitedPlanner({ plan, forecast: () => null }, run, 'm1');
    const { batch } = planner.plan({} as never, anObserved({ record: ok(aRecord()) }), facts as never);
    expect([batch.length, isHandedOver]).toEqual([steps, expected]);
  });
});

describe('the successors of a leader', () => {
  const files = { sequence: 2, git: null, pushed: null };
  function track() {
    let report: Partial<CopyReport> | null = null;
    const peers = () => [{ machine: 'm2', error: null, report } as Peer];
    const succession = trackSuccession({ peers, copies: () => ['m1'], currentFiles: () => files }, 'm1');
    return (now: number, over: Partial<CopyReport> | null, failures = {}) => {
      report = over && { role: 'standby', problem: null, files, ...over };
      return succession(now, failures);
    };
  }

  it.each<[Partial<CopyReport> | null, readonly string[]]>([
    [{}, ['m1', 'm2']],
    [null, ['m1']],
    [{ files: null }, ['m1']],
    [{ files: { ...files, sequence: 1 } }, ['m1']],
    [{ problem: 'the disk is full' }, ['m1']],
    [{ role: 'starting' }, ['m1']],
  ])('with a peer that reports %j are %j', (report, successors) =>
    expect(track()(0, report).successors).toEqual(successors),
  );

  it('count the time since a copy could last take over, and a failed installation only until one responds', () => {
    const observe = track();
    observe(1, null);
    const failures = { m2: 'git is missing' };
    expect(observe(2, null, failures).obstacles.m2).toMatchObject({ since: 1, hasInstallFailed: true });
    expect(observe(3, { files: null }, failures).obstacles.m2).toMatchObject({ since: 1, hasInstallFailed: false });
    observe(4, {});
    expect(observe(5, null).obstacles.m2?.since).toBe(5);
  });
});
