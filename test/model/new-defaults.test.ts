import { expect, it } from 'vitest';
import { withoutNewDefaults } from '../../src/model/policy/new-defaults.ts';

const FIRST = { type: true, disk: { size: true } } as const;
const DEFAULTS = { type: 'small', tenancy: 'shared', disk: { size: 20, iops: 3000 } };

it('a field added in a later version counts only if it differs from its default, at any depth', () => {
  const counted = (value: object) => withoutNewDefaults(value, DEFAULTS, FIRST);
  expect(counted(DEFAULTS)).toEqual({ type: 'small', disk: { size: 20 } });
  const changed = { type: 'large', tenancy: 'host', disk: { size: 40, iops: 4000 } };
  expect(counted(changed)).toEqual(changed);
});
