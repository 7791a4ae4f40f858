import { describe, expect, it } from 'vitest';
import {
  isOutdated,
  machineHashInputs,
  machineHashOf,
  machineHashV1,
  unknownHash,
} from '../../src/model/machine-hash.ts';
import { anAwsSpec } from '../support/aws/an-aws-spec.ts';
import { aSpec } from '../support/planner/builders.ts';

const MADE = { provider: 'local', image: 'docker:28-dind' };
const TODAY = { machineHash: machineHashV1(MADE) };
const OTHER = { machineHash: machineHashV1({ ...MADE, image: 'docker:29-dind' }) };
const EMPTY = { hashInputs: {} };

describe('a machine', () => {
  it("is outdated when its hash differs from its pool's hash of the same version", () => {
    expect(isOutdated({ hash: TODAY.machineHash }, TODAY, EMPTY)).toBe(false);
    expect(isOutdated({ hash: TODAY.machineHash }, OTHER, EMPTY)).toBe(true);
    expect(unknownHash({ hash: TODAY.machineHash }, OTHER, EMPTY)).toBe(false);
  });

  it.each(['v0:older', 'v9:newer'])('whose hash is %s is evaluated by its recorded inputs', (hash) => {
    const record = { hashInputs: { [hash]: MADE } };
    expect(isOutdated({ hash }, TODAY, record)).toBe(false);
    expect(isOutdated({ hash }, OTHER, record)).toBe(true);
    expect(unknownHash({ hash }, OTHER, record)).toBe(false);
  });

  it.each(['v0:older', 'v9:newer', ''])('whose hash is %j is not outdated if its inputs are unknown', (hash) => {
    for (const record of [EMPTY, null, { hashInputs: { [TODAY.machineHash]: MADE } }]) {
      expect(isOutdated({ hash }, OTHER, record)).toBe(false);
      expect(unknownHash({ hash }, OTHER, record)).toBe(true);
    }
  });
});

describe('the machine hash inputs', () => {
  const config = { 'log-level': 'debug' };
  const least = anAwsSpec();
  const { aws: { image, agent } = {}, ...unsaid } = least.spec;
  const first = { instanceType: 't3.medium', disk: { sizeGiB: 20, type: 'gp3' }, spot: false };
  const ec2 = { provider: 'aws', ...first, keyName: null, image, agent };
  const before = { before: '#!/bin/sh', after: null };
  const after = { before: null, after: '#!/bin/sh' };
  const network = { securityGroupIds: ['sg-0123456789abcdef0'] };

  it.each<[string, ReturnType<typeof aSpec>, object]>([
    ['simulated', aSpec(), { provider: 'simulated' }],
    ['with engine.config', aSpec({ spec: { engine: { config } } }), { provider: 'simulated', engineConfig: config }],
    [
      'local',
      aSpec({ spec: { provider: 'local', local: { binds: ['/a:/b'] }, engine: { config } } }),
      {
        ...{
          provider: 'local',
          image: 'docker:28-dind',
          privileged: true,
          capAdd: [],
          securityOpt: [],
          cgroup: 'host',
        },
        ...{ binds: ['/a:/b'], engineConfig: config },
      },
    ],
    ['on AWS, with a minimal spec', least, ec2],
    ['on AWS, without those settings', { ...least, spec: unsaid }, { provider: 'aws', ...first }],
    ['with a Docker version', anAwsSpec({}, { engine: { version: '28.5.2' } }), { ...ec2, engineVersion: '28.5.2' }],
    ['with security groups', anAwsSpec({ network }), { ...ec2, ...network }],
    ['with a script that runs first', anAwsSpec({ userData: before }), { ...ec2, userData: before }],
    ['with a script that runs last', anAwsSpec({ userData: after }), { ...ec2, userData: after }],
    [
      'with logs in CloudWatch',
      anAwsSpec({ enableCloudWatchLogs: true }, { engine: { config } }),
      { ...ec2, enableCloudWatchLogs: true, engineConfig: config },
    ],
  ])('%s', (_, spec, expected) => expect(machineHashInputs(spec, {})).toEqual(expected));
});

describe('the machine hash of a pool', () => {
  const specWith = (spec: Record<string, unknown>) => aSpec({ workers: { web: 1, db: 1 }, spec });
  const cloud = { program: 'paper', machine: { type: 'small' }, pools: { db: { type: 'large' } } };
  const onCloud = { provider: 'cloud', program: 'paper' };
  const simulated = { machines: { managers: 'small', db: 'large' } };
  const engine = { version: '28.5.2' };

  it.each<[string, Record<string, unknown>, string, object]>([
    ['the cloud settings', { provider: 'cloud', cloud }, 'web', { ...onCloud, machine: { type: 'small' } }],
    ['its own cloud settings', { provider: 'cloud', cloud }, 'db', { ...onCloud, machine: { type: 'large' } }],
    [
      'the Docker version on a cloud',
      { provider: 'cloud', cloud, engine },
      'managers',
      { ...onCloud, machine: { type: 'small' }, engineVersion: '28.5.2' },
    ],
    ['the simulated managers', { simulated }, 'managers', { provider: 'simulated', machine: 'small' }],
    ['its own simulated machine', { simulated }, 'db', { provider: 'simulated', machine: 'large' }],
    ['the simulated Docker version', { simulated, engine }, 'web', { provider: 'simulated', engineVersion: '28.5.2' }],
  ])('covers %s', (_, spec, pool, inputs) => expect(machineHashOf(specWith(spec), pool)).toBe(machineHashV1(inputs)));
});
