import { describe, expect, it } from 'vitest';
import { readTemplate } from '../../../src/model/cloudformation/template.ts';
import { validateCustomTemplate } from '../../../src/model/cloudformation/validate-template.ts';
import { AMP_BYTES, ampTemplate, DOCKER_BYTES, dockerTemplate, POOLS } from '../../support/aws/own-templates.ts';

const overrides = { pools: POOLS, parameters: {}, bucket: null };

describe('a custom template', () => {
  it('is sent without white space and comments, so that a long template fits in a request', () => {
    expect(Buffer.byteLength(dockerTemplate())).toBe(DOCKER_BYTES.whole);
    const docker = validateCustomTemplate(dockerTemplate(), overrides);
    expect([docker.errors, Buffer.byteLength(docker.body)]).toEqual([[], DOCKER_BYTES.minified]);
    expect(JSON.parse(docker.body)).toEqual(JSON.parse(dockerTemplate()));
    expect(Buffer.byteLength(ampTemplate())).toBe(AMP_BYTES);
    const amp = validateCustomTemplate(ampTemplate(), overrides);
    expect(amp.errors).toEqual([]);
    expect(Buffer.byteLength(amp.body)).toBeLessThan(2_000);
  });

  it('is rejected with a remediation if it is still too long', () => {
    const long = dockerTemplate().replace('"Description": "', `"Description": "${'y'.repeat(8_846)}`);
    expect(validateCustomTemplate(long, overrides).errors).toEqual([
      '51201 bytes without white space and comments (allowed: 51200; 1000000 with spec.aws.template.bucket)',
    ]);
    expect(validateCustomTemplate(long.replace('yy', 'y'), overrides)).toMatchObject({ errors: [], isStored: false });
  });

  it('is uploaded to the bucket if it is longer, up to the CloudFormation limit', () => {
    const of = (more: number) => dockerTemplate().replace('"Description": "', `"Description": "${'y'.repeat(more)}`);
    const judged = (more: number) => validateCustomTemplate(of(more), { ...overrides, bucket: 'ours' });
    expect(judged(0)).toMatchObject({ errors: [], isStored: false });
    expect(judged(8_846)).toMatchObject({ errors: [], isStored: true });
    expect(judged(1_000_000).errors).toEqual([
      `${1_000_000 + DOCKER_BYTES.minified} bytes without white space and comments (allowed: 1000000)`,
    ]);
  });

  it('may have duplicate keys, and the last one wins', () => {
    expect(readTemplate('Resources: {A: {Type: T}, A: {Type: U}}')).toEqual({ Resources: { A: { Type: 'U' } } });
  });

  it('may continue quoted or bracketed values at any column, as other YAML parsers allow', () => {
    const yaml = `Resources:
  R:
    Type: T
    Properties:
      Said: "it's \\"one
two

  three"
      Tags: [ a,
 {b: c,
d: 'x
y''z'},
    ]
      Last: |
        "a
        b
`;
    expect(readTemplate(yaml).Resources?.R?.Properties).toEqual({
      ...{ Said: 'it\'s "one two\nthree', Last: '"a\nb\n' },
      Tags: ['a', { b: 'c', d: "x y'z" }],
    });
    expect(() => readTemplate('Resources:\n  A: "b\n  B: c\n  D: "e"')).toThrow('at line 2, column 8');
    expect(() => readTemplate('Resources:\n  A: "b\n c"\n  A: !Nothing e')).toThrow('at line 4, column 6');
  });

  it('has the same meaning with short-form functions, and keeps scalars as written', () => {
    const yaml = `Resources:
  R:
    Type: X
    Properties:
      A: !GetAtt Launch.Outputs.Deep
      B: !Sub ["\${x}", {x: !Ref Y}]
      C: !If [Is, 0755, !Ref "AWS::NoValue"]
      D: 2010-09-09
`;
    expect(readTemplate(yaml).Resources?.R?.Properties).toEqual({
      A: { 'Fn::GetAtt': ['Launch', 'Outputs.Deep'] },
      B: { 'Fn::Sub': [`$${'{x}'}`, { x: { Ref: 'Y' } }] },
      C: { 'Fn::If': ['Is', '0755', { Ref: 'AWS::NoValue' }] },
      D: '2010-09-09',
    });
  });

  it('is parsed like CloudFormation does with a trailing comma, a byte order mark, or rule functions', () => {
    const json = '\uFEFF{"Resources": {"A": {"Type": "X", "Properties": {"B": ["c,]", ], },}, }}\n';
    expect(readTemplate(json)).toEqual({ Resources: { A: { Type: 'X', Properties: { B: ['c,]'] } } } });
    const rules = 'Rules: {A: {Assertions: [{Assert: !Contains [[a], !Ref B]}, {Assert: !EachMemberIn [[a], [b]]}]}}';
    expect(readTemplate(`${rules}\nResources: {}`)).toHaveProperty('Rules');
  });

  it.each([
    ['{\n  "Resources": {\n    "A" {}\n  }}', 'at line 3, column 9'],
    ['{"a": 1', 'invalid JSON'],
    ['{"a": secret', "invalid JSON: Unexpected token 's' at line"],
    ['a: [', 'invalid YAML'],
    ['A: !Nothing x\nResources: {}', 'invalid YAML'],
    ['- a', 'Resources is missing'],
    [`| | a\n${'b: c\n'.repeat(1_000)}`, 'invalid YAML'],
  ])('is rejected if it is not a template: %s', (text, why) => {
    const [wrong = ''] = validateCustomTemplate(text, overrides).errors;
    expect(wrong).toContain(why);
    expect(wrong.length).toBeLessThan(200);
  });

  it('is rejected if it lacks a parameter or group that the spec refers to', () => {
    const pools = { managers: { group: 'Vpc', countParameter: 'Size' } };
    expect(validateCustomTemplate(dockerTemplate(), { pools, parameters: { Typo: 1 }, bucket: null }).errors).toEqual([
      expect.stringContaining('the template has no parameter Typo (allowed: ManagerSize,'),
      expect.stringContaining('pool managers: the template has no parameter Size'),
      'pool managers: Vpc is not an Auto Scaling group in the template (allowed: ManagerAsg, NodeAsg)',
    ]);
  });

  it('gets warnings for settings that conflict with skep', () => {
    const { warnings } = validateCustomTemplate(dockerTemplate(), {
      ...overrides,
      pools: { managers: POOLS.managers },
    });
    expect(warnings).toEqual([expect.stringContaining('UpdatePolicy'), expect.stringContaining('load balancer')]);
    const other = JSON.parse(dockerTemplate());
    const { Properties } = other.Resources.ManagerAsg;
    Object.assign(Properties, { DesiredCapacity: '3', HealthCheckType: 'EC2', MinSize: { Ref: 'ManagerSize' } });
    delete other.Resources.ManagerAsg.UpdatePolicy;
    const said = () =>
      validateCustomTemplate(JSON.stringify(other), { ...overrides, pools: { managers: POOLS.managers } }).warnings;
    expect(said()).toEqual([
      expect.stringContaining('DesiredCapacity is not'),
      expect.stringContaining('MinSize is not 0'),
    ]);
    delete Properties.DesiredCapacity;
    expect(said()[0]).toContain('DesiredCapacity is not set');
    expect(validateCustomTemplate(ampTemplate(), overrides).warnings).toEqual([]);
  });
});
