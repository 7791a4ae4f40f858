import { describe, expect, it } from 'vitest';
import { ok } from '../../../../src/base/result.ts';
import { desiredFrom } from '../../../../src/compose/stack-file.ts';
import { differencesOf } from '../../../../src/controller/plan/lifecycle/effective-spec.ts';
import { situationOf } from '../../../../src/controller/plan/situation.ts';
import { problemsOf } from '../../../../src/model/problems/collect.ts';
import type { ClusterRecord } from '../../../../src/model/record.ts';
import type { Provider } from '../../../../src/providers/provider.ts';
import { runJob } from '../../../../src/providers/simulated/service-updates.ts';
import { fileOf } from '../../../../src/simulation/stacks/compose.ts';
import { anInfrastructure } from '../../../support/planner/builders.ts';
import { FACTS } from '../../../support/planner/worlds.ts';
import { aClusterWithJob, NIGHTLY } from './support/a-cluster-with-job.ts';

const HOUR_MS = 3_600_000;
const NEVER = new AbortController().signal;

describe('a job', () => {
  it('runs on schedule in the cluster time zone, and reports when it finished and when it runs next', async () => {
    const { until, starts, job, stack } = await aClusterWithJob('2026-12-01T12:00:00Z');
    await until('2026-12-01T13:00:00Z');
    expect(job()).toEqual({
      service: 'shop_job',
      schedule: '0 3 * * *',
      state: 'Waiting',
      because: '',
      last: null,
      nextAt: '2026-12-02T02:00:00.000Z',
    });
    expect(stack()).toMatchObject({ state: 'Healthy', running: 1, declared: 1 });
    await until('2026-12-03T12:00:00Z');
    expect(starts).toEqual(['12-02T02:00', '12-03T02:00']);
    expect(job()).toMatchObject({ state: 'Done', nextAt: '2026-12-04T02:00:00.000Z' });
    expect(job()?.last?.at).toBe('2026-12-03T02:00:00.000Z');
    expect(stack()).toMatchObject({ state: 'Healthy', running: 1, declared: 1 });
  });

  it('runs once when daylight saving time skips its hour, and once when the hour repeats', async () => {
    const labels = { 'skep.schedule': '30 2 * * *' };
    const spring = await aClusterWithJob('2026-03-28T12:00:00Z', { labels });
    await spring.until('2026-03-30T12:00:00Z');
    expect(spring.starts).toEqual(['03-29T01:00', '03-30T00:30']);
    const autumn = await aClusterWithJob('2026-10-24T12:00:00Z', { labels });
    await autumn.until('2026-10-26T12:00:00Z');
    expect(autumn.starts).toEqual(['10-25T00:30', '10-26T01:30']);
  });

  it('reports a lower bound when too many runs were missed to count', async () => {
    const { until, job, clock } = await aClusterWithJob('2026-12-01T12:00:00Z', {
      labels: { 'skep.schedule': '* * * * *' },
    });
    await until('2026-12-01T12:01:30Z');
    await clock.step(72 * HOUR_MS);
    await until('2026-12-04T12:01:31Z');
    expect(job()?.because).toMatch(/^100 or more runs were skipped/);
  });

  it('starts late if skep was down for less than an hour, and is otherwise skipped, reported and run on request', async () => {
    const late = await aClusterWithJob('2026-12-01T12:00:00Z');
    await late.until('2026-12-02T01:00:00Z');
    await late.clock.step(1.5 * HOUR_MS);
    await late.until('2026-12-02T12:00:00Z');
    expect(late.starts).toEqual(['12-02T02:30']);

    const { until, starts, job, clock, sim } = await aClusterWithJob('2026-12-01T12:00:00Z');
    await until('2026-12-02T01:00:00Z');
    await clock.step(54 * HOUR_MS);
    await until('2026-12-04T08:00:00Z');
    expect(starts).toEqual([]);
    expect(job()).toMatchObject({
      state: 'Missed',
      because:
        '3 runs were skipped, most recently at 2026-12-04 02:00:00 UTC: skep was down, or the swarm was unreachable; skep retry demo --job shop_job runs it now',
    });
    expect(sim.status().status.notices).toMatchObject([{ kind: 'JobMissed' }]);
    sim.intents.push({ id: 'r', kind: 'retry', by: 'me', at: clock.now(), reason: null, until: null });
    await until('2026-12-04T12:00:00Z');
    expect(starts).toEqual(['12-04T08:00']);
    expect(job()).toMatchObject({ state: 'Done' });
    expect(sim.status().status.notices).toBeUndefined();
  });

  it('starts once even if the response to the start request was lost', async () => {
    let lost = 0;
    const over = (world: Provider): Provider => ({
      ...world,
      swarm: {
        ...world.swarm,
        async runJob(...args) {
          await world.swarm.runJob(...args);
          lost += 1;
          return { ok: false, problem: { kind: 'unreachable', what: 'the leader', detail: 'timed out' } };
        },
      },
    });
    const { until, starts, job } = await aClusterWithJob('2026-12-01T12:00:00Z', { over });
    await until('2026-12-02T12:00:00Z');
    expect(starts).toEqual(['12-02T02:00']);
    expect(lost).toBe(1);
    expect(job()).toMatchObject({ state: 'Done' });
  });

  it('skips a run while the previous one is in progress', async () => {
    const labels = { 'skep.schedule': '* * * * *' };
    const { until, starts, sim, job } = await aClusterWithJob('2026-12-01T12:00:00Z', { labels });
    await until('2026-12-01T12:01:02Z');
    expect(starts).toHaveLength(1);
    await sim.worlds.change(sim.cluster, null, NEVER, ({ world }) => {
      for (const task of world?.swarms[0]?.tasks ?? []) if (task.changesAt) task.changesAt += 2 * 60_000;
    });
    await until('2026-12-01T12:03:03Z');
    expect(starts).toHaveLength(1);
    expect(job()).toMatchObject({ state: 'Running', because: expect.stringContaining('2 runs were skipped') });
    await until('2026-12-01T12:03:30Z');
    expect(job()).toMatchObject({ state: 'Done', because: expect.stringContaining('2 runs were skipped') });
    await until('2026-12-01T12:04:30Z');
    expect(starts).toEqual(['12-01T12:01', '12-01T12:04']);
    expect(job()).toMatchObject({ state: 'Done', because: '' });
  });

  it('reports a failure with its stack, and runs again on request', async () => {
    const labels = { ...NIGHTLY, 'skep.simulated': 'fails' };
    const { until, starts, job, stack, sim, clock } = await aClusterWithJob('2026-12-01T12:00:00Z', { labels });
    await until('2026-12-02T12:00:00Z');
    expect(starts).toEqual(['12-02T02:00']);
    expect(job()).toMatchObject({
      state: 'Failed',
      because: 'task: non-zero exit (1); skep retry demo --job shop_job runs it now',
    });
    expect(problemsOf(sim.status().status).find(({ source }) => source === 'job')).toMatchObject({
      cause: 'task: non-zero exit (1)',
      nextSteps: [{ command: 'skep retry demo --job shop_job' }],
    });
    expect(stack()).toMatchObject({
      state: 'Degraded',
      because: 'job shop_job failed (task: non-zero exit (1)); skep retry demo --job shop_job runs it now',
    });
    sim.intents.push({ id: 'r', kind: 'retry', by: 'me', at: clock.now(), reason: null, until: null });
    await until('2026-12-02T13:00:00Z');
    expect(starts).toEqual(['12-02T02:00', '12-02T12:00']);
  });

  it('is updated after its current run finishes', async () => {
    const { until, starts, declare, services, sim } = await aClusterWithJob('2026-12-01T12:00:00Z');
    await until('2026-12-02T02:00:02Z');
    declare({ ...services, job: { image: 'job:2', deploy: { labels: NIGHTLY } } });
    await until('2026-12-02T02:00:04Z');
    const image = () => sim.worlds.read(sim.cluster)?.swarms[0]?.services.find(({ name }) => name === 'shop_job');
    expect(image()).toMatchObject({ replicas: 1, labels: { 'skep.run': '2026-12-02T02:00:00.000Z' } });
    await until('2026-12-02T12:00:00Z');
    expect(image()).toMatchObject({ replicas: 0 });
    await until('2026-12-03T12:00:00Z');
    expect(starts).toEqual(['12-02T02:00', '12-03T02:00']);
  });

  it('no longer runs once it is removed from the compose files', async () => {
    const { until, starts, declare, services } = await aClusterWithJob('2026-12-01T12:00:00Z');
    await until('2026-12-02T01:59:59Z');
    declare({ web: services.web });
    await until('2026-12-02T12:00:00Z');
    expect(starts).toEqual([]);
  });

  it('is not run again when the clock is set back', async () => {
    const { until, starts, setClock } = await aClusterWithJob('2026-12-01T12:00:00Z');
    await until('2026-12-02T02:00:30Z');
    setClock(-60_000);
    await until('2026-12-02T12:00:00Z');
    expect(starts).toEqual(['12-02T02:00']);
  });
});

