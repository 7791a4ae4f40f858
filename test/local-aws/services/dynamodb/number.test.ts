import fc from 'fast-check';
import { expect, it } from 'vitest';
import { add, negate, readNumber, sortable } from '../../../../src/local-aws/services/dynamodb/number.ts';

/** As `digits × 10^exponent`, some beyond what can be stored. */
const number = fc.tuple(fc.bigInt({ min: -(10n ** 12n), max: 10n ** 12n }), fc.integer({ min: -6, max: 6 }));
const written = ([digits, exponent]: readonly [bigint, number]): string => readNumber(`${digits}e${exponent}`) ?? '';
const scaled = ([digits, exponent]: readonly [bigint, number]): bigint => digits * 10n ** BigInt(exponent + 6);

it('DynamoDB numbers are added and compared without losing precision', () => {
  fc.assert(
    fc.property(number, number, (a, b) => {
      const [first, second] = [written(a), written(b)];
      expect(add(first, second)).toBe(readNumber(`${scaled(a) + scaled(b)}e-6`));
      expect(add(first, negate(first))).toBe('0');
      const order = sortable(first) < sortable(second) ? -1 : sortable(first) > sortable(second) ? 1 : 0;
      expect(order).toBe(scaled(a) < scaled(b) ? -1 : scaled(a) > scaled(b) ? 1 : 0);
    }),
  );
});

it.each([
  ['-00.50', '-0.5'],
  ['+1E2', '100'],
  ['.5e1', '5'],
  ['-0', '0'],
  ['1e-130', `0.${'0'.repeat(129)}1`],
  ['9.9e125', `99${'0'.repeat(124)}`],
  ['1e126', null],
  ['1e-131', null],
  [`1${'0'.repeat(38)}1`, null],
  ['', null],
  ['.', null],
  ['1_0', null],
  ['0x1', null],
])('the DynamoDB number %j is parsed as %j', (text, read) => {
  expect(readNumber(text)).toBe(read);
});
