import { userInfo } from 'node:os';
import { expect, it } from 'vitest';
import { operatorOf } from '../../src/cli/operator.ts';

it("the operator is the user who ran sudo, or else the process's account if no variable names one", () => {
  expect(operatorOf({ env: { SUDO_USER: 'ada', USER: 'root' } })).toBe('ada');
  expect(operatorOf({ env: {} })).toBe(userInfo().username);
});
