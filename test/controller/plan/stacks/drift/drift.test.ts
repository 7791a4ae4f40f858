import { describe, expect, it } from 'vitest';
import { ok } from '../../../../../src/base/result.ts';
import { declaredSpecsOf } from '../../../../../src/compose/declared-spec.ts';
import { situationOf } from '../../../../../src/controller/plan/situation.ts';
import { driftDifferences } from '../../../../../src/controller/plan/stacks/drift/drift.ts';
import { planStacks } from '../../../../../src/controller/plan/stacks/stacks.ts';
import type { Intent } from '../../../../../src/model/record.ts';
import type { DesiredService, ObservedStack } from '../../../../../src/model/stack.ts';
import type { StackRecord } from '../../../../../src/model/stack-record.ts';
import { specFieldsOf } from '../../../../../src/model/swarm/spec-fields.ts';
import type { ServiceView, StackFacts, TaskView } from '../../../../../src/model/swarm/swarm-view.ts';
import { aDesired, anInfrastructure, aService, aTask, START } from '../../../../support/planner/builders.ts';
import { aSituation, FACTS } from '../../../../support/planner/worlds.ts';

const [OLD, NEW] = [`sha256:${'a'.repeat(64)}`, `sha256:${'b'.repeat(64)}`];
const FIELDS = { environment: 'e1', 'deploy.replicas': 'r1' };
/** As skep 0.6 recorded a deployment. */
const RELEASED: StackRecord = {
  hash: 'h1',
  at: START - 60_000,
  commit: null,
  services: { shop_web: 's1' },
  isClean: true,
  releases: [],
};
const DONE = { kind: 'deploy', hash: 'h1', problem: null } as const;
const intent = (more: Pick<Intent, 'kind' | 'change'>): Intent => ({
  id: 'i',
  by: 'me',
  at: START,
  reason: null,
  until: null,
  ...more,
});

interface Case {
  readonly stackRecord?: StackRecord | undefined;
  /** Its spec differs from the deployed one in these. */
  readonly spec?: Partial<NonNullable<StackFacts['spec']>>;
  readonly service?: Partial<ServiceView>;
  readonly facts?: Partial<StackFacts>;
  readonly declared?: Partial<DesiredService>;
  readonly look?: Partial<ObservedStack>;
  readonly stack?: object;
  readonly intents?: readonly Intent[];
  readonly task?: Partial<TaskView>;
}

/** A service that runs `shop/web:2` as its file says. */
function plan({ stackRecord = RELEASED, spec, service, facts, declared, look, stack, intents = [], task }: Case = {}) {
  const desired = aDesired({
    spec: { provider: 'local', stacks: [{ name: 'shop', compose: ['shop.yaml'], ...stack }] },
  });
  const record = { spec: desired.spec, specHash: desired.specHash, deployments: { shop: stackRecord }, intents };
  const world = aSituation({ managers: 1, web: 1 }, {}, record);
  const web = aService('shop_web', {
    image: 'shop/web:2',
    replicas: 1,
    deployment: {
      ...{ specHash: spec || service ? 's2' : 's1', monitorMs: 5_000, startedAt: START - 30_000 },
      spec: { fields: FIELDS, digest: OLD, networks: 'n1', ...spec },
      ...facts,
    },
    ...service,
    labels: {
      'com.docker.stack.namespace': 'shop',
      'com.docker.stack.image': 'shop/web:2',
      'skep.deployed': 'w1',
      ...service?.labels,
    },
  });
  const swarm = { ...world.swarm, services: [web], tasks: [aTask('shop_web', 'n-demo-managers-0001', task)] };
  const services = [{ name: 'shop_web', hash: 'w1', ports: [], isLive: false, image: 'shop/web:2', ...declared }];
  const specs = { shop_web: { fields: FIELDS, constraints: [], labels: {} } };
  const desiredStack = ok({ hash: declared?.hash ? 'h2' : 'h1', services });
  const stacks = [{ name: 'shop', desired: desiredStack, specs, inProgress: null, last: null, ...look }];
  const at = situationOf(
    desired,
    world.record,
    anInfrastructure(world.machines),
    { swarm: ok(swarm), now: START, stacks },
    FACTS,
    true,
  );
  const { states, steps, records } = planStacks(at, true);
  const shown = driftDifferences({ ...at, swarm }).map(({ sign, change }) => `${sign} ${change}`);
  return { ...states[0], steps, stackRecord: records.shop, shown };
}

const VERIFIED = plan().stackRecord;
const OTHER_IMAGE: Case = { service: { image: 'shop/web:3' }, spec: { digest: NEW } };
const OTHER_ENV: Case = { spec: { fields: { ...FIELDS, environment: 'e2' } } };
/** The record some time after the deployment that `before` started, which left the service as `after` says. */
const afterDeployment = (before: ReturnType<typeof plan>, after: Case): StackRecord => ({
  ...RELEASED,
  ...plan({ ...after, stackRecord: before.stackRecord, look: { last: DONE } }).stackRecord,
  at: RELEASED.at,
  isClean: true,
  releases: [],
});

