import { describe, expect, it } from 'vitest';
import { withoutSecrets } from '../../../src/controller/status/without-secrets.ts';
import { expand } from '../../../src/model/desired.ts';
import { readRecord } from '../../../src/model/read-record.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';
import { aDesired, aRecord, aSpec, SOURCE } from '../../support/planner/builders.ts';

describe('the record in a status', () => {
  it('shows only the keys of engine.config, in the spec and in the hash inputs', () => {
    const config = {
      proxies: { 'http-proxy': 'http://me:hunter2@proxy' },
      'registry-mirrors': ['hunter2'],
      debug: true,
    };
    const { spec, pools } = aDesired({ spec: { engine: { config } } });
    const hashInputs = { 'v1:a': { provider: 'simulated' }, [pools[0]?.machineHash ?? '']: pools[0]?.hashInputs };
    const shown = withoutSecrets({ ok: true, value: aRecord({ spec, hashInputs }) });
    expect(JSON.stringify(shown)).not.toContain('hunter2');
    expect(shown.ok && shown.value?.spec.spec.engine.config).toEqual({
      proxies: { 'http-proxy': '(not shown)' },
      'registry-mirrors': ['(not shown)'],
      debug: true,
    });
    expect(shown.ok && shown.value?.hashInputs).toEqual({ 'v1:a': { provider: 'simulated' } });
  });

  const stack = { name: 'shop', compose: ['a.yaml'] };
  it.each([
    ['user data', anAwsSpec({ userData: { after: '#!/bin/sh\necho hunter2' } })],
    ['an external ID', anAwsSpec({ externalId: 'hunter2' })],
    ['a parameter', anAwsSpec({ parameters: { License: 'hunter2', Join: { fromEnv: 'JOIN' } } })],
    ['a presigned URL', anAwsSpec({ agent: { source: 'https://a.example/a?sig=hunter2', sha256: '0'.repeat(64) } })],
    ['a proxy command', anAwsSpec({ access: { ssh: { proxyCommand: 'sshpass -p hunter2 ssh -W %h:%p b' } } })],
    [
      'a cloud setting',
      aSpec({ spec: { provider: 'cloud', cloud: { program: 'x', machine: { cloudInit: 'hunter2' } } } }),
    ],
    [
      'an HTTP check',
      aSpec({ spec: { stacks: [{ ...stack, httpChecks: [{ url: 'https://a.example?u=a@hunter2' }] }] } }),
    ],
    ['a health check', aSpec({ spec: { stacks: [{ ...stack, imageChecks: { db: { test: ['CMD', 'hunter2'] } } }] } })],
  ])('does not show the secret in %s, and can still be parsed', (_, spec) => {
    const hashInputs = { 'v1:a': expand(spec, SOURCE).pools[0].hashInputs };
    const record = aRecord({ spec, hashInputs });
    const shown = withoutSecrets({ ok: true, value: record });
    expect(JSON.stringify(shown)).not.toContain('hunter2');
    expect(readRecord(record.cluster, shown.ok && shown.value)).toMatchObject({ ok: true });
  });
});
