import { describe, expect, it } from 'vitest';
import { differencesOf, immutableDifferences } from '../../../../src/controller/plan/lifecycle/effective-spec.ts';
import { expand } from '../../../../src/model/desired.ts';
import type { SwarmId } from '../../../../src/model/ids.ts';
import type { Difference } from '../../../../src/model/plan.ts';
import { anAwsSpec } from '../../../support/aws/an-aws-spec.ts';
import {
  aDesired,
  anInfrastructure,
  aRecord,
  aSpec,
  SOURCE,
  type SpecWish,
} from '../../../support/planner/builders.ts';
import { outdatedIn, plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation, JOINING, type Situation, withMember } from '../../../support/planner/worlds.ts';

const W1 = 'demo-web-0001';
const W2 = 'demo-web-0002';
const textOf = ({ sign, subject, change }: Difference): string => `${sign} ${subject}: ${change}`;

describe('what differs between declared and there', () => {
  const two = { workers: { web: 2 } };
  const base = aSituation({ managers: 1, web: 2 }, two);
  const found = ({ record, machines, swarm }: Situation, options: SpecWish = two, shared: readonly string[] = []) => {
    const infrastructure = anInfrastructure(machines);
    const seen = { ...infrastructure, shared: { ...infrastructure.shared, differences: shared } };
    const desired = aDesired(options);
    const view = plannersView({ ...base, record, machines, swarm }, { desired, infrastructure: seen });
    return differencesOf(desired, seen, view).map(textOf);
  };

  it('is all of a cluster that is not there yet', () => {
    expect(differencesOf(aDesired(two), anInfrastructure([]), null).map(textOf)).toEqual([
      '+ cluster demo: simulated',
      '+ pool managers: 0 → 1 nodes',
      '+ pool web: 0 → 2 nodes',
    ]);
  });

  it('is nothing when all is as declared', () => expect(found(base)).toEqual([]));

  it('is how many nodes each pool has, of those too that nobody declares any more', () => {
    const at = aSituation({ managers: 1, web: 2, none: 1, old: 3 }, two);
    expect(found(at, { managers: 3, workers: { web: 1, none: 0, next: 1 } })).toEqual([
      '~ pool managers: 1 → 3 nodes',
      '~ pool web: 2 → 1 nodes',
      '- pool none: 1 → 0 nodes',
      '+ pool next: 0 → 1 nodes',
      '- pool old: 3 → 0 nodes',
    ]);
  });

  it('is how many machines were made from another spec', () => {
    expect(found(outdatedIn(base, W2))).toEqual(['~ pool web: 1 of 2 nodes created from another machine spec']);
  });

  it('is what carries the machines, what the swarm and its nodes are set to, and what is refused, in this order', () => {
    const tier = { count: 2, nodeLabels: { tier: 'web' } };
    const options = { workers: { web: tier }, spec: { swarm: { taskHistoryLimit: 3, subnetSize: 25 } } };
    const one = withMember(base, W1, { labels: { ...base.swarm.members[1]?.labels, tier: 'web' } });
    expect(found(one, options, ['the forwarder is missing'])).toEqual([
      '~ infrastructure: the forwarder is missing',
      '~ spec.swarm.taskHistoryLimit: 5 → 3',
      `~ node ${W2}: tier is missing, declared web`,
      '! spec.swarm.subnetSize: 24 → 25 cannot be changed on a running cluster',
    ]);
  });

  it('is nothing of a node that is still joining', () => {
    expect(found(withMember(base, W1, JOINING))).toEqual([]);
  });
});

describe('what a living cluster keeps', () => {
  const refused = (before: SpecWish, after: SpecWish, swarmId: string | null = 'swarm1') =>
    immutableDifferences(aDesired(after), aRecord({ spec: aSpec(before), swarmId: swarmId as SwarmId | null })).map(
      (d) => d.subject,
    );
  const on = (provider: 'local' | 'simulated', subnet: string): SpecWish => ({
    spec: { provider, local: { subnet } },
  });
  const meshed = { spec: { swarm: { addressPools: ['10.9.0.0/16'], subnetSize: 25, dataPathPort: 4790 } } };
  const AWS = { provider: 'aws', aws: anAwsSpec().spec.aws };

  it.each<[string, () => readonly string[], readonly string[]]>([
    [
      'what its swarm was made with',
      () => refused({}, meshed),
      ['spec.swarm.addressPools', 'spec.swarm.subnetSize', 'spec.swarm.dataPathPort'],
    ],
    ['none of that before there is a swarm', () => refused({}, meshed, null), []],
    ['its provider, and no more is said of another one', () => refused({}, { spec: AWS }), ['spec.provider']],
    [
      'the network of its nodes on local',
      () => refused(on('local', '172.30.1.0/24'), on('local', '172.30.2.0/24')),
      ['spec.local.subnet'],
    ],
    [
      'nothing that stands there for another provider',
      () => refused(on('simulated', '172.30.1.0/24'), on('simulated', '172.30.2.0/24')),
      [],
    ],
    [
      'nothing that stands there for AWS when it is elsewhere',
      () => refused({ spec: { aws: AWS.aws } }, { spec: { aws: { ...AWS.aws, region: 'eu-west-1' } } }),
      [],
    ],
  ])('is %s', (_, subjects, expected) => expect(subjects()).toEqual(expected));

  const taken = (account: string, name = 'skep') => ({ roleArn: `arn:aws:iam::${account}:role/${name}` });
  it.each<[string, object, object, readonly string[]]>([
    ['its region', {}, { region: 'eu-west-1' }, ['region']],
    ['its table', {}, { tableName: 'other' }, ['tableName']],
    ['the addresses of its VPC', {}, { network: { cidr: '172.21.0.0/16' } }, ['network.cidr']],
    ['its VPC', {}, { network: { vpcId: 'vpc-0a1b2c3d', subnetIds: ['subnet-0a1b2c3d'] } }, ['network.vpcId']],
    ['its account, once a role in another one is named', {}, taken('222222222222'), ['roleArn']],
    ['its account, whatever role', taken('222222222222'), taken('333333333333'), ['roleArn']],
    ['not the role in that account', taken('222222222222'), taken('222222222222', 'other'), []],
    ['not who may reach it', {}, { network: { allow: [{ port: 443, from: ['0.0.0.0/0'] }] } }, []],
  ])('is on AWS %s', (_, before, after, expected) => {
    const differences = immutableDifferences(expand(anAwsSpec(after), SOURCE), aRecord({ spec: anAwsSpec(before) }));
    expect(differences.map(({ subject }) => subject)).toEqual(expected.map((name) => `spec.aws.${name}`));
  });
});
