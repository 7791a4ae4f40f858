import { describe, expect, it } from 'vitest';
import type { ClusterName } from '../../../src/model/ids.ts';
import { desiredBase, desiredPools } from '../../../src/providers/aws/shipped/desired-stacks.ts';
import type { ClusterRef } from '../../../src/providers/refs.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';
import { readTemplate } from '../../support/aws/cloudformation-template.ts';

const OPTIONS = { owner: 'me', table: 'skep', image: { id: 'ami-0123456789abcdef0', fault: null } };
const BASE = {
  Subnets: 'subnet-a,subnet-b,subnet-c',
  Zones: 'eu-west-3a,eu-west-3b,eu-west-3c',
  ManagerSecurityGroups: 'sg-nodes,sg-outside,sg-managers',
  WorkerSecurityGroups: 'sg-nodes,sg-outside',
};
function ref(aws: object = {}, engine: object = {}, zones: readonly string[] = []): ClusterRef {
  const spec = anAwsSpec(aws, { engine: { config: engine }, workers: [{ name: 'web', count: 1, zones }] });
  return { cluster: 'one' as ClusterName, spec, path: 'one.yaml' };
}
const web = (at: ClusterRef, base: Readonly<Record<string, string>> = BASE) => desiredPools(at, base, OPTIONS)[1];
const decoded = (text = ''): string => Buffer.from(text, 'base64').toString();

describe('the stacks of a cluster', () => {
  it('set every parameter of their templates', () => {
    const nodeBoundary = 'arn:aws:iam::123456789012:policy/skep-nodes-eu-west-3';
    expect(
      Object.keys(desiredBase(ref({ templateVersion: 2 }), { ...OPTIONS, nodeBoundary }).parameters).sort(),
    ).toEqual(Object.keys(readTemplate('base').Parameters).sort());
    expect(Object.keys(web(ref())?.parameters ?? {}).sort()).toEqual(
      Object.keys(readTemplate('pool').Parameters).sort(),
    );
  });

  it('divide a network of any size into quarters', () => {
    const bits = (cidr: string) => desiredBase(ref({ network: { cidr } }), OPTIONS).parameters.SubnetBits;
    expect(['10.0.0.0/16', '10.0.0.0/20', '10.0.0.0/22'].map(bits)).toEqual(['14', '10', '8']);
  });

  it('allow the declared ingress, without duplicate rules', () => {
    const allow = [
      { port: 443, from: ['0.0.0.0/0', '10.0.0.0/8'] },
      { port: 22, from: ['203.0.113.7/32'] },
    ];
    const { parameters } = desiredBase(
      ref({ network: { allow }, access: { ssh: { from: ['203.0.113.7/32'] } } }),
      OPTIONS,
    );
    const given = Array.from({ length: 5 }, (_, i) => parameters[`Allow${i + 1}`]);
    expect(given).toEqual(['tcp,443,0.0.0.0/0', 'tcp,443,10.0.0.0/8', 'tcp,22,203.0.113.7/32', '', '']);
  });

  it('place pools in their declared zones, and report a zone that has no subnet', () => {
    expect(web(ref())).toMatchObject({ parameters: { Subnets: BASE.Subnets }, fault: null });
    const zoned = web(ref({}, {}, ['eu-west-3c', 'eu-west-3a']));
    expect(zoned).toMatchObject({ parameters: { Subnets: 'subnet-a,subnet-c' }, fault: null });
    expect(web(ref({}, {}, ['eu-west-3a', 'eu-west-3d']))?.fault).toContain('not in eu-west-3d');
  });

  it('use the image from the SSM parameter for pools, and report a parameter that names no image', () => {
    const at = ref({ image: { ssm: '/aws/service/some/image' } });
    const wanted = (image: { id: string; fault: string | null }) => desiredPools(at, BASE, { ...OPTIONS, image })[1];
    expect(wanted({ id: 'ami-00000001', fault: null })).toMatchObject({
      parameters: { ImageId: 'ami-00000001' },
      fault: null,
    });
    expect(wanted({ id: '', fault: 'there is none' })?.fault).toBe('there is none');
  });

  it("attach custom security groups to machines in addition to skep's", () => {
    const network = { vpcId: 'vpc-0a1b2c3d', subnetIds: ['subnet-0a1b2c3d'], securityGroupIds: ['sg-0a1b2c3d'] };
    expect(desiredBase(ref({ network }), OPTIONS).parameters).toMatchObject({
      VpcId: 'vpc-0a1b2c3d',
      SubnetIds: 'subnet-0a1b2c3d',
    });
    expect(web(ref({ network }))?.parameters.SecurityGroups).toBe('sg-nodes,sg-outside,sg-0a1b2c3d');
  });

  it('send container logs to CloudWatch if declared, regardless of the rest of daemon.json', () => {
    const at = ref({ enableCloudWatchLogs: true }, { 'registry-mirrors': ['https://mirror.example.com'] });
    expect(desiredBase(at, OPTIONS).parameters.EnableCloudWatchLogs).toBe('true');
    expect(JSON.parse(decoded(web(at)?.parameters.EngineConfig))).toEqual({
      'registry-mirrors': ['https://mirror.example.com'],
      'log-driver': 'awslogs',
      'log-opts': { 'awslogs-region': 'eu-west-3', 'awslogs-group': '/skep/one', tag: '{{.Name}}/{{.ID}}' },
    });
    expect(readTemplate('base').Resources.Logs?.Properties.LogGroupName).toEqual({
      'Fn::Sub': `/skep/\${ClusterName}`,
    });
    expect(web(ref())?.parameters.EngineConfig).toBe('');
  });

  it('pass user scripts through unchanged', () => {
    const before = '#!/bin/sh\necho \'ä\' "$HOME"\n';
    const parameters = web(ref({ userData: { before } }))?.parameters;
    expect([decoded(parameters?.UserDataBefore), parameters?.UserDataAfter]).toEqual([before, '']);
  });
});
