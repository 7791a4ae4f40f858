import { describe, expect, it } from 'vitest';
import { HANGING } from '../../src/model/service/blocked.ts';
import { indexRowOf } from '../../src/model/status/index-row.ts';
import type { ServiceStatus } from '../../src/model/status/service-status.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { NO_CHANGES } from '../../src/notify/alert-changes.ts';
import { messageOf } from '../../src/notify/message.ts';
import { updateAlerts } from '../../src/notify/tracked-alerts.ts';
import { notificationsOf } from '../../src/simulation/notifications.ts';
import type { Trace } from '../../src/simulation/trace.ts';
import { aStatus } from '../cli/support/status-builder.ts';

type Fields = Partial<ClusterStatus>;
type Period = readonly [seconds: number, status: Fields];
type Stack = NonNullable<ClusterStatus['stacks']>[number];

/** The messages that a receiver gets while the cluster has these statuses, each for some seconds. */
function messagesFor(...periods: readonly Period[]) {
  let at = 0;
  const entries = [...periods, [0, {}] as const].map(([seconds, fields]) => {
    const text = JSON.stringify({ clusters: [indexRowOf(aStatus('prod', fields))] });
    const entry = { kind: 'status', at, by: 'c1', path: '/status/index.json', text };
    at += seconds * 1_000;
    return entry;
  });
  return notificationsOf({ entries } as unknown as Trace).map(({ at, message }) => ({
    second: at / 1_000,
    ...message,
  }));
}

/** As `second: REASON subject, …`, or the title of a resolution. */
const told = (...periods: readonly Period[]) =>
  messagesFor(...periods).map(({ second, title, clusters: [cluster] }) => {
    const problems = cluster?.troubles.map(({ reason, subject }) => `${reason} ${subject?.name ?? ''}`.trim());
    return `${second}: ${problems?.join(', ') ?? title}`;
  });

const CRASHED = { reason: 'Crashed', message: 'its process exits with code 1', nextStep: 'read its log' } as const;
const PENDING = { reason: 'InsufficientResources', message: 'no node has the memory', nextStep: 'add a node' } as const;

const service = (name: string, fields: Partial<ServiceStatus> = {}): ServiceStatus => ({
  name,
  running: 0,
  declared: 1,
  ...(name.includes('_') && { stack: name.split('_')[0] }),
  ...fields,
});
const withServices = (...services: ServiceStatus[]): Fields => ({
  services,
  servicesBelowStrength: services.flatMap(({ name, running, declared }) =>
    declared !== null && running < declared ? [{ name, running, declared }] : [],
  ),
});
const stack = (name: string, state: Stack['state']): Stack => ({
  name,
  state,
  because: 'so',
  running: 0,
  declared: 1,
  hash: 'h',
  commit: null,
  since: '2026-01-01T00:00:00Z',
});
const repeated = <T>(times: number, ...periods: T[]): T[] => Array.from({ length: times }, () => periods).flat();

