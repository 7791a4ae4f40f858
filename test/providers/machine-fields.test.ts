import { describe, expect, it } from 'vitest';
import { requestFor } from '../../src/controller/plan/pools/machines.ts';
import { type CloudBlock, settingsOf } from '../../src/model/cluster-spec/cloud-schema.ts';
import type { ClusterSpec } from '../../src/model/cluster-spec/schema.ts';
import { type DesiredPool, expand } from '../../src/model/desired.ts';
import type { ClusterName, MachineId, ProviderKind } from '../../src/model/ids.ts';
import type { MachineRequest } from '../../src/model/step.ts';
import { desiredPools } from '../../src/providers/aws/shipped/desired-stacks.ts';
import { userDataOf } from '../../src/providers/cloud/user-data.ts';
import { machineOptions } from '../../src/providers/local/machine-options.ts';
import { installScript } from '../../src/providers/remote/engine/install-script.ts';
import { anAwsSpec } from '../support/aws/an-aws-spec.ts';
import { SOURCE } from '../support/planner/builders.ts';

const NOT = 'no machine is made from it' as const;

/** Another value than the usual one for every field, also within blocks. A map counts as one field. */
type Other<T> = T extends readonly unknown[]
  ? T
  : T extends object
    ? string extends keyof T
      ? T
      : { readonly [Field in keyof T]-?: typeof NOT | Other<NonNullable<T[Field]>> }
    : T;

type Spec = ClusterSpec['spec'];
type Fields<Kind extends ProviderKind> = {
  readonly pool: Other<Spec['workers'][number]>;
  readonly engine: Other<Spec['engine']>;
} & {
  readonly [Block in Kind]: Other<NonNullable<Spec[Block]>>;
};

/** No provider makes machines from these. */
const POOL = {
  ...{ name: NOT, count: NOT, idleAfter: NOT, zones: NOT, nodeLabels: NOT, localData: NOT, rollout: NOT, health: NOT },
  machine: NOT,
};

/**
 * What machines are made from on each provider. The compiler asks for each new field: give it a value, which must then
 * reach the machines, or `NOT`.
 */
const FIELDS: { readonly [Kind in ProviderKind]: Fields<Kind> } = {
  aws: {
    pool: { ...POOL, machine: { instanceType: 'm6i.large', disk: { sizeGiB: 40, type: 'gp2' }, spot: true } },
    engine: { version: '28.5.2', config: { 'log-level': 'warn' } },
    aws: {
      keyName: 'ops',
      image: { id: 'ami-00000001', ssm: '/an/image', rootDevice: '/dev/sda1' },
      agent: { source: 'https://example.com/other.tgz', sha256: '1'.repeat(64) },
      userData: { before: '#!/bin/sh', after: '#!/bin/sh' },
      enableCloudWatchLogs: true,
      network: { securityGroupIds: ['sg-0a1b2c3d'], cidr: NOT, vpcId: NOT, subnetIds: NOT, allow: NOT },
      ...{
        region: NOT,
        accountId: NOT,
        roleArn: NOT,
        externalId: NOT,
        access: NOT,
        balancer: NOT,
        tableName: NOT,
        tags: NOT,
      },
      ...{
        templateVersion: NOT,
        nodePolicies: NOT,
        template: NOT,
        parameters: NOT,
        terminationProtection: NOT,
        onStackFailure: NOT,
      },
    },
  },
  cloud: {
    pool: POOL,
    engine: { version: '28.5.2', config: { 'log-level': 'warn' } },
    cloud: {
      ...{ machine: { type: 'large' }, pools: { web: { type: 'large' } } },
      // It cannot change on a living cluster.
      program: NOT,
      ...{ zones: NOT, ssh: NOT, limit: NOT, publicSwarm: NOT },
    },
  },
  hosts: {
    pool: POOL,
    engine: { version: NOT, config: NOT },
    hosts: { ssh: NOT, machines: NOT },
  },
  local: {
    pool: POOL,
    engine: { version: NOT, config: { 'log-level': 'warn' } },
    local: {
      ...{ image: 'docker:29-dind', privileged: false, capAdd: ['NET_ADMIN'], securityOpt: ['seccomp=unconfined'] },
      ...{ cgroup: 'private', binds: ['/a:/b'] },
      ...{ subnet: NOT, zones: NOT, preloadImages: NOT, publish: NOT, follow: NOT },
    },
  },
  simulated: {
    pool: POOL,
    engine: { version: NOT, config: NOT },
    // Nothing makes a machine from `machines`. A simulation shows that they are replaced.
    simulated: { bootTime: NOT, zones: NOT, machines: NOT },
  },
};

