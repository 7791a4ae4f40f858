import { describe, expect, it } from 'vitest';
import type { ClusterName } from '../../../src/model/ids.ts';
import { differencesFrom } from '../../../src/providers/aws/cloudformation/desired-stack.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { desiredCustomStack } from '../../../src/providers/aws/own-template/own-stack.ts';
import { desiredBase, desiredPools } from '../../../src/providers/aws/shipped/desired-stacks.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';

const OPTIONS = { owner: 'me', table: 'skep', image: { id: 'ami-0123456789abcdef0', fault: null } };
function ref(tags: object, aws: object = {}) {
  const spec = anAwsSpec({ tags, ...aws });
  const metadata = { ...spec.metadata, labels: { env: 'prod' } };
  return { cluster: 'one' as ClusterName, spec: { ...spec, metadata }, path: 'one.yaml' };
}
const NONE = { values: {}, digests: {}, tags: {}, isUnread: false, errors: [] };
const SAID = { env: 'prod', 'cost-centre': '42', 'skep:owner': 'me', 'skep:cluster': 'one' };

describe('the tags of a stack', () => {
  it('include the tags in the spec and the ownership tags', () => {
    const at = ref({ 'cost-centre': '42' });
    expect(desiredBase(at, OPTIONS).tags).toEqual(SAID);
    expect(desiredPools(at, {}, OPTIONS).map(({ tags }) => tags)).toEqual([SAID]);
    const pools = { managers: { group: 'ManagerAsg', countParameter: 'ManagerSize' } };
    const template = { url: 'https://s3.eu-west-3.amazonaws.com/ours/1.tmpl', pools };
    const own = desiredCustomStack(ref({ 'cost-centre': '42' }, { template }), new Map(), NONE, {
      owner: 'me',
      specs: '/',
    });
    expect(own.tags).toEqual({ ...SAID, 'skep:template': expect.any(String) });
  });

  it('update the stack when they change, without replacing machines', () => {
    const [before, after] = [ref({ 'cost-centre': '42' }), ref({ 'cost-centre': '43', team: 'mail' })];
    const { name, parameters, tags } = desiredBase(before, OPTIONS);
    const stack = { name, parameters, tags: { ...tags, 'aws:x': 'y' } } as unknown as DescribedStack;
    expect(differencesFrom(stack, desiredBase(before, OPTIONS))).toEqual([]);
    expect(differencesFrom(stack, desiredBase(after, OPTIONS))).toEqual([
      `${name}: tag cost-centre is 42, declared 43`,
      `${name}: tag team is missing`,
    ]);
    expect(differencesFrom(stack, desiredBase(ref({}), OPTIONS))).toEqual([`${name}: tag cost-centre is not declared`]);
    const hashes = [before, after].map((at) => desiredPools(at, {}, OPTIONS).map(({ parameters: p }) => p.MachineHash));
    expect(hashes[0]).toEqual(hashes[1]);
  });

  it('include ownership tags that a spec cannot override', () => {
    const { spec, ...at } = ref({});
    const forged = { 'cost-centre': '42', 'skep:owner': 'x', 'skep:cluster': 'y' };
    const aws = spec.spec.aws && { ...spec.spec.aws, tags: forged };
    expect(desiredBase({ ...at, spec: { ...spec, spec: { ...spec.spec, aws } } }, OPTIONS).tags).toEqual(SAID);
  });
});