describe('an outage', () => {
  it('of a service outside a stack is notified with its cause and remedy, and then resolved', () => {
    const [alert, over] = messagesFor([300, withServices(service('web', { cause: CRASHED }))], [200, {}]);
    expect(alert).toMatchObject({
      second: 120,
      title: 'web in prod is crashing',
      began: ['prod'],
      lines: [
        '0 of 1 tasks are running: its process exits with code 1; to resolve: read its log',
        'Details: skep explain prod web',
      ],
    });
    expect(over).toMatchObject({ second: 420, type: 'over', ended: ['prod'] });
  });

  it('is notified and resolved while another stack stays broken', () => {
    const old = { stacks: [stack('blog', 'Failed')] };
    const both = { ...withServices(service('shop_db')), stacks: [...old.stacks, stack('shop', 'Degraded')] };
    expect(told([600, old], [300, both], [300, old])).toEqual([
      '120: StacksNotReady blog',
      '720: ServiceDown shop_db, StacksNotReady shop',
      '1020: shop_db in prod has recovered',
    ]);
    expect(messagesFor([600, old], [300, both], [300, old]).at(-1)).toMatchObject({
      type: 'trouble',
      began: [],
      ended: [],
      recovered: [{ cluster: 'prod', reason: 'ServiceDown', subject: { kind: 'Service', name: 'shop_db' } }],
    });
  });

  it('does not wait for the minimum interval between messages', () => {
    const [a, b] = [service('a'), service('b')];
    expect(told([70, withServices(a)], [40, withServices(a, b)], [200, withServices(a, b, service('c'))])).toEqual([
      '120: ServiceDown a',
      '190: ServiceDown b, ServiceDown c',
    ]);
    const late = { ...withServices(b), alerts: { delayMs: 20_000, mute: [] } };
    expect(told([20, late], [60, { ...late, ...withServices(a, b) }])).toEqual([
      '20: ServiceDown b',
      '40: ServiceDown a',
    ]);
  });

  it('during a deployment is notified, with or without a known cause', () => {
    const deploying = (fields: Partial<ServiceStatus>) => ({
      ...withServices(service('shop_db', fields)),
      stacks: [stack('shop', 'Deploying')],
    });
    expect(told([300, deploying({ cause: PENDING })])).toEqual(['120: ServiceDown shop_db']);
    expect(told([120, deploying({})], [60, deploying({ downtime: 'overdue' })])).toEqual(['120: ServiceDown shop_db']);
  });

  it('of a task that never becomes healthy names the health check', () => {
    const starting = { ...withServices(service('web')), pendingTasks: [{ service: 'web', detail: 'starting' }] };
    expect(messagesFor([200, starting])[0]?.lines[0]).toContain('has not passed its health check yet');
  });

  it('that flaps keeps its timer, and is not reported as resolved', () => {
    const down = [20, withServices(service('web', { cause: CRASHED }))] as const;
    const failing = [20, withServices(service('web', { running: 1, cause: CRASHED }))] as const;
    expect(told(...repeated<Period>(10, down, failing, [80, {}]))).toEqual(['120: ServiceDown web']);
  });

  it('without failing tasks is notified once its short periods add up to the delay', () => {
    const down = withServices(service('web', { cause: PENDING }));
    expect(told(...repeated<Period>(5, [90, down], [20, {}]))).toEqual(['140: ServiceDown web']);
    expect(told(...repeated<Period>(5, [10, down], [60, {}]))).toEqual([]);
    expect(told(...repeated<Period>(5, [90, down], [130, {}]))).toEqual([]);
  });

  it('of a stack is not reported as resolved by the message about its next state', () => {
    const [failed, rolledBack] = [stack('shop', 'Failed'), stack('shop', 'RolledBack')];
    const other = withServices(service('web'));
    const messages = messagesFor([200, { ...other, stacks: [failed] }], [300, { ...other, stacks: [rolledBack] }]);
    expect(messages.map(({ type, recovered }) => [type, recovered])).toEqual([
      ['trouble', undefined],
      ['trouble', undefined],
    ]);
  });

  it('of a stack is not resolved by a deployment that starts while the resolution is pending', () => {
    const inState = (state: Stack['state']) => ({ stacks: [stack('shop', state)] });
    expect(told([200, inState('Failed')], [100, {}], [300, inState('Deploying')], [200, {}])).toEqual([
      '120: StacksNotReady shop',
      '720: Resolved in prod: stack shop',
    ]);
  });

  it('of a release names only the service in its title, and says that the site still answers', () => {
    const since = '2027-01-01T00:00:00.000Z';
    const httpChecks = [{ stack: 'shop', url: 'https://shop.test/', state: 'Passing', because: '', since } as const];
    const failed = { ...withServices(service('shop_db', { cause: CRASHED })), stacks: [stack('shop', 'Failed')] };
    const [alert] = messagesFor([200, { ...failed, httpChecks }]);
    expect(alert?.title).toBe('shop_db in prod is crashing');
    expect(alert?.lines.join()).toContain('its site answers');
  });

  it('of a site is named in every later message about its stack, and in the resolution of another problem', () => {
    const since = '2027-01-01T00:00:00.000Z';
    const httpChecks = [
      { stack: 'shop', url: 'https://shop.test/', state: 'Failing', because: 'status 500', since } as const,
    ];
    const rolledBack = { httpChecks, stacks: [stack('shop', 'RolledBack')] };
    const messages = messagesFor(
      [200, { httpChecks, ...withServices(service('web')) }],
      [200, { httpChecks }],
      [200, rolledBack],
    );
    expect(messages.map(({ title }) => title)).toEqual([
      'shop.test in prod is down (also affected: web)',
      'web in prod has recovered; shop.test is still down',
      'stack shop in prod was rolled back; shop.test is still down',
    ]);
  });

  it('of a site is not resolved when that site is stopped, which is notified once', () => {
    const [url, since] = ['https://shop.test/', '2027-01-01T00:00:00.000Z'];
    const check = { stack: 'shop', url, route: true, state: 'Failing', because: 'status 502', since } as const;
    const notice = { kind: 'SiteStopped', subject: { kind: 'Site', name: url }, what: 'stopped', cure: '' } as const;
    const stopped: Fields = { httpChecks: [{ ...check, verdict: 'Stopped' }], notices: [notice] };
    expect(told([200, { httpChecks: [check] }], [3_600, stopped])).toEqual([
      `120: SiteDown ${url}`,
      `320: SiteStopped ${url}`,
    ]);
  });

  it('that skep has rolled back is notified at once, with a command', () => {
    const rollback = { at: '2027-01-01T00:00:00.000Z', by: null, isComplete: true };
    const [alert] = messagesFor([60, { stacks: [{ ...stack('shop', 'RolledBack'), rollback }] }]);
    expect(alert?.second).toBeLessThan(20);
    expect(alert?.lines).toContain('Details: skep explain prod');
  });

  it('of which skep has withdrawn one service is not called rolled back', () => {
    const rollback = { at: '2027-01-01T00:00:00.000Z', by: null, isComplete: true, services: ['shop_web'] };
    const [alert] = messagesFor([60, { stacks: [{ ...stack('shop', 'RolledBack'), rollback }] }]);
    expect(alert?.title).toBe('stack shop in prod failed to deploy');
  });

  it('of a stack is resolved once, when its last problem is', () => {
    const other = withServices(service('web'));
    const inState = (state: Stack['state']) => ({ ...other, stacks: [stack('shop', state)] });
    expect(
      told([200, inState('Failed')], [60, inState('Deploying')], [600, inState('RolledBack')], [300, other]),
    ).toEqual([
      '120: ServiceDown web, StacksNotReady shop',
      '380: StacksNotReady shop',
      '980: stack shop in prod has recovered',
    ]);
  });

  it('that recurs every few minutes is one alert, which the crashes neither repeat nor resolve', () => {
    const subject = { kind: 'Service', name: 'web' } as const;
    const running: Fields = { notices: [{ kind: 'RecurringCrashes', subject, what: 'it crashes', cure: 'fix it' }] };
    const crashed = { ...running, ...withServices(service('web', { cause: CRASHED })) };
    expect(told(...repeated<Period>(5, [290, running], [10, crashed]), [300, crashed], [200, {}])).toEqual([
      '120: RecurringCrashes web',
      '1610: ServiceDown web',
      '1920: Resolved in prod: web',
    ]);
  });

  it('is notified again when a degraded service goes down', () => {
    const degraded = withServices(service('web', { running: 1, declared: 2 }));
    expect(told([300, degraded], [300, withServices(service('web'))], [300, degraded])).toEqual([
      '120: ServiceDegraded web',
      '420: ServiceDown web',
    ]);
  });

  it('is not resolved by an update, by maintenance or by muting it', () => {
    const down = withServices(service('web'));
    for (const next of [
      withServices(service('web', { update: 'updating' })),
      withServices(service('web', { downtime: 'planned' })),
      { ...down, alerts: { delayMs: 120_000, mute: [{ reason: 'ServiceDown' }] } },
    ])
      expect(told([200, down], [600, next], [200, {}])).toEqual(['120: ServiceDown web', '920: Resolved in prod: web']);
  });

  it('of the whole swarm is not resolved while skep creates a new one', () => {
    expect(told([200, { phase: 'Degraded' }], [600, { phase: 'Creating' }], [200, {}])).toEqual([
      '120: Degraded',
      '920: Resolved in prod: Degraded',
    ]);
  });

  it('is resolved even while another problem keeps flapping', () => {
    const both = withServices(service('a'), service('b'));
    const flaps = repeated<Period>(6, [110, {}], [10, withServices(service('b'))]);
    expect(told([205, both], [15, withServices(service('b'))], ...flaps).slice(1)).toEqual([
      '330: a in prod has recovered',
    ]);
    expect(told([200, both], ...flaps).slice(1)).toEqual(['430: a in prod has recovered']);
  });

  it('is not notified again if it returns before its resolution was sent', () => {
    const down = { ...withServices(service('a')), alerts: { delayMs: 20_000, mute: [] } };
    expect(told([30, down], [30, {}], [300, down])).toEqual(['20: ServiceDown a']);
  });

  it('of a site is notified again if the site has worked for the delay, although its resolution still waits', () => {
    const alerts = { delayMs: 30_000, mute: [] };
    const since = '2027-01-01T00:00:00.000Z';
    const check = { stack: 'shop', url: 'https://shop.test/', state: 'Failing', because: '', since } as const;
    const [down, other] = [
      { alerts, httpChecks: [check] },
      { alerts, ...withServices(service('b')) },
    ];
    const periods = (upSeconds: number): Period[] => [
      [100, { ...down, ...other }],
      [upSeconds - 10, other],
      [10, { alerts }],
      [100, { ...down, ...other }],
    ];
    expect(told(...periods(20))).toHaveLength(1);
    expect(told(...periods(30)).slice(1)).toEqual(['160: SiteDown https://shop.test/']);
  });

  it('is not notified again if it returns while its resolution waits for another one', () => {
    const [a, b] = [service('a'), service('b')];
    const both = withServices(a, b);
    expect(told([200, both], [100, withServices(b)], [40, {}], [300, both])).toEqual([
      '120: ServiceDown a, ServiceDown b',
    ]);
  });

  it('is named when its resolution shares a message with another alert', () => {
    const [a, b, c, d] = [service('a'), service('b'), service('c'), service('d')];
    expect(messagesFor([200, withServices(a, b, c)], [200, withServices(c, d)])[1]?.lines.slice(-2)).toEqual([
      'a in prod has recovered.',
      'b in prod has recovered.',
    ]);
  });

  it('is resolved even if a brief problem appears at that moment', () => {
    const periods = [
      [200, withServices(service('a'))],
      [110, {}],
      [30, withServices(service('b'))],
      [60, {}],
    ] as const;
    expect(told(...periods)).toEqual(['120: ServiceDown a', '340: Resolved in prod: a']);
  });
});

