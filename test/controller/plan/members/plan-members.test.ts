import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import type { MachineId, NodeId } from '../../../../src/model/ids.ts';
import { aMember } from '../../../support/planner/builders.ts';
import { checkRow, engineOf, type Row, silent, withMore, withRecord } from '../../../support/planner/guard-rows.ts';
import {
  ADMITTED,
  aSituation,
  draining,
  FACTS,
  JOINING,
  type Situation,
  seen,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

/** What goes together in one batch, and what does not. */

const M1 = 'demo-managers-0001';
const W1 = 'demo-web-0001';
const STOPPED = { state: 'stopped', engine: null } as const;
const steady = aSituation({ managers: 1, web: 1 }, { workers: { web: 1 } });
const noSwarm = { swarm: { ok: true, value: null } } as const;
const lacking = engineOf(steady, W1, { missingImages: ['a:1'] });
const gone = (over = {}) =>
  aMember('n-gone', { hostname: 'demo-web-gone', state: 'down', labels: ADMITTED('web'), ...over });
const unborn = (at: Situation) =>
  at.machines.reduce(
    (next, { id }) => engineOf(next, id, { swarm: 'inactive', nodeId: null, isManager: false }),
    withRecord(at, { swarmId: null, firstReadyAt: null, founder: M1 as MachineId }),
  );
const rotating = (at: Situation) => ({ ...at, swarm: { ...at.swarm, rootRotationInProgress: true } });

const ROWS: readonly Row[] = [
  {
    guard: 'changes nothing while a machine is a manager of a swarm that does not list it',
    at: engineOf(aSituation({ managers: 1, web: 2 }, { workers: { web: 1 } }), W1, {
      ...{ isManager: true, nodeId: 'elsewhere' as NodeId },
    }),
    steps: ['write-record'],
    held: 'IdentityConflict',
  },
  {
    guard: 'gives an unreachable, manually promoted worker its grace period, even though it is surplus',
    at: withMember(aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 0 } }), W1, {
      ...{ role: 'manager', manager: { leader: false, reachability: 'unreachable' } },
    }),
    never: 'demote',
  },
  { guard: 'loads images while the swarm is unreachable', at: lacking, look: silent, steps: ['load-image'] },
  {
    guard: 'does not treat a swarm that does not exist yet as lost',
    at: unborn(steady),
    look: noSwarm,
    steps: ['init-swarm'],
  },
  {
    guard: 'reports no engine as unreachable before a swarm exists',
    at: withMachine(unborn(steady), M1, { engine: null, createdAt: 1 }),
    look: noSwarm,
    never: 'init-swarm',
    waits: /./,
  },
  {
    guard: 'removes a member that left with its machine from the node list',
    at: withMore(steady, gone()),
    steps: ['remove-member'],
  },
  {
    guard: 'removes a dead manager from Raft first',
    at: withMore(steady, gone({ manager: { leader: false, reachability: 'unreachable' } })),
    never: 'remove-member',
  },
  {
    guard: 'removes down members during a CA rotation',
    at: rotating(withMore(steady, gone())),
    steps: ['remove-member'],
    held: 'MembershipUnsettled',
  },
  {
    guard: 'removes managers by role only during a CA rotation, which a swarm still lists after force-new-cluster',
    at: rotating(withMore(steady, gone({ role: 'manager', manager: null }))),
    steps: ['remove-member'],
    held: 'MembershipUnsettled',
  },
  {
    guard: 'does not remove a Raft member during a CA rotation',
    at: rotating(withMore(steady, gone({ role: 'manager', manager: { leader: false, reachability: 'unreachable' } }))),
    steps: [],
    held: 'MembershipUnsettled',
  },
  {
    guard: 'does not remove a held member during a CA rotation',
    at: rotating(
      withMore(steady, gone({ role: 'manager', manager: null, labels: { ...ADMITTED('web'), 'skep.hold': 'mine' } })),
    ),
    steps: [],
    held: 'MembershipUnsettled',
  },
  {
    guard: 'does not remove members of another swarm during a CA rotation',
    at: withRecord(withMore(steady, gone()), { swarmId: 'other' as never }),
    steps: [],
    held: 'IdentityConflict',
  },
  {
    guard: 'demotes a surplus manager that has just joined, and does not also admit it',
    at: withMember(aSituation({ managers: 2 }, { managers: 1 }), 'demo-managers-0002', JOINING),
    steps: ['demote'],
  },
  {
    guard: 'starts a stopped machine before correcting its drift',
    at: withMember(withMachine(steady, W1, STOPPED), W1, draining('web')),
    steps: ['write-record', 'start-machine'],
  },
];

describe('a batch', () => {
  it.each(ROWS)('$guard', checkRow);

  it('has no holds before a swarm exists', () => {
    const mute = withMachine(unborn(steady), M1, { engine: null, createdAt: 1 });
    for (const at of [unborn(steady), mute])
      expect(planCluster(at.declared, seen(at, noSwarm), FACTS).holds).toEqual([]);
  });

  it('treats a swarm that is not on the record yet as its own', () => {
    const at = withRecord(steady, { swarmId: null });
    expect(planCluster(at.declared, seen(at), FACTS).holds).toEqual([]);
  });

  it('does not treat a manager as unmanaged when its engine cannot report its ID', () => {
    const mute = engineOf(aSituation({ managers: 3 }, { managers: 3 }), 'demo-managers-0003', {
      ...{ isManager: true, nodeId: null, swarm: 'pending' },
    });
    const at = withMore(mute, aMember('twin', { hostname: 'demo-managers-0003' }));
    expect(planCluster(at.declared, seen(at), FACTS).holds).toEqual([]);
  });

  it('removes a member without force when it left with its machine', () => {
    const at = withMore(steady, gone());
    const plan = planCluster(at.declared, seen(at), FACTS);
    expect(plan).toMatchObject({
      batch: [{ kind: 'remove-member', node: 'n-gone' as NodeId, force: false }],
      holds: [],
    });
  });

  it('does not update a member twice, because the second update would have a stale version', () => {
    const three = aSituation({ managers: 3, web: 1 }, { managers: 3, workers: { web: 1 } });
    const promoted = { role: 'manager', manager: { leader: false, reachability: 'reachable' }, labels: {} } as const;
    const wrong = { ...promoted, labels: { ...ADMITTED('web'), 'skep.zone': 'wrong' } };
    const at = withMember(withMember(three, W1, wrong), 'demo-managers-0002', {
      labels: { ...ADMITTED('managers'), 'skep.zone': 'wrong' },
    });
    const { batch } = planCluster(at.declared, seen(at), FACTS);
    const changed = batch.flatMap((step) => ('node' in step ? [`${step.kind} ${step.node}`] : []));
    expect(changed).toEqual([`demote n-${W1}`, 'set-node n-demo-managers-0002']);
  });
});

it('a member whose machine is gone is reported as blocking a CA rotation, even before a new leader knows its state', () => {
  const at = rotating(withMore(steady, gone({ state: 'unknown' })));
  const { holds } = planCluster(at.declared, seen(at), FACTS);
  expect(holds).toMatchObject([{ release: expect.stringContaining('if demo-web-gone never returns') }]);
});
