import { describe, expect, it } from 'vitest';
import { managedLabels } from '../../../src/controller/plan/nodes.ts';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import { expand } from '../../../src/model/desired.ts';
import { aDesired, aMachine, aMember, SOURCE } from '../../support/planner/builders.ts';

const AWS = `
  aws:
    region: eu-west-3
    image: {id: ami-0123456789abcdef0}
    agent: {source: "https://example.com/a.tgz", sha256: "${'0'.repeat(64)}"}`;
const inNetwork = (network: string) => `${AWS}\n    network: {${network}}`;
const GIVEN = 'vpcId: vpc-0a1b2c3d, subnetIds: [subnet-0a1b2c3d]';
function parse(more: string, aws = AWS) {
  const text = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: edge}
spec:
  provider: aws
${more}${aws}
`;
  const [document] = parseFile('a.yaml', Buffer.from(text)).documents;
  return { spec: document?.spec ?? null, said: (document?.errors ?? []).map(({ message }) => message).join('\n') };
}
const POOLS =
  '  managers: {count: 1}\n  workers: [{name: web, count: 1}, {name: big, count: 1, machine: {instanceType: m6i.large, spot: true}}]';
function good(more = POOLS, aws = AWS) {
  const { spec, said } = parse(more, aws);
  if (!spec) throw new Error(said);
  return expand(spec, SOURCE);
}

describe('an AWS spec', () => {
  it('is still valid with every default filled in', () => {
    const { spec } = good();
    expect(parseFile('a.yaml', JSON.stringify(spec)).documents).toMatchObject([{ errors: [], spec }]);
  });

  it.each([
    'userData: {before: "PASSWORD=hunter2"}',
    'userData: "#!/bin/sh hunter2"',
    'externalId: "hunter2 !"',
    'template: {url: "s3://ada:hunter2@b/c", pools: {}}',
  ])('is rejected without quoting the secret in %s', (field) => {
    const { said } = parse(POOLS, `${AWS}\n    ${field}`);
    expect(said).toMatch(/\(not shown\)|…@/);
    expect(said).not.toContain('hunter2');
  });

  it('requires confirmation for deletion by default', () => {
    expect(good().spec.spec.deletionPolicy).toBe('Confirm');
    expect(good(`${POOLS}\n  deletionPolicy: Delete`).spec.spec.deletionPolicy).toBe('Delete');
    expect(aDesired().spec.spec.deletionPolicy).toBe('Delete');
  });

  it.each([
    ['without spec.aws', POOLS, '', /spec\.aws \(required keys: region, image, agent\)/],
    ['with zones of another region', '  managers: {count: 1, zones: [a]}', AWS, /not a zone in eu-west-3/],
    [
      'whose machines share addresses with its overlays',
      POOLS,
      `${AWS}\n    network: {cidr: 10.200.0.0/16}`,
      /overlaps/,
    ],
    [
      'whose overlays share addresses with the default network',
      '  managers: {count: 1}\n  swarm: {addressPools: [172.20.0.0/16]}',
      AWS,
      /172\.20\.0\.0\/16 overlaps/,
    ],
    ['with a VPC and no subnets', POOLS, inNetwork('vpcId: vpc-0a1b2c3d'), /vpcId: requires subnetIds/],
    ['with subnets and no VPC', POOLS, inNetwork('subnetIds: [subnet-0a1b2c3d]'), /subnetIds: requires vpcId/],
    [
      'with security groups and no VPC',
      POOLS,
      inNetwork('securityGroupIds: [sg-0a1b2c3d]'),
      /securityGroupIds: requires vpcId/,
    ],
    [
      'with a VPC and a network of its own',
      POOLS,
      inNetwork(`${GIVEN}, cidr: 172.21.0.0/16`),
      /cidr: .*cannot be combined with vpcId/,
    ],
    ['with a VPC and zones', '  managers: {count: 1, zones: [eu-west-3a]}', inNetwork(GIVEN), /across all subnetIds/],
    [
      'with the raft port open',
      POOLS,
      inNetwork('allow: [{port: 2377, from: [0.0.0.0/0]}]'),
      /2377 is reserved for swarm traffic/,
    ],
    [
      'with the gossip port open',
      POOLS,
      inNetwork('allow: [{port: 7946, from: [0.0.0.0/0]}]'),
      /7946 is reserved for swarm traffic/,
    ],
    [
      'with the VXLAN port open',
      POOLS,
      inNetwork('allow: [{port: 4789, protocol: udp, from: [0.0.0.0/0]}]'),
      /4789 is reserved for swarm traffic/,
    ],
    ['with a port open to no source', POOLS, inNetwork('allow: [{port: 443, from: []}]'), /from/],
    [
      'with a port open for an address with host bits',
      POOLS,
      inNetwork('allow: [{port: 443, from: [10.0.0.1/8]}]'),
      /did you mean 10\.0\.0\.0\/8/,
    ],
    [
      'with too many ingress rules',
      POOLS,
      inNetwork(`allow: [{port: 443, from: [${Array.from({ length: 21 }, (_, i) => `10.${i}.0.0/16`)}]}]`),
      /21 ingress rules/,
    ],
    [
      'whose balancer has a port twice',
      POOLS,
      `${AWS}\n    balancer: {listeners: [{port: 443, to: 80}, {port: 443, to: 81}]}`,
      /duplicate port 443/,
    ],
    [
      'whose balancer targets the raft port',
      POOLS,
      `${AWS}\n    balancer: {listeners: [{port: 443, to: 2377}]}`,
      /2377 is reserved for swarm traffic/,
    ],
    [
      'whose balancer has subnets and no VPC',
      POOLS,
      `${AWS}\n    balancer: {subnetIds: [subnet-0a1b2c3d]}`,
      /subnetIds: requires network\.vpcId/,
    ],
    [
      'whose balancer targets an unknown pool',
      POOLS,
      `${AWS}\n    balancer: {pools: [edge]}`,
      /"edge" is not a pool of this cluster/,
    ],
    [
      'with policies on a template version that does not support them',
      POOLS,
      `${AWS}\n    nodePolicies: [arn:aws:iam::aws:policy/a]`,
      /requires templateVersion: 2/,
    ],
    ['with an invalid policy', POOLS, `${AWS}\n    nodePolicies: [admin]`, /the ARN of a policy/],
    ['with an invalid role', POOLS, `${AWS}\n    roleArn: skep`, /the ARN of a role/],
    ['with an invalid table name', POOLS, `${AWS}\n    tableName: a/b`, /a table name/],
    ['with an external id and no role', POOLS, `${AWS}\n    externalId: ours`, /requires roleArn/],
    ['with no image', POOLS, AWS.replace('id: ami-0123456789abcdef0', 'rootDevice: /dev/sda1'), /neither id nor ssm/],
    ['with two images', POOLS, AWS.replace('{id:', '{ssm: /aws/service/x, id:'), /both id and ssm/],
    ['with a script that names no interpreter', POOLS, `${AWS}\n    userData: {before: "echo hi"}`, /starts with #!/],
    [
      'with a script too large for user data',
      POOLS,
      `${AWS}\n    userData: {after: "#!/bin/sh ${'ä'.repeat(1_020)}"}`,
      /2050 bytes \(allowed: 2048\)/,
    ],
    [
      'with a daemon.json too large for a parameter',
      `${POOLS}\n  engine: {config: {registry-mirrors: [${'x'.repeat(2_900)}]}}`,
      AWS,
      /engine\.config: .*allowed on aws/,
    ],
    [
      'with two log drivers',
      `${POOLS}\n  engine: {config: {log-driver: local}}`,
      `${AWS}\n    enableCloudWatchLogs: true`,
      /log-driver: conflicts with/,
    ],
    [
      'with options for two log drivers',
      `${POOLS}\n  engine: {config: {log-opts: {max-size: 1m}}}`,
      `${AWS}\n    enableCloudWatchLogs: true`,
      /log-opts: conflicts with/,
    ],
    ['whose network is too small', POOLS, `${AWS}\n    network: {cidr: 10.1.0.0/24}`, /between \/16 and \/22/],
    [
      'with more machines than its network has addresses for',
      '  managers: {count: 1}\n  workers: [{name: web, count: 753}]',
      `${AWS}\n    network: {cidr: 10.1.0.0/22}`,
      /workers\[0\]\.count: .*754 machines \(allowed: 753/,
    ],
    [
      'with more machines than a zone has addresses for',
      '  managers: {count: 1}\n  workers: [{name: a, count: 200, zones: [eu-west-3a]}, {name: b, count: 52, zones: [eu-west-3a]}]',
      `${AWS}\n    network: {cidr: 10.1.0.0/22}`,
      /workers\[0\]\.count: .*252 machines \(allowed: 251/,
    ],
    [
      'whose agent URL is too long for user data',
      POOLS,
      `${AWS.replace('a.tgz', `a.tgz?${'x'.repeat(1_000)}`)}
    userData: {before: "#!/bin/sh ${'x'.repeat(2_000)}", after: "#!/bin/sh ${'x'.repeat(2_000)}"}
  engine: {config: {registry-mirrors: [${'x'.repeat(2_800)}]}}`,
      /agent\.source: 10\d\d characters \(allowed with this userData and engine\.config: \d+/,
    ],
    ['with spot managers', '  managers: {count: 1, machine: {spot: true}}', AWS, /spot/],
    ['whose agent URL contains shell metacharacters', POOLS, AWS.replace('a.tgz', "a'$(x)"), /URL/],
  ])('is rejected %s', (_, more, aws, why) => {
    expect(parse(more, aws).said).toMatch(why);
  });

  it.each([
    ['ssh: {user: ubuntu}', 'id: ami-0123456789abcdef0', 1],
    ['ssh: {user: ubuntu}', 'id: ami-0123456789abcdef0, rootDevice: /dev/sda1', 0],
    ['ssh: {}', 'ssm: /aws/service/canonical/ubuntu/server/24.04/stable/current/amd64/hvm/ebs-gp3/ami-id', 1],
    ['ssh: {user: admin}', 'ssm: /aws/service/debian/release/12/latest/amd64', 0],
  ])('gets a warning about the root device if the image looks like Ubuntu: %s, %s', (access, image, count) => {
    const aws = AWS.replace('id: ami-0123456789abcdef0', image);
    const { warnings } = good('  managers: {count: 3}', `${aws}\n    access: {${access}}`);
    expect(warnings.filter((text) => /rootDevice/.test(text))).toHaveLength(count);
  });

  it.each([
    [['t4g.medium', 't3.medium'], 1],
    [['m5.large', 'im4gn.large'], 1],
    [['t4g.medium', 'a1.large', 'x2gd.large', 'c7gn.large', 'is4gen.large'], 0],
    [['t3.medium', 'g4dn.xlarge', 'g6.xlarge', 'hpc6id.32xlarge', 'u-6tb1.56xlarge', 'p5en.48xlarge'], 0],
  ])('gets a warning if one image is used for two CPU architectures: %s', ([managers, ...workers], count) => {
    const machine = (type = '') => `machine: {instanceType: ${type}}`;
    const pools = workers.map((type, i) => `{name: w${i}, count: 1, ${machine(type)}}`);
    const { warnings } = good(`  managers: {count: 3, ${machine(managers)}}\n  workers: [${pools}]`);
    expect(warnings.filter((text) => /Arm/.test(text))).toHaveLength(count);
  });

  it.each(['eu-west-3', 'us-gov-west-1', 'cn-northwest-1', 'eusc-de-east-1'])('may target %s', (region) => {
    expect(good('  managers: {count: 3}', AWS.replace('eu-west-3', region)).spec.spec.aws?.region).toBe(region);
  });

  it('lets EC2 name the machines, and creates them from the settings of each pool', () => {
    const { namedBy, pools } = good();
    expect(namedBy).toBe('provider');
    expect(aDesired().namedBy).toBe('skep');
    const [managers, web, big] = pools;
    expect(managers?.machineHash).toBe(web?.machineHash);
    expect(big?.machineHash).not.toBe(web?.machineHash);
    const changed = (from: string, to: string) => good(POOLS, AWS.replace(from, to)).pools[1]?.machineHash;
    for (const [from, to] of [
      ['ami-0123456789abcdef0', 'ami-00000000000000000'],
      ['id: ami-0123456789abcdef0', 'ssm: /aws/service/x'],
      ['a.tgz', 'b.tgz'],
      ['0000"', '0001"'],
      ['region: eu-west-3', 'region: eu-west-3\n    keyName: ops'],
    ] as const)
      expect(changed(from, to)).not.toBe(web?.machineHash);
    for (const more of [
      'terminationProtection: false',
      'tableName: other',
      'tags: {cost-centre: "42"}',
      'roleArn: arn:aws:iam::222222222222:role/skep',
      'network: {allow: [{port: 443, from: [0.0.0.0/0]}]}\n    access: {ssh: {from: [203.0.113.7/32]}}',
      `network: {${GIVEN}}`,
    ])
      expect(changed('region: eu-west-3', `region: eu-west-3\n    ${more}`)).toBe(web?.machineHash);
    const grouped = changed(
      'region: eu-west-3',
      `region: eu-west-3\n    network: {${GIVEN}, securityGroupIds: [sg-0a1b2c3d]}`,
    );
    expect(grouped).not.toBe(web?.machineHash);
    for (const more of [
      'enableCloudWatchLogs: true',
      'userData: {before: "#!/bin/sh"}',
      'userData: {after: "#!/bin/sh"}',
    ])
      expect(changed('region: eu-west-3', `region: eu-west-3\n    ${more}`)).not.toBe(web?.machineHash);
  });

  it('accepts spec.backups only with access.ssh', () => {
    const backups = `${POOLS}\n  backups: {to: "s3:s3.amazonaws.com/backups", env: backup.env}`;
    expect(parse(backups).said).toContain('requires spec.aws.access.ssh');
    expect(parse(backups, `${AWS}\n    access: {ssh: {user: admin}}`).said).toBe('');
  });

  it('labels the nodes that are spot instances', () => {
    const [, web, big] = good().pools;
    if (!web || !big) throw new Error('no pools');
    const labels = (pool: typeof web) => managedLabels(pool, aMachine('i-0a'), aMember('n'))['skep.lifecycle'];
    expect([labels(web), labels(big)]).toEqual(['on-demand', 'spot']);
  });
});

describe('a cluster with its own controller instance', () => {
  const aws = `${AWS.replace('example.com', 'own-1a.s3.eu-west-3.amazonaws.com')}\n    access: {ssh: {user: admin}}`;
  const errorsOf = (more: string, block = aws) =>
    parse(`${POOLS}\n  controller: {runsOn: Instance}${more}`, block).said;
  const backups = (to: string): string => `\n  backups: {to: "${to}", env: backup.env}`;

  it.each(['s3:s3.amazonaws.com/own-1a/backups', 's3:https://own-1a.s3.eu-west-3.amazonaws.com/x'])(
    "refuses the backup repository %s, which is in the controller's bucket",
    (to) => expect(errorsOf(backups(to))).toContain("is in the controller's bucket"),
  );
  it('accepts another bucket, but no role in another account', () => {
    expect(errorsOf(backups('s3:s3.amazonaws.com/own-1a-backups'))).toBe('');
    expect(errorsOf('', `${aws}\n    roleArn: arn:aws:iam::123456789012:role/x`)).toContain('cannot be combined');
  });
});
