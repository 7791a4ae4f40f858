import { describe, expect, it } from 'vitest';
import { fail, ok, type Result } from '../../../src/base/result.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { Problem } from '../../../src/model/problem.ts';
import { imageOf } from '../../../src/providers/aws/ssm/images.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';

const { signal } = new AbortController();
const SSM = '/aws/service/some/image';
const GONE: Result<string, Problem> = fail({ kind: 'refused', field: null, detail: 'it is not there' });
const AWAY: Result<string, Problem> = fail({ kind: 'unreachable', what: 'SSM', detail: 'no answer' });

async function asked(image: object, told: Result<string, Problem>, images: Readonly<Record<string, string>> = {}) {
  const spec = anAwsSpec({ image });
  const names: string[] = [];
  const named = async (name: string) => {
    names.push(name);
    return told;
  };
  const answer = await imageOf({ cluster: 'one' as ClusterName, spec, path: 'one.yaml', images }, { named }, signal);
  return { answer, names };
}

describe('the image of a cluster', () => {
  it('is taken from the spec without a lookup', async () => {
    const { answer, names } = await asked({ id: 'ami-00000001' }, GONE);
    expect([answer, names]).toEqual([ok({ id: 'ami-00000001', fault: null, current: {} }), []]);
  });

  it('stays the declared one while an earlier parameter is read, whether or not that succeeds', async () => {
    const [id, recorded] = ['ami-00000002', { [SSM]: 'ami-00000001' }];
    const { answer } = await asked({ id }, ok('ami-00000003'), recorded);
    expect(answer).toEqual(ok({ id, fault: null, current: { [SSM]: 'ami-00000003' } }));
    expect((await asked({ id }, AWAY, recorded)).answer).toEqual(ok({ id, fault: null, current: {} }));
  });

  it('is taken from the SSM parameter if none is recorded yet', async () => {
    const { answer } = await asked({ ssm: SSM }, ok('ami-00000001'));
    expect(answer).toEqual(ok({ id: 'ami-00000001', fault: null, current: { [SSM]: 'ami-00000001' } }));
  });

  it('stays the recorded one if the parameter changes, is unreachable or is deleted', async () => {
    const recorded = { [SSM]: 'ami-00000001' };
    const { answer } = await asked({ ssm: SSM }, ok('ami-00000002'), recorded);
    expect(answer).toEqual(ok({ id: 'ami-00000001', fault: null, current: { [SSM]: 'ami-00000002' } }));
    for (const told of [AWAY, GONE])
      expect((await asked({ ssm: SSM }, told, recorded)).answer).toEqual(
        ok({ id: 'ami-00000001', fault: null, current: {} }),
      );
  });

  it('is waited for while the first lookup is unreachable, and held if the parameter does not exist', async () => {
    expect((await asked({ ssm: SSM }, AWAY)).answer).toEqual(AWAY);
    const { answer } = await asked({ ssm: SSM }, GONE);
    expect(answer).toEqual(ok({ id: '', fault: 'spec.aws.image.ssm: it is not there', current: {} }));
  });
});