describe('a service that was changed by hand', () => {
  it.each<[string, Case, string]>([
    ['tag', OTHER_IMAGE, 'image is shop/web:3 instead of shop/web:2'],
    [
      'digest',
      { spec: { digest: NEW } },
      'image is shop/web:2@sha256:bbbbbbbbbbbb instead of shop/web:2@sha256:aaaaaaaaaaaa',
    ],
  ])('gets the deployed image back after a change of the %s', (_, change, field) => {
    expect(plan({ ...change, stackRecord: VERIFIED })).toMatchObject({
      because: `changed manually: shop_web (${field})`,
      steps: [{ kind: 'deploy', images: { shop_web: `shop/web:2@${OLD}` } }],
      shown: [`~ differs from its files: ${field}`],
    });
  });

  it('shows no image whose name comes from the env file', () => {
    const declared = { fields: { image: 'shop/web:$TAG' } };
    expect(plan({ ...OTHER_IMAGE, declared, stackRecord: VERIFIED }).because).toBe(
      'changed manually: shop_web (image)',
    );
  });

  it('is only reported with drift: Report', () => {
    expect(plan({ ...OTHER_ENV, stackRecord: VERIFIED, stack: { drift: 'Report' } })).toMatchObject({
      ...{ state: 'Drifted', steps: [], because: 'changed manually: shop_web (environment)' },
      shown: [expect.stringMatching(/^! differs from its files: environment; not corrected because drift is Report/)],
    });
  });

  it('retains a label that skep recommended, even when other drift is corrected', () => {
    const service = { labels: { 'skep.drain': 'force' } };
    const accepted = plan({ service, stackRecord: VERIFIED });
    expect(accepted).toMatchObject({
      state: 'Healthy',
      steps: [],
      shown: [],
      stackRecord: { services: { shop_web: 's2' } },
    });
    expect(plan({ ...OTHER_ENV, service, stackRecord: VERIFIED }).steps).toMatchObject([
      { kept: { shop_web: service } },
    ]);
  });

  it('loses a label that disables a declared backup', () => {
    const specs = { shop_web: { fields: FIELDS, constraints: [], labels: { 'skep.backup': 'files' } } };
    const { because } = plan({
      service: { labels: { 'skep.backup': 'none' } },
      look: { specs },
      stackRecord: VERIFIED,
    });
    expect(because).toBe('changed manually: shop_web (deploy.labels)');
  });

  it.each<[string, Case]>([
    ['was paused', { facts: { stopped: 'paused' } }],
    ['waits for a node forever', { service: { updating: true }, task: { state: 'pending' } }],
    ['was a requested rollback', { facts: { stopped: 'rolled back', isManualRollback: true } }],
  ])('is corrected when its update %s', (_, change) => {
    expect(plan({ ...OTHER_ENV, ...change, stackRecord: VERIFIED }).steps).toMatchObject([{ kind: 'deploy' }]);
  });

  it('is Drifted while its update is under way', () => {
    const updating = plan({ ...OTHER_ENV, service: { updating: true }, stackRecord: VERIFIED });
    expect(updating).toMatchObject({ state: 'Drifted', steps: [] });
  });

  it('stays rolled back when the operator rolled back a failing deployment', () => {
    const facts = { stopped: 'rolled back', isManualRollback: true, error: { why: 'exit 1', at: START } } as const;
    const stackRecord = { ...RELEASED, ...VERIFIED, isClean: false };
    expect(plan({ ...OTHER_ENV, facts, stackRecord })).toMatchObject({ state: 'RolledBack', steps: [] });
  });

  it('is listed when Docker rolled the change back by itself', () => {
    const back = plan({ facts: { stopped: 'rolled back' }, stackRecord: VERIFIED });
    expect(back).toMatchObject({ state: 'Healthy', rolledBack: ['shop_web'] });
  });

  it('is not pinned to its data when the correction only adds replicas', () => {
    const declared = { data: { sources: ['rows'], constraints: [], replicas: 3 } };
    const scaled = { declared, service: { localData: ['rows'] }, stackRecord: VERIFIED };
    const keptWith = (fields: object) => plan({ ...scaled, spec: { fields: { ...FIELDS, ...fields } } }).steps;
    expect(keptWith({ 'deploy.replicas': 'r2' })).toMatchObject([{ kept: { shop_web: { constraints: [] } } }]);
    expect(JSON.stringify(keptWith({ 'deploy.replicas': 'r2', environment: 'e2' }))).toContain('skep.pin');
  });
});

