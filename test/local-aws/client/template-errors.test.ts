import { expect, it } from 'vitest';
import { locateTemplateErrors } from '../../../src/local-aws/client/template-errors.ts';

const TEMPLATE = `Parameters:
  Size: {Type: Number}
Conditions:
  Big: !Equals [!Ref Sice, 3]
Resources:
  Vpc: {Type: AWS::EC2::VPC}
  Manager:
    Type: AWS::EC2::Instance
    Propertys: {}
Outputs:
  Address: {Value: !GetAtt Manager.Adress}
`;

it.each([
  ['parameter Size needs a value', '2:3: '],
  ['condition Big: parameter or resource Sice is not defined, or its condition is false', '4:22: '],
  ['Resources.Manager: Unrecognized key: "Propertys"', '9:5: '],
  ['Resources.Manager.Type: takes a text', '8:5: '],
  ['output Address: Manager has no attribute Adress (allowed: PrivateIp)', '11:28: '],
  ['AWS::EC2::VPC is not supported here (Vpc)', '6:15: '],
  ['circular dependency: Vpc → Manager → Vpc', '6:3: '],
  ['Export shared cannot be updated as it is in use by user', ''],
])('%s', (complaint, place) => {
  const [line = ''] = locateTemplateErrors([complaint], 'shop.yaml', TEMPLATE);
  expect(line).toBe(place === '' ? `shop.yaml: ${complaint}` : `shop.yaml:${place}${complaint}`);
});

it('errors are located correctly after a quoted string with an unindented continuation line', () => {
  const template = `Resources:
  Vpc:
    Type: AWS::EC2::VPC
    Description: "one
two"
  Manager: {Propertys: {}}
`;
  expect(locateTemplateErrors(['Resources.Manager: Unrecognized key: "Propertys"'], 'a', template)[0]).toMatch(
    /^a:6:13: /,
  );
});

it("moves the parser's position to the start of its error", () => {
  expect(locateTemplateErrors(['invalid YAML: a mistake at line 3, column 7:'], 'a.yaml', '')).toEqual([
    'a.yaml:3:7: invalid YAML: a mistake',
  ]);
});
