import { expect, it } from 'vitest';
import { RequestTimeoutError } from '../../src/base/limit.ts';

it.each([
  [1.347_882_999_980_356_5, '1 ms'],
  [2_500.123_456, '2.5 s'],
])('a timeout that is the rest of a deadline, such as %s ms, is reported rounded', (ms, text) => {
  expect(new RequestTimeoutError(ms).message).toBe(`no response within ${text}`);
});
