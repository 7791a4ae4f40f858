import { describe, expect, it } from 'vitest';
import { nextJobRecord } from '../../../../src/controller/plan/jobs/job-state.ts';
import { isoTime } from '../../../../src/model/iso-time.ts';
import { scheduleOf, timesOf } from '../../../../src/model/jobs/schedule.ts';
import type { RunFacts } from '../../../../src/model/swarm/swarm-view.ts';
import { aService } from '../../../support/planner/builders.ts';

const DUE = Date.parse('2026-12-02T03:00:00Z');
const schedule = scheduleOf({ 'skep.schedule': '0 3 * * *' });
if (!schedule) throw new Error('it is one');

/** A job, some seconds after its time. */
const seen = (run: Partial<RunFacts> | null, seconds = 5, label: string | null = isoTime(DUE)) => ({
  service: aService('shop_job', {
    replicas: 1,
    labels: { ...(label && { 'skep.run': label }) },
    deployment: {
      specHash: '',
      monitorMs: 0,
      startedAt: null,
      ...(run && { run: { madeAt: DUE, open: 0, ended: 0, endedAt: null, ...run } }),
    },
  }),
  schedule,
  times: timesOf(schedule, 'UTC'),
  now: DUE + seconds * 1_000,
  retryRequestedAt: 0,
});
const BEGUN = { schedule: '', until: DUE, run: { due: DUE, at: DUE, hasBegun: true as const } };

describe('a recorded run', () => {
  it('is not started again when Docker rolled the service back', () => {
    expect(nextJobRecord(BEGUN, seen({ open: 1 }, 5, null))).toEqual(BEGUN);
  });

  it('fails when the swarm lists no tasks for it', () => {
    expect(nextJobRecord(BEGUN, seen(null))).toEqual(BEGUN);
    expect(nextJobRecord(BEGUN, seen(null, 90)).last?.why).toBe('the swarm lists no tasks for this run');
  });

  it('continues when Docker restarts it because its node can now pull the image', () => {
    const failed = { schedule: '', until: DUE, last: { due: DUE, endedAt: DUE + 1_000, why: 'No such image' } };
    expect(nextJobRecord(failed, seen({ ended: 1, why: 'No such image' }))).toEqual(failed);
    const again = nextJobRecord(failed, seen({ open: 1 }));
    expect(again.run).toMatchObject({ due: DUE, hasBegun: true });
    const { last } = nextJobRecord(again, seen({ ended: 1, endedAt: DUE + 4_000 }));
    expect(last).toEqual({ due: DUE, endedAt: DUE + 4_000 });
  });

  it('is skipped when the swarm does not start it within an hour', () => {
    const note = { schedule: '', until: DUE, run: { due: DUE, at: DUE } };
    expect(nextJobRecord(note, seen(null, 60, null))).toEqual(note);
    expect(nextJobRecord(note, seen(null, 3_700, null))).toMatchObject({ missed: { count: 1, why: 'refused' } });
  });
});

describe('a job that another scheduler is about to start', () => {
  const cronjob = { ...schedule, isCronjobs: true };
  const note = { schedule: '', until: DUE - 1 };

  it('is left to that scheduler until its tasks appear, and is started if none do', () => {
    const starting = (seconds: number) => ({ ...seen(null, seconds, null), schedule: cronjob });
    expect(nextJobRecord(note, starting(5))).toEqual(note);
    expect(nextJobRecord(note, { ...seen({ open: 1 }, 6, null), schedule: cronjob })).toMatchObject({ byOthers: true });
    expect(nextJobRecord(note, starting(31)).run).toMatchObject({ due: DUE });
    // A run of skep's own that goes on is not begun anew either.
    const before = { ...note, run: { due: DUE - 60_000, at: DUE - 50_000, hasBegun: true as const } };
    expect(nextJobRecord(before, { ...seen({ open: 1 }, 6, null), schedule: cronjob }).run).toEqual(before.run);
  });
});

describe('a run that skep did not start', () => {
  const note = { schedule: '', until: DUE - 1 };
  const long = seen({ madeAt: DUE - 3_600_000, open: 1 }, 5, null);

  it.each([
    ['an operator, or the deployment of a global service', schedule],
    ['a swarm-cronjob that is gone or not visible to skep', { ...schedule, isCronjobs: true }],
  ])('is not stopped by the next run when started by %s', (_, of) => {
    expect(nextJobRecord(note, { ...long, schedule: of })).toEqual({
      schedule: '',
      until: DUE,
      missed: { count: 1, due: DUE, why: 'busy' },
    });
  });

  it('is stopped by the next run when the compose file allows that', () => {
    expect(nextJobRecord(note, { ...long, schedule: { ...schedule, replaces: true } }).run).toMatchObject({ due: DUE });
  });

  it('is not stopped when an operator requests a skipped run', () => {
    const owed = { schedule: '', until: DUE, missed: { count: 1, due: DUE, why: 'away' } };
    expect(nextJobRecord(owed, { ...long, retryRequestedAt: DUE + 1_000 })).toEqual(owed);
  });
});
