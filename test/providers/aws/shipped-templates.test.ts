import { describe, expect, it } from 'vitest';
import { sha256 } from '../../../src/model/hash.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import {
  BUILT_IN_TEMPLATES,
  builtInTemplate,
  desiredBase,
  desiredPools,
  type TemplateVersion,
} from '../../../src/providers/aws/shipped/desired-stacks.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';

const versions = Object.keys(BUILT_IN_TEMPLATES).map((version) => Number(version) as TemplateVersion);

/**
 * Version 1 is final. The hashes of version 2 follow its files until skep 0.5 is out. After that another template is another
 * version, in files of its own.
 */
const MADE_OF: Readonly<Record<TemplateVersion, object>> = {
  2: {
    base: '287ab38961609966ac9a54f53cea0a516ea610b8cd9731f14803951c9cb88fd1',
    pool: '453e0b6925a278f82548677d26efcc3a49bac83e46fde1badca0d5ebab2e6b48',
  },
  1: {
    base: 'ef70d45e4d03f3eafb841288ae889e1653c4b29415cb870c1d86831b90e793cf',
    pool: 'b79100b54236e050d0ee081f74dc185b3780463dcca72371e7f66ca0f5d86e95',
  },
};

describe('the shipped templates', () => {
  it.each(versions)('of version %i are unchanged, because a changed template needs a new version', (version) => {
    const [base, pool] = [builtInTemplate(version, 'base'), builtInTemplate(version, 'pool')];
    expect({ base: sha256(base), pool: sha256(pool) }).toEqual(MADE_OF[version]);
  });

  it('are selected by the version in the spec, which must exist', () => {
    for (const templateVersion of versions) {
      const ref = { cluster: 'one' as ClusterName, spec: anAwsSpec({ templateVersion }), path: 'one.yaml' };
      const options = { owner: 'me', table: 'skep', image: { id: 'ami-0123456789abcdef0', fault: null } };
      expect(desiredBase(ref, options).template).toBe(builtInTemplate(templateVersion, 'base'));
      expect(desiredPools(ref, {}, options)[0]?.template).toBe(builtInTemplate(templateVersion, 'pool'));
    }
    // Documents and records of clusters that are there say nothing, and mean this one.
    expect(anAwsSpec().spec.aws?.templateVersion).toBe(1);
    expect(() => anAwsSpec({ templateVersion: 3 })).toThrow('templateVersion');
  });
});