describe('a failed deployment', () => {
  const [EARLIER, AT, LATER] = ['2025-12-31T00:00:00Z', '2026-01-01T00:00:00Z', '2026-01-02T00:00:00Z'];
  const origin = { commit: 'abcdef0123', author: 'Dev', subject: 'Use the new cache', isDirty: true } as const;
  const deployed = (fields: Partial<Stack>, result: 'Failed' | 'Succeeded' = 'Failed'): Fields => ({
    stacks: [
      {
        ...stack('shop', 'Degraded'),
        services: [{ name: 'shop_web', change: { at: EARLIER, hash: 's', summary: 'image', ...origin } }],
        ...fields,
      },
    ],
    deployments: [{ stack: 'shop', hash: 'h', startedAt: EARLIER, endedAt: AT, result, summary: '', ...origin }],
  });
  const crashing = withServices(service('shop_web', { cause: CRASHED }));

  it('is named in the alert for a site that went down during it, before its verdict', () => {
    const check = { stack: 'shop', url: 'https://shop.test/', state: 'Failing', because: '' } as const;
    const linesOf = (since: string) =>
      messagesFor([
        200,
        { ...deployed({ state: 'Healthy' }, 'Succeeded'), httpChecks: [{ ...check, since }] },
      ])[0]?.lines.join();
    expect(linesOf(AT)).toContain('Deployed from commit abcdef01+dirty by Dev: Use the new cache');
    expect(linesOf('2999-01-01T00:00:00.000Z')).not.toContain('Deployed from commit');
  });

  it('is not named for a crash during its watch that an outage explains', () => {
    const linesOf = (more: object) =>
      messagesFor([
        200,
        { ...crashing, ...deployed({ deployment: { hash: 'h', phase: 'watch', ...more } }, 'Succeeded') },
      ])[0]?.lines.join();
    expect(linesOf({})).toContain('Deployed from commit');
    expect(linesOf({ outage: 'shop_db went down' })).not.toContain('Deployed from commit');
  });

  it('is resolved when the stack is healthy, not when the next deployment starts', () => {
    const deploying = { stacks: [stack('shop', 'Deploying')] };
    expect(told([200, { stacks: [stack('shop', 'Failed')] }], [600, deploying], [200, {}])).toEqual([
      '120: StacksNotReady shop',
      '920: Resolved in prod: stack shop',
    ]);
    expect(told([200, { ...deploying, ...crashing }], [600, deploying], [200, {}])).toEqual([
      '120: ServiceDown shop_web',
      '920: Resolved in prod: shop_web',
    ]);
  });

  it('is notified again if other files fail too, but not if the same files do', () => {
    const inState = (state: Stack['state'], hash: string): Period => [200, deployed({ state, hash, services: [] })];
    const retried = [inState('Failed', 'h'), inState('Deploying', 'h'), inState('Failed', 'h')];
    expect(told(...retried, inState('Deploying', 'i'), inState('Failed', 'i'))).toEqual([
      '120: StacksNotReady shop',
      '800: StacksNotReady shop',
    ]);
  });

  it('is notified at once if it fails within its watch period', () => {
    const [message] = messagesFor([20, deployed({ lateFailure: 'tasks crashed' })], [60, {}]);
    expect(message).toMatchObject({ second: 0, title: 'stack shop in prod failed after its deployment' });
  });

  it('is named with its commit and author, once', () => {
    const [message] = messagesFor([200, { ...deployed({ state: 'Failed' }), ...crashing }]);
    expect(message?.title).toBe('shop_web in prod is crashing');
    expect(message?.lines.filter((line) => /abcdef01|code 1/.test(line))).toEqual([
      'shop_web is crashing: 0 of 1 tasks are running: its process exits with code 1; to resolve: read its log',
      'Deployed from commit abcdef01+dirty by Dev: Use the new cache',
    ]);
  });

  it('is named for a service that crashes within the watch, and while it is being rolled back', () => {
    const linesOf = (fields: Fields) => messagesFor([200, { ...fields, ...crashing }])[0]?.lines.join();
    expect(linesOf(deployed({ deployment: { hash: 'h', phase: 'watch' } }, 'Succeeded'))).toContain('abcdef01');
    const rollback = { at: AT, by: null, isComplete: false };
    const { stacks = [], deployments = [] } = deployed({
      state: 'Deploying',
      rollback,
      services: [{ name: 'shop_web' }],
    });
    const blamed = deployments.map((one) => ({
      ...one,
      services: [{ name: 'shop_web', failure: 'Crashed' as const }],
    }));
    expect(linesOf({ stacks, deployments: blamed })).toMatch(/a rollback is in progress.*abcdef01/);
  });

  it('is not blamed for a site that fails after the rollback', () => {
    const check = { stack: 'shop', url: 'https://shop.test/', state: 'Failing', because: '', since: LATER } as const;
    const rolledBack = deployed({ state: 'RolledBack' });
    const [, outage] = messagesFor([200, rolledBack], [200, { ...rolledBack, httpChecks: [check] }]);
    expect([outage?.title, outage?.lines.join().includes('abcdef01')]).toEqual(['shop.test in prod is down', false]);
  });

  it('is not blamed for an outage after a requested rollback, whose message says how to undo that', () => {
    const check = { stack: 'shop', url: 'https://shop.test/', state: 'Failing', because: '', since: AT } as const;
    const rollback = { at: '2025-12-31T12:00:00Z', by: 'dev', isComplete: true };
    const [outage] = messagesFor([200, { ...deployed({ state: 'RolledBack', rollback }), httpChecks: [check] }]);
    expect(outage?.lines[0]).toContain('skep rollback prod shop --cancel');
    expect(outage?.lines.join()).not.toContain('abcdef01');
  });

  it('links to the page of its service', () => {
    const rows = [indexRowOf(aStatus('prod', crashing))];
    const alerts = updateAlerts([], rows, 0);
    const context = { rows, fleet: { url: 'https://skep.test/' } };
    expect(messageOf({ ...NO_CHANGES, firing: alerts }, alerts, context, () => true).lines.slice(-2)).toEqual([
      'Details: skep explain prod shop_web',
      'https://skep.test/clusters/prod/services/shop_web',
    ]);
  });

  it('is not blamed for a later outage, and neither is one that succeeded', () => {
    for (const fields of [deployed({ lateFailure: 'tasks crashed', since: LATER }), deployed({}, 'Succeeded')]) {
      const [message] = messagesFor([200, { ...fields, ...crashing }]);
      expect([message?.second, message?.lines.join().includes('abcdef01')]).toEqual([120, false]);
    }
  });
});

