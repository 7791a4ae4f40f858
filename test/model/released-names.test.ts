import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { fromStoredInfrastructure, toStoredInfrastructure } from '../../src/model/status/stored-infrastructure.ts';
import { isSameStep, type Step, stepKeyOf } from '../../src/model/step.ts';

it.each([
  ['ensure-infrastructure', 'ensure-carriers'],
  ['destroy-infrastructure', 'destroy-carriers'],
  ['repair-forwarding-entries', 'mend-way'],
])('the step %s retains its released kind %s', (kind, released) => {
  const step = { kind, why: 'test' } as Step;
  expect(stepKeyOf(step)).toEqual({ kind: released });
  expect(isSameStep({ kind: released }, step)).toBe(true);
});

it('the infrastructure in a status of 0.9 is read, and written again with the same keys', () => {
  const { status } = JSON.parse(readFileSync(new URL('../fixtures/v0.9/status.json', import.meta.url), 'utf8'));
  const leftDisks = [{ machine: 'w9', pool: 'web', volume: 'disk', things: null }];
  const stored = { ...status.observation.infrastructure.value, leftDisks };
  const view = fromStoredInfrastructure(stored);
  expect(view).toMatchObject({ shared: stored.carriers, unmanaged: [], leftDisks: [{ localData: null }] });
  expect(view.machines[0]?.localData).toBeInstanceOf(Array);
  expect(toStoredInfrastructure(view)).toStrictEqual(stored);
});
