import { describe, expect, it } from 'vitest';
import {
  isManagedMember,
  labelsFor,
  membersWithoutMachine,
  nodesOf,
  type Stage,
} from '../../../src/controller/plan/nodes.ts';
import type { Machine } from '../../../src/model/observed.ts';
import type { Member } from '../../../src/model/swarm/swarm-view.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';
import { aDesired, aMember, anInfrastructure, aSpec } from '../../support/planner/builders.ts';
import { engineOf, withMore } from '../../support/planner/guard-rows.ts';
import { nodesIn } from '../../support/planner/rollout-worlds.ts';
import { ADMITTED, aSituation, type Situation, withMachine, withMember } from '../../support/planner/worlds.ts';

const W1 = 'demo-web-0001';
const M2 = 'demo-managers-0002';
const base = aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 } });

describe('a member', () => {
  const ours = (hostname: string, over: Partial<Member> = {}, spec = aSpec()) =>
    isManagedMember(aMember('x', { hostname, availability: 'pause', ...over }), spec);
  it.each<[string, () => boolean, boolean]>([
    ['with a skep pool label', () => ours('laptop', { labels: ADMITTED('web') }), true],
    ['that skep is draining', () => ours('laptop', { labels: { 'skep.intent': 'remove:1' } }), true],
    ['that joins under a name that skep generated', () => ours('demo-web-x1y2'), true],
    ['of a pool with a longer name', () => ours('demo-web-front-x1y2'), true],
    ['that joins under an instance name', () => ours('i-0123456789abcdef0', {}, anAwsSpec()), true],
  ])('%s is managed', (_, found, expected) => expect(found()).toBe(expected));

  it.each<[string, () => boolean]>([
    ['that is in service under a generated name', () => ours('demo-web-x1y2', { availability: 'active' })],
    ['of another cluster', () => ours('other-web-x1y2')],
    ['of a cluster with a longer name', () => ours('my-demo-web-x1y2')],
    ['whose name suffix is too long', () => ours('demo-web-x1y2z')],
    ['with extra text after the name suffix', () => ours('demo-web-x1y2.local')],
    ['with other characters in the name suffix', () => ours('demo-Web-x1y2')],
    ['without a pool', () => ours('demo-x1y2')],
    ['whose name is almost an instance name', () => ours('my-i-0123456789abcdef0', {}, anAwsSpec())],
    ['whose name extends an instance name', () => ours('i-0123456789abcdef0.local', {}, anAwsSpec())],
    ['with an instance name on a provider without instances', () => ours('i-0123456789abcdef0')],
    ['with an unrelated name', () => ours('laptop')],
  ])('%s is unmanaged', (_, found) => expect(found()).toBe(false));
});

describe('machines and members', () => {
  const silent = withMachine(base, W1, { engine: null });
  const memberOf = (at: Situation) => nodesIn(at).find((n) => n.machine.id === W1)?.member?.id ?? null;

  it('are listed by name', () => {
    const turned = anInfrastructure([...base.machines].reverse());
    expect(nodesOf(turned, base.swarm).map((n) => n.machine.id)).toEqual(base.machines.map((m) => m.id).sort());
  });

  it('are matched by name while an engine is unreachable, unless the member belongs to another machine', () => {
    expect(memberOf(silent)).toBe(`n-${W1}`);
    expect(memberOf(engineOf(silent, M2, { nodeId: `n-${W1}` as never }))).toBeNull();
    expect(memberOf(withMore(silent, aMember('twin', { hostname: W1 })))).toBeNull();
    expect(memberOf(engineOf(base, W1, { nodeId: null, swarm: 'inactive' }))).toBeNull();
    expect(memberOf(engineOf(base, W1, { nodeId: null, swarm: 'active' }))).toBeNull();
    expect(memberOf(engineOf(base, W1, { nodeId: null, swarm: 'pending' }))).toBe(`n-${W1}`);
  });

  it('are reported missing only when no machine of that name may be unreachable', () => {
    const missed = (at: Situation) => membersWithoutMachine(nodesIn(at), at.swarm).map((m) => m.id);
    const twin = (at: Situation) => withMore(at, aMember('twin', { hostname: W1 }));
    expect([missed(twin(base)), missed(twin(silent))]).toEqual([['twin'], []]);
  });
});