describe('a swarm-cronjob job', () => {
  const labels = { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '0 3 * * *' };
  const deploy = { replicas: 0, restart_policy: { condition: 'none' } };
  const itself = { image: 'ghcr.io/crazy-max/swarm-cronjob:1.16' };

  it('is started by skep after a short delay when swarm-cronjob is not running', async () => {
    const { until, starts, job, sim } = await aClusterWithJob('2026-12-01T12:00:00Z', { labels, deploy });
    await until('2026-12-02T01:59:59Z');
    expect(job()).toMatchObject({
      state: 'Waiting',
      because: 'skep starts it, because no swarm-cronjob runs in this swarm',
    });
    await until('2026-12-02T02:00:09Z');
    expect(starts).toEqual([]);
    await until('2026-12-02T12:00:00Z');
    expect(starts).toEqual(['12-02T02:00']);
    expect(sim.status().status.stacks).toMatchObject([{ state: 'Healthy' }]);
  });

  it.each([
    ['0 3 * * *', 'Asia/Tokyo', '2026-12-01T18:00:00.000Z'],
    ['CRON_TZ=UTC 0 3 * * *', 'Asia/Tokyo', '2026-12-02T03:00:00.000Z'],
    ['0 3 * * *', undefined, null],
    ['@every 1h', 'Asia/Tokyo', null],
  ])('with %s, under a swarm-cronjob in the time zone %s, runs next at %s', async (schedule, timeZone, nextAt) => {
    const over = (world: Provider): Provider => ({
      ...world,
      swarm: {
        ...world.swarm,
        async observe(...args) {
          const seen = await world.swarm.observe(...args);
          if (!seen.ok || !seen.value || !timeZone) return seen;
          return {
            ok: true,
            value: { ...seen.value, services: seen.value.services.map((one) => ({ ...one, timeZone })) },
          };
        },
      },
    });
    const own = { ...labels, 'swarm.cronjob.schedule': schedule };
    const { until, job, declare, services } = await aClusterWithJob('2026-12-01T12:00:00Z', {
      labels: own,
      deploy,
      over,
    });
    declare({ ...services, itself });
    await until('2026-12-01T12:10:00Z');
    expect(job()?.nextAt).toBe(nextAt);
  });

  it('is left to swarm-cronjob when that is running, and its completion is reported', async () => {
    const { until, starts, job, stack, declare, services, sim } = await aClusterWithJob('2026-12-01T12:00:00Z', {
      labels,
      deploy,
    });
    declare({ ...services, itself });
    await until('2026-12-02T02:00:00Z');
    // As swarm-cronjob does it.
    await sim.worlds.change(sim.cluster, null, NEVER, ({ world }) => {
      const [swarm] = world?.swarms ?? [];
      const service = swarm?.services.find(({ name }) => name === 'shop_job');
      if (swarm && service) runJob(swarm, service, { due: '', replicas: 1 });
    });
    await until('2026-12-02T12:00:00Z');
    expect(starts).toEqual([]);
    expect(job()).toMatchObject({ state: 'Done', because: 'swarm-cronjob starts it' });
    expect(stack()).toMatchObject({ state: 'Healthy' });
    declare(services);
    await until('2026-12-03T12:00:00Z');
    expect(starts).toEqual(['12-03T02:00']);
  });

  it('is left alone when an external scheduler starts it', async () => {
    const { until, starts, sim, job } = await aClusterWithJob('2026-12-01T12:00:00Z', { labels, deploy });
    await until('2026-12-02T02:00:00Z');
    await sim.worlds.change(sim.cluster, null, NEVER, ({ world }) => {
      const [swarm] = world?.swarms ?? [];
      const service = swarm?.services.find(({ name }) => name === 'shop_job');
      if (swarm && service) runJob(swarm, service, { due: '', replicas: 1 });
    });
    await until('2026-12-02T12:00:00Z');
    expect(starts).toEqual([]);
    expect(job()).toMatchObject({ state: 'Done', because: 'an external scheduler starts it' });
    await until('2026-12-03T12:00:00Z');
    expect(starts, 'it is gone').toEqual(['12-03T02:00']);
    expect(job()).toMatchObject({ state: 'Done', because: expect.stringMatching(/^skep starts it/) });
  });

  it('appears in the plan before skep starts it', async () => {
    const { until, sim } = await aClusterWithJob('2026-12-01T12:00:00Z', { labels, deploy });
    await until('2026-12-01T12:10:00Z');
    const { swarm, machines } = await sim.world();
    if (!swarm) throw new Error('there is no swarm');
    const declared = await sim.ports.declared();
    const record = await sim.provider.records.read(sim.cluster, NEVER);
    if (declared.kind !== 'document' || !record.ok || !record.value) throw new Error('it is kept');
    const { jobs: _, ...before } = record.value;
    const { services } = desiredFrom('shop', fileOf(declared.desired.spec.spec.stacks?.[0]?.compose ?? []));
    const stacks = [{ name: 'shop', desired: ok({ hash: '', services }), inProgress: null, last: null }];
    const seen = { swarm: ok(swarm), now: 0, stacks };
    const at = (of: ClusterRecord) =>
      situationOf(declared.desired, of, { ...anInfrastructure(machines) }, seen, FACTS, true);
    const taken = (of: ClusterRecord) => differencesOf(declared.desired, anInfrastructure(machines), at(of), stacks);
    expect(taken(before)).toEqual([
      {
        sign: '~',
        subject: 'service shop_job',
        change: 'runs at 0 3 * * *: skep starts it, because no swarm-cronjob runs in this swarm',
      },
    ]);
    expect(taken(record.value)).toEqual([]);
  });
});
