import { tmpdir } from 'node:os';
import type { Clock } from '../../base/clock.ts';
import { withTimeout } from '../../base/limit.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { Observed } from '../../model/observed.ts';
import { isShippedImage, type NodeImages, type ObservedImages } from '../../model/shipped-images.ts';
import type { Step } from '../../model/step.ts';
import type { Provider } from '../../providers/provider.ts';
import { releasesOf } from '../plan/stacks/rollback/release-list.ts';
import { type ImageStore, simulatedImageStore } from './image-store.ts';

/**
 * Lists and copies the images that `skep deploy` has shipped. Both run in the background, so that a slow node cannot block
 * healing. Results are held in memory only: a new controller lists again.
 */
export interface ImageSupply {
  /** Undefined if the cluster has no such image. No node is queried then. */
  observe(observed: Observed, access: Access): Promise<ObservedImages | undefined>;
  /** Does nothing while the cluster's last step runs. */
  start(cluster: ClusterName, step: Extract<Step, { readonly kind: 'supply-images' }>, access: Access): void;
  close(): Promise<void>;
}

interface Access {
  readonly provider: Provider;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** The age at which a node is listed again. It is short while the node lacks an image, which `skep deploy` may bring. */
const RELIST_MS = { complete: 20_000, lacking: 3_000 } as const;
/** A deployment does not rely on an older listing. */
const MAX_LISTING_AGE_MS = 45_000;
/** A listing takes a few milliseconds. The result of a slower one goes to a later reconciliation. */
const LISTING_WAIT_MS = 1_000;
/** Docker refuses a removal while a stopped container has the image, and Swarm deletes those only with later updates. */
const REMOVAL_RETRY_MS = 10 * 60_000;

interface NodeState {
  images: NodeImages['images'];
  since: number;
  /** `scope` identifies what had changed when the listing started. */
  listed?: { readonly scope: string; readonly at: number; readonly problem?: NodeImages['problem'] };
  isListing?: boolean;
  /** How long the last listing took. */
  listingMs?: number;
  failure?: NodeImages['failure'];
  /** Image → when its removal last failed. */
  failedRemovals?: Readonly<Record<string, number>>;
  /** Counts the copies and removals, each of which outdates the listing. */
  changes: number;
}

/** The characters that a status shows of each end of an error. Docker puts the cause last, after digests and paths. */
const PROBLEM_END_LENGTH = 150;

function describe(problem: string): string {
  const text = problem.replace(/\s+/g, ' ');
  if (text.length <= 2 * PROBLEM_END_LENGTH) return text;
  return `${text.slice(0, PROBLEM_END_LENGTH)}…${text.slice(-PROBLEM_END_LENGTH)}`;
}

function setProblem(node: NodeState, scope: string, text: string, now: number): void {
  node.listed = { scope, at: now, problem: { text, since: node.listed?.problem?.since ?? now } };
}

/** An image whose removal has just failed counts as new, which postpones the next attempt. */
function withPostponedRemovals({ images, failedRemovals = {} }: NodeState, now: number): NodeImages['images'] {
  const recent = Object.entries(failedRemovals).filter(([image, at]) => image in images && now - at < REMOVAL_RETRY_MS);
  return { ...images, ...Object.fromEntries(recent) };
}

/** @param scratch the directory for an image on its way between two nodes */
export function createImageSupply(onChange: (cluster: ClusterName) => void, scratch = tmpdir()): ImageSupply {
  const clusters = new Map<ClusterName, Map<MachineId, NodeState>>();
  const superseded = new Map<ClusterName, Readonly<Record<string, number>>>();
  const running = new Map<ClusterName, Promise<void>>();
  const closed = new AbortController();
  // Loaded lazily, because only clusters with such images need the Docker client.
  const storeOf = async (cluster: ClusterName, { provider, clock }: Access): Promise<ImageStore> =>
    provider.images
      ? simulatedImageStore(cluster, provider.images)
      : (await import('./engine-image-store.ts')).engineImageStore(cluster, provider, clock, scratch);

  async function list(cluster: ClusterName, machine: MachineId, node: NodeState, scope: string, access: Access) {
    const before = node.images;
    const startedAt = access.clock.now();
    node.isListing = true;
    try {
      const store = await storeOf(cluster, access);
      node.images = await store.list(machine, node.images, AbortSignal.any([access.signal, closed.signal]));
      node.listed = { scope, at: access.clock.now() };
      if (Object.keys(node.images).some((image) => !(image in before))) node.failure = undefined;
    } catch (error) {
      setProblem(node, scope, describe((error as Error).message), access.clock.now());
    }
    node.listingMs = access.clock.now() - startedAt;
    node.isListing = false;
  }

  return {
    async observe(observed, access) {
      const { cluster, infrastructure, stacks = [], now } = observed;
      const wanted = imagesNamedIn(observed);
      const before = clusters.get(cluster) ?? new Map<MachineId, NodeState>();
      // The images of a removed stack still have to be removed.
      if (wanted.length === 0 && [...before.values()].every(({ images }) => Object.keys(images).length === 0)) {
        superseded.delete(cluster);
        return void clusters.delete(cluster);
      }
      const machines = infrastructure.ok ? infrastructure.value.machines : [];
      const nodes = new Map(machines.map(({ id }) => [id, before.get(id) ?? { images: {}, since: now, changes: 0 }]));
      if (infrastructure.ok) clusters.set(cluster, nodes);
      const hashes = stacks.map(({ desired }) => (desired?.ok ? desired.value.hash : null));
      const scopeOf = ({ changes }: NodeState): string => [changes, ...hashes].join();
      const listings = machines.flatMap(({ id: machine, engine }) => {
        const node = nodes.get(machine) as NodeState;
        if (engine === null) {
          node.since = now;
          // The copies that failed as the node went down must not delay those after its return.
          node.failure = undefined;
          setProblem(node, '', 'its engine is unreachable', now);
          return [];
        }
        // Frequent listings would add to the load of a node that is slow already.
        const isSlow = (node.listingMs ?? 0) > RELIST_MS.lacking;
        const intervalMs =
          wanted.every((image) => image in node.images) || isSlow ? RELIST_MS.complete : RELIST_MS.lacking;
        const isDue = node.listed?.scope !== scopeOf(node) || now - node.listed.at >= intervalMs;
        return isDue && !node.isListing ? list(cluster, machine, node, scopeOf(node), access) : [];
      });
      if (listings.length > 0) {
        const summary = (): string =>
          JSON.stringify([...nodes.values()].map(({ images, listed }) => [images, listed?.scope, listed?.problem]));
        await withTimeout(access.clock, LISTING_WAIT_MS, access.signal, () => Promise.all(listings)).catch(() => {
          const reported = summary();
          for (const listing of listings) void listing.then(() => summary() === reported || onChange(cluster));
        });
      }
      const views = [...nodes].map(([machine, node]): [MachineId, NodeImages] => {
        const { since, listed, failure } = node;
        const isCurrent = listed?.scope === scopeOf(node) && now - listed.at < MAX_LISTING_AGE_MS;
        return [
          machine,
          {
            images: withPostponedRemovals(node, now),
            since,
            isCurrent,
            ...(listed?.problem && { problem: listed.problem }),
            ...(failure && { failure }),
          },
        ];
      });
      const isStored = ([image]: readonly [string, number]) => views.some(([, { images }]) => image in images);
      const earlier = Object.entries(superseded.get(cluster) ?? {}).filter(isStored);
      const supersededAt = Object.fromEntries([...earlier, ...supersededImagesIn(observed)]);
      superseded.set(cluster, supersededAt);
      return { nodes: Object.fromEntries(views), supersededAt, isSupplying: running.has(cluster) };
    },

    start(cluster, { copies, removals }, access) {
      if (running.has(cluster)) return;
      const signal = AbortSignal.any([access.signal, closed.signal]);
      /** A node's first failure stands, even if it then receives another image. */
      const failed = new Set<MachineId>();
      const report = (machine: MachineId, problem: string | null) => {
        const node = clusters.get(cluster)?.get(machine);
        if (!node) return;
        node.changes += 1;
        if (problem === null || failed.has(machine)) return;
        failed.add(machine);
        const count = (node.failure?.count ?? 0) + 1;
        node.failure = { problem: describe(problem), at: access.clock.now(), count };
      };
      async function supply(): Promise<void> {
        const store = await storeOf(cluster, access);
        for (const copy of copies)
          await store.copy(copy, report, signal).catch((error: Error) => {
            for (const machine of copy.to) report(machine, error.message);
          });
        for (const { machine, image } of removals) {
          const node = clusters.get(cluster)?.get(machine);
          if (!node) continue;
          // Each `skep deploy` of an unchanged image renews its time on the node, which the listing does not read again.
          const receivedBy = Math.max(node.images[image] ?? 0, superseded.get(cluster)?.[image] ?? 0);
          const { [image]: _, ...failedRemovals } = node.failedRemovals ?? {};
          try {
            await store.remove(machine, image, receivedBy, signal);
            // If the next listing still has the image, it has been sent again.
            node.images = { ...node.images, [image]: access.clock.now() };
            node.failedRemovals = failedRemovals;
          } catch {
            node.failedRemovals = { ...failedRemovals, [image]: access.clock.now() };
          }
          node.changes += 1;
        }
      }
      const finished = supply().finally(() => {
        running.delete(cluster);
        onChange(cluster);
      });
      running.set(cluster, finished);
    },

    async close() {
      closed.abort();
      await Promise.all(running.values());
    },
  };
}

/** The shipped images of the stacks' files and of the live services. */
function imagesNamedIn({ stacks = [], swarm }: Observed): readonly string[] {
  const declared = stacks.flatMap(({ desired }) => (desired?.ok ? desired.value.services : []));
  const live = (swarm.ok && swarm.value?.services) || [];
  return [...declared, ...live].map(({ image }) => image).filter(isShippedImage);
}

/** The shipped images of the saved and dropped releases that a newer one has followed, each with the time of that one. Oldest first. */
function supersededImagesIn({ record }: Observed): readonly (readonly [string, number])[] {
  const stacks = Object.values((record.ok && record.value?.deployments) || {});
  const entries = stacks.map(releasesOf).flatMap((releases) =>
    releases.flatMap(({ images = {} }, i) => {
      const newer = releases[i - 1];
      const shipped = Object.values(images).filter(isShippedImage);
      return newer ? shipped.map((image) => [image, newer.at] as const) : [];
    }),
  );
  const dropped = stacks.flatMap(({ droppedImages = {} }) => Object.entries(droppedImages));
  return [...dropped, ...entries].sort(([, a], [, b]) => a - b);
}
