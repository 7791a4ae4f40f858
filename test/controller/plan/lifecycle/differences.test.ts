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
  type SpecOptions,
} from '../../../support/planner/builders.ts';
import { outdatedIn, plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation, JOINING, type Situation, withMember } from '../../../support/planner/worlds.ts';

const W1 = 'demo-web-0001';
const W2 = 'demo-web-0002';
const textOf = ({ sign, subject, change }: Difference): string => `${sign} ${subject}: ${change}`;

describe('the diff between desired and observed state', () => {
  const two = { workers: { web: 2 } };
  const base = aSituation({ managers: 1, web: 2 }, two);
  const found = (
    { record, machines, swarm }: Situation,
    options: SpecOptions = two,
    shared: readonly string[] = [],
  ) => {
    const infrastructure = anInfrastructure(machines);
    const seen = { ...infrastructure, shared: { ...infrastructure.shared, differences: shared } };
    const desired = aDesired(options);
    const view = plannersView({ ...base, record, machines, swarm }, { desired, infrastructure: seen });
    return differencesOf(desired, seen, view).map(textOf);
  };

  it('covers everything for a cluster that does not exist yet', () => {
    expect(differencesOf(aDesired(two), anInfrastructure([]), null).map(textOf)).toEqual([
      '+ cluster demo: simulated',
      '+ pool managers: 0 → 1 nodes',
      '+ pool web: 0 → 2 nodes',
    ]);
  });

  it('is empty when the cluster matches its spec', () => expect(found(base)).toEqual([]));

  it('shows a surge node as such, and a scale-down during a rollout as a scale-down', () => {
    const surging = outdatedIn(aSituation({ managers: 1, web: 3 }, two), W1, W2);
    const replacing = '~ pool web: 2 of 2 nodes created from another machine spec, and 1 more added to replace them';
    expect(found(surging)).toEqual([replacing]);
    expect(found(surging, { workers: { web: 1 } })).toEqual(['~ pool web: 2 → 1 nodes', replacing]);
  });

  it('includes the node count of each pool, including undeclared pools', () => {
    const at = aSituation({ managers: 1, web: 2, none: 1, old: 3 }, two);
    expect(found(at, { managers: 3, workers: { web: 1, none: 0, next: 1 } })).toEqual([
      '~ pool managers: 1 → 3 nodes',
      '~ pool web: 2 → 1 nodes',
      '- pool none: 1 → 0 nodes',
      '+ pool next: 0 → 1 nodes',
      '- pool old: 3 → 0 nodes',
    ]);
  });

  it('includes the number of machines created from another machine spec', () => {
    expect(found(outdatedIn(base, W2))).toEqual(['~ pool web: 1 of 2 nodes created from another machine spec']);
  });

  it('lists infrastructure, swarm and node settings, and rejected changes, in that order', () => {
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

  it('ignores a node that is still joining', () => {
    expect(found(withMember(base, W1, JOINING))).toEqual([]);
  });
});

describe('the immutable settings of a running cluster', () => {
  const refused = (before: SpecOptions, after: SpecOptions, swarmId: string | null = 'swarm1') =>
    immutableDifferences(aDesired(after), aRecord({ spec: aSpec(before), swarmId: swarmId as SwarmId | null })).map(
      (d) => d.subject,
    );
  const on = (provider: 'local' | 'simulated', subnet: string): SpecOptions => ({
    spec: { provider, local: { subnet } },
  });
  const meshed = { spec: { swarm: { addressPools: ['10.9.0.0/16'], subnetSize: 25, dataPathPort: 4790 } } };
  const AWS = { provider: 'aws', aws: anAwsSpec().spec.aws };

  it.each<[string, () => readonly string[], readonly string[]]>([
    [
      'the options that its swarm was initialized with',
      () => refused({}, meshed),
      ['spec.swarm.addressPools', 'spec.swarm.subnetSize', 'spec.swarm.dataPathPort'],
    ],
    ['no swarm options before a swarm exists', () => refused({}, meshed, null), []],
    [
      'its provider, without further differences when that changes',
      () => refused({}, { spec: AWS }),
      ['spec.provider'],
    ],
    [
      'its node network on the local provider',
      () => refused(on('local', '172.30.1.0/24'), on('local', '172.30.2.0/24')),
      ['spec.local.subnet'],
    ],
    [
      'no settings of another provider',
      () => refused(on('simulated', '172.30.1.0/24'), on('simulated', '172.30.2.0/24')),
      [],
    ],
    [
      'no AWS settings on another provider',
      () => refused({ spec: { aws: AWS.aws } }, { spec: { aws: { ...AWS.aws, region: 'eu-west-1' } } }),
      [],
    ],
  ])('include %s', (_, subjects, expected) => expect(subjects()).toEqual(expected));

  const taken = (account: string, name = 'skep') => ({ roleArn: `arn:aws:iam::${account}:role/${name}` });
  it.each<[string, object, object, readonly string[]]>([
    ['its region', {}, { region: 'eu-west-1' }, ['region']],
    ['its table', {}, { tableName: 'other' }, ['tableName']],
    ['the address range of its VPC', {}, { network: { cidr: '172.21.0.0/16' } }, ['network.cidr']],
    ['its VPC', {}, { network: { vpcId: 'vpc-0a1b2c3d', subnetIds: ['subnet-0a1b2c3d'] } }, ['network.vpcId']],
    ['its account, when a role in another account is specified', {}, taken('222222222222'), ['roleArn']],
    ['its account, regardless of the role', taken('222222222222'), taken('333333333333'), ['roleArn']],
    ['no role within that account', taken('222222222222'), taken('222222222222', 'other'), []],
    ['no access rules', {}, { network: { allow: [{ port: 443, from: ['0.0.0.0/0'] }] } }, []],
  ])('on AWS include %s', (_, before, after, expected) => {
    const differences = immutableDifferences(expand(anAwsSpec(after), SOURCE), aRecord({ spec: anAwsSpec(before) }));
    expect(differences.map(({ subject }) => subject)).toEqual(expected.map((name) => `spec.aws.${name}`));
  });
});