describe('a site', () => {
  const AT = '2026-01-01T00:00:00Z';
  const URL = 'https://shop.test/';
  const checked = (fields: object, state: Stack['state'] = 'Healthy'): Fields => ({
    stacks: [stack('shop', state)],
    httpChecks: [{ stack: 'shop', url: URL, state: 'Failing', because: 'status 500', since: AT, ...fields }],
  });

  it('that is down while all tasks run is notified', () => {
    expect(messagesFor([200, checked({})])).toMatchObject([
      {
        second: 120,
        title: 'shop.test in prod is down',
        lines: ['status 500; to resolve: read the logs of the services of stack shop', 'Details: skep explain prod'],
      },
    ]);
  });

  it('has not recovered when its check ends because the route has lost its certificate', () => {
    const route = { stack: 'shop', host: 'shop.test', service: 'shop_web', state: 'Failed', because: '' } as const;
    const lost: Fields = { routes: [{ ...route, problem: 'CertificateMissing' }] };
    expect(told([200, checked({})], [600, lost], [200, {}])).toEqual([
      `120: SiteDown ${URL}`,
      '320: CertificateMissing shop.test',
      '920: Resolved in prod: shop.test',
    ]);
    expect(JSON.stringify(messagesFor([200, checked({})], [600, lost]))).not.toContain('has recovered');
  });

  it('shares the message of its service, and prevents an all-clear while it is down', () => {
    const both = { ...checked({}), ...withServices(service('shop_web')) };
    expect(told([200, both], [600, checked({})], [200, {}])).toEqual([
      `120: ServiceDown shop_web, SiteDown ${URL}`,
      '320: shop_web in prod has recovered; shop.test is still down',
      '920: Resolved in prod: shop.test',
    ]);
  });

  it('is named as soon as its failed deployment is, however briefly it has been down', () => {
    const failed = { stacks: [stack('shop', 'Failed')] };
    expect(told([110, failed], [60, { ...checked({}), ...failed }])).toEqual([
      `120: SiteDown ${URL}, StacksNotReady shop`,
    ]);
  });

  it('leads the title with its hanging database, and the service in between gets no blame', () => {
    const hanging = service('shop_db', { running: 1, isHanging: true, cause: HANGING });
    const web = service('shop_web', { cause: CRASHED, blockedBy: 'shop_db' });
    const [alert] = messagesFor([200, { ...checked({ upstream: 'shop_web:80' }), ...withServices(hanging, web) }]);
    expect([alert?.title, ...(alert?.lines ?? [])]).toEqual([
      'shop.test in prod is down: shop_db fails its health check',
      expect.stringContaining(HANGING.message),
      'As a result: shop_web is crashing',
      'Details: skep explain prod shop_db',
    ]);
  });

  it("suspects the route's port after a 502 only if the tasks run", () => {
    const textOf = (fields: Fields) => messagesFor([200, { ...checked({ upstream: 'shop_web:81' }), ...fields }]);
    expect(JSON.stringify(textOf({}))).toContain('shop_web:81');
    expect(JSON.stringify(textOf(withServices(service('shop_web'))))).not.toContain('shop_web:81');
  });

  it('is resolved before the service that was reported with it, so that its next outage is news', () => {
    const web = withServices(service('shop_web', { running: 1, declared: 2 }));
    const both = { ...checked({}), ...web };
    expect(told([200, both], [200, web], [200, both]).slice(1)).toEqual([
      '320: shop.test in prod has recovered',
      `520: SiteDown ${URL}`,
    ]);
  });

  it('leads a message about several recoveries, which has one sentence for each subject', () => {
    const subject = { kind: 'Service', name: 'shop_db' } as const;
    const notices = [{ kind: 'DataNodeLost', subject, what: 'its node is down', cure: 'start it' } as const];
    const all = { ...checked({}), ...withServices(service('shop_db'), service('other')), notices };
    const [, recovery] = messagesFor([200, all], [200, withServices(service('other'))]);
    expect([recovery?.title, recovery?.lines, recovery?.recovered?.length]).toEqual([
      'shop.test in prod has recovered',
      ['shop_db in prod has recovered.', 'Other alerts remain active in: prod.'],
      3,
    ]);
  });

  it('is notified during a release, but not during the first deployment or planned downtime', () => {
    const planned = { ...checked({ passedAt: AT }), ...withServices(service('shop_db', { downtime: 'planned' })) };
    expect(told([600, checked({}, 'Deploying')], [600, planned])).toEqual([]);
    const release = [600, checked({ passedAt: AT }, 'Deploying')] as const;
    expect(told(release)).toEqual([`120: SiteDown ${URL}`]);
    expect(messagesFor(release)[0]?.lines[0]).toBe('status 500; stack shop is being deployed: so');
  });

  it('is notified when its certificate has less than 14 days left', () => {
    const until = (day: number) =>
      checked({ state: 'Passing', checkedAt: AT, certificateExpiresAt: `2026-01-${day}T00:00:00Z` });
    expect(told([200, until(15)], [200, until(14)])).toEqual(['320: SiteCertificateExpires shop.test']);
  });
});

