import { expect, it } from 'vitest';
import { otherWriter } from '../../../../src/controller/plan/lifecycle/other-writer.ts';
import { aRecord } from '../../../support/planner/builders.ts';

it.each([
  ['0.9', '1.0', false],
  ['0.10', '0.9', true],
  ['1.0', '0.9', true],
  ['1.0', '1.0', false],
])('a record written by skep %s is read-only for skep %s: %s', (writer, ours, isObserved) => {
  const hold = otherWriter(aRecord({ writer }), { writer: ours, term: 1 });
  expect(hold?.why ?? null).toBe(
    isObserved ? `the cluster record was last written by skep ${writer}, and this is ${ours}` : null,
  );
});
