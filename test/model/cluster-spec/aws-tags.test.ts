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
  return { spec: document?.spec, said: (document?.complaints ?? []).map(({ message }) => message).join('\n') };
}
const many = (count: number, name: string) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [name + i, 'x']));

describe('tags', () => {
  it('are what AWS takes, beside labels', () => {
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
    ['of a name that is Amazon’s', { 'aws:x': '1' }, /"aws:x": is not a valid tag key(?! in instance)/],
    ['in whatever case', { 'AWS:x': '1' }, /"AWS:x": is not a valid tag key(?! in instance)/],
    [
      'of a name that is skep’s',
      { 'skep:owner': 'somebody' },
      /"skep:owner": is not a valid tag key \(.*not beginning with aws: or skep:/,
    ],
    ['of no name', { '': '1' }, /is not a valid tag key(?! in instance)/],
    ['of too long a name', { ['k'.repeat(128)]: '1' }, /1 to 127/],
    ['of a name with other characters', { 'a*b': '1' }, /"a\*b": is not a valid tag key(?! in instance)/],
    ['without a value', { a: '' }, /tags\.a: "" is not allowed \(allowed: 1 to 256/],
    ['with too long a value', { a: 'v'.repeat(257) }, /1 to 256/],
    ['with a value of other characters', { a: 'x<y' }, /tags\.a: "x<y" is not allowed/],
    ['with a value that is Amazon’s', { a: 'Aws:x' }, /not beginning with aws:/],
    [
      'that machines cannot read in their metadata',
      { 'Cost Centre': '42' },
      /"Cost Centre": is not a valid tag key in instance metadata/,
    ],
    ['of a path', { 'a/b': '42' }, /"a\/b": is not a valid tag key in instance metadata/],
    ['of the name of an index', { _index: '42' }, /_index: is not a valid tag key in instance metadata/],
  ])('%s are refused', (_, tags, why) => {
    expect(parse(tags).said).toMatch(why);
  });

  it('have other names with a template of one’s own, whose machines do not read them', () => {
    expect(parse({ 'Cost Centre': '42', 'a/b': 'c' }, {}, { made: OWN }).said).toBe('');
  });

  it('are 45 with the digests of parameters that come from elsewhere', () => {
    const sourced = Object.fromEntries(Array.from({ length: 5 }, (_, i) => [`Key${i}`, { fromEnv: 'A_KEY' }]));
    const made = `${OWN}\n    parameters: ${JSON.stringify({ ...sourced, KeyName: 'ops' })}`;
    expect(parse(many(40, 't'), {}, { made }).said).toBe('');
    expect(parse(many(41, 't'), {}, { made }).said).toMatch(/tags: 46 tags, including labels and .* parameters/);
  });

  it('are said once, as a tag or as a label, and are 45 together', () => {
    expect(parse({ env: 'prod' }, { env: 'prod' }).said).toMatch(/tags\.env: is set as both a tag and a label/);
    expect(parse(many(41, 't'), many(5, 'l')).said).toMatch(
      /tags: 46 tags, including labels and fromEnv or fromFile parameters \(allowed: 45\)/,
    );
    expect(parse({}, many(46, 'l')).said).toMatch(/tags: 46 tags/);
  });

  it('are labels too, on aws alone', () => {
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
