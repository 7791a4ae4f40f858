import { expect, it } from 'vitest';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import { machineHashOf } from '../../../src/model/machine-hash.ts';

const GOOD = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: prod}
spec:
  provider: cloud
  managers: {count: 1}
  workers: [{name: web, count: 2}]
  cloud:
    program: docker
    machine: {image: "machine:1"}
    pools: {web: {size: 2}}
`;

const errors = (text: string): readonly string[] =>
  parseFile('prod.yaml', text).documents.flatMap((document) =>
    document.errors.map(({ line, column, message }) => `${line}:${column} ${message}`),
  );

it('a cloud spec names a plugin and its machine settings', () => {
  expect(errors(GOOD)).toEqual([]);
});

it.each([
  // A document brings no program.
  ['program: docker', 'program: ../docker', '9:14 spec.cloud.program: "../docker" is not allowed'],
  ['program: docker', 'program: /tmp/docker', '9:14 spec.cloud.program: "/tmp/docker" is not allowed'],
  ['program: docker', 'program: docker.sh', '9:14 spec.cloud.program: "docker.sh" is not allowed'],
  [GOOD.slice(GOOD.indexOf('  cloud:\n')), '', 'spec.provider: cloud requires spec.cloud (required key: program)'],
  ['{web: {size', '{wbe: {size', 'spec.cloud.pools.wbe: is not a pool of this cluster (allowed: managers, web)'],
  ['name: web, ', 'name: web, machine: {spot: true}, ', 'machine: applies only to provider aws: use spec.cloud.pools'],
  ['size: 2', 'size: {a: 1}', 'spec.cloud.pools.web.size'],
])('%s → %s is a validation error', (from, to, told) => {
  expect(errors(GOOD.replace(from, to)).join('\n')).toContain(told);
});

it('host maintenance requires SSH access, and reboots apply only to servers that are not replaced', () => {
  const withCare = (care: string, provider = 'cloud') =>
    errors(GOOD.replace('provider: cloud', `provider: ${provider}\n  care: ${care}`)).join('\n');
  expect(withCare('{reboot: Report, images: {above: 80%}}')).toBe('');
  expect(withCare('{reboot: WhenNeeded}')).toContain('(provider hosts); machines on cloud are replaced');
  expect(withCare('{images: {above: 80%}}', 'local')).toContain(
    'spec.care.images: applies only to machines that skep reaches',
  );
});

it('adding fallback machine types replaces no machine', () => {
  const hashWith = (type: string): string => {
    const [document] = parseFile('prod.yaml', GOOD.replace('{image:', `{type: ${type}, image:`)).documents;
    if (!document?.spec) throw new Error('it cannot be read');
    return machineHashOf(document.spec, 'web');
  };
  expect(hashWith('[small, large]')).toBe(hashWith('small'));
  expect(hashWith('[large, small]')).not.toBe(hashWith('small'));
});
