import { describe, expect, it } from 'vitest';
import { readJavaPattern } from '../../../src/local-aws/template/java-pattern.ts';

describe('the AllowedPattern of a parameter', () => {
  it.each([
    ['[a-z]+', 'abc', 'ab1'],
    ['(?i)[a-z]+', 'ABC', 'AB1'],
    ['^\\p{Alpha}+$', 'aZ', 'a1'],
    ['[\\p{Digit}-]+', '1-2', '1_2'],
    ['[a-z]++', 'abc', 'ab1'],
    ['\\A[a-z]+\\z', 'abc', 'ab1'],
    ['[a-z+]+', 'a+b', 'a-b'],
    ['a\\+b', 'a+b', 'aab'],
    ['(\\d{1,3})\\.(\\d{1,3})', '10.0', '10-0'],
    ['.*', 'a\nb', null],
  ])('%s matches %j as in Java, and not %j', (pattern, good, bad) => {
    const read = readJavaPattern(pattern);
    expect(read?.test(good)).toBe(true);
    if (bad !== null) expect(read?.test(bad)).toBe(false);
  });

  it.each(['\\p{javaLowerCase}+', '[a-z&&[^b]]', '\\Qa.b\\E', '(unclosed'])('%s is not translated', (pattern) => {
    expect(readJavaPattern(pattern)).toBeNull();
  });
});