describe('a deployment after which the service still differs', () => {
  it.each<[string, Case]>([
    ['environment', OTHER_ENV],
    ['image is shop/web:3 instead of shop/web:2', OTHER_IMAGE],
  ])('is tried once more, and then the stack stays Drifted: %s', (field, change) => {
    const second = plan({
      ...change,
      stackRecord: afterDeployment(plan({ ...change, stackRecord: VERIFIED }), change),
    });
    expect(second.steps).toMatchObject([{ kind: 'deploy' }]);
    const stackRecord = afterDeployment(second, change);
    const stuck = plan({ ...change, stackRecord });
    expect(stuck).toMatchObject({ state: 'Drifted', steps: [], shown: [`~ differs from its files: ${field}`] });
    expect(stuck.because).toContain(`still different after the deployment: shop_web (${field})`);
    expect(plan({ ...change, stackRecord, intents: [intent({ kind: 'retry' })] }).steps).toMatchObject([
      { kind: 'deploy' },
    ]);
    expect(plan({ stackRecord }), 'somebody corrected it').toMatchObject({ state: 'Healthy', steps: [], shown: [] });
  });

  it('is noticed by the next controller after a crash', () => {
    const deployment = { hash: 'h1', phase: 'submit', startedAt: 0, services: {} } as const;
    const { stackRecord } = plan({
      ...OTHER_ENV,
      stackRecord: { ...RELEASED, ...VERIFIED, hash: '', services: {}, deployment },
    });
    expect(stackRecord).toMatchObject({ hash: 'h1', mismatches: { shop_web: 1 } });
  });

  it('is RolledBack, not Healthy, when Docker returned to the drifted version', () => {
    const back = { ...OTHER_ENV, facts: { stopped: 'rolled back' } } as const;
    const stackRecord = afterDeployment(plan({ ...OTHER_ENV, stackRecord: VERIFIED }), back);
    expect(plan({ ...back, stackRecord })).toMatchObject({ state: 'RolledBack', steps: [] });
  });

  it('reports when only the image can be compared', () => {
    expect(plan({ look: { specs: {} } }).notices).toEqual([expect.stringContaining('only the image of shop_web')]);
  });
});

describe('an image that differed before skep was upgraded', () => {
  /** skep 0.6 took the changed service for the result of its correction. */
  const INHERITED: Case = { ...OTHER_IMAGE, facts: { specHash: 's1' } };

  it.each<[string, Case]>([
    ['skep 0.6 accepted it', INHERITED],
    ['it changed while skep was stopped', OTHER_IMAGE],
    ['the file changes something else', { ...INHERITED, declared: { hash: 'w2' } }],
  ])('is held until the operator confirms, when %s', (_, change) => {
    const held = plan(change);
    expect(held).toMatchObject({ state: 'Held', steps: [] });
    expect(held.because).toContain('shop_web (image is shop/web:3 instead of shop/web:2)');
    expect(plan({ ...change, stackRecord: held.stackRecord })).toMatchObject({ state: 'Held', change: held.change });
    const intents = [intent({ kind: 'confirm-change', change: held.change ?? '' })];
    const agreed = plan({ ...change, stackRecord: held.stackRecord, intents });
    expect(agreed.steps).toMatchObject([{ kind: 'deploy', images: { shop_web: 'shop/web:2' } }]);
  });

  it('is in the plan', () => {
    expect(plan(INHERITED).shown).toEqual(['~ differs from its files: image is shop/web:3 instead of shop/web:2']);
  });

  it('needs no confirmation once the file names the running image', () => {
    const { steps } = plan({ ...INHERITED, declared: { hash: 'w2', image: 'shop/web:3' } });
    expect(steps).toMatchObject([{ kind: 'deploy' }]);
    expect(steps[0]).not.toHaveProperty('images');
  });

  it.each([
    ['nginx', 'nginx:latest'],
    ['docker.io/library/nginx:1', 'nginx:1'],
    ['registry.example.com:5000/web', 'registry.example.com:5000/web:latest'],
    [`nginx@${OLD}`, 'nginx'],
  ])('is not reported as drift when Docker normalizes %s to %s', (image, running) => {
    const same = plan({ declared: { image }, service: { image: running }, facts: { specHash: 's1' } });
    expect(same).toMatchObject({ state: 'Healthy', steps: [], shown: [] });
  });
});

describe('a health check with a start interval', () => {
  const CHECK = { Test: ['CMD', 'check'], StartPeriod: 30e9, StartInterval: 250e6 };
  const specWith = (Healthcheck: object) => ({ Name: 'shop_web', TaskTemplate: { ContainerSpec: { Healthcheck } } });

  it.each([
    ['has not drifted if Docker 24 drops that interval', { StartInterval: undefined }, []],
    ['has drifted with another one', { StartInterval: 1e9 }, ['~ differs from its files: healthcheck']],
    ['has drifted if more is missing', { StartInterval: 0, StartPeriod: 0 }, ['~ differs from its files: healthcheck']],
  ])('%s', (_, change, expected) => {
    const { shown, steps = [] } = plan({
      stackRecord: VERIFIED,
      look: { specs: declaredSpecsOf([specWith(CHECK)]) },
      spec: { fields: specFieldsOf(specWith({ ...CHECK, ...change })) },
    });
    expect([shown, steps.length]).toEqual([expected, expected.length]);
  });
});
