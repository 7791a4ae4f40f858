import { expect, it } from 'vitest';
import { olderEngineWarning } from '../../../../src/controller/plan/recovery/older-engine.ts';
import type { ProviderKind } from '../../../../src/model/ids.ts';
import { silent } from '../../../support/planner/guard-rows.ts';
import { aSituation, seen } from '../../../support/planner/worlds.ts';

it('restoring a backup onto an older Docker version prints a warning with a remediation', () => {
  const at = aSituation({ managers: 1 }, { managers: 1 });
  const { record, infrastructure, swarm } = seen(at, silent);
  if (!record.ok || record.value === null || !infrastructure.ok) throw new Error('not seen');
  const [taker] = infrastructure.value.machines;
  const has = taker?.engine?.version;
  if (!taker || !has) throw new Error('no engine');
  const { spec } = record.value;
  const told = (made: string, provider: ProviderKind = 'hosts', machine = taker.id) => {
    const its = { ...record.value, spec: { ...spec, spec: { ...spec.spec, provider } } } as NonNullable<
      typeof record.value
    >;
    return olderEngineWarning({ record: its, infrastructure: infrastructure.value, swarm }, machine, made);
  };
  expect(told('99.1.0')).toBe(
    `The backup was created with Docker 99.1.0, but ${taker.id} has ${has}, which may not read all of it. To be safe, install Docker 99.1.0 on ${taker.id} first.`,
  );
  expect(told('99.1.0', 'local', 'demo-managers-new' as never)).toContain(
    'declare an engine or image with Docker 99.1.0 first',
  );
  expect([told(has), told('1.13.1'), told('')]).toEqual([null, null, null]);
});
