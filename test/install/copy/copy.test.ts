import { describe, expect, it, onTestFinished } from 'vitest';
import type { PublishRequest } from '../../../src/model/installed/file-set.ts';
import { createSite } from '../../simulation/search/copies/site.ts';

const NEVER = new AbortController().signal;

async function startSite(names = ['m1', 'm2', 'm3']) {
  const site = createSite(1, { names });
  onTestFinished(() => {
    site.close();
    expect(site.checker.broken).toEqual([]);
  });
  /** Advances the time until the operation has finished. */
  async function finish<T>(operation: Promise<T>): Promise<T> {
    let isDone = false;
    void operation.finally(() => {
      isDone = true;
    });
    while (!isDone) await site.run(500);
    return operation;
  }
  await site.run(3_000);
  await finish(site.push(site.managerOf('m1')));
  await site.run(10_000);
  const standbys = () => site.managers.filter((manager) => manager !== site.leader());
  async function failoverMs(): Promise<number> {
    const [since, { term }] = [site.clock.monotonic(), site.checker.last()];
    while (site.checker.last().term === term && site.clock.monotonic() - since < 200_000) await site.run(250);
    return site.clock.monotonic() - since;
  }
  const publish = (request: Partial<PublishRequest>, on = site.leader()) =>
    finish(
      on.call({ kind: 'publish', request: { layer: 'pushed', files: {}, commit: null, by: 'bo', ...request } }, NEVER),
    );
  return { ...site, finish, standbys, failoverMs, publish };
}

