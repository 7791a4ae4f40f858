import { describe, expect, it } from 'vitest';
import { bundle, nestedIn } from '../../../src/local-aws/template/bundle.ts';

const of = (...urls: readonly string[]) =>
  `Resources:\n${urls.map((url, i) => `  N${i}: {Type: AWS::CloudFormation::Stack, Properties: {TemplateURL: ${url}}}`).join('\n')}`;
const LEAF = 'Resources: {}';

/** What lies beside the template, by path. */
const gather = (text: string, files: Readonly<Record<string, string>>, given: Readonly<Record<string, string>> = {}) =>
  bundle(
    text,
    async (path) => (Object.hasOwn(files, path) ? (files[path] ?? null) : null),
    new Map(Object.entries(given)),
  );

describe('nested templates', () => {
  it('are found in directories, by the longest matching suffix of their URL', async () => {
    const urls = [
      './infra/vpc.yaml',
      `!Sub "https://\${Bucket}.s3.amazonaws.com/v1/services/a/service.yaml"`,
      '!Join ["/", [https://s3.amazonaws.com, !Ref Bucket, services, b, service.yaml]]',
      'https://s3.amazonaws.com/bucket/elsewhere/flat.yaml',
    ];
    const files = {
      'infra/vpc.yaml': `${LEAF} # vpc`,
      'services/a/service.yaml': `${LEAF} # a`,
      'services/b/service.yaml': `${LEAF} # b`,
      'flat.yaml': `${LEAF} # flat`,
    };
    const { nested } = await gather(of(...urls), files);
    expect(Object.entries(nested).map(([path, { text }]) => [path, text])).toEqual(Object.entries(files));
    const url = { TemplateURL: 'https://bucket.s3.amazonaws.com/v1/services/a/service.yaml' };
    expect(nestedIn(url, nested)?.text).toBe(`${LEAF} # a`);
    expect(nestedIn({ TemplateURL: 'other.yaml' }, nested)).toBeNull();
  });

  it('are found in all branches if only the bucket or directory depends on parameters and conditions', async () => {
    const bucket = `{S3Bucket: !If [IsOurs, !Sub "\${Name}-\${AWS::Region}", !Ref Name]}`;
    const urls = [
      `!Sub ["https://\${S3Bucket}.s3.amazonaws.com/\${Prefix}templates/bastion.yaml", ${bucket}]`,
      '!If [IsOld, "https://b.s3.amazonaws.com/old.yaml", !If [IsNew, ./new.yaml, ./newest.yaml]]',
      `!Sub "\${Folder}/web.yaml"`,
      `!Sub "\${Kind}/db.yaml"`,
    ];
    const files = {
      ...{ 'templates/bastion.yaml': LEAF, 'old.yaml': LEAF, 'new.yaml': LEAF, 'newest.yaml': LEAF },
      ...{ 'apps/web.yaml': LEAF, 'large/db.yaml': LEAF },
    };
    const text = `Parameters: {Folder: {Type: String, Default: apps}, Kind: {Type: String, Default: small}}\n${of(...urls)}`;
    const { nested } = await gather(text, files, { Kind: 'large' });
    expect(Object.keys(nested)).toEqual(Object.keys(files));
  });

  it('are found in the parent directory, where several templates share them', async () => {
    const shared = 'submodules/vpc/templates/vpc.yaml';
    const files = { 'inner.yaml': of(`https://b.s3.amazonaws.com/${shared}`), [`../${shared}`]: LEAF };
    const { nested } = await gather(of('inner.yaml', shared), files);
    expect(Object.keys(nested)).toEqual(['inner.yaml', shared]);
    expect(Object.keys(nested['inner.yaml']?.nested ?? {})).toEqual([shared]);
    const endless = { '../a.yaml': of('b.yaml'), '../b.yaml': of('a.yaml') };
    expect(Object.keys((await gather(of('a.yaml'), endless)).nested)).toEqual(['a.yaml']);
  });

  it('are found next to the template that references them, and next to the root template', async () => {
    const files = { 'infra/all.yaml': of('net.yaml', 'common.yaml'), 'infra/net.yaml': LEAF, 'common.yaml': LEAF };
    const { nested } = await gather(of('infra/all.yaml'), files);
    expect(Object.keys(nested['infra/all.yaml']?.nested ?? {})).toEqual(['net.yaml', 'common.yaml']);
  });

  it('do not include themselves, even from a subdirectory', async () => {
    const { nested } = await gather(of('infra/all.yaml'), { 'infra/all.yaml': of('all.yaml', './all.yaml') });
    expect(nested).toEqual({ 'infra/all.yaml': { text: expect.any(String), nested: {} } });
  });
});
