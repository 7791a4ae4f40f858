import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type EvaluationScope,
  evaluate,
  type ReturnValues,
  resourcesIn,
} from '../../../src/local-aws/template/evaluate.ts';
import type { Json } from '../../../src/local-aws/template/json.ts';

const MACHINE: ReturnValues = { ref: 'i-1', attributes: { PrivateIp: '10.0.0.7', 'Outputs.Deep': 'a/b' } };

function scopeOf(
  machine: ReturnValues | null,
  reportError = (message: string): void => expect.fail(message),
): EvaluationScope {
  return {
    values: new Map<string, Json>([
      ['AWS::Region', 'eu-west-1'],
      ['Size', '3'],
      ['Zones', ['x', 'y']],
    ]),
    mappings: { Images: { 'eu-west-1': { Debian: 'ami-1' } } },
    resources: new Map([['Machine', machine]]),
    exports: new Map([['net-VPC', 'vpc-1']]),
    isMet: (name) => name === 'Yes',
    reportError,
  };
}

const sub = (text: string): string => text.replaceAll('<', `$${'{'}`).replaceAll('>', '}');

describe('an intrinsic function', () => {
  it.each<[Json, Json | undefined]>([
    [{ Ref: 'Size' }, '3'],
    [{ Ref: 'Machine' }, 'i-1'],
    [{ Ref: 'AWS::NoValue' }, undefined],
    [{ 'Fn::GetAtt': ['Machine', 'PrivateIp'] }, '10.0.0.7'],
    [{ 'Fn::GetAtt': 'Machine.Outputs.Deep' }, 'a/b'],
    [{ 'Fn::Join': ['-', ['a', { Ref: 'AWS::NoValue' }, { Ref: 'Size' }]] }, 'a-3'],
    [{ 'Fn::Sub': sub('<Size> <Machine> <Machine.PrivateIp> <!Size> $Size') }, sub('3 i-1 10.0.0.7 <Size> $Size')],
    [{ 'Fn::Sub': [sub('<Size><Own>'), { Own: { Ref: 'Machine' }, Size: '9' }] }, '9i-1'],
    [{ 'Fn::If': ['Yes', 'a', { Ref: 'Missing' }] }, 'a'],
    [{ 'Fn::If': ['No', { Ref: 'Missing' }, { Ref: 'AWS::NoValue' }] }, undefined],
    [{ 'Fn::FindInMap': ['Images', { Ref: 'AWS::Region' }, 'Debian'] }, 'ami-1'],
    [{ 'Fn::FindInMap': ['Images', 'mars', 'Debian', { DefaultValue: 'ami-0' }] }, 'ami-0'],
    [{ 'Fn::Select': ['1', { Ref: 'Zones' }] }, 'y'],
    [{ 'Fn::Select': ['1', { 'Fn::Split': ['/', { 'Fn::GetAtt': ['Machine', 'Outputs.Deep'] }] }] }, 'b'],
    [{ 'Fn::Select': ['2', { 'Fn::GetAZs': '' }] }, 'eu-west-1c'],
    [{ 'Fn::GetAZs': 'us-west-2' }, ['us-west-2a', 'us-west-2b', 'us-west-2c', 'us-west-2d']],
    [{ 'Fn::Cidr': ['10.1.0.0/23', '2'] }, ['10.1.0.0/24', '10.1.1.0/24']],
    [{ 'Fn::Cidr': ['10.1.2.0/22', '4', '8'] }, ['10.1.0.0/24', '10.1.1.0/24', '10.1.2.0/24', '10.1.3.0/24']],
    [{ 'Fn::Base64': 'ü' }, 'w7w='],
    [{ 'Fn::ImportValue': { 'Fn::Sub': 'net-VPC' } }, 'vpc-1'],
    [{ 'Fn::Length': { Ref: 'Zones' } }, '2'],
    [{ 'Fn::ToJsonString': { a: ['b'] } }, '{"a":["b"]}'],
    [{ a: { Ref: 'AWS::NoValue' }, b: [{ Ref: 'AWS::NoValue' }, 'c'] }, { b: ['c'] }],
  ])('%j evaluates to %j', (value, expected) => {
    expect(evaluate(value, scopeOf(MACHINE))).toEqual(expected);
  });

  it.each<[Json, string]>([
    [{ Ref: 'Missing' }, 'parameter or resource Missing is not defined, or its condition is false'],
    [{ 'Fn::GetAtt': ['Machine', 'Colour'] }, 'Machine has no attribute Colour'],
    [{ 'Fn::Select': ['2', { Ref: 'Zones' }] }, 'Fn::Select: index 2 is out of range'],
    [
      { 'Fn::FindInMap': ['Images', 'mars', 'constructor'] },
      'Fn::FindInMap: Images → mars → constructor is not defined in Mappings',
    ],
    [{ 'Fn::Cidr': ['10.1.0.0/24', '4', '8'] }, 'Fn::Cidr: 10.1.0.0/24 has no room for 4 networks of 8 bits'],
    [{ 'Fn::Join': ['', { a: 'b' }] }, 'Fn::Join: takes a string and a list of strings'],
    [{ 'Fn::Transform': { Name: 'AWS::Include' } }, 'Fn::Transform is not supported here'],
  ])('%j: %s', (value, message) => {
    const complaints: string[] = [];
    evaluate(
      value,
      scopeOf(MACHINE, (text) => void complaints.push(text)),
    );
    expect(complaints).toEqual([message]);
  });

  it('that depends on a resource evaluates to the same value in two steps as in one', () => {
    const { text } = fc.letrec<{ text: Json }>((tie) => ({
      text: fc.oneof(
        { maxDepth: 4 },
        fc.constantFrom<Json>(
          'a,b',
          'c',
          { Ref: 'Machine' },
          { 'Fn::GetAtt': ['Machine', 'PrivateIp'] },
          { Ref: 'Size' },
        ),
        fc.constantFrom<Json>({ 'Fn::Sub': sub('<Machine>.<Size>') }, { 'Fn::Sub': sub('<!Machine>') }),
        fc.tuple(tie('text'), tie('text')).map((parts): Json => ({ 'Fn::Join': ['.', parts] })),
        tie('text').map((one): Json => ({ 'Fn::Select': ['0', { 'Fn::Split': ['.', one] }] })),
        tie('text').map((one): Json => ({ 'Fn::Base64': one })),
        fc.tuple(fc.constantFrom('Yes', 'No'), tie('text'), tie('text')).map((parts): Json => ({ 'Fn::If': parts })),
        fc.tuple(tie('text'), tie('text')).map(([a, b]): Json => ({ 'Fn::Sub': [sub('<a>-<b>-<Machine>'), { a, b }] })),
      ),
    }));
    fc.assert(
      fc.property(text, (value) => {
        const first = evaluate(value, scopeOf(null)) ?? '';
        expect(evaluate(first, scopeOf(MACHINE))).toEqual(evaluate(value, scopeOf(MACHINE)));
        if ([...resourcesIn(first)].length === 0) expect(typeof first).toBe('string');
      }),
      { numRuns: 500 },
    );
  });
});
