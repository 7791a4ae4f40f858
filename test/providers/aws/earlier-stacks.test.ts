import { describe, expect, it } from 'vitest';
import { readTemplate } from '../../support/aws/cloudformation-template.ts';
import { accountWith, MADE, plans, releaseWithoutBoundary } from '../../support/aws/earlier-stacks.ts';

const PULL = 'arn:aws:iam::aws:policy/AmazonEC2ContainerRegistryReadOnly';

describe('stacks created by the first release', () => {
  it.each([
    ['before the account is set up again', []],
    ['after the account is set up again', [accountWith('arn')]],
  ])('match the spec, so that nothing is updated and no machine is replaced, %s', (_, account) => {
    expect(plans(['web'], account).map(({ name, differences }) => [name, differences])).toEqual(
      MADE.map(({ name }) => [name, []]),
    );
  });

  it('report which role needs a permissions boundary when its permissions change after the account is set up again', async () => {
    expect(await releaseWithoutBoundary('skep-one-Base-ManagerRole-1A', 'arn')).toContain(
      'aws iam put-role-permissions-boundary --role-name skep-one-Base-ManagerRole-1A --permissions-boundary arn,',
    );
  });

  it('report that they do not support additional policies', () => {
    const [base, ...others] = plans(['web'], [], MADE, { templateVersion: 2, nodePolicies: [PULL] });
    expect(base?.desired?.fault).toContain('version 1');
    expect(others.map(({ desired }) => desired?.fault)).toEqual([null, null]);
    const newer = MADE.map((stack) => ({ ...stack, parameters: { ...stack.parameters, NodePolicies: '' } }));
    const [changed] = plans(['web'], [], newer, { templateVersion: 2, nodePolicies: [PULL] });
    expect([changed?.desired?.fault, changed?.differences]).toEqual([null, [expect.stringContaining(PULL)]]);
  });

  it('have every parameter that defines a machine, because a new one would replace machines without being applied', () => {
    const [, pool] = MADE;
    const today = Object.keys(readTemplate('pool').Parameters);
    expect(today.filter((key) => !(key in (pool?.parameters ?? {})))).toEqual([]);
  });

  it('accept a new pool that uses the current template', () => {
    const added = plans(['web', 'batch']).find(({ name }) => name === 'skep-one-Pool-batch');
    expect(Object.keys(added?.desired?.parameters ?? {}).sort()).toEqual(
      Object.keys(readTemplate('pool').Parameters).sort(),
    );
  });
});
