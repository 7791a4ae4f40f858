import { expect, it } from 'vitest';
import { warningsOf } from '../../../src/model/cluster-spec/warnings.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { refOf } from '../../support/aws/aws-provider.ts';

it.each([
  [{}, [expect.stringMatching(/^spec\.stacks: .* no route into the VPC/)]],
  [{ access: { ssh: { proxyCommand: 'ssh -W %n:%p bastion' } } }, []],
  [{ network: { vpcId: 'vpc-12345678', subnetIds: ['subnet-12345678'] } }, []],
])('stacks on AWS with %j get the warnings %j', (aws, warnings) => {
  const { spec } = refOf('one' as ClusterName, { aws });
  const stacks = [{ name: 'shop', compose: ['shop.yaml'] }] as NonNullable<typeof spec.spec.stacks>;
  expect(warningsOf({ ...spec, spec: { ...spec.spec, stacks } })).toEqual(warnings);
  expect(warningsOf(spec)).toEqual([]);
});
