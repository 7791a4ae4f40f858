import { describe, expect, it } from 'vitest';
import { ok } from '../../../../src/base/result.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import { proposeNewSwarm, proposeSurvivor } from '../../../../src/controller/plan/recovery/propose.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import type { Machine } from '../../../../src/model/observed.ts';
import type { ClusterRecord } from '../../../../src/model/record.ts';
import type { Recovery } from '../../../../src/model/recovery.ts';
import { anAwsSpec } from '../../../support/aws/an-aws-spec.ts';
import { aMachine, anInfrastructure, START } from '../../../support/planner/builders.ts';
import { silent, withRecord } from '../../../support/planner/guard-rows.ts';
import { aSituation, FACTS, type Situation, seen, withMachine } from '../../../support/planner/worlds.ts';

const MANAGER = 'demo-managers-0001';
const onAws = aSituation(
  { managers: 1, web: 1 },
  { workers: { web: 1 }, spec: { provider: 'aws', aws: anAwsSpec().spec.aws } },
);

function propose(manager: Partial<Machine>) {
  const at = withMachine(onAws, MANAGER, { engine: null, ...manager });
  const infrastructure = anInfrastructure(at.machines);
  return { at, proposal: proposeNewSwarm({ record: at.record, infrastructure, ...silent }) };
}

describe('a manager that Auto Scaling still lists, and whose agent does not report', () => {
  it.each<Partial<Machine>>([
    { unhealthy: true },
    { state: 'stopped' },
    { leaving: { cause: 'terminating', at: null } },
  ])('is terminated before a new swarm is created if it is %j, as the prompt says', (manager) => {
    const { at, proposal } = propose(manager);
    if ('refusal' in proposal) throw new Error(proposal.refusal);
    expect(proposal.steps.join('\n')).toContain(`skep terminates ${MANAGER} with its disk`);
    const { recovery } = proposal;
    const intent = { id: 'r', kind: 'recover', by: 'ann', at: START, reason: null, until: null, recovery } as const;
    const { batch } = planCluster(at.declared, seen(withRecord(at, { intents: [intent] }), silent), FACTS);
    expect(batch).toMatchObject([{ kind: 'remove-machine', machine: MANAGER }]);
  });

  it('is held with the command that recovers the cluster, if it is unhealthy', () => {
    const { at } = propose({ unhealthy: true });
    expect(planCluster(at.declared, seen(at, silent), FACTS).holds[0]).toMatchObject({
      reason: 'SwarmUnreachable',
      release: expect.stringContaining('skep recover demo --start-over'),
    });
  });

  it('is not advised to restore a backup of the swarm, which AWS does not support', () => {
    const { record, machines } = propose({ unhealthy: true }).at;
    const refusal = JSON.stringify(
      proposeSurvivor({ record, infrastructure: anInfrastructure(machines), ...silent }, undefined, false),
    );
    expect([refusal.includes('--start-over'), refusal.includes('--from')]).toEqual([true, false]);
  });

  it('prevents the recovery while it is healthy, because its engine may still run the old swarm', () => {
    expect(propose({}).proposal).toMatchObject({ refusal: expect.stringContaining('split brain') });
  });
});

describe('the lost managers of a recovery from a survivor', () => {
  const LOST = ['demo-managers-0002', 'demo-managers-0003'] as MachineId[];
  const three = LOST.reduce(
    (at, id) => withMachine(at, id, { engine: null, unhealthy: true }),
    aSituation({ managers: 3, web: 1 }, { workers: { web: 1 }, spec: { provider: 'aws', aws: anAwsSpec().spec.aws } }),
  );

  function removalsIn(at: Situation): readonly string[] {
    const swarmId = at.swarm.id;
    const recovery: Recovery = { how: 'survivor', survivor: MANAGER as MachineId, swarmId, removes: LOST };
    const intent = { id: 'r', kind: 'recover', by: 'ann', at: START, reason: null, until: null, recovery } as const;
    const facts = { ...FACTS, unreachableSince: START - 600_000 };
    const { batch } = planCluster(at.declared, seen(withRecord(at, { intents: [intent] }), silent), facts);
    return batch.flatMap((step) => (step.kind === 'remove-machine' ? step.machine : []));
  }

  it('are terminated while the survivor responds', () => expect(removalsIn(three)).toEqual(LOST));

  it.each([
    ['no longer reports', withMachine(three, MANAGER, { engine: null })],
    ['no longer exists', { ...three, machines: three.machines.filter(({ id }) => id !== MANAGER) }],
  ])('retain their disks if the survivor %s', (_, at) => expect(removalsIn(at)).toEqual([]));
});

it('the hold for a cluster on AWS without a manager offers no restore of the swarm, which AWS does not support', () => {
  const at = { ...onAws, machines: onAws.machines.filter(({ id }) => id !== MANAGER) };
  const [hold] = planCluster(at.declared, seen(at, { swarm: ok(null) }), FACTS).holds;
  expect(hold?.nextSteps.flatMap(({ command }) => command ?? [])).toEqual(['skep recover demo --start-over']);
});

describe('after starting over, while there is no new swarm', () => {
  const [WORKER, MINUTE] = ['demo-web-0001', 60_000];
  const booting = { state: 'booting', engine: null, createdAt: START } as const;

  /** Both machines are a day old, and their grace period is over if they count as overdue. */
  function outcomeAfter(minutes: number, manager: Partial<Machine>, worker: Partial<Machine> = {}) {
    const old = { createdAt: START - 1_440 * MINUTE, localData: [] };
    const machines = [
      aMachine(MANAGER, { ...old, pool: 'managers', ...manager }),
      aMachine(WORKER, { ...old, pool: 'web', zone: 'b', ...worker }),
    ];
    let record: ClusterRecord = {
      ...onAws.record,
      swarmId: null,
      founder: MANAGER as MachineId,
      firstReadyAt: null,
      recoveredAt: START - minutes * MINUTE,
    };
    const planAt = (now: number) =>
      planCluster(onAws.declared, seen({ ...onAws, record, machines }, { swarm: ok(null), now }), FACTS);
    record = planAt(START).batch.find((step) => step.kind === 'write-record')?.next ?? record;
    const { batch, holds } = planAt(START + MINUTE);
    return [
      ...batch.flatMap((step) => (step.kind === 'remove-machine' ? step.machine : [])),
      ...holds.map(({ reason }) => reason),
    ];
  }

  it('a responding worker stays, however long the new manager takes', () => {
    expect(outcomeAfter(60, booting)).toEqual([]);
  });

  it('the startup timeout of an unreachable worker, and of the founder, counts from the recovery', () => {
    expect(outcomeAfter(2, {}, { engine: null })).toEqual([]);
    expect(outcomeAfter(60, booting, { engine: null })).toEqual([WORKER]);
    expect(outcomeAfter(60, {})).toEqual([MANAGER]);
  });

  it('an overdue founder that may have data is held', () => {
    expect(outcomeAfter(60, { localData: null })).toEqual(['LocalDataHeld']);
  });
});
