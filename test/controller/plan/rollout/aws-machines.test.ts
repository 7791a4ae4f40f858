import { describe, expect, it } from 'vitest';
import { ok } from '../../../../src/base/result.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import { noticesOf } from '../../../../src/controller/status/notices.ts';
import { SKEP } from '../../../../src/model/commands.ts';
import type { InfrastructureView, Machine } from '../../../../src/model/observed.ts';
import { aDesired, anInfrastructure, START } from '../../../support/planner/builders.ts';
import { aSituation, FACTS, seen } from '../../../support/planner/worlds.ts';

const agentOf = (version: string) => ({
  source: `https://bucket.s3.eu-west-3.amazonaws.com/releases/${version}-0123456789ab.tgz`,
  sha256: 'f'.repeat(64),
});
const DEFAULTS = { agent: '0.11.0', docker: '29.8', type: 't3.medium', image: { ssm: '/aws/debian/13' } as object };
type Settings = Partial<typeof DEFAULTS>;

function optionsOf(settings: Settings) {
  const { agent, docker, type, image } = { ...DEFAULTS, ...settings };
  const aws = { region: 'eu-west-3', image, agent: agentOf(agent) };
  const managers = { count: 1, machine: { instanceType: type } };
  return { spec: { provider: 'aws', engine: { version: docker }, managers, aws } };
}

/** A healthy cluster with one manager on AWS, whose record follows the planner's writes. */
function createCluster(initial: Settings = {}, version = '29.8.1') {
  const world = aSituation({ managers: 1 }, optionsOf(initial));
  const hash = aDesired(optionsOf(initial)).pools[0].machineHash;
  const swarm = { ...world.swarm, members: world.swarm.members.map((each) => ({ ...each, engineVersion: version })) };
  const state = { record: world.record, images: {} as InfrastructureView['shared']['images'] };

  function reconcile(settings: Settings, machine: Partial<Machine> = {}) {
    const desired = aDesired(optionsOf({ ...initial, ...settings }));
    const machines = world.machines.map((each) => {
      return { ...each, hash, localData: [], engine: each.engine && { ...each.engine, version }, ...machine };
    });
    const view = anInfrastructure(machines, { controllerAgent: agentOf('0.12.0') });
    const infrastructure = ok({ ...view, shared: { ...view.shared, images: state.images } });
    for (let writes = 0; writes < 10; writes++) {
      const observed = seen({ ...world, swarm, record: state.record }, { infrastructure });
      const { batch, holds } = planCluster({ kind: 'document', desired }, observed, FACTS);
      const write = batch.find((step) => step.kind === 'write-record');
      const launches = batch.some(({ kind }) => kind === 'grow-pool');
      const notice = (kind: string) => noticesOf(observed, desired, state.record).find((each) => each.kind === kind);
      if (!write) return { launches, holds, notice };
      state.record = write.next;
    }
    throw new Error('the record does not settle');
  }
  return { state, reconcile };
}

describe('an agent before 0.12', () => {
  const nextSteps = [{ command: SKEP.updateAgent('demo', agentOf('0.12.0')) }];

  it.each(['29.10', '29.10.2', '30.0'])('holds a rollout to Docker %s until the agent is upgraded too', (docker) => {
    const { state, reconcile } = createCluster();
    expect(reconcile({ docker })).toMatchObject({
      launches: false,
      holds: [{ reason: 'ReplacementHeld', nextSteps }],
    });
    const now = {
      id: 'now',
      until: null,
      kind: 'rollout',
      at: START,
      by: 'ada',
      reason: '',
      specHash: state.record.specHash,
    } as const;
    state.record = { ...state.record, intents: [now] };
    expect(reconcile({ docker }).launches).toBe(false);
    expect(reconcile({ docker, agent: '0.12.0' })).toMatchObject({ launches: true, holds: [] });
  });

  it('does not hold a rollout to an earlier Docker, and gets no notice', () => {
    const { launches, notice } = createCluster().reconcile({ docker: '29.9' });
    expect([launches, notice('OlderAgent')]).toEqual([true, undefined]);
  });

  it('gets a notice, but no hold or replacement, if it already runs on Docker 29.10', () => {
    const { reconcile } = createCluster({ docker: '29.10' }, '29.10.2');
    expect(reconcile({})).toMatchObject({ launches: false, holds: [] });
    expect(reconcile({}).notice('OlderAgent')).toMatchObject({ nextSteps });
    expect(reconcile({ type: 't3.large' })).toMatchObject({ launches: true, holds: [] });
    expect(reconcile({ agent: '0.12.0' }).notice('OlderAgent')?.cure).toContain('already has a newer agent');
    expect(createCluster({ agent: '0.12.0' }, '29.10.2').reconcile({}).notice('OlderAgent')).toBeUndefined();
  });
});

describe('a cluster that has taken a newer AMI', () => {
  const [first, second, third] = ['ami-00000001', 'ami-00000002', 'ami-00000003'] as const;

  it('hears of the next image of its last parameter only', () => {
    const { state, reconcile } = createCluster();
    state.record = { ...state.record, images: { '/aws/debian/12': 'ami-0000000a', '/aws/debian/13': first } };
    state.images = { '/aws/debian/12': 'ami-0000000b', '/aws/debian/13': second };
    expect(reconcile({ image: { id: second } }).notice('NewerImage')).toBeUndefined();
    state.images = { ...state.images, '/aws/debian/13': third };
    expect(reconcile({ image: { id: second } }).notice('NewerImage')?.cure).toContain(third);
    expect(reconcile({ image: { id: third } }).notice('NewerImage')).toBeUndefined();
    expect(state.record).toMatchObject({ imageParameter: '/aws/debian/13', images: { '/aws/debian/13': first } });
  });

  it('hears of it without a launch if skep 0.11 accepted the edit', () => {
    const { state, reconcile } = createCluster({ image: { id: second } });
    state.record = { ...state.record, images: { '/aws/debian/13': first } };
    state.images = { '/aws/debian/13': third };
    const { launches, notice } = reconcile({});
    expect([launches, notice('NewerImage')?.what]).toEqual([false, expect.stringContaining(`from ${second}`)]);
  });
});

describe('an instance that was resized', () => {
  const reportedAs = (type: string) => ({ instance: { state: 'running', type } }) as const;
  const type = 'm5.large';

  it('stays once its type is declared, also while EC2 cannot be read', () => {
    const { reconcile } = createCluster();
    expect(reconcile({}, reportedAs(type)).launches).toBe(false);
    expect(reconcile({ type }, reportedAs(type)).launches).toBe(false);
    expect(reconcile({ type }).launches).toBe(false);
  });

  it('is replaced if it has another type, or if anything else differs', () => {
    expect(createCluster().reconcile({ type }, reportedAs('m5.xlarge')).launches).toBe(true);
    expect(createCluster().reconcile({ type, docker: '29.9' }, reportedAs(type)).launches).toBe(true);
  });

  it('is outdated after a revert of the spec, until it is resized back', () => {
    const { state, reconcile } = createCluster();
    reconcile({ type }, reportedAs(type));
    expect(reconcile({}, reportedAs(type)).launches).toBe(true);
    expect([reconcile({}, reportedAs(DEFAULTS.type)).launches, state.record.resized]).toEqual([false, undefined]);
  });
});
