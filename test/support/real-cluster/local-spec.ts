import { stringify } from 'yaml';
import { NODE_FLAGS, NODE_IMAGES, type RealEngine } from '../engine/real-engine.ts';

export interface LocalSpecOptions {
  readonly managers?: 1 | 3 | 5;
  readonly workers?: Readonly<Record<string, number | Readonly<Record<string, unknown>>>>;
  readonly spec?: Readonly<Record<string, unknown>>;
  readonly local?: Readonly<Record<string, unknown>>;
}

/** A swarm calls a node Down after three heartbeats, and only then lets go of one whose machine is gone: by default after 15 s. */
const SHORT_HEARTBEAT = { dispatcherHeartbeat: '2s' };

/** A document for a cluster of real nodes on `engine`, in its n-th network. */
export function localSpec(name: string, engine: RealEngine, subnet: number, overrides: LocalSpecOptions = {}): string {
  const {
    managers = 3,
    workers = { web: 2 },
    spec: { swarm = {}, engine: own = {}, ...spec } = {},
    local = {},
  } = overrides;
  return stringify({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name },
    spec: {
      provider: 'local',
      managers: { count: managers },
      workers: Object.entries(workers).map(([pool, how]) => ({
        name: pool,
        ...(typeof how === 'number' ? { count: how } : how),
      })),
      // Tests run side by side on one host, and several publish port 8080.
      local: { image: NODE_IMAGES.newest, ...NODE_FLAGS, subnet: engine.subnet(subnet), follow: false, ...local },
      engine: { ...(own as object), config: { ...engine.nodeConfig, ...(own as { config?: object }).config } },
      swarm: { ...SHORT_HEARTBEAT, ...(swarm as object) },
      ...spec,
    },
  });
}