describe('a lost node', () => {
  const [node] = aStatus().status.nodes as [ClusterStatus['nodes'][number]];
  const lost: Fields = {
    phase: 'Degraded',
    because: 'waiting: w1 is down.',
    nodes: [
      { ...node, name: 'w1', state: 'unknown', down: true, message: null, services: { db: 1, shop_db: 1, web: 2 } },
    ],
  };
  const withOutages = {
    ...lost,
    ...withServices(service('db'), service('shop_db')),
    stacks: [stack('shop', 'Degraded')],
  };

  it('is one message that lists its services, and one when it is back', () => {
    const messages = messagesFor([90, lost], [600, withOutages], [30, withServices(service('db'))], [300, {}]);
    expect(messages[0]?.title).toBe('w1 in prod is down (also affected: db, shop_db)');
    expect(messages.map(({ lines }) => lines)).toEqual([
      [
        'w1 is down: it ran tasks of db, shop_db, web',
        'As a result: db is down, shop_db is down',
        'Details: skep explain prod',
      ],
      ['No cluster has an active alert.'],
    ]);
  });

  it('is the cause in the title of a site, and keeps the advice for a service that fits nowhere else', () => {
    const since = '2026-01-01T00:00:00Z';
    const httpChecks = [{ stack: 'shop', url: 'https://shop.test/', state: 'Failing', because: '', since } as const];
    const services = withServices(service('shop_db'), service('web', { cause: PENDING }));
    const [alert] = messagesFor([200, { ...lost, ...services, httpChecks }]);
    expect([alert?.title, ...(alert?.lines ?? [])]).toEqual([
      'shop.test in prod is down: node w1 is down',
      'w1 is down: it ran tasks of db, shop_db, web',
      expect.stringMatching(/^web is down.*add a node$/),
      'As a result: shop_db is down',
      'Details: skep explain prod web',
    ]);
  });

  it('has a command to run, even if no service is affected', () => {
    expect(messagesFor([200, lost])[0]?.lines.at(-1)).toBe('Details: skep explain prod');
  });

  it('can be muted without muting its services', () => {
    const alerts = { delayMs: 120_000, mute: [{ reason: 'NodeDown', subject: 'w1' }] };
    expect(told([600, { ...lost, alerts }])).toEqual([]);
    expect(told([600, { ...withOutages, alerts }])).toEqual([
      '120: ServiceDown db, ServiceDown shop_db, StacksNotReady shop',
    ]);
  });
});