/** Without the machine's hash. */
function requestOf(spec: ClusterSpec): MachineRequest {
  const pool = expand(spec, SOURCE).pools.at(-1) as DesiredPool;
  return { ...requestFor(pool, 'one-web-a1b2' as MachineId, 'a'), hash: '' };
}
const REQUEST = { file: 'src/controller/plan/pools/machines.ts', ask: requestOf };

/** What each provider asks for when it makes a worker, without the machine's hash, and the file that says so. */
const ASKED: Readonly<Record<ProviderKind, { readonly file: string; ask(spec: ClusterSpec): unknown }>> = {
  aws: {
    file: 'src/providers/aws/shipped/desired-stacks.ts',
    ask: (spec) => {
      const ref = { cluster: 'one' as ClusterName, spec, path: SOURCE.path };
      // Otherwise Systems Manager says which image its parameter names.
      const image = { id: `${spec.spec.aws?.image?.ssm ?? spec.spec.aws?.image?.id}`, fault: null };
      return { ...desiredPools(ref, {}, { owner: 'me', table: 'skep', image }).at(-1)?.parameters, MachineHash: '' };
    },
  },
  cloud: {
    file: 'src/providers/cloud/machines.ts',
    ask: ({ spec }) => {
      const block = spec.cloud as CloudBlock;
      const machine = { name: 'one-web-a1b2', authorizedKeys: [], hostKey: '' };
      const userData = userDataOf({ ...machine, engineConfig: spec.engine.config });
      const engine = spec.engine.version && installScript(spec.engine.version, true);
      return { settings: settingsOf(block, 'web'), userData, engine };
    },
  },
  hosts: REQUEST,
  local: {
    file: 'src/providers/local/machine-options.ts',
    ask: (spec) => {
      const { local, engine } = spec.spec;
      const request = requestOf(spec);
      const facts = { owner: 'me', cluster: 'one' as ClusterName, request, address: '10.0.0.1', createdAt: 0 };
      return machineOptions(facts, local, engine.config);
    },
  },
  simulated: REQUEST,
};

const KINDS = Object.keys(FIELDS) as ProviderKind[];
const rows = KINDS.flatMap((kind) => {
  const { pool, ...blocks } = FIELDS[kind];
  const leaves = [...leavesOf(pool, ['workers', '0']), ...leavesOf(blocks, [])];
  return leaves.map(({ path, value }) => ({ kind, field: `spec.${path.join('.')}`, path, value }));
});

describe('a machine', () => {
  it.each(rows)(
    'on $kind is created from $field, and replaced when it changes',
    async ({ kind, field, path, value }) => {
      const cloud = { program: 'docker', pools: { web: {} } };
      const usual = anAwsSpec({}, { provider: kind, cloud, workers: [{ name: 'web', count: 1, machine: {} }] });
      const changed = structuredClone(usual);
      put(changed.spec, path, value);
      const { file, ask } = ASKED[kind];
      const hashOf = (spec: ClusterSpec) => expand(spec, SOURCE).pools.at(-1)?.machineHash;
      expect(await ask(changed), `${field} reaches no machine: pass it on in ${file}`).not.toEqual(await ask(usual));
      const forgotten = `${field} replaces no machine: add it to HASHED_FIELDS in src/model/machine-hash.ts`;
      expect(hashOf(changed), forgotten).not.toBe(hashOf(usual));
    },
  );
});

interface Leaf {
  readonly path: readonly string[];
  readonly value: unknown;
}

function leavesOf(value: unknown, path: readonly string[]): readonly Leaf[] {
  if (value === NOT) return [];
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return [{ path, value }];
  return Object.entries(value).flatMap(([key, inner]) => leavesOf(inner, [...path, key]));
}

function put(block: object, [key = '', ...inner]: readonly string[], value: unknown): void {
  const fields = block as Record<string, unknown>;
  if (inner.length === 0) fields[key] = value;
  else put(fields[key] as object, inner, value);
}
