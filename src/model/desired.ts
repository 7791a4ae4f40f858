import { durationMs } from './cluster-spec/duration.ts';
import { type CountRange, rangeOf } from './cluster-spec/pool-count.ts';
import type { ClusterSpec } from './cluster-spec/schema.ts';
import { warningsOf } from './cluster-spec/warnings.ts';
import { canonicalJson, sha256 } from './hash.ts';
import { type ClusterName, MANAGERS } from './ids.ts';
import { type AwsMachine, awsMachineOf, machineHashInputs, machineHashV1 } from './machine-hash.ts';
import { type HealthPolicy, healthPolicy } from './policy/health-policy.ts';
import type { Maintenance } from './policy/maintenance.ts';
import type { PoolSizes } from './policy/pool-size.ts';
import { MANAGER_ROLLOUT_OVERRIDES, type RolloutPolicy, rolloutPolicy } from './policy/rollout-policy.ts';
import { type ListedMachine, type ProviderTraits, traitsOf } from './provider-traits.ts';
import type { Source } from './record.ts';
import { PROXY_IMAGE_OF_0_8 } from './sites/proxy-image.ts';
import type { LiveSwarmOptions, Role, SwarmInitOptions } from './swarm/swarm-view.ts';

/** A cluster spec, expanded for the planner. */
export interface Desired {
  readonly cluster: ClusterName;
  readonly spec: ClusterSpec;
  readonly specHash: string;
  readonly source: Source;
  /** The managers first, then workers in the spec's order. */
  readonly pools: readonly [managers: DesiredPool, ...workers: DesiredPool[]];
  readonly namedBy: ProviderTraits['namedBy'];
  readonly swarm: SwarmInitOptions;
  readonly swarmOptions: LiveSwarmOptions;
  readonly maintenance: Maintenance;
  /** Problems that do not invalidate the spec, e.g. a single manager. */
  readonly warnings: readonly string[];
}

export interface DesiredPool {
  readonly name: string;
  readonly role: Role;
  /** The current target number of nodes. */
  readonly count: number;
  /** The autoscaling range for `count`. Null if the spec sets a fixed number. */
  readonly range: (CountRange & { readonly idleAfterMs: number }) | null;
  readonly zones: readonly string[];
  /** The machines available to the pool, if the spec lists them. Otherwise empty. */
  readonly listed: readonly ListedMachine[];
  /** The spec's `nodeLabels`. */
  readonly nodeLabels: Readonly<Record<string, string>>;
  /** The availability that an admitted node of the pool gets. */
  readonly availability: 'active' | 'drain';
  readonly machineHash: string;
  readonly hashInputs: unknown;
  /** The EC2 instance settings. */
  readonly machine: AwsMachine;
  readonly localData: 'Protect' | 'Discard';
  readonly rollout: RolloutPolicy;
  readonly health: HealthPolicy;
}

/** SHA-256 of the normalized spec. */
export function specHashOf(spec: ClusterSpec): string {
  // skep 0.8 filled in the proxy's image, and commands compare their hash with that of the controller.
  const { https } = spec.spec;
  const withImage = https && { https: { ...https, image: https.image ?? PROXY_IMAGE_OF_0_8 } };
  return sha256(canonicalJson({ ...spec, spec: { ...spec.spec, ...withImage } }));
}

/**
 * @param sizes the last chosen size of each autoscaled pool, from the record. A pool without an entry gets its `min`.
 */
export function expand(spec: ClusterSpec, source: Source, sizes: PoolSizes = {}): Desired {
  const { managers, workers, rollout, health, maintenance, swarm } = spec.spec;
  const traits = traitsOf(spec);
  const zones = traits.zones(spec);
  const machineFieldsOf = (pool: typeof managers | (typeof workers)[number]) => {
    const hashInputs = machineHashInputs(spec, pool);
    return { machine: awsMachineOf(pool), machineHash: machineHashV1(hashInputs), hashInputs };
  };
  const pools: Desired['pools'] = [
    {
      ...machineFieldsOf(managers),
      name: MANAGERS,
      role: 'manager',
      count: managers.count,
      range: null,
      zones: managers.zones.length > 0 ? managers.zones : zones,
      listed: traits.listedMachines(spec, MANAGERS),
      nodeLabels: managers.nodeLabels,
      availability: managers.availability === 'Drain' ? 'drain' : 'active',
      localData: 'Protect',
      rollout: rolloutPolicy(rollout, MANAGER_ROLLOUT_OVERRIDES, managers.count),
      health: healthPolicy(health, {}, managers.count),
    },
    ...workers.map((pool): DesiredPool => {
      const range = rangeOf(pool.count);
      const count = range ? clampToRange(range, sizes[pool.name]?.count ?? range.min) : Number(pool.count);
      return {
        ...machineFieldsOf(pool),
        name: pool.name,
        role: 'worker',
        count,
        range: range && { ...range, idleAfterMs: durationMs(pool.idleAfter ?? '10m') },
        zones: pool.zones.length > 0 ? pool.zones : zones,
        listed: traits.listedMachines(spec, pool.name),
        nodeLabels: pool.nodeLabels,
        availability: 'active',
        localData: pool.localData,
        rollout: rolloutPolicy(rollout, pool.rollout, count),
        health: healthPolicy(health, pool.health, count),
      };
    }),
  ];
  return {
    cluster: spec.metadata.name as ClusterName,
    spec,
    specHash: specHashOf(spec),
    source,
    pools,
    namedBy: traits.namedBy,
    swarm: { addressPools: swarm.addressPools, subnetSize: swarm.subnetSize, dataPathPort: swarm.dataPathPort },
    swarmOptions: {
      taskHistoryLimit: swarm.taskHistoryLimit,
      dispatcherHeartbeatMs: durationMs(swarm.dispatcherHeartbeat),
      certExpiryMs: durationMs(swarm.certExpiry),
    },
    maintenance: {
      timeZone: maintenance.timeZone,
      windows: maintenance.windows.map(({ start, duration }) => ({ start, durationMs: durationMs(duration) })),
    },
    warnings: warningsOf(spec),
  };
}

export const clampToRange = ({ min, max }: CountRange, count: number): number => Math.min(max, Math.max(min, count));

/** Applies the pool sizes from the record. */
export const withSizes = (desired: Desired, sizes: PoolSizes | undefined): Desired =>
  sizes && desired.pools.some(({ range }) => range) ? expand(desired.spec, desired.source, sizes) : desired;