describe('no alert is sent', () => {
  it('for an update of the proxy, whose new task waits for the ports of the old one', () => {
    const fields = { running: 2, declared: 3, update: 'updating', cause: { ...PENDING, reason: 'PortInUse' } } as const;
    expect(told([600, withServices(service('skep-edge', fields))])).toEqual([]);
    expect(told([600, withServices(service('web', fields))])).toEqual(['120: ServiceDegraded web']);
  });

  it('for a new proxy that is still pulling its image', () => {
    const withRoute = (state: 'Pending' | 'Configured'): Fields => ({
      ...withServices(service('skep-edge')),
      routes: [{ stack: 'shop', host: 'shop.test', service: 'shop_web', state, because: '' }],
    });
    expect(told([200, withRoute('Pending')], [200, withRoute('Configured')])).toEqual(['320: ServiceDown skep-edge']);
  });

  it('for a long rolling update, for planned downtime, or for tasks that start again and again', () => {
    const updating = withServices(service('web', { running: 19, declared: 20, update: 'updating' }));
    const planned = {
      ...withServices(service('shop_db', { downtime: 'planned', cause: PENDING })),
      stacks: [stack('shop', 'Degraded')],
    };
    const scaledUp = withServices(service('web', { running: 1, declared: 2 }));
    expect(told([900, updating], [900, planned], ...repeated<Period>(9, [20, scaledUp], [40, {}]))).toEqual([]);
  });

  it('for a deletion that an operator confirmed, which remains a trouble for the metrics', () => {
    const pending: Fields = { phase: 'Deleting', deletesAt: '2026-01-01T00:00:30Z' };
    const confirmed: Fields = { ...pending, deletionConfirmed: true };
    expect(told([30, pending], [200, { phase: 'Deleted' }])[0]).toBe('0: DocumentMissing');
    expect(told([30, confirmed], [200, { phase: 'Deleted' }])).toEqual([]);
    expect(indexRowOf(aStatus('prod', confirmed)).troubles).toMatchObject([{ reason: 'DocumentMissing' }]);
  });

  it('for a muted subject, although other subjects are notified', () => {
    const alerts = { delayMs: 120_000, mute: [{ reason: 'ServiceDown', subject: 'shop_db' }] };
    const status = { ...withServices(service('shop_db'), service('web')), stacks: [stack('shop', 'Degraded')], alerts };
    expect(told([600, status])).toEqual(['120: ServiceDown web']);
  });
});

