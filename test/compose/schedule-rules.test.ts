import { describe, expect, it } from 'vitest';
import { describeStackFileErrors } from '../../src/compose/refusals/refusals.ts';
import { scheduleErrors } from '../../src/compose/refusals/schedule-rules.ts';
import { type ComposeService, fileToDeploy } from '../../src/compose/stack-file.ts';

const refusals = (text: string, service: ComposeService): string =>
  describeStackFileErrors([...scheduleErrors('job', service)], [{ shown: 'shop.yaml', text }]);

describe('an invalid schedule', () => {
  it.each([
    ['      labels: {skep.schedule: "0 25 * * *"}', 'shop.yaml:4:31'],
    ['      labels:\n        - "skep.schedule=0 25 * * *"', 'shop.yaml:5:11'],
  ])('is rejected with its file, line and column: %s', (lines, place) => {
    const text = `services:\n  job:\n    deploy:\n${lines}\n`;
    const said = refusals(text, { deploy: { labels: { 'skep.schedule': '0 25 * * *' } } });
    expect(said).toMatch(`${place}: service job has an invalid schedule: "0 25 * * *" is not a valid cron expression`);
  });

  it('is rejected as a container label, and with a restart condition that always restarts the task', () => {
    const text = 'services:\n  job:\n    labels: {skep.schedule: "0 3 * * *"}\n';
    expect(refusals(text, { labels: { 'skep.schedule': '0 3 * * *' } })).toBe(
      'shop.yaml:3: service job sets skep.schedule as a container label: move it under deploy.labels',
    );
    const deploy = { labels: { 'skep.schedule': '0 3 * * *' }, restart_policy: { condition: 'any' } };
    expect(refusals(text, { deploy })).toMatch(/which restarts it whenever it exits/);
  });
});

describe('a job', () => {
  it('is deployed with zero replicas, and records the task count of a run', () => {
    const labels = { 'skep.schedule': '0 3 * * *' };
    const deployed = (deploy: object) => {
      const file = { services: { job: { image: 'job', deploy: { labels, ...deploy } } } };
      return JSON.parse(fileToDeploy('shop', file, {}, ['shop_job'])).services.job.deploy;
    };
    expect(deployed({ replicas: 3 })).toMatchObject({
      replicas: 0,
      labels: { 'skep.run.replicas': '3' },
      restart_policy: { condition: 'none' },
      update_config: { parallelism: 0, failure_action: 'continue' },
    });
    expect(deployed({ restart_policy: { condition: 'on-failure' } }).restart_policy).toEqual({
      condition: 'on-failure',
    });
    expect(deployed({ mode: 'replicated-job' })).toEqual({
      mode: 'replicated-job',
      replicas: 0,
      labels: { ...labels, 'skep.deployed': expect.any(String) },
    });
    expect(deployed({ mode: 'global' })).not.toHaveProperty('replicas');
  });
});
