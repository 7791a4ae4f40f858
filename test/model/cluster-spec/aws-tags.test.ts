import { describe, expect, it } from 'vitest';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';

const OWN = `
    template: {file: Docker.tmpl, pools: {managers: {group: ManagerAsg, countParameter: ManagerSize}}}`;
const SHIPPED = `
    image: {id: ami-0123456789abcdef0}
    agent: {source: "https://example.com/a.tgz", sha256: "${'0'.repeat(64)}"}`;
function parse(tags: object, labels: object = {}, { provider = 'aws', made = SHIPPED } = {}) {
  const text = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: edge, labels: ${JSON.stringify(labels)}}
spec:
  provider: ${provider}
  managers: {count: 1}
  aws:
    region: eu-west-3
    tags: ${JSON.stringify(tags)}${made}
`;
  const [document] = parseFile('a.yaml', Buffer.from(text)).documents;
  return { spec: document?.spec, said: (document?.errors ?? []).map(({ message }) => message).join('\n') };
}
const many = (count: number, name: string) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [name + i, 'x']));

describe('AWS tags', () => {
  it('accept what AWS accepts, alongside labels', () => {
    const tags = {
      'cost-centre': '42',
      'team:mail': 'ops@example.com',
      Owner: 'Zoë / night shift',
      ['k'.repeat(127)]: 'v'.repeat(256),
    };
    const { spec, said } = parse(tags, { env: 'prod' });
    expect(said).toBe('');
    expect(spec?.spec.aws?.tags).toEqual(tags);
    expect(parse(many(40, 't'), many(5, 'l')).said).toBe('');
  });

  it.each([
    ['with the reserved aws: prefix', { 'aws:x': '1' }, /"aws:x": is not a valid tag key(?! in instance)/],
    ['with the reserved prefix in upper case', { 'AWS:x': '1' }, /"AWS:x": is not a valid tag key(?! in instance)/],
    [
      'with the reserved skep: prefix',
      { 'skep:owner': 'somebody' },
      /"skep:owner": is not a valid tag key \(.*not beginning with aws: or skep:/,
    ],
    ['with an empty key', { '': '1' }, /is not a valid tag key(?! in instance)/],
    ['with too long a key', { ['k'.repeat(128)]: '1' }, /1 to 127/],
    ['with invalid characters in the key', { 'a*b': '1' }, /"a\*b": is not a valid tag key(?! in instance)/],
    ['without a value', { a: '' }, /tags\.a: "" is not allowed \(allowed: 1 to 256/],
    ['with too long a value', { a: 'v'.repeat(257) }, /1 to 256/],
    ['with invalid characters in the value', { a: 'x<y' }, /tags\.a: "x<y" is not allowed/],
    ['with a reserved value', { a: 'Aws:x' }, /not beginning with aws:/],
    [
      'that machines cannot read in their metadata',
      { 'Cost Centre': '42' },
      /"Cost Centre": is not a valid tag key in instance metadata/,
    ],
    ['with a slash in the key', { 'a/b': '42' }, /"a\/b": is not a valid tag key in instance metadata/],
    ['with the key _index', { _index: '42' }, /_index: is not a valid tag key in instance metadata/],
  ])('%s are rejected', (_, tags, why) => {
    expect(parse(tags).said).toMatch(why);
  });

  it('allow more keys with a custom template, whose machines do not read them', () => {
    expect(parse({ 'Cost Centre': '42', 'a/b': 'c' }, {}, { made: OWN }).said).toBe('');
  });

  it('are limited to 45, including the digests of fromEnv and fromFile parameters', () => {
    const sourced = Object.fromEntries(Array.from({ length: 5 }, (_, i) => [`Key${i}`, { fromEnv: 'A_KEY' }]));
    const made = `${OWN}\n    parameters: ${JSON.stringify({ ...sourced, KeyName: 'ops' })}`;
    expect(parse(many(40, 't'), {}, { made }).said).toBe('');
    expect(parse(many(41, 't'), {}, { made }).said).toMatch(/tags: 46 tags, including labels and .* parameters/);
  });

  it('must not duplicate a label, and are limited to 45 together with labels', () => {
    expect(parse({ env: 'prod' }, { env: 'prod' }).said).toMatch(/tags\.env: is set as both a tag and a label/);
    expect(parse(many(41, 't'), many(5, 'l')).said).toMatch(
      /tags: 46 tags, including labels and fromEnv or fromFile parameters \(allowed: 45\)/,
    );
    expect(parse({}, many(46, 'l')).said).toMatch(/tags: 46 tags/);
  });

  it('include the labels, only on aws', () => {
    const labels = { 'a*b': '1', c: '', 'd/e': '2' };
    const { said } = parse({}, labels);
    for (const why of [
      /"a\*b": is not a valid tag key(?! in instance)/,
      /labels\.c: is not a valid tag value/,
      /"d\/e": is not a valid tag key in instance metadata/,
    ])
      expect(said).toMatch(why);
    expect(parse({}, labels, { provider: 'simulated' }).said).toBe('');
  });
});
