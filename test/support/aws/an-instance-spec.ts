import { clusterSpecSchema } from '../../../src/model/cluster-spec/schema.ts';

/** The cluster `prod` with a controller on its own instance, as its file has it. */
export const anInstanceSpec = (ssh: object = {}) => ({
  apiVersion: 'skep/v1alpha1',
  kind: 'ClusterSpec',
  metadata: { name: 'prod' },
  spec: {
    provider: 'aws',
    controller: { runsOn: 'Instance' },
    managers: { count: 3 },
    aws: {
      region: 'eu-west-3',
      templateVersion: 2,
      image: { id: 'ami-12345678' },
      agent: { source: 'https://bucket.s3.eu-west-3.amazonaws.com/releases/1.tgz', sha256: '0'.repeat(64) },
      keyName: 'skep-prod-Controller',
      network: { vpcId: 'vpc-12345678', subnetIds: ['subnet-12345678'], securityGroupIds: ['sg-12345678'] },
      access: { ssh: { user: 'admin', ...ssh } },
    },
  },
});

export const anInstanceDocument = (ssh: object = {}) => ({
  spec: clusterSpecSchema.parse(anInstanceSpec(ssh)),
  path: 'prod.yaml',
});
