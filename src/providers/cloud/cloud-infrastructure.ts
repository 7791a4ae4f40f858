import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import { createHints } from '../../base/hints.ts';
import { ok } from '../../base/result.ts';
import type { CloudBlock } from '../../model/cluster-spec/cloud-schema.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Infrastructure } from '../infrastructure.ts';
import type { Provider } from '../provider.ts';
import type { ClusterDocument } from '../refs.ts';
import type { TextStore } from '../remote/host-store.ts';
import { createClaimReconciler } from './claim-reconciler.ts';
import { type ClaimStore, createClaimStore } from './claim-store.ts';
import type { Cloud } from './cloud.ts';
import { createLivenessProbe, type LivenessProbeOptions } from './liveness-probe.ts';
import { type CloudMachinesOptions, createMachines } from './machines.ts';
import { type CloudObserveOptions, createObserve } from './observe.ts';
import { createTracker, type Tracker } from './tracker.ts';
import { orphansIn } from './unmanaged-machines.ts';
import { createWatch } from './watch.ts';

export interface CloudInfrastructureOptions
  extends Pick<CloudObserveOptions, 'sshList' | 'visit'>,
    Pick<LivenessProbeOptions, 'ping'>,
    Pick<CloudMachinesOptions, 'loginKeys' | 'startEngine' | 'ensureEngine' | 'isEngineOff'> {
  readonly owner: string;
  readonly cloud: Cloud;
  /** The store for machine claims. */
  readonly orders: TextStore;
  /** Lists the clusters that have persisted state. */
  readonly persistedClusters: () => Promise<readonly string[]>;
  readonly retriedAt: (cluster: ClusterName) => number;
  readonly clock: Clock;
  readonly failpoint: Failpoint;
  /** Aborts on shutdown. */
  readonly closed: AbortSignal;
}

/** All operations on cloud machines, except querying the machines themselves. */
export interface CloudInfrastructure {
  readonly infrastructure: Pick<
    Infrastructure,
    'observe' | 'ensure' | 'destroy' | 'resize' | 'startMachine' | 'removeMachine' | 'hints'
  >;
  readonly tracker: Tracker;
  readonly claimStore: ClaimStore;
  /** The specs of cloud clusters, by name. */
  readonly documents: Map<ClusterName, ClusterDocument>;
  learn(document: ClusterDocument): void;
  /** The names of all cloud clusters that skep manages. */
  clusters(): Promise<readonly string[]>;
  readonly listUnmanaged: Provider['listUnmanaged'];
}

export function createCloudInfrastructure(options: CloudInfrastructureOptions): CloudInfrastructure {
  const { owner, cloud, persistedClusters, retriedAt, clock, failpoint, closed } = options;
  const claimStore = createClaimStore(options.orders);
  const documents = new Map<ClusterName, ClusterDocument>();
  /** Includes clusters that only have a spec: if their persisted state was lost, their machines are still in use. */
  const clusters = async (): Promise<readonly string[]> => [...documents.keys(), ...(await persistedClusters())];
  const hints = createHints<ClusterName>();
  const tracker = createTracker({ owner, cloud, claimStore, clock, retriedAt, onHint: hints.notify });
  const watch = createWatch(tracker, hints, clock, closed);
  const livenessProbe = createLivenessProbe({ ping: options.ping, onFailure: watch.pollSoon, clock, closed });
  const observe = createObserve({ ...options, clusters, tracker, watch, livenessProbe });
  return {
    infrastructure: {
      observe,
      ...createClaimReconciler({ cloud, tracker, claimStore, observer: observe, clock, failpoint }),
      ...createMachines({ ...options, tracker, claimStore }),
      hints: hints.subscribe,
    },
    tracker,
    claimStore,
    documents,
    clusters,
    /** Also receives the specs of other providers, whose clusters may have used this one before. */
    learn(document) {
      const name = document.spec.metadata.name as ClusterName;
      if (document.spec.spec.cloud) documents.set(name, document);
      else documents.delete(name);
    },
    async listUnmanaged(signal) {
      const known = new Set(await clusters());
      const blocks = [...documents.values()].flatMap(({ spec }) => (spec.spec.cloud as CloudBlock | undefined) ?? []);
      const listed = await Promise.all(blocks.map((block) => cloud.list(block, signal)));
      const failed = listed.find((result) => !result.ok);
      if (failed) return failed;
      const machines = listed.flatMap((result) => (result.ok ? result.value.machines : []));
      const byId = new Map(machines.map((machine) => [machine.id, machine]));
      return ok(orphansIn([...byId.values()], owner, (name) => known.has(name)));
    },
  };
}
