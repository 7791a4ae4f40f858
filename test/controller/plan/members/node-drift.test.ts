import { describe, expect, it } from 'vitest';
import { isSettled, planNodeCorrections } from '../../../../src/controller/plan/drift-correction.ts';
import type { DesiredPool } from '../../../../src/model/desired.ts';
import type { ClusterRecord } from '../../../../src/model/record.ts';
import type { Member } from '../../../../src/model/swarm/swarm-view.ts';
import { aDesired, aMember, asManager } from '../../../support/planner/builders.ts';
import { plannersView } from '../../../support/planner/rollout-worlds.ts';
import { ADMITTED, aSituation, draining, JOINING, withMember } from '../../../support/planner/worlds.ts';

/** Labels and availability of one admitted worker, of a pool that declares the label tier=web. */

const W1 = 'demo-web-0001';
const MINE = { ...ADMITTED('web'), tier: 'web' };
const NOTHING = { steps: [], holds: [], waits: [], drift: [], corrected: [] };
const overrides = (pool: object = {}) => ({ workers: { web: { count: 1, nodeLabels: { tier: 'web' }, ...pool } } });

function upkeep(member: Partial<Member>, pool: object = {}, labels: ClusterRecord['applied']['labels'] = {}) {
  const at = aSituation({ managers: 1, web: 1 }, overrides(pool));
  const desired = aDesired(overrides(pool));
  const record = { ...at.record, applied: { specHash: desired.specHash, labels } };
  const view = plannersView(withMember(at, W1, { labels: MINE, ...member }), { desired, record });
  return planNodeCorrections(view, view.nodes);
}
/** What is wrong, and what it is set to. */
function changed(...args: Parameters<typeof upkeep>) {
  const [step] = upkeep(...args).steps;
  return step?.kind === 'set-node' ? [step.why, step.availability, step.labels] : null;
}

describe('a node', () => {
  it('is left alone when it matches the spec', () => expect(upkeep({})).toEqual(NOTHING));

  it('has its labels restored in one step that lists the differences by key', () => {
    const why = 'skep.zone is missing, declared a, tier is db, declared web';
    const { 'skep.zone': _, ...others } = MINE;
    expect(upkeep({ labels: { ...others, tier: 'db', rack: '7' } })).toEqual({
      ...NOTHING,
      steps: [
        {
          ...{ kind: 'set-node', node: `n-${W1}`, version: 10, hostname: W1, availability: 'active', why },
          labels: { ...MINE, rack: '7' },
        },
      ],
      drift: [{ what: `node ${W1}`, difference: why, answer: 'corrected', count: 0 }],
      corrected: [`node ${W1}`],
    });
  });

  it('reports a label that is declared with an empty value as such', () =>
    expect(changed({}, { nodeLabels: { tier: '' } })?.[0]).toBe('tier is web, declared empty'));

  it('loses labels that its pool no longer declares, and retains labels that others added', () => {
    const labels = { ...MINE, ssd: 'yes', rack: '7' };
    expect(changed({ labels }, {}, { web: ['ssd', 'tier'] })).toEqual([
      ...['ssd is yes, not declared', 'active'],
      { ...MINE, rack: '7' },
    ]);
  });

  it('is left alone on request, and a hold reports that', () => {
    const labels = { ...MINE, tier: 'db', 'skep.hold': 'mine' };
    const { holds, ...others } = upkeep({ labels });
    expect(others).toEqual({ steps: [], waits: [], drift: [], corrected: [] });
    expect(holds).toMatchObject([{ reason: 'Paused', what: `change ${W1}` }]);
  });
});

describe('a manually drained node', () => {
  const difference = 'availability was manually set to drain';
  const nextSteps = [
    expect.objectContaining({ command: `skep docker demo -- node update --availability active ${W1}` }),
  ];
  const shown = [{ what: `node ${W1}`, difference, answer: expect.stringContaining(W1), nextSteps, count: 0 }];

  it('stays drained, and the drift is reported', () => {
    expect(upkeep({ availability: 'drain' })).toEqual({ ...NOTHING, drift: shown });
  });

  it('is also reported when there are other holds', () => {
    const labels = { ...MINE, tier: 'db', 'skep.hold': 'mine' };
    expect(upkeep({ availability: 'drain', labels })).toMatchObject({ holds: [{ reason: 'Paused' }], drift: shown });
  });

  it('stays drained when its labels are corrected', () => {
    const labels = { ...MINE, tier: 'db' };
    expect(changed({ availability: 'drain', labels })).toEqual(['tier is db, declared web', 'drain', MINE]);
  });

  it('is reactivated when its pool specifies that', () => {
    expect(changed({ availability: 'drain' }, { health: { undoManualDrain: true } })).toEqual([
      ...['availability is drain, declared active', 'active'],
      MINE,
    ]);
  });
});

describe('managers that are declared unschedulable', () => {
  const M1 = 'demo-managers-0001';
  const managers = (availability: 'Active' | 'Drain', member: Partial<Member>) => {
    const spec = { workers: { web: 1 }, spec: { managers: { count: 1, availability } } };
    const at = aSituation({ managers: 1, web: 1 }, spec);
    const view = plannersView(withMember(at, M1, member));
    const { drift } = planNodeCorrections(view, view.nodes);
    return drift.map(({ difference }) => difference);
  };
  const drained = { availability: 'drain', labels: { ...ADMITTED('managers'), 'skep.availability': 'drain' } } as const;

  it('are drained, with a label that distinguishes this from a manual drain', () => {
    expect(managers('Drain', {})).toEqual([
      'skep.availability is missing, declared drain, availability is active, declared drain',
    ]);
    expect(managers('Drain', drained)).toEqual([]);
  });

  it('are reactivated once the spec declares them active', () => {
    expect(managers('Active', drained)).toEqual([
      'skep.availability is drain, not declared, availability is drain, declared active',
    ]);
  });
});

describe('node drift is corrected', () => {
  const [managers, web] = aDesired(overrides()).pools as readonly [DesiredPool, DesiredPool];
  const lost = { labels: {} };
  it.each<[string, DesiredPool, Partial<Member>, boolean]>([
    ['once the node is admitted', web, { labels: MINE }, true],
    ['not while the node is down', web, { labels: MINE, state: 'down' }, false],
    ['not while the node is being removed', web, draining('web'), false],
    ['not before the node is admitted', web, JOINING, false],
    ['when the node was paused manually', web, { labels: MINE, availability: 'pause' }, true],
    ['when the node is in service and only lost its label', web, lost, true],
    ['when a manager lost its label', managers, { ...lost, ...asManager() }, true],
    ['not when the node awaits promotion', managers, lost, false],
  ])('%s', (_, pool, member, expected) => expect(isSettled(pool, aMember('n', member))).toBe(expected));
});
