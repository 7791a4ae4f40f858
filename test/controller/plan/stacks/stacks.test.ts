import { describe, expect, it } from 'vitest';
import { ok } from '../../../../src/base/result.ts';
import { situationOf } from '../../../../src/controller/plan/situation.ts';
import { planStacks } from '../../../../src/controller/plan/stacks/stacks.ts';
import { isoTime } from '../../../../src/model/iso-time.ts';
import type { Observed } from '../../../../src/model/observed.ts';
import { takeoverDigest } from '../../../../src/model/policy/takeover.ts';
import { readRecord } from '../../../../src/model/read-record.ts';
import type { ClusterRecord } from '../../../../src/model/record.ts';
import { risksOf } from '../../../../src/model/rollback-risks.ts';
import type { ObservedStack } from '../../../../src/model/stack.ts';
import type { StackRecord } from '../../../../src/model/stack-record.ts';
import type { Step } from '../../../../src/model/step.ts';
import type { ServiceView, StackFacts, TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import { aDesired, anInfrastructure, aRecord, aService, aTask, START } from '../../../support/planner/builders.ts';
import { aSituation, FACTS } from '../../../support/planner/worlds.ts';

const DESIRED = { hash: 'h2', services: [{ name: 'shop_web', hash: 'w2', ports: ['80/tcp'], isLive: false }] };
const STACK_RECORD: StackRecord = {
  hash: 'h2',
  at: START - 60_000,
  commit: null,
  services: { shop_web: 's2' },
  isClean: true,
  releases: [],
};

/** The service as the stack declares it now, unless `over` says otherwise. */
const aStackService = (name: string, over: Partial<ServiceView> = {}, facts: Partial<StackFacts> = {}) =>
  aService(name, {
    labels: { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'w2' },
    deployment: { specHash: 's2', monitorMs: 5_000, startedAt: START - 30_000, ...facts },
    ...over,
  });

interface Case {
  readonly commit?: string;
  readonly look?: Partial<ObservedStack>;
  readonly services?: readonly ServiceView[];
  readonly tasks?: readonly TaskView[];
  readonly stackRecord?: StackRecord | null;
  readonly record?: Partial<ClusterRecord>;
  readonly stack?: object;
  readonly spec?: object;
  readonly beside?: readonly Step[];
  readonly sites?: Pick<Observed, 'routes' | 'httpChecks'>;
}

/** A healthy stack, deployed a minute ago. Each test changes what it is about. */
function plan({ look, services = [aStackService('shop_web')], stackRecord = STACK_RECORD, ...rest }: Case = {}) {
  const declared = [{ name: 'shop', compose: ['shop.yaml'], ...rest.stack }];
  const wanted = aDesired({ spec: { provider: 'local', stacks: declared, ...rest.spec } });
  const desired = { ...wanted, source: { ...wanted.source, commit: rest.commit ?? null } };
  const record = { ...(stackRecord && { deployments: { shop: stackRecord } }), ...rest.record };
  const world = aSituation({ managers: 1 }, {}, { spec: desired.spec, specHash: desired.specHash, ...record });
  const tasks = rest.tasks ?? services.map(({ name }) => aTask(name, 'n-demo-managers-0001'));
  const swarm = { ok: true, value: { ...world.swarm, services, tasks } } as const;
  const stacks = [{ name: 'shop', desired: ok(DESIRED), inProgress: null, last: null, ...look }];
  const seen = { swarm, now: START, stacks, ...rest.sites };
  const at = situationOf(desired, world.record, anInfrastructure(world.machines), seen, FACTS, true);
  const { states, steps, records, corrected, drift } = planStacks(at, true, rest.beside);
  return {
    state: states[0]?.state,
    because: states[0]?.because ?? '',
    steps,
    stackRecord: records.shop,
    corrected,
    drift,
    states,
  };
}
const kinds = ({ steps }: ReturnType<typeof plan>) => steps.map(({ kind }) => kind);
const retry = { id: 'r', kind: 'retry', by: 'me', at: START, reason: null, until: null } as const;

describe('a compose stack', () => {
  it('is healthy and needs no steps when it matches its files', () => {
    expect(plan()).toMatchObject({ state: 'Healthy', steps: [], stackRecord: STACK_RECORD });
  });

  it('is deployed when a file changes, and the record has no hash until the deployment completes', () => {
    const changed = plan({
      look: { desired: ok({ ...DESIRED, hash: 'h3', services: [{ ...DESIRED.services[0], hash: 'w3' }] }) as never },
    });
    expect(changed).toMatchObject({ state: 'Deploying', stackRecord: { hash: '' }, corrected: [] });
    expect(kinds(changed)).toEqual(['deploy']);
  });

  it('is deployed after a placement change of its service, never in the same reconciliation', () => {
    const desiredStack = { ...DESIRED, hash: 'h3', services: [{ ...DESIRED.services[0], hash: 'w3' }] };
    const changed = { look: { desired: ok(desiredStack) as never } };
    const place = { kind: 'place-service', service: 's', name: 'shop_web', version: 1, to: { replicas: 0 }, why: '' };
    expect(plan({ ...changed, beside: [place as Step] })).toMatchObject({
      ...{ steps: [], state: 'Waiting', because: 'shop_web is waiting for its placement to be updated' },
    });
    expect(kinds(plan({ ...changed, beside: [{ ...place, name: 'other' } as Step] }))).toEqual(['deploy']);
  });

  it('is recorded and not redeployed after a crash, because its services are labeled with their source', () => {
    expect(plan({ stackRecord: { ...STACK_RECORD, hash: '', services: {} } })).toMatchObject({
      steps: [],
      stackRecord: { hash: 'h2', services: { shop_web: 's2' }, isClean: false },
    });
  });

  it('reports warnings about its files, and the warnings that docker printed during deployment', () => {
    const last = { kind: 'deploy', hash: 'h2', problem: null, notices: ['no digest'] } as const;
    const { stackRecord, states } = plan({
      look: { last, notices: ['ignored'] },
      stackRecord: { ...STACK_RECORD, hash: '' },
    });
    expect(stackRecord).toMatchObject({ hash: 'h2', notices: ['no digest'] });
    expect(states).toMatchObject([{ notices: ['ignored', 'no digest'] }]);
    expect(plan({ stackRecord: { ...STACK_RECORD, notices: ['no digest'] } }).states).toMatchObject([
      { notices: ['no digest'] },
    ]);
  });

  it('reports which tag points to a new image, and gives pipelines the hash of the files only', () => {
    const followed = { filesHash: 'files', images: { 'r.test/web:main': `sha256:${'b'.repeat(64)}` } };
    const services = [{ ...DESIRED.services[0], hash: 'w3', image: 'r.test/web:main' }];
    const desired = ok({ hash: 'h3', services, followed }) as never;
    const stackRecord = { ...STACK_RECORD, images: { 'r.test/web:main': `sha256:${'a'.repeat(64)}` } };
    const moved = plan({ look: { desired }, stackRecord });
    expect(moved).toMatchObject({ state: 'Deploying', because: 'shop_web: main is now sha256:bbbbbbbbbbbb' });
    expect(moved.states).toMatchObject([{ hash: 'files' }]);
    expect(moved.stackRecord).toMatchObject({ hash: '', images: stackRecord.images });
  });

  it('is recorded and not redeployed when Docker rolled it back right after the deployment', () => {
    const services = [
      aStackService('shop_web', { labels: { 'com.docker.stack.namespace': 'shop' } }, { stopped: 'rolled back' }),
    ];
    const last = { kind: 'deploy', hash: 'h2', problem: null } as const;
    expect(plan({ services, look: { last }, stackRecord: { ...STACK_RECORD, hash: '' } })).toMatchObject({
      steps: [],
      stackRecord: { hash: 'h2' },
    });
  });

  it.each(['paused', 'rolled back'] as const)('whose update was %s is redeployed only after a retry', (stopped) => {
    const labels = { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'w1' };
    const services = [
      aStackService('shop_web', { labels }, { stopped, specHash: 's1', error: { why: 'exit 1', at: START } }),
    ];
    expect(plan({ services })).toMatchObject({ state: stopped === 'paused' ? 'Failed' : 'RolledBack', steps: [] });
    expect(plan({ services }).because).toContain('exit 1');
    expect(kinds(plan({ services, record: { intents: [retry] } }))).toEqual(['deploy']);
  });

  it('backs off when it is repeatedly changed externally, and only reports drift when the spec specifies that', () => {
    const services = [aStackService('shop_web', {}, { specHash: 'by hand' })];
    const first = plan({ services });
    expect(kinds(first)).toEqual(['deploy']);
    expect(first.corrected).toEqual(['stack shop h2']);
    const corrections = { 'stack shop h2': { count: 5, at: START - 2_000 } };
    expect(plan({ services, record: { corrections } })).toMatchObject({ state: 'Drifted', steps: [] });
    expect(plan({ services, stack: { drift: 'Report' } })).toMatchObject({ state: 'Drifted', steps: [] });
  });

  it('is deployed to a new swarm even with drift: Report, and is not reported as changed manually', () => {
    const lost = (firstReadyAt: number, recoveredAt: number) =>
      plan({ services: [], stack: { drift: 'Report' }, record: { firstReadyAt, recoveredAt } });
    expect(lost(START, START - 1)).toMatchObject({ state: 'Deploying', steps: [{ kind: 'deploy' }], drift: [] });
    // Recovered from a surviving manager, and deployed after the recovery.
    for (const removed of [lost(1, START - 1), lost(2, 1)])
      expect(removed).toMatchObject({ state: 'Drifted', steps: [] });
  });

  it('suggests the label for services whose replicas are set externally', () => {
    const services = [aStackService('shop_web', {}, { specHash: 'scaled' })];
    expect(plan({ services }).drift[0]?.answer).toBe(
      'skep redeploys the stack; if an autoscaler sets the replicas, add the label skep.replicas: live to the file',
    );
  });

  it.each([{ 'swarm.cronjob.enable': 'true' }, { 'skep.schedule': '0 3 * * *' }])(
    'updates the job %j after its run finishes, and starts no unscheduled run',
    (schedule) => {
      const labels = { 'com.docker.stack.namespace': 'shop', ...schedule };
      const look = { desired: ok({ ...DESIRED, hash: 'h3' }) };
      const services = [aStackService('shop_web', { labels, replicas: 1 })];
      const busy = plan({ look, services, tasks: [aTask('shop_web', 'n-1')] });
      expect(busy).toMatchObject({
        state: 'Deploying',
        because: 'waiting for the current job run to finish before updating: shop_web',
        steps: [],
      });
      // Docker has updated the others meanwhile.
      const last = { kind: 'deploy', hash: 'h3', services: ['shop_api'], problem: null } as const;
      const { steps } = plan({
        look: { ...look, last },
        stackRecord: { ...STACK_RECORD, hash: '' },
        services,
        tasks: [],
      });
      expect(steps).toMatchObject([{ kind: 'deploy', services: ['shop_web'] }]);
      const [{ kept }] = steps as unknown as [{ readonly kept: object }];
      expect(kept).toEqual({ shop_web: { constraints: [], labels: {} } });
    },
  );

  it('is retried with backoff when docker rejects it, and immediately when its files change', () => {
    const last = { kind: 'deploy', hash: 'h2', problem: 'network front not found' } as const;
    const corrections = { 'stack shop h2': { count: 4, at: START - 1_000 } };
    const refused = plan({
      look: { last },
      services: [],
      stackRecord: { ...STACK_RECORD, hash: '' },
      record: { corrections },
    });
    expect(refused).toMatchObject({ state: 'Failed', steps: [] });
    const early = { 'stack shop h2': { count: 3, at: START - 1_000 } };
    const again = plan({
      look: { last },
      services: [],
      stackRecord: { ...STACK_RECORD, hash: '' },
      record: { corrections: early },
    });
    expect(again).toMatchObject({ state: 'Deploying', steps: [] });
    expect(refused.because).toMatch(/^network front not found; retrying at /);
    const other = plan({
      look: { last: { ...last, hash: 'h1' } },
      services: [],
      stackRecord: { ...STACK_RECORD, hash: '' },
      record: { corrections },
    });
    expect(kinds(other)).toEqual(['deploy']);
  });

  it('preserves drain constraints, and the replicas that an autoscaler set', () => {
    const desired = ok({ hash: 'h3', services: [{ name: 'shop_web', hash: 'w3', ports: [], isLive: true }] });
    const labels = { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'w2', 'skep.drain.from': 'n1' };
    const services = [
      aStackService('shop_web', { replicas: 7, labels, constraints: ['node.id!=n1', 'node.role==worker'] }),
    ];
    expect(plan({ look: { desired }, services }).steps[0]).toMatchObject({
      kept: { shop_web: { replicas: 7, constraints: ['node.id!=n1'], labels: { 'skep.drain.from': 'n1' } } },
    });
  });

  it('first frees a port that a new service needs, and otherwise removes services only when it is healthy', () => {
    const old = aStackService('shop_old', { ports: ['80/tcp'] });
    const none = { ...STACK_RECORD, hash: 'h1' };
    expect(plan({ services: [old], stackRecord: none }).steps).toMatchObject([{ kind: 'deploy', first: ['shop_old'] }]);
    const needs = { constraints: [], reservations: { nanoCpus: 0, memoryBytes: 0 }, hostPorts: ['80/tcp'] };
    const inHostMode = { name: 'shop_web', hash: 'w2', ports: [], isLive: false, needs };
    const look = { desired: ok({ ...DESIRED, services: [inHostMode] }) };
    const overridden = { ...none, check: { hash: DESIRED.hash, at: 0, isOverridden: true as const } };
    expect(plan({ look, services: [old], stackRecord: overridden }).steps).toMatchObject([{ first: ['shop_old'] }]);
    expect(plan({ services: [aStackService('shop_old')], stackRecord: none }).steps).toMatchObject([{ first: [] }]);
    const services = [aStackService('shop_web'), old];
    const fresh = { ...STACK_RECORD, isClean: false };
    expect(plan({ services, stackRecord: fresh }).steps).toMatchObject([
      { kind: 'clean-deployment', services: ['shop_old'] },
    ]);
    expect(plan({ services, stackRecord: fresh, tasks: [] }).steps).toEqual([]);
  });

  it('is reconciled again when the monitor period ends that its next wave waits for', () => {
    const api = { ...DESIRED.services[0], name: 'shop_api', dependsOn: ['shop_web'] };
    const look = { desired: ok({ ...DESIRED, services: [...DESIRED.services, api] }) as never };
    const attempt = { hash: 'h2', queued: ['shop_web', 'shop_api'], submitted: { shop_web: 0 } };
    const stackRecord = { ...STACK_RECORD, hash: '', at: START - 8_000, isClean: false, attempt };
    const runningFor = (ms: number) =>
      plan({
        look,
        stackRecord,
        stack: { order: 'DependsOn' },
        services: [aStackService('shop_web', {}, { startedAt: START - ms })],
      });
    expect(runningFor(1_000)).toMatchObject({ steps: [], states: [{ recheckMs: 800 }] });
    expect(runningFor(4_950)).toMatchObject({ steps: [], states: [{ recheckMs: 50 }] });
    expect(runningFor(5_000).steps).toMatchObject([{ kind: 'deploy', services: ['shop_api'] }]);
  });

  it.each([
    [{}, 'a new task of shop_web is serving, and Docker is monitoring the update', 5_000],
    [{ runsOnlyOldTasks: true }, 'shop_web is being updated', 1_000],
    [{ startedAt: 0 }, 'shop_web is being updated', 1_000],
  ] as const)('says whether an update with %j is serving, and polls less if so', (facts, because, recheckMs) => {
    const services = [aStackService('shop_web', { updating: true }, { startedAt: START - 1_000, ...facts })];
    expect(plan({ services, stackRecord: { ...STACK_RECORD, isClean: false } })).toMatchObject({
      state: 'Deploying',
      because,
      states: [{ recheckMs }],
    });
  });

  it('is not healthy until its tasks have run for a while, and fails when that takes too long', () => {
    const services = [aStackService('shop_web', {}, { startedAt: START - 1_000 })];
    const stackRecord = { ...STACK_RECORD, isClean: false };
    expect(plan({ services, stackRecord })).toMatchObject({
      state: 'Deploying',
      because: 'shop_web has only just started',
    });
    const justNow = { ...stackRecord, at: START - 500 };
    expect(plan({ stackRecord: justNow }), 'Docker has not begun yet').toMatchObject({ state: 'Deploying', steps: [] });
    expect(plan({ tasks: [], stackRecord, stack: { timeout: '30s' } })).toMatchObject({ state: 'Failed', steps: [] });
    expect(plan({ tasks: [] })).toMatchObject({ state: 'Degraded', steps: [] });
  });

  it('is deployed without the services whose files did not change', () => {
    const api = { name: 'shop_api', hash: 'a1', ports: [], isLive: false };
    const desired = ok({ hash: 'h3', services: [{ ...api, hash: 'a2' }, ...DESIRED.services] });
    const labels = { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'a1' };
    const services = [aStackService('shop_web'), aStackService('shop_api', { labels }, { specHash: 'x1' })];
    const stackRecord = { ...STACK_RECORD, hash: 'h2', services: { shop_web: 's2', shop_api: 'x1' } };
    const changed = plan({ look: { desired }, services, stackRecord });
    expect(changed.steps).toMatchObject([{ kind: 'deploy', services: ['shop_api'] }]);
    const byHand = [aStackService('shop_web', {}, { specHash: 'by hand' }), ...services.slice(1)];
    const both = [{ services: ['shop_api', 'shop_web'] }];
    expect(plan({ look: { desired }, services: byHand, stackRecord }).steps, 'changed by hand').toMatchObject(both);
    const inProgress = { kind: 'deploy', hash: 'h2' } as const;
    expect(plan({ look: { desired, inProgress }, services, stackRecord }).steps, 'another is under way').toMatchObject(
      both,
    );
  });

  it('still has manual changes corrected when skep crashes before redeploying it', () => {
    const services = [aStackService('shop_web', {}, { specHash: 'by hand' })];
    const { stackRecord = null } = plan({ services });
    expect(stackRecord).toMatchObject({ hash: '' });
    expect(kinds(plan({ services, stackRecord }))).toEqual(['deploy']);
    expect(plan({ stackRecord }), 'it was deployed').toMatchObject({ steps: [], stackRecord: { hash: 'h2' } });
  });

  describe('whose nodes cannot pull a private image', () => {
    const error = { why: 'No such image: registry/web:1', at: START - 1_000, isOfThis: true } as const;
    const short = { services: [aStackService('shop_web', {}, { error })], tasks: [], stack: { registryAuth: true } };

    it('gets the registry login of the skep host, at most hourly or on request', () => {
      const first = plan(short);
      expect(first.steps).toMatchObject([{ kind: 'renew-login', services: ['shop_web'] }]);
      expect(first.stackRecord).toMatchObject({ ...STACK_RECORD, at: START, loginAt: START });
      const stackRecord = { ...STACK_RECORD, loginAt: START - 3_599_000 };
      expect(plan({ ...short, stackRecord })).toMatchObject({ state: 'Degraded', steps: [] });
      expect(plan({ ...short, stackRecord }).states[0]?.nextSteps?.find(({ command }) => command)?.text).toContain(
        'run docker login on the controller host (for an installed controller, push a login with --registry-auth-file), then skep retry demo --stack shop',
      );
      expect(kinds(plan({ ...short, stackRecord, record: { intents: [retry] } }))).toEqual(['renew-login']);
      expect(kinds(plan({ ...short, stackRecord: { ...STACK_RECORD, loginAt: START - 3_600_000 } }))).toEqual([
        'renew-login',
      ]);
    });

    it('gets no login for the error of an earlier version, because that update would replace the previous spec', () => {
      const services = [aStackService('shop_web', { updating: true }, { error: { why: error.why, at: error.at } })];
      expect(plan({ ...short, services }).steps).toEqual([]);
    });

    it('restarts no task on request while Docker waits to retry, unless Docker has given up', () => {
      const [web] = short.services;
      const tasks = [aTask('shop_web', 'n1', { serviceId: web?.id ?? '', desired: 'ready', state: 'preparing' })];
      const asked = { ...short, tasks, stackRecord: { ...STACK_RECORD, loginAt: START }, record: { intents: [retry] } };
      expect(kinds(plan(asked))).toEqual(['renew-login']);
      const services = [aStackService('shop_web', {}, { error, givenUp: 1 })];
      expect(plan({ ...asked, services }).steps).toMatchObject([{ kind: 'deploy', forceRestart: ['shop_web'] }]);
    });

    it.each([
      "pull access denied for registry/web, repository does not exist or may require 'docker login'",
      'failed to resolve reference "registry/web:1": unexpected status: 401 Unauthorized',
      'Head "https://registry/v2/web/manifests/1": no basic auth credentials',
      'manifest for registry/web:1 not found: manifest unknown: manifest unknown',
    ])('also gets the login with the error of Docker 29.6 and later: %s', (why) => {
      const services = [aStackService('shop_web', {}, { error: { ...error, why } })];
      expect(kinds(plan({ ...short, services }))).toEqual(['renew-login']);
      const other = [aStackService('shop_web', {}, { error: { ...error, why: 'exec /web: permission denied' } })];
      expect(kinds(plan({ ...short, services: other }))).toEqual([]);
    });

    it.each([
      'failed to resolve reference "registry/web:1": failed to do request: Head "https://registry/v2/web/manifests/1": dial tcp: lookup registry: no such host',
      'failed to authorize: failed to fetch anonymous token: Get "https://auth.example/token": dial tcp 192.0.2.7:443: i/o timeout',
      'Get "https://registry/v2/": dial tcp 192.0.2.7:443: connect: connection refused',
    ])('gets no login when the node cannot reach the registry, and reports that: %s', (why) => {
      const services = [aStackService('shop_web', {}, { error: { ...error, why } })];
      const { steps, because } = plan({ ...short, services, stack: {} });
      expect(steps).toEqual([]);
      expect(because).toContain(`${why}: the node cannot reach the registry`);
      expect(because).not.toContain('registryAuth');
      expect(kinds(plan({ ...short, services }))).toEqual([]);
    });

    it('gets no login unless the spec enables it, and reports that', () => {
      const none = plan({ ...short, stack: {} });
      expect(none).toMatchObject({ state: 'Degraded', steps: [] });
      expect(none.because).toContain('for a private image, set registryAuth: true');
    });
  });

  it('is not healthy while the tasks of a global service are waiting to restart', () => {
    const services = [aStackService('shop_web', { mode: 'global', replicas: null })];
    const tasks = [{ ...aTask('shop_web', 'n-demo-managers-0001'), desired: 'ready', state: 'rejected' }];
    expect(plan({ services, tasks })).toMatchObject({ state: 'Degraded', states: [{ running: 0, declared: 1 }] });
  });

  it('reports after a stopped update whether its tasks still run, and that a new image for a followed tag retries it', () => {
    const services = [
      aStackService('shop_web', { replicas: 1 }, { stopped: 'paused', error: { why: 'exit 1', at: START } }),
    ];
    const stopped = 'the update of shop_web stopped: exit 1';
    const again = "correct the stack's files, or retry the deployment unchanged with skep retry demo --stack shop";
    expect(plan({ services }).because).toBe(`${stopped}; all its tasks are still running; ${again}`);
    expect(plan({ services, tasks: [], stack: { images: 'Follow' } }).because).toBe(
      `${stopped}; it has 0 of 1 tasks running; push a new image for the tag, or ${again}`,
    );
  });

  it('names the worst service first after a stopped update, and never says that a crashing one runs', () => {
    const paused = { stopped: 'paused', error: { why: 'exit 1', at: START - 1_000 }, startedAt: START } as const;
    const services = [aStackService('shop_web', {}, paused), aStackService('shop_api', { replicas: 2 })];
    const desired = ok({
      ...DESIRED,
      services: [...DESIRED.services, { ...DESIRED.services[0], name: 'shop_api' }],
    }) as never;
    const { because } = plan({ services, look: { desired }, tasks: [aTask('shop_web', 'n-1')] });
    expect(because).toMatch(
      /^shop_api has 0 of 2 tasks running; the update of shop_web stopped: exit 1; correct the stack's files/,
    );
  });

  it('only warns of a denied pull if the service may have a login from an earlier deployment', () => {
    const stateWith = (image: string, problem: string, stack = {}) => {
      const desired = ok({ hash: 'h3', services: [{ ...DESIRED.services[0], hash: 'w3', image }] }) as never;
      const failures = ['demo-managers-0001', 'demo-web-0001'].map((hostname) => ({
        service: 'shop_web',
        hostname,
        problem,
      }));
      const look = { desired, pulled: { hash: 'h3', successes: [], failures, env: {} } };
      const services = [aStackService('shop_web', { image: 'r.test/web:1' })];
      const check = { hash: 'h3', at: START, ...('registryAuth' in stack && { hasLogin: true as const }) };
      return plan({ look, services, stack, stackRecord: { ...STACK_RECORD, check } }).state;
    };
    expect(stateWith('r.test/web:2', 'unauthorized')).toBe('Deploying');
    expect(stateWith('r.test/web:2', 'manifest unknown')).toBe('Failed');
    expect(stateWith('r.test/other:2', 'unauthorized')).toBe('Failed');
    expect(stateWith('r.test/web:2', 'unauthorized', { registryAuth: true })).toBe('Failed');
  });

  describe('that crashes after it was healthy', () => {
    const release = (hash: string, web: string, at: number) => ({
      hash,
      at,
      commit: `${hash}abcdef99`,
      services: { shop_web: web },
      verified: {},
      jobs: [],
    });
    const stackRecord = { ...STACK_RECORD, releases: [release('h2', 'w2', START - 50_000), release('h1', 'w1', 0)] };
    const crashing = (...crashedAt: number[]) => ({
      stackRecord,
      services: [aStackService('shop_web', {}, { crashedAt })],
    });

    it('is reverted only as far as the commit that added the files of the last healthy release', () => {
      const committed = plan({ stackRecord, commit: 'later' }).stackRecord;
      const desired = ok({ ...DESIRED, hash: 'h3' }) as never;
      const { states } = plan({ stackRecord: committed ?? stackRecord, commit: 'bad', look: { desired } });
      expect(states[0]?.lastHealthy).toMatchObject({ commit: 'h2abcdef99', lastCommit: 'later' });
    });

    it('is no longer a healthy release after two crashes within the watch period', () => {
      const failed = plan(crashing(START - 30_000, START - 5_000));
      expect(failed.states).toMatchObject([
        { state: 'Degraded', lateFailure: 'tasks of shop_web crashed after the deployment' },
      ]);
      expect(failed.because).toContain('the last healthy deployment (commit h1abcdef), run skep rollback demo shop');
      expect(plan(crashing(START - 5_000)).state).toBe('Healthy');
      expect(plan(crashing(START - 58_000, START - 55_000)).state, 'before it was healthy').toBe('Healthy');
      expect(plan({ ...crashing(START - 30_000, START - 5_000), stack: { watch: '10s' } }).state).toBe('Healthy');
    });

    it('is rolled back if the spec asks for that', () => {
      const { stackRecord: next } = plan({
        ...crashing(START - 30_000, START - 5_000),
        stack: { onFailure: 'Rollback' },
      });
      expect(next?.rollback).toMatchObject({ from: 'h2', to: 'h1', by: null });
      const services = [
        aStackService('shop_web', { networkData: ['nfs'] }, { crashedAt: [START - 30_000, START - 5_000] }),
      ];
      expect(plan({ stackRecord, services, stack: { onFailure: 'Rollback' } }).because).toContain('shop_web has data');
    });

    it("keeps an operator's docker service rollback, unless the version had no failures", () => {
      const labels = { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'w1' };
      const facts = { specHash: 's1', stopped: 'rolled back', isManualRollback: true } as const;
      const error = { why: 'exit 1', at: START - 5_000 };
      expect(plan({ services: [aStackService('shop_web', { labels }, { ...facts, error })] })).toMatchObject({
        state: 'RolledBack',
        steps: [],
      });
      expect(kinds(plan({ services: [aStackService('shop_web', { labels }, facts)] }))).toEqual(['deploy']);
    });
  });

  describe('with a one-shot job', () => {
    const job = (facts: NonNullable<StackFacts['job']>) => [
      aStackService('shop_web', { mode: 'replicated-job' }, { job: facts }),
    ];
    const stackRecord = { ...STACK_RECORD, isClean: false };

    it('is deploying until the job completes', () => {
      expect(plan({ stackRecord, services: job({ state: 'running' }) })).toMatchObject({
        ...{ state: 'Deploying', because: 'waiting for job shop_web to complete', steps: [] },
      });
      expect(plan({ stackRecord, services: job({ state: 'complete' }), tasks: [] }).state).toBe('Healthy');
    });

    it('takes the result of a job whose node was removed from the record', () => {
      const lost = { services: job({ state: 'lost' }), tasks: [] };
      const releasesWith = (shop_web: string) => [
        { hash: 'h1', at: 0, commit: null, services: { shop_web }, verified: {}, jobs: [] },
      ];
      expect(plan(lost).state).toBe('Healthy');
      expect(plan({ ...lost, stackRecord: { ...stackRecord, releases: releasesWith('w2') } }).state).toBe('Healthy');
      expect(plan({ ...lost, stackRecord: { ...stackRecord, releases: releasesWith('w1') } }).state).toBe('Failed');
    });

    it('fails once Docker stops retrying, and runs the job again only on request', () => {
      const failed = { services: job({ state: 'failed', why: 'exit 1' }), tasks: [] };
      expect(plan(failed)).toMatchObject({ state: 'Failed', steps: [] });
      expect(plan(failed).because).toContain('job shop_web failed (exit 1)');
      const [step] = plan({ ...failed, record: { intents: [retry] } }).steps;
      expect(step).toMatchObject({ kind: 'deploy', services: ['shop_web'] });
      expect(step, 'a forced update would run a Docker job twice').not.toHaveProperty('forceRestart');
      const services = job({ state: 'failed', why: 'exit 1', isService: true });
      expect(plan({ services, tasks: [], record: { intents: [retry] } }).steps).toMatchObject([
        { forceRestart: ['shop_web'] },
      ]);
    });
  });

  describe('that Docker rolled back', () => {
    const labels = { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'w1' };
    const facts = { specHash: 's1', error: { why: 'exit 1', at: START - 9_000 } };
    const back = aStackService('shop_web', { labels }, { ...facts, stopped: 'rolled back' });
    const { stackRecord = null } = plan({ services: [back] });
    /** Docker forgets the rollback with the next update of the service. */
    const touched = aStackService('shop_web', { labels, replicas: 3 }, { specHash: 'scaled' });

    it('stays rolled back when the service is changed externally', () => {
      expect(stackRecord).toMatchObject({ rolledBack: { shop_web: 'exit 1' } });
      const later = plan({ services: [touched], stackRecord });
      expect(later).toMatchObject({ state: 'RolledBack', steps: [], stackRecord, drift: [] });
      expect(later.because).toContain('shop_web was rolled back: exit 1');
    });

    it('is redeployed when it was changed externally before skep observed the rollback', () => {
      const recorded = { ...STACK_RECORD, services: { shop_web: 'scaled' } };
      expect(kinds(plan({ services: [touched], stackRecord: recorded }))).toEqual(['deploy']);
    });

    it('reports no cause when none is known, because the rollback may have been requested', () => {
      const byHand = aStackService('shop_web', { labels }, { specHash: 's1', stopped: 'rolled back' });
      const { because } = plan({ services: [byHand] });
      expect(because).toBe(
        "shop_web was rolled back; correct the stack's files, or retry the deployment unchanged with skep retry demo --stack shop",
      );
      const later = plan({ services: [back], stackRecord: { ...STACK_RECORD, rolledBack: { shop_web: '' } } });
      expect(later.because, 'a reason that comes late').toContain('shop_web was rolled back: exit 1');
    });

    it('is retried when its files change, and on request', () => {
      const desired = ok({ ...DESIRED, hash: 'h3', services: [{ ...DESIRED.services[0], hash: 'w3' }] }) as never;
      for (const more of [{ look: { desired } }, { record: { intents: [retry] } }]) {
        const again = plan({ services: [touched], stackRecord, ...more });
        expect(again.steps).toMatchObject([{ kind: 'deploy', services: ['shop_web'] }]);
        expect(again.stackRecord).not.toHaveProperty('rolledBack');
      }
    });

    it('is healthy when its files are reverted', () => {
      const desired = ok({ hash: 'h1', services: [{ ...DESIRED.services[0], hash: 'w1' }] }) as never;
      const last = { kind: 'deploy', hash: 'h1', problem: null } as const;
      const { stackRecord: next } = plan({
        services: [back],
        stackRecord: { ...STACK_RECORD, hash: '' },
        look: { desired, last },
      });
      const later = { ...STACK_RECORD, ...next, at: START - 60_000, isClean: true };
      expect(plan({ services: [back], stackRecord: later, look: { desired } })).toMatchObject({
        state: 'Healthy',
        steps: [],
      });
    });
  });

  it('is healthy when its migration succeeded', () => {
    const migrate = aStackService('shop_web', { restart: 'none' }, { startedAt: null, done: 1 });
    expect(plan({ services: [migrate], tasks: [] })).toMatchObject({ state: 'Healthy', steps: [] });
    const failed = aStackService('shop_web', { restart: 'none' }, { startedAt: null, givenUp: 1 });
    expect(plan({ services: [failed], tasks: [] })).toMatchObject({ state: 'Degraded', steps: [] });
  });

  it('is not healthy until its failing job succeeds', () => {
    const job = (facts: Partial<StackFacts>) =>
      aStackService('shop_web', { mode: 'replicated-job' }, { startedAt: null, ...facts });
    const stackRecord = { ...STACK_RECORD, isClean: false };
    const error = { why: 'exit 1', at: START - 1_000, isOfThis: true } as const;
    expect(plan({ services: [job({ error })], tasks: [], stackRecord })).toMatchObject({
      state: 'Deploying',
      steps: [],
    });
    expect(plan({ services: [job({})], tasks: [], stackRecord })).toMatchObject({ state: 'Healthy' });
  });

  describe('after skep retry', () => {
    const record = { intents: [retry] };
    const api = { name: 'shop_api', hash: 'a1', ports: [], isLive: false };
    const desired = ok({ ...DESIRED, services: [api, ...DESIRED.services] });
    const stackRecord = { ...STACK_RECORD, services: { ...STACK_RECORD.services, shop_api: 'x1' } };
    const labels = { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'a1' };
    const job = aStackService('shop_api', { labels, mode: 'replicated-job' }, { specHash: 'x1' });

    it('restarts the tasks that Docker gave up on, and runs no job twice', () => {
      const error = { why: 'no such folder', at: START - 900_000, isOfThis: true } as const;
      const services = [aStackService('shop_web', {}, { givenUp: 1, startedAt: null, error }), job];
      const before = plan({ services, tasks: [], stackRecord, look: { desired } });
      expect(before).toMatchObject({ state: 'Degraded', steps: [] });
      expect(before.because).toMatch(/no such folder.*skep retry demo --stack shop starts them$/);
      const asked = plan({ services, tasks: [], stackRecord, look: { desired }, record });
      expect(asked.steps).toMatchObject([{ kind: 'deploy', services: ['shop_web'], forceRestart: ['shop_web'] }]);
      const died = plan({ services, tasks: [], stackRecord: asked.stackRecord ?? null, look: { desired }, record });
      expect(died.steps, 'skep died before docker began').toEqual(asked.steps);
      const last = { kind: 'deploy', hash: 'h2', problem: null } as const;
      const over = plan({
        services,
        tasks: [],
        stackRecord: asked.stackRecord ?? null,
        look: { desired, last },
        record,
      });
      expect(over).toMatchObject({ steps: [], stackRecord: { hash: 'h2', at: START } });
    });

    it('is left alone when it is healthy, even if it degrades later', () => {
      const services = [aStackService('shop_web'), job];
      const heard = plan({ services, stackRecord, look: { desired }, record });
      expect(heard).toMatchObject({ state: 'Healthy', steps: [], stackRecord: { askedAt: START } });
      const later = plan({ services, tasks: [], stackRecord: heard.stackRecord ?? null, look: { desired }, record });
      expect(later).toMatchObject({ state: 'Degraded', steps: [] });
    });
  });

  it('runs no job twice when its files change during a deployment', () => {
    const labels = { 'com.docker.stack.namespace': 'shop', 'skep.deployed': 'a1' };
    const job = aStackService('shop_api', { labels, mode: 'replicated-job' });
    const services = [
      { name: 'shop_api', hash: 'a1', ports: [], isLive: false },
      { ...DESIRED.services[0], hash: 'w4' },
    ];
    const look = (touched: readonly string[]) => ({
      desired: ok({ hash: 'h4', services }) as never,
      inProgress: { kind: 'deploy', hash: 'h3', services: touched } as const,
    });
    const all = [aStackService('shop_web'), job];
    expect(plan({ services: all, look: look(['shop_web']) }).steps).toMatchObject([{ services: ['shop_web'] }]);
    expect(plan({ services: all, look: look(['shop_api']) }).steps, 'it may have been changed').toMatchObject([
      { services: ['shop_api', 'shop_web'] },
    ]);
  });

  it('reports that its services still run when its files are invalid', () => {
    const wrong = plan({ look: { desired: { ok: false, problem: 'no such file' } } });
    expect(wrong).toMatchObject({ state: 'Failed', steps: [] });
    expect(wrong.because).toMatch(/until then its services run unchanged$/);
  });

  it('is held while its variables are missing, and is never deployed without them', () => {
    const problem = 'the env file /clusters/stacks/shop/secrets.env does not exist';
    const held = plan({ look: { desired: { ok: false, problem, isEnvMissing: true } } });
    expect(held).toMatchObject({ state: 'Held', steps: [] });
    expect(held.because).toBe(
      `${problem}; the file may be ignored by git: copy it to the controller host; until then its services run unchanged`,
    );
  });

  it('waits for the stacks that it depends on', () => {
    const look = { desired: ok({ ...DESIRED, hash: 'h3' }), last: null };
    const stack = { after: ['proxy'] };
    expect(plan({ services: [], stackRecord: null, look, stack })).toMatchObject({ state: 'Waiting', steps: [] });
  });

  it('shows the name of the cluster in a refusal that skep 0.9 stored', () => {
    const error = 'no node can run the image of shop_web: set NAME, see skep help NAME';
    const refusal = (cluster: string) => `${error}; run docker login, then skep retry ${cluster} --stack shop`;
    const check = { hash: 'h3', at: START, refusal: refusal('NAME') };
    const stored = aRecord({ writer: '0.9', deployments: { shop: { ...STACK_RECORD, check } } });
    expect(readRecord(stored.cluster, JSON.stringify(stored))).toMatchObject({
      value: { deployments: { shop: { check: { refusal: refusal('demo') } } } },
    });
  });

  it('that was deployed externally is taken over only after confirmation', () => {
    const services = [aStackService('shop_web', { labels: { 'com.docker.stack.namespace': 'shop' } })];
    const held = plan({ services, stackRecord: null });
    expect(held).toMatchObject({ state: 'Held', steps: [] });
    const change = held.states[0]?.change ?? '';
    expect(change, 'as skep 0.9 printed it').toBe('0169d68648ed');
    expect(held.because).toContain(`skep confirm demo --change ${change}`);
    const old = aStackService('shop_old', { labels: { 'com.docker.stack.namespace': 'shop' } });
    const more = plan({ services: [...services, old], stackRecord: null });
    expect(more.because).toMatch(/ and removes shop_old, which the compose files do not declare$/);
    expect(more.states[0]?.change, 'who agreed to less has not agreed to this').not.toBe(change);
    const intents = [{ ...retry, kind: 'confirm-change', change } as const];
    expect(kinds(plan({ services, stackRecord: null, record: { intents } }))).toEqual(['deploy']);
  });

  it('that was deployed externally is taken over with the consent given to adopt, unless it has changed since', () => {
    const service = aStackService('shop_web', { labels: { 'com.docker.stack.namespace': 'shop' } });
    const stepsWith = (digest: string, until = Number.MAX_SAFE_INTEGER) => {
      const intents = [{ ...retry, kind: 'confirm-change', until, takeovers: ['other', digest] } as const];
      return kinds(plan({ services: [service], stackRecord: null, record: { intents } }));
    };
    const verified = takeoverDigest(STACK_RECORD.hash, [service]);
    expect(stepsWith(verified)).toEqual(['deploy']);
    expect(stepsWith(verified, 1), 'expired').toEqual([]);
    expect(stepsWith(takeoverDigest('other files', [service]))).toEqual([]);
    expect(stepsWith(takeoverDigest(STACK_RECORD.hash, [{ ...service, version: service.version - 1 }]))).toEqual([]);
  });

  it('is handled according to the deletion policy when it is removed from the spec', () => {
    const gone = (deletionPolicy: string, more: Case = {}) =>
      plan({ look: { desired: null }, spec: { stacks: [], deletionPolicy }, ...more });
    expect(kinds(gone('Delete'))).toEqual(['remove-deployment']);
    expect(gone('Retain')).toMatchObject({ steps: [], stackRecord: undefined });
    const held = gone('Confirm');
    expect(held).toMatchObject({ state: 'Held', steps: [], stackRecord: STACK_RECORD });
    const intents = [{ ...retry, kind: 'confirm-change', change: held.states[0]?.change ?? '' } as const];
    const agreed = gone('Confirm', { record: { intents } });
    expect(kinds(agreed)).toEqual(['remove-deployment']);
    // The confirmation is spent, and a removal that failed goes on.
    expect(kinds(gone('Confirm', { stackRecord: agreed.stackRecord ?? null }))).toEqual(['remove-deployment']);
  });
});

describe('a rollback', () => {
  const release = { hash: 'h1', at: START - 600_000, commit: null, verified: {}, jobs: [] };

  it.each([
    ['sha256:old', 'web@sha256:old', [expect.stringContaining('may have migrated the database')]],
    ['sha256:new', 'web', []],
  ])('compares images with one name by their digests: %s', (digest, to, risks) => {
    const spec = { fields: {}, digest: 'sha256:new', networks: '' };
    const services = [
      aStackService('shop_web', { image: 'web' }, { spec }),
      aStackService('shop_db', { image: 'postgres:17', localData: ['shop_data'] }),
    ];
    const older = {
      ...release,
      services: { shop_web: 'w1', shop_db: 'w2' },
      images: { shop_web: 'web' },
      verified: { shop_web: { of: '', digest } },
    };
    const { states } = plan({
      services,
      stack: { format: 'Compose', edition: 2 },
      look: { versions: { w1: {}, w2: {} } },
      stackRecord: { ...STACK_RECORD, releases: [older] },
    });
    const { steps = [] } = states[0]?.rollbackTargets?.[0] ?? {};
    expect([steps, risksOf({ steps })]).toMatchObject([[{ service: 'shop_web', to }], risks]);
  });

  const route = { stack: 'shop', host: 'shop.test', service: 'shop_web', state: 'Configured', because: '' } as const;
  const times = { since: isoTime(START), checkedAt: isoTime(START) };
  const check = {
    stack: 'shop',
    url: 'https://shop.test/',
    route: true,
    state: 'Passing',
    because: '',
    ...times,
  } as const;
  it.each<[string, NonNullable<Case['sites']>, boolean]>([
    ['has passed its check', { routes: [route], httpChecks: [check] }, true],
    ['has no check yet', { routes: [{ ...route, state: 'Pending' }] }, false],
    ['has not reached the proxy', { routes: [{ ...route, isUpdating: true }], httpChecks: [check] }, false],
    [
      'only has a bad certificate',
      { routes: [route], httpChecks: [{ ...check, state: 'Unreachable', certificateFault: true }] },
      true,
    ],
  ])('is complete only once its route works: it %s', (_, sites, isComplete) => {
    const rollback = { from: 'h3', to: 'h2', at: START - 60_000, by: 'me', isStarted: true } as const;
    const { states } = plan({
      sites,
      stack: { routes: [{ host: 'shop.test', service: 'web', port: 80 }] },
      look: { rollback: { files: { ...DESIRED, hash: 'h3' } } },
      stackRecord: { ...STACK_RECORD, rollback, releases: [{ ...release, hash: 'h2', services: { shop_web: 'w2' } }] },
    });
    expect(states[0]).toMatchObject({ state: 'RolledBack', rollback: { isComplete } });
  });
});
