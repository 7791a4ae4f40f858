import { describe, expect, it } from 'vitest';
import { createCliHarness } from '../support/cli-context.ts';
import { put } from '../support/status-builder.ts';

const SPEC = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: demo}
spec:
  provider: simulated
  managers: {count: 3}
  stacks: [{name: shop, compose: [stacks/shop.yaml], env: stacks/shop.env}]
`;

/** The warnings for a compose file whose service `db` continues with these lines, starting at line 5. */
async function warningsFor(lines: string): Promise<readonly string[]> {
  const harness = await createCliHarness();
  await put(harness.dir, 'clusters/demo.yaml', SPEC);
  await put(harness.dir, 'clusters/stacks/shop.env', 'SECRET=hunter22\nUSER=postgres\n');
  await put(
    harness.dir,
    'clusters/stacks/shop.yaml',
    `services:\n  db:\n    image: db\n    volumes: [/srv/db:/data]\n${lines}\n`,
  );
  expect(await harness.run('validate', 'clusters'), harness.stdout.text()).toBe(0);
  return [...harness.stderr.text().matchAll(/stacks\/shop\.yaml:(\d+:\d+: .*)/g)].map(([, warning = '']) => warning);
}

const deploy = (...labels: string[]): string =>
  `    deploy:\n      labels:\n${labels.map((one) => `        ${one}`).join('\n')}`;
const CRONJOB = ['swarm.cronjob.enable: "true"', 'swarm.cronjob.schedule: "@daily"'];

describe('skep validate', () => {
  it.each([
    [['skep.shedule: "0 3 * * *"'], 'unknown label "skep.shedule" (did you mean skep.schedule?)'],
    [['skep.Schedule: "0 3 * * *"'], 'unknown label "skep.Schedule" (did you mean skep.schedule?)'],
    [['skpe.backup: files'], 'unknown label "skpe.backup" (did you mean skep.backup?)'],
    [['- skep.backups=files'], 'unknown label "skep.backups" (did you mean skep.backup?)'],
    [['- "skep.schedule: 0 3 * * *"'], '(did you mean "skep.schedule=0 3 * * *"?)'],
    [['skep.autoscale: "true"'], 'unknown label "skep.autoscale" (see docs/reference/labels.md)'],
    [['skep.backup: postgresql'], '(allowed: postgres, mysql, files, freeze, stop, none; did you mean postgres?)'],
    [['skep.replicas: Live'], 'invalid value "Live" (allowed: live; did you mean live?)'],
    [['- skep.drain=wiat', '- skep.data=home'], 'did you mean wait?'],
    [['skep.data: hom'], 'did you mean home?'],
    [['skep.data: $SECRET'], `invalid value "\${SECRET}"`],
    [['skep.backup.every: 4m'], 'allowed: a duration of 5m or more'],
    [['skep.backup.every: "15"'], 'allowed: a duration of 5m or more'],
    [['skep.backup.every: 15m', 'skep.backup: stop'], 'no effect with skep.backup: stop'],
    [['skep.drain.order: first', 'skep.drain: surge'], 'allowed: a number'],
    [['skep.drain.order: "1"'], 'no effect without skep.drain: surge'],
    [['skep.schedule.overlap: replace'], 'no effect without skep.schedule'],
    [['skep.schedule: "0 0 */1 * 1"'], 'makes the schedule match every day'],
    [['skep.hold: "true"'], 'no effect on a service; it is a node label'],
    [['skep.home: w1'], 'reserved for skep'],
    [['swarm.cronjob.schedule: "@daily"'], 'no effect without swarm.cronjob.enable'],
    [['swarm.cronjob.enable: "yes"'], 'allowed: true or false'],
    [['swarm.cronjob.enable: "true"'], 'the job never runs'],
    [CRONJOB, 'Docker restarts the job every time it exits'],
  ])('warns of %j, and accepts the stack', async (labels, warning) => {
    const warnings = await warningsFor(deploy(...labels));
    expect(warnings).toEqual([expect.stringContaining(warning)]);
    expect(warnings[0]).toMatch(labels[0]?.startsWith('-') ? /^7:11: service db: / : /^7:9: service db: /);
  });

  it('warns of service labels outside deploy, on volumes and on networks', async () => {
    const lines = [
      '    labels: [skep.backup=files, skep.data=discard, swarm.cronjob.enable=true]',
      'volumes:\n  data:\n    labels: {skep.data: home}',
      'networks:\n  back:\n    labels: {skep.data: discard}',
    ];
    expect(await warningsFor(lines.join('\n'))).toEqual([
      '5:14: service db: label skep.backup has no effect outside deploy; set it under deploy.labels of the service',
      expect.stringMatching(/^5:33: service db: label skep.data has no effect outside deploy/),
      expect.stringMatching(/^5:52: service db: label swarm.cronjob.enable has no effect outside deploy/),
      '8:14: volume data: label skep.data has the invalid value "home" (allowed: discard)',
      expect.stringMatching(/^11:14: network back: label skep.data has no effect on a network/),
    ]);
  });

  it('warns of skep.data: home on a service without local data', async () => {
    expect(await warningsFor(`  web:\n    image: web\n${deploy('skep.data: home')}`)).toEqual([
      expect.stringMatching(/^9:9: service web: label skep.data has no effect because/),
    ]);
  });

  it.each([
    deploy('skep.data: home', 'skep.backup: freeze', 'skep.backup.every: 5m', 'traefik.enable: "true"'),
    deploy('skep.drain: surge', 'skep.drain.order: "-1"', 'skep.replicas: live', 'constructor: x'),
    deploy('skep.schedule: "@daily"', 'skep.schedule.overlap: replace'),
    `${deploy(...CRONJOB)}\n      restart_policy: {condition: none}`,
    'volumes:\n  cache:\n    labels: [skep.data=discard]',
  ])('has no warning for correct labels (%#)', async (lines) => {
    expect(await warningsFor(lines)).toEqual([]);
  });
});