describe('the labels of a node', () => {
  const pool = (spec = {}) => aDesired({ workers: { web: { count: 1, nodeLabels: { tier: 'db' } } }, spec }).pools;
  const machine = base.machines.find((m) => m.id === W1) as Machine;
  it('merge declared labels over those of others, drop labels that are no longer declared, and preserve skep.hold', () => {
    const labels = { tier: 'x', mine: 'yes', old: '1', 'skep.intent': 'remove:1', 'skep.hold': 'why' };
    expect(labelsFor(pool()[1] as never, machine, aMember('x', { labels }), ['old'])).toEqual({
      ...{ ...ADMITTED('web'), tier: 'db', mine: 'yes', 'skep.hold': 'why' },
    });
    expect(labelsFor(pool()[1] as never, machine, aMember('x'))).toStrictEqual({ ...ADMITTED('web'), tier: 'db' });
  });
  it('mark a manager as drained by its spec', () => {
    const [managers] = pool({ managers: { count: 1, availability: 'Drain' } });
    expect(labelsFor(managers, machine, aMember('x'))).toHaveProperty(['skep.availability'], 'drain');
  });
});

describe('the stage of a node is the first that matches', () => {
  const M1 = 'demo-managers-0001';
  const at = aSituation({ managers: 1, web: 1 }, { workers: { web: 1 } });
  const stageIn = (world: Situation, id = W1) => nodesIn(world).find((n) => n.machine.id === id)?.stage;
  const member = (over: Partial<Member>) => () => stageIn(withMember(at, W1, over));
  const machine = (over: Partial<Machine>) => () => stageIn(withMachine(at, W1, over));
  const intent = (what: string) => ({ labels: { ...ADMITTED('web'), 'skep.intent': what } });
  const drained = { ...aDesired({ workers: { web: 1 }, spec: { managers: { count: 1, availability: 'Drain' } } }) };
  const manager = (over: Partial<Member>, desired = aDesired({ workers: { web: 1 } })) =>
    stageIn({ ...withMember(at, M1, over), declared: { kind: 'document', desired } }, M1);

  it.each<[Stage, string, () => Stage | undefined]>([
    ['unseen', 'whatever the swarm says', machine({ state: 'unknown' })],
    ['stopped', 'though its member is ready yet', machine({ state: 'stopped', engine: null })],
    ['booting', 'until its engine answers', machine({ state: 'booting', engine: null })],
    ['silent', 'while its machine runs', machine({ engine: null })],
    ['outside', 'before it joins', () => stageIn(engineOf(at, W1, { nodeId: null, swarm: 'inactive' }))],
    ['down', 'also while it drains', member({ state: 'down', ...intent('remove:1') })],
    ['unsure', 'after a change of leader', member({ state: 'unknown' })],
    ['joining', 'until it has its labels', member({ availability: 'pause', labels: {} })],
    ['unreachable', 'as a manager', () => manager({ manager: { leader: false, reachability: 'unreachable' } })],
    ['demoted', 'as a manager out of raft', () => manager({ role: 'worker', manager: null })],
    ['leaving', 'to be removed', member({ availability: 'drain', ...intent('remove:1') })],
    ['leaving', 'to be replaced', member({ availability: 'pause', ...intent('replace:1') })],
    ['apart', 'while its engine joins anew', () => stageIn(engineOf(at, W1, { nodeId: null, swarm: 'pending' }))],
    ['held-back', 'in a rollout', member({ availability: 'pause', ...intent('hold-back:1') })],
    ['unsettled', 'until a declared drain is set', () => manager({}, drained)],
    ['unsettled', 'with an intent of another skep', member(intent('polish:1'))],
    ['aside', 'drained by hand', member({ availability: 'drain' })],
    ['serving', 'else', () => stageIn(at)],
  ])('%s, %s', (stage, _, found) => expect(found()).toBe(stage));
});
