import { describe, expect, it } from 'vitest';
import { backupsSchema } from '../../src/model/cluster-spec/backups-schema.ts';
import { changesOf, specDifferences } from '../../src/model/spec-changes.ts';
import { redactSpec } from '../../src/model/spec-secrets.ts';
import { anAwsSpec } from '../support/aws/an-aws-spec.ts';
import { aSpec } from '../support/planner/builders.ts';

describe('the summary of a spec change', () => {
  const plain = aSpec({ managers: 1, workers: { web: 2 } });
  const engine = (change: object) => ({
    ...plain,
    spec: { ...plain.spec, engine: { ...plain.spec.engine, ...change } },
  });

  it.each([
    ['nothing', plain, []],
    ['a value', engine({ version: '29.1.2' }), ['engine.version: none → 29.1.2']],
    ['a pool', aSpec({ managers: 1, workers: { web: 3, db: 1 } }), ['workers.web.count: 2 → 3', 'workers.db: added']],
    ['a removed pool', aSpec({ managers: 1, workers: {} }), ['workers.web: removed']],
    [
      'a possible password, without its value',
      engine({ config: { proxy: 'ada:secret' } }),
      ['engine.config.proxy: changed'],
    ],
    ['a label', { ...plain, metadata: { ...plain.metadata, labels: { env: 'x' } } }, ['labels.env: none → x']],
    ['a long text', engine({ version: 'x'.repeat(50) }), ['engine.version: changed']],
  ])('names %s', (_, after, lines) => {
    expect(changesOf(plain, after)).toEqual(lines);
  });
});

describe('the spec changes of a plan', () => {
  const lines = (...specs: Parameters<typeof specDifferences>) =>
    specDifferences(...specs).map(({ sign, subject, change }) => `${sign} ${subject} ${change}`);

  it('show a firewall rule that was added, whole', () => {
    const https = { port: 443, from: ['0.0.0.0/0'] };
    const before = anAwsSpec({ network: { allow: [https] } });
    const after = anAwsSpec({ network: { allow: [https, { port: 5432, from: ['0.0.0.0/0'] }] } });
    expect(lines(before, after)).toEqual([
      expect.stringMatching(/^\+ spec\.aws\.network\.allow \{.*port: 5432.*from: \[0\.0\.0\.0\/0\]/),
    ]);
  });

  it('show an added pool with its fields, and a new order', () => {
    expect(lines(aSpec({ workers: { a: 1, b: 1 } }), aSpec({ workers: { b: 1, a: 1, db: 2 } }))).toEqual([
      '+ spec.workers.db {name: db, count: 2, localData: Protect}',
      '~ spec.workers [a, b] → [b, a]',
    ]);
  });

  it('show each stack on its own line, even if the whole list is added or removed', () => {
    const stacks = ['shop', 'blog'].map((name) => ({ name, compose: [`${name}.yaml`] }));
    const withStacks = aSpec({ spec: { stacks } });
    const entries = (sign: string) =>
      stacks.map(({ name }) => expect.stringContaining(`${sign} spec.stacks.${name} {name: ${name}, `));
    expect(lines(aSpec(), withStacks)).toEqual(entries('+'));
    expect(lines(withStacks, aSpec())).toEqual(entries('-'));
  });

  it('show no secret, not even within a block that is added or removed whole', () => {
    const stack = { name: 'shop', compose: ['a.yaml'], httpChecks: [{ url: 'https://a.example/up?token=hunter2' }] };
    const secrets = anAwsSpec(
      { userData: { before: '#!/bin/sh\necho hunter2' }, externalId: 'hunter2' },
      {
        stacks: [stack],
        engine: { config: { proxies: { 'http-proxy': 'ada:hunter2@proxy' } } },
        cloud: { program: 'x', machine: { apiToken: 'hunter2' } },
      },
    );
    const text = [...lines(aSpec(), secrets), ...lines(secrets, aSpec()), ...lines(anAwsSpec(), secrets)].join('\n');
    expect(text).toContain('https://a.example/up?…');
    expect(text).toContain('~ spec.aws.userData.before changed (not shown)');
    expect(text).not.toContain('hunter2');
  });
});

describe('the spec in a status', () => {
  const backedUpTo = (to: string) => aSpec({ spec: { backups: { to, env: 'backup.env' } } });

  it("hides a URL's password that contains a slash, and stays valid", () => {
    const spec = backedUpTo('s3:https://AKIA:hunter/hunter2@s3.example.com/acme');
    expect(JSON.stringify([redactSpec(spec), specDifferences(aSpec(), spec)])).not.toContain('hunter');
    expect(backupsSchema.parse(redactSpec(spec).spec.backups).to).toContain('@s3.example.com/acme');
  });

  it.each(['example.com', 'example.com:8000', '[2001:db8::a]:8000'])('shows a path with @ on %s', (host) => {
    const spec = backedUpTo(`rest:https://${host}/ada@acme`);
    expect(redactSpec(spec)).toEqual(spec);
  });

  it.each(['apiKey', 'startupScript'])('hides the machine setting %s if it is a list', (key) => {
    const spec = aSpec({ spec: { cloud: { program: 'x', machine: { [key]: ['hunter2'] } } } });
    expect(JSON.stringify(redactSpec(spec))).not.toContain('hunter2');
  });
});
