import type { z } from 'zod';
import { workerMachineSchema } from './cluster-spec/aws-machine.ts';
import { awsSchema } from './cluster-spec/aws-schema.ts';
import { settingsOf } from './cluster-spec/cloud-schema.ts';
import type { ClusterSpec } from './cluster-spec/schema.ts';
import { canonicalJson, sha256 } from './hash.ts';
import { MANAGERS, type ProviderKind } from './ids.ts';
import type { InstanceView } from './instance.ts';
import { type FieldTree, withoutNewDefaults } from './policy/new-defaults.ts';

/** A pool's `machine`, with every default filled in. */
export type AwsMachine = z.output<typeof workerMachineSchema>;
const AWS_MACHINE: AwsMachine = workerMachineSchema.parse({});

/** A pool as declared in the spec. */
type DeclaredPool = Partial<ClusterSpec['spec']['workers'][number]> | ClusterSpec['spec']['managers'];

const nameOf = (pool: DeclaredPool): string => ('name' in pool && pool.name) || MANAGERS;

export const awsMachineOf = ({ machine }: DeclaredPool): AwsMachine => ({ ...AWS_MACHINE, ...machine });

/**
 * The AWS machine fields that the first release hashed, even at their defaults. Never add to this list: skep would
 * replace every machine.
 */
const FIRST_RELEASE_FIELDS: FieldTree = {
  instanceType: true,
  disk: { sizeGiB: true, type: true },
  spot: true,
  keyName: true,
  image: { id: true, ssm: true, rootDevice: true },
  agent: { source: true, sha256: true },
  userData: { before: true, after: true },
};
const MINIMAL_AWS_SPEC = {
  region: 'eu-west-3',
  image: {},
  agent: { source: 'https://example.com', sha256: '0'.repeat(64) },
};
const DEFAULTS = { ...awsSchema.parse(MINIMAL_AWS_SPEC), ...AWS_MACHINE };

/**
 * Per provider, the spec and pool fields that can change only by replacing the machine. The engine configuration is
 * included for every provider.
 */
const HASHED_FIELDS: Readonly<Record<ProviderKind, (spec: ClusterSpec['spec'], pool: DeclaredPool) => object>> = {
  aws: (spec, pool) => {
    const { keyName, image, agent, network, userData, enableCloudWatchLogs } = spec.aws ?? {};
    const groups = network?.securityGroupIds ?? [];
    const optionalFields = {
      ...(spec.engine.version !== null && { engineVersion: spec.engine.version }),
      ...(groups.length > 0 && { securityGroupIds: groups }),
      ...((userData?.before || userData?.after) && { userData }),
      ...(enableCloudWatchLogs && { enableCloudWatchLogs }),
    };
    return Object(
      withoutNewDefaults(
        { ...awsMachineOf(pool), keyName, image, agent, ...optionalFields },
        DEFAULTS,
        FIRST_RELEASE_FIELDS,
      ),
    );
  },
  cloud: ({ cloud: block, engine: { version } }, pool) => {
    const engine = version === null ? {} : { engineVersion: version };
    return block ? { program: block.program, machine: settingsOf(block, nameOf(pool)), ...engine } : {};
  },
  // Hosts exist before skep, so no spec field defines them.
  hosts: () => ({}),
  local: ({ local: { image, privileged, capAdd, securityOpt, cgroup, binds } }) => {
    return { image, privileged, capAdd, securityOpt, cgroup, binds };
  },
  simulated: ({ simulated, engine: { version } }, pool) => {
    const machine = simulated.machines?.[nameOf(pool)];
    return { ...(machine !== undefined && { machine }), ...(version !== null && { engineVersion: version }) };
  },
};

/**
 * The inputs of the machine hash. The record stores them with the hash, so a newer skep with a different formula can
 * rehash them instead of treating the machine as outdated (S14).
 */
export function machineHashInputs({ spec }: ClusterSpec, pool: DeclaredPool): unknown {
  const { provider, engine } = spec;
  // Omitted when empty, so that hashes from before this field existed stay the same.
  const configured = Object.keys(engine.config).length > 0 ? { engineConfig: engine.config } : {};
  return { provider, ...HASHED_FIELDS[provider](spec, pool), ...configured };
}

export function machineHashV1(inputs: unknown): string {
  return `v1:${sha256(canonicalJson(inputs)).slice(0, 16)}`;
}

/** The hash that a new machine in this pool would get. An undeclared pool has no fields of its own. */
export function machineHashOf(spec: ClusterSpec, pool: string): string {
  const { managers, workers } = spec.spec;
  const declared = pool === MANAGERS ? managers : (workers.find(({ name }) => name === pool) ?? {});
  return machineHashV1(machineHashInputs(spec, declared));
}

interface HashedMachine {
  readonly id?: string;
  readonly instance?: Pick<InstanceView, 'type'>;
  /** The machine hash, from any version of the formula. */
  readonly hash: string;
}
interface PoolHash {
  readonly machineHash: string;
}
interface RecordedHashes {
  /** Machine hash → its inputs. */
  readonly hashInputs: Readonly<Record<string, unknown>>;
  readonly resized?: Readonly<Record<string, string>>;
}

/**
 * Whether the machine was created from a different spec than its pool now has. False if that cannot be determined
 * (S14).
 */
export function isOutdated(machine: HashedMachine, pool: PoolHash, record: RecordedHashes | null): boolean {
  const hash = currentFormulaHash(machine, pool, record);
  return hash !== null && hash !== pool.machineHash && !isResizedFor(pool, machine, record);
}

/** Whether EC2 reports the pool's instance type, and the machine differs from the pool in nothing else. */
function isResizedFor(pool: PoolHash, { hash, instance }: HashedMachine, record: RecordedHashes | null): boolean {
  const inputs = record?.hashInputs[hash];
  if (!instance?.type || !inputs) return false;
  return machineHashV1({ ...inputs, instanceType: instance.type }) === pool.machineHash;
}

/** The record's next `resized`. It is stored so that a failed read of EC2 does not make a resized machine outdated again. */
export function resizedAfter(
  record: RecordedHashes,
  machines: readonly (HashedMachine & { readonly id: string; readonly pool: string })[],
  pools: readonly (PoolHash & { readonly name: string })[],
): Readonly<Record<string, string>> {
  const resized: Record<string, string> = {};
  for (const machine of machines) {
    const known = record.resized?.[machine.id] ?? machine.hash;
    const pool = pools.find(({ name }) => name === machine.pool);
    const hash = pool && pool.machineHash !== known && isResizedFor(pool, machine, record) ? pool.machineHash : known;
    if (hash !== machine.hash) resized[machine.id] = hash;
  }
  return resized;
}

/**
 * Whether the hash is from another version of the formula and the record lacks its inputs. skep then cannot determine
 * whether the machine is outdated.
 */
export const unknownHash = (machine: HashedMachine, pool: PoolHash, record: RecordedHashes | null): boolean =>
  currentFormulaHash(machine, pool, record) === null;

/** The machine's hash under the current formula. Null if unknown. */
function currentFormulaHash(machine: HashedMachine, pool: PoolHash, record: RecordedHashes | null): string | null {
  const hash = record?.resized?.[machine.id ?? ''] ?? machine.hash;
  if (versionOf(hash) === versionOf(pool.machineHash)) return hash;
  const inputs = record?.hashInputs[hash];
  return inputs === undefined ? null : machineHashV1(inputs);
}

const versionOf = (hash: string): string => hash.slice(0, hash.indexOf(':') + 1);
