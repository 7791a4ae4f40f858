import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import type { SpecSource } from '../../../src/controller/loop/source.ts';
import { assignedToManagers, otherWriter } from '../../../src/controller/plan/lifecycle/other-writer.ts';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import type { ControllerRun } from '../../../src/install/copy/copy-options.ts';
import { createRevocationCheck } from '../../../src/install/copy/key-fence.ts';
import { declaredFor, limitedPlanner, ownClusterOnly } from '../../../src/install/copy/mode-limits.ts';
import type { Declared } from '../../../src/model/declared.ts';
import { createWriterChoice, VERSION_PROBATION_MS } from '../../../src/model/installed/writer-version.ts';
import type { Plan } from '../../../src/model/plan.ts';
import type { ClusterRecord, Intent } from '../../../src/model/record.ts';
import { aDesired, anObserved, aRecord, aSwarm } from '../../support/planner/builders.ts';

type Mode = ReturnType<ControllerRun['mode']>;
const record = aRecord();
const recovering = aRecord({ intents: [{ kind: 'recover' } as Intent] });

describe('an installed copy', () => {
  it.each<[Mode, ClusterRecord | null, number, boolean]>([
    ['manage', record, 1, false],
    ['manage', null, 0, false],
    ['recover', recovering, 1, false],
    ['recover', record, 0, true],
    ['observe', recovering, 0, false],
  ])('takes only the steps that its mode allows (%s, case %#)', (mode, found, steps, isRecovered) => {
    let wasNoted = false;
    const plan = () => ({ batch: [{ kind: 'deploy' }] }) as unknown as Plan;
    const markRecovered = (): void => {
      wasNoted = true;
    };
    const planner = limitedPlanner(
      { plan, forecast: () => null },
      { mode: () => mode, markRecovered, handOver() {} },
      'm1',
    );
    const observed = anObserved({ record: ok(found), swarm: ok(aSwarm()) });
    expect(planner.plan({} as never, observed, { term: 1 } as never).batch).toHaveLength(steps);
    expect(wasNoted).toBe(isRecovered);
  });

  it('treats a missing spec as invalid, and so never deletes its cluster', () => {
    const absent = { kind: 'absent', absence: { settled: true } } as Declared;
    expect(declaredFor({ mode: () => 'manage', record: () => record }, absent, record).kind).toBe('broken');
  });

  it('uses the accepted spec instead of its files unless it manages the cluster', () => {
    const listed: Declared = { kind: 'document', desired: aDesired({ managers: 3 }) };
    const declared = declaredFor({ mode: () => 'recover', record: () => record }, listed, record);
    expect(declared).toMatchObject({ desired: { specHash: record.specHash } });
  });

  it('ignores the specs of other clusters', async () => {
    const both = new Map([record.cluster, 'staging'].map((name) => [name, {}]));
    const source = {
      list: async () => ({ documents: both, brokenNames: both, conflicts: both }),
    } as unknown as SpecSource;
    const { documents, brokenNames, conflicts } = await ownClusterOnly(source, record.cluster).list();
    expect([documents, brokenNames, conflicts].flatMap((names) => [...names.keys()])).toEqual(['demo', 'demo', 'demo']);
  });

  it('is not replaced by a new controller elsewhere, unless an operator resumes the cluster there', () => {
    const installed = aRecord({ keeper: { place: 'swarm', controller: 'm1-1-x' } });
    const laptop = { writer: '0.7', term: 9, takesOver: true, keeper: { place: 'laptop', controller: 'l-1-x' } };
    expect(otherWriter(installed, laptop)?.reason).toBe('ManagedElsewhere');
    expect(otherWriter(installed, { ...laptop, isResumed: true })).toBeNull();
  });

  it('on its own EC2 instance is the only controller that acts, with or without the spec', () => {
    const desired = aDesired();
    const spec = { ...desired.spec, spec: { ...desired.spec.spec, controller: { runsOn: 'Instance' } } } as const;
    const declared: Declared = { kind: 'document', desired: { ...desired, spec } };
    const facts = (place: string) => ({ writer: '0.7', term: 9, takesOver: true, keeper: { place, controller: 'a' } });
    const managed = aRecord({ keeper: { place: 'instance', controller: 'b' } });
    const reasons = (place: string) =>
      [assignedToManagers(declared, facts(place)), otherWriter(managed, facts(place))].map((hold) => hold?.reason);
    expect(reasons('table skep')).toEqual(['ManagedElsewhere', 'ManagedElsewhere']);
    expect(reasons('instance')).toEqual([undefined, undefined]);
  });

  it('is the only controller that acts on a spec with spec.controller', () => {
    const desired = aDesired();
    const spec = { ...desired.spec, spec: { ...desired.spec.spec, controller: { runsOn: 'Managers' } } } as const;
    const declared: Declared = { kind: 'document', desired: { ...desired, spec } };
    const facts = (place: string) => ({ takesOver: true, keeper: { place, controller: 'a-1-x' } });
    const plan = planCluster(declared, anObserved({ record: ok(record) }), facts('laptop') as never);
    expect(plan).toMatchObject({ batch: [], holds: [{ reason: 'ManagedElsewhere' }] });
    expect([assignedToManagers(declared, facts('swarm')), assignedToManagers(declared, {})]).toEqual([null, null]);
  });

  it('learns from a worker that it was declared lost, while a manager is unreachable', async () => {
    const machines = ['w1', 'w2'].map((name) => ({ name, pool: 'workers' }));
    const withWorkers = { spec: { spec: { hosts: { machines } } } } as unknown as ClusterRecord;
    let now = 0;
    const isRevokedOn = async (machine: string) => (machine === 'w1' ? Promise.reject(new Error('down')) : now > 0);
    const findRevoker = createRevocationCheck(isRevokedOn, { monotonic: () => now } as never);
    expect(await findRevoker(withWorkers, true)).toBeNull();
    now = 30_000;
    expect([await findRevoker(withWorkers, true), await findRevoker(withWorkers, false)]).toEqual(['w2', null]);
  });

  it('writes the record for a new version only after all copies have run it for ten minutes', () => {
    const writer = createWriterChoice();
    expect(writer('0.9', ['0.10.0', '0.9.3'], 0)).toBe('0.9');
    expect(writer('0.9', ['0.10.0', '0.9.3'], VERSION_PROBATION_MS)).toBe('0.9');
    expect(writer('0.9', ['0.10.0', '0.10.1'], 2 * VERSION_PROBATION_MS)).toBe('0.9');
    expect(writer('0.9', ['0.10.0', '0.10.1'], 3 * VERSION_PROBATION_MS)).toBe('0.10');
    expect(writer('0.10', ['0.10.0', '0.9.3'], 9 * VERSION_PROBATION_MS)).toBe('0.10');
  });
});
