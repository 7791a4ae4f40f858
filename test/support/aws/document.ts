import { stringify } from 'yaml';
import { type Account, IMAGES } from './account.ts';

export interface AwsSpecOptions {
  readonly managers: 1 | 3;
  readonly workers?: Readonly<Record<string, number>>;
  /** Instance type of the managers, and of all pools of workers. */
  readonly type?: string;
  readonly workerType?: string;
  /** Lines of a script that machines run before they join. */
  readonly after?: readonly string[];
  readonly aws?: Readonly<Record<string, unknown>>;
  readonly spec?: Readonly<Record<string, unknown>>;
}

/** A document of a cluster in this account, with the short times of tests. */
export function awsSpec(name: string, account: Account, overrides: AwsSpecOptions): string {
  const { managers, workers = {}, type = 't3.medium', workerType = type, after = [], aws = {}, spec = {} } = overrides;
  const { host, offered } = account;
  return stringify({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name, labels: { env: 'test' } },
    spec: {
      provider: 'aws',
      deletionPolicy: 'Delete',
      managers: { count: managers, machine: { instanceType: type } },
      workers: Object.entries(workers).map(([pool, count]) => ({
        name: pool,
        count,
        machine: { instanceType: workerType },
      })),
      rollout: { settle: '1s', drainTimeout: '20s' },
      health: { unhealthyAfter: '5s', startupTimeout: '180s', maxUnhealthy: '50%' },
      aws: {
        region: 'us-east-1',
        image: { id: IMAGES.engine },
        agent: account.agent,
        userData: {
          before: script(`echo ${host} download.docker.com >>/etc/hosts`),
          after: script(`curl -fsS ${offered.url}/service.tar | docker load -q`, ...after),
        },
        ...aws,
      },
      ...spec,
    },
  });
}

const script = (...lines: readonly string[]): string => ['#!/bin/sh', 'set -e', ...lines, ''].join('\n');
