import { describe, expect, it } from 'vitest';
import { ok } from '../../../../src/base/result.ts';
import { makeForecast } from '../../../../src/controller/plan/forecast/forecast.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import { makeStatus } from '../../../../src/controller/status/status.ts';
import type { Plan } from '../../../../src/model/plan.ts';
import { DEFAULT_RAFT_LOG, raftLogFor } from '../../../../src/model/swarm/raft-log.ts';
import type { Member, RaftLogOptions, SwarmView } from '../../../../src/model/swarm/swarm-view.ts';
import { checkRaftLog } from '../../../../src/operations/doctor/swarm/check-raft-log.ts';
import { worldOf } from '../../../support/hosts/hosts-status.ts';
import { aSituation, FACTS, JOINING, seen } from '../../../support/planner/worlds.ts';

const log = (snapshotInterval: number, entriesForSlowFollowers = 500) => ({
  snapshotInterval,
  entriesForSlowFollowers,
});
const ONE = ['29.8.1'];
const THREE = ['29.8.1', '28.5.2', '24.0.0'];

describe('the Raft options', () => {
  it.each([
    [6, ONE, log(10_000), log(10_000)],
    [17, ONE, log(10_000), log(2_000)],
    [128, ONE, log(2_000), log(500, 20)],
    [900, ['20.10.24'], log(10_000), log(200, 20)],
    [1, ONE, log(200, 20), log(200, 20)],
    [1, ONE, log(50_000), log(50_000)],
    [900, ONE, log(100, 5), log(100, 5)],
    [900, THREE, log(10_000), log(500)],
    [1, THREE, log(500), log(500)],
    [150, THREE, log(200, 20), log(500)],
    [150, THREE, log(100, 20), log(100)],
    [150, THREE, log(200), log(200)],
    [150, [...ONE, '23.0.6'], log(200, 20), log(10_000)],
    [150, [...ONE, '29.4.0'], log(2_000), log(10_000)],
    [150, [...ONE, '29.4.0'], log(3_000), log(3_000)],
  ])('for %i kB on %j go from %j to %j, and stay there', (kilobytes, managers, current, expected) => {
    expect(raftLogFor(current, kilobytes * 1_000, managers)).toEqual(expected);
    expect(raftLogFor(expected, kilobytes * 1_000, managers)).toEqual(expected);
  });
});

/** Three managers on the user's servers, with a record of 150 kB. */
function aCluster(raftLog: RaftLogOptions, members: Record<string, Partial<Member>> = {}) {
  const { declared, desired, ...world } = worldOf({ members });
  const record = { ...world.record, images: { padding: 'x'.repeat(150_000) } };
  const swarm = { ...((world.observed.swarm.ok && world.observed.swarm.value) as SwarmView), raftLog };
  const observed = { ...world.observed, record: ok(record), swarm: ok(swarm) };
  const facts = { ...FACTS, owner: record.owner, writer: record.writer };
  return { declared, desired, record, swarm, observed, facts, plan: planCluster(declared, observed, facts) };
}

const stepsOf = ({ batch }: Plan) => batch.filter(({ kind }) => kind !== 'write-record');

describe('the Raft log', () => {
  it('is bounded without drift, and without a step in the forecast', () => {
    const { plan, declared, observed, facts, swarm } = aCluster(DEFAULT_RAFT_LOG);
    expect(stepsOf(plan)).toMatchObject([{ kind: 'set-swarm', options: { ...swarm.options, raftLog: log(500) } }]);
    expect(plan).toMatchObject({ asDeclared: true, drift: [] });
    expect(
      makeForecast(declared, observed, facts)
        .batches.flat()
        .map(({ kind }) => kind),
    ).not.toContain('set-swarm');
    expect(stepsOf(aCluster(log(500)).plan)).toEqual([]);
  });

  it('leaves the cluster Ready if Docker refuses the update, which is retried with backoff', () => {
    const cluster = aCluster(DEFAULT_RAFT_LOG);
    const { plan, declared, observed, facts } = cluster;
    const failed = stepsOf(plan).map((step) => ({
      step,
      problem: { kind: 'refused', field: null, detail: 'no' } as const,
    }));
    const controller = { owner: facts.owner, id: 'c', term: 1 };
    const { status } = makeStatus({
      ...cluster,
      failed,
      before: null,
      forecast: null,
      nextReconcileAt: null,
      controller,
    });
    expect(status.phase).toBe('Ready');
    const [written = null] = plan.batch.flatMap((step) => (step.kind === 'write-record' ? step.next : []));
    const stepsAfter = (ms: number) =>
      stepsOf(planCluster(declared, { ...observed, record: ok(written), now: observed.now + ms }, facts));
    expect([stepsAfter(0).length, stepsAfter(1_000).length]).toEqual([0, 1]);
  });

  it('is not shortened while a manager is unreachable', () => {
    const { plan } = aCluster(DEFAULT_RAFT_LOG, { m3: { manager: { leader: false, reachability: 'unreachable' } } });
    expect(stepsOf(plan)).toEqual([]);
  });

  it('is extended before a second manager is promoted', () => {
    const candidate = { ...JOINING, role: 'worker', manager: null } as const;
    const stepsWith = (raftLog: RaftLogOptions) => stepsOf(aCluster(raftLog, { m2: candidate, m3: candidate }).plan);
    expect(stepsWith(log(200, 20))).toMatchObject([{ kind: 'set-swarm', options: { raftLog: log(500) } }]);
    expect(stepsWith(log(500))).toMatchObject([{ kind: 'promote' }]);
  });

  it("keeps Docker's defaults for an old manager, which skep doctor names", () => {
    const { plan, swarm, record } = aCluster(DEFAULT_RAFT_LOG, { m2: { engineVersion: '20.10.24' } });
    expect(stepsOf(plan)).toEqual([]);
    expect(checkRaftLog(swarm, record.spec)).toMatchObject([{ level: 'warning', saw: expect.stringContaining('m2') }]);
    expect(checkRaftLog(aCluster(DEFAULT_RAFT_LOG).swarm, record.spec)).toEqual([]);
  });

  it('is left alone where the swarm does not store the record', () => {
    const at = aSituation({ managers: 1 }, {});
    const swarm = { ...at.swarm, raftLog: log(1_000_000) };
    expect(stepsOf(planCluster(at.declared, seen({ ...at, swarm }), FACTS))).toEqual([]);
  });
});
