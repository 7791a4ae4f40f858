import { describe, expect, it } from 'vitest';
import { proposeSurvivor } from '../../../../src/controller/plan/recovery/propose.ts';
import type { ProviderKind } from '../../../../src/model/ids.ts';
import { silent } from '../../../support/planner/guard-rows.ts';
import { aSituation, seen } from '../../../support/planner/worlds.ts';

it('a reachable member of the manager pool is preferred as the survivor over a manually promoted worker', () => {
  const at = aSituation({ managers: 1, a: 1 }, { managers: 3, workers: { a: 1 } });
  const machines = at.machines.map((m) => ({ ...m, engine: m.engine && { ...m.engine, isManager: true } }));
  const { record, infrastructure } = seen({ ...at, machines: machines.toReversed() }, silent);
  if (!record.ok || record.value === null || !infrastructure.ok) throw new Error('not seen');
  const look = { record: record.value, infrastructure: infrastructure.value, swarm: silent.swarm };
  expect(proposeSurvivor(look, undefined, false)).toMatchObject({ recovery: { survivor: 'demo-managers-0001' } });
});

describe('a survivor with autolock', () => {
  const refusal = (provider: ProviderKind) => {
    const { record, infrastructure } = seen(aSituation({ managers: 1, web: 0 }, { managers: 3 }), silent);
    if (!record.ok || record.value === null || !infrastructure.ok) throw new Error('not seen');
    const { spec } = record.value;
    const locked = {
      ...record.value,
      spec: { ...spec, spec: { ...spec.spec, provider } },
      security: { autolock: true, rootRotations: 0 },
    };
    const proposal = proposeSurvivor(
      { record: locked, infrastructure: infrastructure.value, swarm: silent.swarm },
      undefined,
      false,
    );
    return 'refusal' in proposal ? proposal.refusal : null;
  };

  it('needs its unlock key, or the other managers on AWS, where the key cannot be used', () => {
    expect(refusal('local')).toContain('--unlock-key-file FILE');
    expect(refusal('aws')).toMatch(/^autolock is on, .* the swarm recovers only when a quorum of managers returns/);
    expect(refusal('aws')).not.toContain('--unlock-key-file');
  });
});