describe('installed copies', () => {
  it('hand over within 5 s of a clean stop, and 30 s of a crash', async () => {
    const site = await startSite();
    site.inject(site.leader(), { kind: 'exit', ms: 10_000 });
    expect(await site.failoverMs()).toBeLessThan(5_000);
    for (let phase = 0; phase < 5; phase++) {
      await site.run(60_000 + phase * 1_000);
      site.inject(site.leader(), { kind: 'crash', ms: 40_000 });
      expect(await site.failoverMs()).toBeLessThanOrEqual(30_000);
    }
  });

  it('hand over within a lease time if the leader cannot write, and do not return to it', async () => {
    const site = await startSite();
    const first = site.leader();
    site.inject(first, { kind: 'disk', ms: 200_000 });
    expect(await site.failoverMs()).toBeLessThan(20_000);
    expect(await site.reportOf(first)).toMatchObject({ role: 'standby', problem: 'the disk is full' });
    const second = site.leader();
    site.inject(second, { kind: 'exit', ms: 20_000 });
    await site.failoverMs();
    expect([first, second]).not.toContain(site.leader());
  });

  it('retain a leader if none of them can write', async () => {
    const site = await startSite();
    const { term } = site.checker.last();
    for (const manager of site.managers) site.inject(manager, { kind: 'disk', ms: 300_000 });
    await site.run(120_000);
    expect(await site.reportOf(site.leader())).toMatchObject({ role: 'leader', term, diskProblem: 'the disk is full' });
    site.inject(site.leader(), { kind: 'exit', ms: 60_000 });
    expect(await site.failoverMs()).toBeLessThan(10_000);
  });

  it('forward a request from a standby, and reject it without a quorum', async () => {
    const site = await startSite();
    const [first, second] = site.standbys();
    expect(await site.finish(site.submit(first as never, 60_000))).toEqual({ kind: 'accepted' });
    for (const manager of [site.leader(), second]) site.inject(manager as never, { kind: 'power', ms: 200_000 });
    await site.run(80_000);
    expect(await site.reportOf(first as never)).toMatchObject({ role: 'observer', leader: null });
    expect(await site.finish(site.submit(first as never, 60_000))).toMatchObject({ kind: 'rejected' });
  });

  it('leave observing to the first of the copies that reach each other', async () => {
    const site = await startSite();
    for (const manager of site.managers) site.inject(manager, { kind: 'docker', ms: 200_000 });
    await site.run(100_000);
    const reports = await Promise.all(site.managers.map(site.reportOf));
    expect(reports.map((report) => report?.role)).toEqual(['observer', 'standby', 'standby']);
  });

  it('appoint only one copy, and none while a reachable copy leads', async () => {
    const site = await startSite();
    const [standby] = site.standbys();
    site.inject(standby as never, { kind: 'docker', ms: 100_000 });
    await site.run(70_000);
    const { term } = site.checker.last();
    expect(await site.finish(site.submit(standby as never, 60_000, { kind: 'recover' }))).toEqual({ kind: 'accepted' });
    expect(site.checker.last().term).toBe(term);

    for (const manager of site.managers) site.inject(manager, { kind: 'docker', ms: 400_000 });
    await site.run(60_000);
    const requests = site.managers.map((manager) => site.submit(manager, 200_000, { kind: 'recover' }));
    const results = await site.finish(Promise.all(requests));
    expect(results.filter(({ kind }) => kind === 'rejected').length).toBeGreaterThanOrEqual(2);
  });

  it("refuse to overwrite a colleague's push, and to publish without a majority", async () => {
    const site = await startSite();
    expect(await site.publish({ base: 'outdated' })).toMatchObject({ kind: 'conflict', current: { by: 'ada' } });
    for (const standby of site.standbys()) site.inject(standby, { kind: 'crash', ms: 60_000 });
    expect(await site.publish({})).toMatchObject({ kind: 'failed', reason: expect.stringContaining('1 of 3') });
    expect(site.leader().files.active()?.sequence).toBe(1);
  });

  it('catch up before they report a conflict, so that no sender takes the current files for lost', async () => {
    const site = await startSite();
    const [lagging = site.leader()] = site.standbys();
    site.inject(lagging, { kind: 'disk', ms: 300_000 });
    await site.publish({});
    expect(await site.publish({ base: 'outdated', files: { a: '' } }, lagging)).toMatchObject({ kind: 'failed' });
    lagging.server.until.disk = 0;
    const request = { layer: 'pushed', files: { a: '' }, commit: null, by: 'bo', base: 'outdated' } as const;
    const refusal = lagging.call({ kind: 'publish', request }, NEVER);
    expect(await site.finish(refusal.then(({ kind }) => [kind, lagging.files.active()?.sequence]))).toEqual([
      'conflict',
      2,
    ]);
  });

  it('publish a push that arrives while the swarm elects a Raft leader, but not one without a quorum', async () => {
    const site = await startSite();
    const raftLeader = site.managerOf(site.leader().server.raft.leader ?? '');
    const [first, second] = site.managers.filter((manager) => manager !== raftLeader);
    site.inject(raftLeader, { kind: 'power', ms: 900_000 });
    expect(await site.publish({}, first)).toMatchObject({ kind: 'published' });

    site.inject(second as never, { kind: 'power', ms: 900_000 });
    expect(await site.publish({ commit: 'a1' }, first)).toMatchObject({ kind: 'failed' });
    const since = site.clock.monotonic();
    expect(await site.publish({ commit: 'a1' }, first)).toMatchObject({ kind: 'failed' });
    expect(site.clock.monotonic() - since).toBeLessThan(10_000);
  });

  it('keep their files after recovering a swarm that missed the last push', async () => {
    const site = await startSite();
    const survivor = site.managerOf('m3');
    const { state } = survivor.server.raft;
    await site.publish({});
    await site.run(10_000);
    for (const name of ['m1', 'm2']) site.inject(site.managerOf(name), { kind: 'power', ms: 900_000 });
    survivor.server.raft.state = state;
    await site.run(60_000);
    const recovery = { how: 'survivor', survivor: 'm3', swarmId: 'old', removes: ['m1', 'm2'] } as never;
    await site.finish(site.submit(survivor, 200_000, { kind: 'recover', recovery }));
    await site.run(90_000);
    expect([site.checker.last().files, survivor.server.raft.state?.files?.sequence]).toEqual([2, 2]);
    expect(await site.reportOf(survivor)).toMatchObject({ role: 'leader' });
  });

  it('restore a removed lease config with their files, unless skep was uninstalled', async () => {
    const site = await startSite();
    const { raft } = site.leader().server;
    Object.assign(raft, { state: null, version: raft.version + 1 });
    expect(await site.failoverMs()).toBeLessThan(45_000);
    expect(raft.state?.files?.sequence).toBe(1);

    for (const manager of site.managers) site.inject(manager, { kind: 'crash', ms: 5_000 });
    const { keeper: _, ...record } = raft.record;
    Object.assign(raft, { state: null, version: raft.version + 1, record });
    await site.run(120_000);
    expect(raft.state).toBeNull();
  });

  it('do not lead if the record was written for a newer version', async () => {
    const site = await startSite();
    const { raft } = site.leader().server;
    raft.record = { ...raft.record, revision: raft.record.revision + 1, writer: '0.10' };
    await site.run(60_000);
    const reports = await Promise.all(site.managers.map(site.reportOf));
    expect(reports.map((report) => report?.role)).toEqual(['excluded', 'excluded', 'excluded']);
  });
});

describe('the copy on the only manager', () => {
  it('writes no renewals, and leads while Docker is down, even after a restart', async () => {
    const site = await startSite(['m1']);
    const { raft } = site.leader().server;
    const [{ version }, { term }] = [raft, site.checker.last()];
    await site.run(60_000);
    site.inject(site.leader(), { kind: 'docker', ms: 200_000 });
    await site.run(100_000);
    expect([raft.version, site.checker.last().term]).toEqual([version, term]);
    expect(await site.reportOf(site.leader())).toMatchObject({ role: 'leader' });
    site.inject(site.leader(), { kind: 'crash', ms: 1_000 });
    await site.run(10_000);
    expect(await site.reportOf(site.leader())).toMatchObject({ role: 'leader' });
  });
});