describe('problems of hosts, certificates and data', () => {
  const disk = (name: string) =>
    ({
      kind: 'HostSick',
      condition: 'DiskFull',
      subject: { kind: 'Node', name },
      what: 'full',
      cure: 'free it',
    }) as const;
  const backup = { service: 'db', state: 'Good', because: '', lastGoodAt: null, bytes: null } as const;
  const old: Fields = {
    ...withServices(service('web')),
    notices: [{ kind: 'RootCertificate', what: 'it expires', cure: 'rotate it' }],
    backups: [{ ...backup, warnings: [{ reason: 'NotRestored', message: 'it started empty' }] }],
  };
  const withDisks = (...names: string[]) => ({ ...old, notices: [...(old.notices ?? []), ...names.map(disk)] });

  it('that exist when the controller starts are one message, and each later subject is another', () => {
    expect(told([40, old], [600, withDisks('w1')], [600, withDisks('w1', 'w2')])).toEqual([
      '120: ServiceDown web, NotRestored db, RootCertificate, DiskFull w1',
      '760: DiskFull w2',
    ]);
  });

  it('are not resolved while their node is down, or skep cannot observe it', () => {
    const [node] = aStatus().status.nodes as [ClusterStatus['nodes'][number]];
    const full = { notices: [disk('w1')] };
    const unknown: readonly Fields[] = [
      { phase: 'Degraded', nodes: [{ ...node, name: 'w1', state: 'down' }] },
      { phase: 'Degraded', staleSince: '2026-01-01T00:00:00Z' },
    ];
    for (const status of unknown)
      expect(told([200, full], [600, status], [600, full]).filter((line) => line.includes('DiskFull'))).toEqual([
        '120: DiskFull w1',
      ]);
  });

  it('are no troubles, which skep wait and the rule SkepHeld read', () => {
    expect(indexRowOf(aStatus('prod', withDisks('w1'))).troubles).toEqual([]);
  });
});

