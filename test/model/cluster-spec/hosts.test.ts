import { expect, it } from 'vitest';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';

const GOOD = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: prod}
spec:
  provider: hosts
  managers: {count: 1}
  workers: [{name: web, count: 2}, {name: data, count: 1}]
  hosts:
    machines:
      - {name: m1, ssh: "deploy@203.0.113.11:2222", pool: managers}
      - {name: w1, ssh: "[2001:db8::1]", pool: web, address: 10.0.0.21}
      - {name: w2, ssh: w2, pool: web}
      - {name: s1, ssh: s1}
`;

const errors = (text: string): readonly string[] =>
  parseFile('prod.yaml', text).documents.flatMap((document) =>
    document.errors.map(({ line, column, message }) => `${line}:${column} ${message}`),
  );

it('a hosts spec has one entry per server, and a pool may rely on spares', () => {
  expect(errors(GOOD)).toEqual([]);
});

it.each([
  ['ssh: w2', 'ssh: "-oProxyCommand=x"', 'spec.hosts.machines[2].ssh: "-oProxyCommand=x" is not allowed'],
  ['name: s1', 'name: w1', 'duplicate "w1" (first used at spec.hosts.machines[1].name)'],
  ['ssh: s1', 'ssh: w2', 'duplicate "w2"'],
  ['ssh: w2, pool: web', 'ssh: w2, pool: wbe', '"wbe" is not a pool of this cluster (allowed: managers, web, data)'],
  [
    'data, count: 1',
    'data, count: 2',
    '7:56 spec.workers[1].count: is 2, but spec.hosts.machines has only 1 including spares for data',
  ],
  ['web, count: 2', 'web, count: 3', 'spec.workers[1].count: is 1, but spec.hosts.machines has only 0 for data'],
  [
    'managers: {count: 1}',
    'managers: {count: 3}',
    '6:21 spec.managers.count: is 3, but spec.hosts.machines has only 1 for managers',
  ],
  ['managers: {count: 1}', 'managers: {count: 1, zones: [a]}', 'zones: applies only to machines that skep creates'],
  [
    '  managers:',
    '  engine: {version: "28.5.2", config: {debug: true}}\n  managers:',
    'skep does not manage daemon.json on hosts',
  ],
  [
    'ssh: w2',
    'ssh: w2, hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0d',
    'incomplete host key (allowed: a key written by skep trust)',
  ],
  [
    '  hosts:',
    '  hosts:\n    ssh: {jump: "a b"}',
    'spec.hosts.ssh.jump: invalid bastion (allowed: a destination as for ssh -J',
  ],
  ['  hosts:', '  hosts:\n    ssh: {jump: [a, -b]}', 'spec.hosts.ssh.jump[1]: invalid bastion (allowed: a destination'],
  ['  hosts:', '  hosts:\n    ssh: {jump: []}', 'spec.hosts.ssh.jump'],
  ['  hosts:', '  care: {images: {above: 100%}}\n  hosts:', 'spec.care.images.above: "100%" is not allowed'],
  ['  hosts:', '  care: {images: {unusedFor: 7d}}\n  hosts:', 'spec.care.images.above'],
  ['10.0.0.21', '10.0.0', 'not an IPv4 address (allowed: one such as 10.0.0.21)'],
])('%s → %s', (from, to, expected) => {
  expect(errors(GOOD.replace(from, to)).join('\n')).toContain(expected);
});

it.each(['b', 'ops@b,c:22', '[ops@b, c]'])('a hosts spec accepts the bastion %s', (jump) =>
  expect(
    errors(GOOD.replace('  hosts:', `  hosts:\n    ssh: {jump: ${jump.startsWith('[') ? jump : `"${jump}"`}}`)),
  ).toEqual([]),
);

it('a hosts spec with all defaults filled in is valid', () => {
  const [document] = parseFile('prod.yaml', GOOD).documents;
  expect(errors(JSON.stringify(document?.spec))).toEqual([]);
});

it('a missing spec.hosts block is reported', () => {
  expect(errors(GOOD.slice(0, GOOD.indexOf('  hosts:')))).toEqual([
    '5:13 spec.provider: hosts requires spec.hosts (required key: machines)',
  ]);
});
