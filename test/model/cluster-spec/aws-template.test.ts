import { describe, expect, it } from 'vitest';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';

const POOLS = `pools:
        managers: {group: ManagerAsg, countParameter: ManagerSize}
        web: {group: NodeAsg, countParameter: ClusterSize}`;
function parse(aws: string, spec = '') {
  const text = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: edge}
spec:
  provider: aws
  managers: {count: 3}
  workers: [{name: web, count: 2}]
${spec}  aws:
    region: eu-west-3
${aws}`;
  const [document] = parseFile('a.yaml', Buffer.from(text)).documents;
  return { aws: document?.spec?.spec.aws, said: (document?.errors ?? []).map(({ message }) => message).join('\n') };
}
const own = (source = 'file: Docker.tmpl', pools = POOLS, more = '') =>
  `    template:\n      ${source}\n      ${pools}\n${more}`;

describe('a spec with a custom template', () => {
  it('maps each pool to a group, and sets parameters by name', () => {
    const { aws, said } = parse(
      own('file: Docker.tmpl', POOLS, '    parameters: {KeyName: ops, Size: 20, On: true}\n'),
    );
    expect(said).toBe('');
    expect(aws).toMatchObject({
      template: { file: 'Docker.tmpl', url: null, pools: { web: { group: 'NodeAsg', countParameter: 'ClusterSize' } } },
      parameters: { KeyName: 'ops', Size: 20, On: true },
    });
    expect(parse(own('url: https://s3.eu-west-3.amazonaws.com/ours/Docker.tmpl')).said).toBe('');
  });

  it('may specify how skep logs in, which backups require', () => {
    const backups = '  backups: {to: "s3:s3.amazonaws.com/backups", env: backup.env}\n';
    expect(parse(own('file: a', POOLS, '    access: {ssh: {user: admin}}\n'), backups).said).toBe('');
  });

  it.each([
    ['without a source', own(''), '', /neither file nor url/],
    ['with two sources', own('file: a\n      url: https://b/c'), '', /both file and url/],
    ['with an unused bucket', own('url: https://b/c\n      bucket: ours'), '', /bucket.*cannot be combined with url/],
    [
      'that maps too few pools',
      own('file: a', 'pools: {managers: {group: A, countParameter: B}}'),
      '',
      /web is missing/,
    ],
    [
      'that maps too many pools',
      own('file: a', `${POOLS}\n        big: {group: C, countParameter: D}`),
      '',
      /pool big does not exist/,
    ],
    [
      'that maps a group twice',
      own('file: a', POOLS.replace('NodeAsg', 'ManagerAsg')),
      '',
      /ManagerAsg is bound twice/,
    ],
    ['that sets a count itself', own('file: a', POOLS, '    parameters: {ClusterSize: 3}\n'), '', /count of pool web/],
    [
      'that names an image',
      own('file: a', POOLS, '    image: {id: ami-0123456789abcdef0}\n'),
      '',
      /cannot be set with a custom template/,
    ],
    [
      'that sets templateVersion',
      own('file: a', POOLS, '    templateVersion: 1\n'),
      '',
      /cannot be set with a custom template/,
    ],
    [
      'that opens port 22',
      own('file: a', POOLS, '    access: {ssh: {from: [10.0.0.0/8]}}\n'),
      '',
      /cannot be set with a custom template/,
    ],
    ['that sets engine.config', own(), '  engine: {config: {debug: true}}\n', /cannot be set with a custom template/],
  ])('%s is rejected', (_, aws, spec, why) => {
    expect(parse(aws, spec).said).toMatch(why);
  });

  it.each([
    ['{fromEnv: DB_PASSWORD}', { fromEnv: 'DB_PASSWORD' }],
    ['{fromFile: ../a secret}', { fromFile: '../a secret' }],
  ])('may read a parameter from %s', (source, Secret) => {
    const { aws, said } = parse(own('file: a', POOLS, `    parameters: {Secret: ${source}}\n`));
    expect([said, aws?.parameters]).toEqual(['', { Secret }]);
  });

  it.each([
    ['{}', /Secret: must specify exactly one source \(allowed: fromEnv or fromFile\)/],
    ['{fromEnv: A, fromFile: b}', /Secret: must specify exactly one source/],
    ['{fromenv: A}', /unknown key "fromenv"/],
    ['{fromEnv: A B}', /fromEnv: "A B" is not allowed \(allowed: a variable name\)/],
    ['{fromFile: ""}', /fromFile: "" is not allowed/],
    ['[fromEnv]', /Secret: a list is not allowed/],
  ])('cannot read a parameter from %s', (source, why) => {
    expect(parse(own('file: a', POOLS, `    parameters: {Secret: ${source}}\n`)).said).toMatch(why);
  });

  it('without the template requires image and agent, and allows no parameters', () => {
    const { said } = parse('    parameters: {A: b}\n');
    expect(said).toMatch(/image is required/);
    expect(said).toMatch(/agent is required/);
    expect(said).toMatch(/requires spec\.aws\.template/);
  });
});