describe('drift of a load balancer and a security group', () => {
  const drift = (['NoHealthyTarget', 'OpenToWorld'] as const).map((reason) => ({
    reason,
    what: 'a resource',
    difference: 'it differs',
    answer: 'to restore it: aws',
    count: 0,
    since: '2027-01-01T00:00:00.000Z',
  }));
  const down = withServices(service('db'), service('web'));

  it('has one lead-in before its remedy', () =>
    expect(messagesFor([600, { drift }])[0]?.lines).toContain(
      'a resource has drifted: it differs; to restore it: aws',
    ));

  it.each([
    ['with the other alerts', {}],
    ['before the other alerts', down],
  ])('is named when it is resolved %s', (_, after) => {
    const last = JSON.stringify(messagesFor([600, { ...down, drift }], [600, after]).at(-1));
    expect(last).toContain('Resolved for prod: Load balancer port is down');
    expect(last).toContain('Resolved for prod: An undeclared security group rule');
  });

  it('prevents an all-clear until it is resolved', () => {
    const [first, second] = [{ drift: drift.slice(0, 1) }, { drift }];
    const messages = messagesFor([600, { ...down, drift }], [100, second], [100, first], [600, {}]);
    expect(
      messages.slice(-2).map(({ type, lines }) => [type, lines.includes('No cluster has an active alert.')]),
    ).toEqual([
      ['trouble', false],
      ['over', true],
    ]);
  });
});
