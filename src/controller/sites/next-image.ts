import { DEFAULT_PROXY_IMAGE } from '../../model/cluster-spec/routes-schema.ts';
import { hasDigest, withoutDigest } from '../../model/image-reference.ts';
import { isProxyImage, proxyImageChange } from '../../model/sites/proxy-image.ts';
import { readCaddyConfig } from './caddy-config.ts';
import type { ProxySettings } from './config-changes.ts';
import { bootConfigOf, imageNameOf, proxyOf } from './plan-proxy.ts';
import type { ProxyImage } from './proxy-service.ts';
import type { ProxyState, ProxyStore } from './proxy-store.ts';

/**
 * The image with which the proxy restarts. Docker pulls a tag again for each new task, so the service names a digest. That
 * also shortens the restart: the new task is only prepared once the old one has released the ports.
 */

/** The images and features of one node's engine. */
export type NodeImageStore = Pick<ProxyStore, 'pullImage' | 'pinnedNameOf' | 'runningImageId' | 'isolatingFeature'>;

interface ImageDeps extends Pick<ProxySettings, 'image' | 'topology'> {
  readonly store: ProxyStore;
  /** The nodes that run the proxy, if the cluster has several. */
  readonly nodes: readonly NodeImageStore[];
  /** The other nodes that should run it. */
  readonly waitingNodes: readonly NodeImageStore[];
}

/** A tag such as `caddy:2.11.9`, which may be rebuilt, but always has the same Caddy. */
const EXACT_RELEASE = /:\d+\.\d+\.\d+[^:/@]*$/;

/** A worker may lack the manager's access to the registry. One that does not respond counts as ready. */
async function startsOnEveryNode(image: string, nodes: ImageDeps['nodes']): Promise<boolean> {
  async function startsOn(node: NodeImageStore): Promise<boolean> {
    const local = await node.pinnedNameOf(image).catch(() => undefined);
    return local !== null || !(await node.pullImage(image));
  }
  return (await Promise.all(nodes.map(startsOn))).every(Boolean);
}

/**
 * Pulls the image to which the proxy should move. Null if it keeps its image, and an error if it must keep an image that
 * does not satisfy the spec.
 * @param isEdited see `proxyImageChange`
 */
export async function pullChangedImage(
  state: ProxyState,
  isEdited: boolean,
  { store, nodes, topology, image: declared }: ImageDeps,
): Promise<ProxyImage | Error | null> {
  const running = imageNameOf(state);
  const name = running && proxyImageChange(running, declared, isEdited);
  if (!running || !name) return null;
  const failure = await store.pullImage(name);
  if (isProxyImage(running, declared) && (failure || !(await startsOnEveryNode(name, nodes)))) return null;
  const pinned = await store.pinnedNameOf(name);
  if (pinned === null) return new Error(`the image ${name} cannot be pulled: ${failure?.message ?? 'it is missing'}`);
  if (topology === 'oneNode') return { name, pinned };
  // An image that was loaded may have another ID and digest on each node.
  return !failure && hasDigest(pinned) && (await startsOnEveryNode(pinned, nodes)) ? { name, pinned } : { name };
}

/**
 * The proxy's image without its digest, if a node that joined later has loaded that image and cannot pull the digest. Null
 * if the digest stays, as it always does for a tag that moves to other releases.
 */
export async function unpinnedImageOf(state: ProxyState, deps: ImageDeps): Promise<ProxyImage | null> {
  const reference = imageNameOf(state) ?? '';
  const name = nameOf(reference, deps.image);
  if (name === reference || !EXACT_RELEASE.test(name)) return null;
  const hasOnlyTag = async (node: NodeImageStore): Promise<boolean> =>
    (await node.pinnedNameOf(name).catch(() => null)) !== null && !(await startsOnEveryNode(reference, [node]));
  const isNeeded = (await Promise.all(deps.waitingNodes.map(hasOnlyTag))).includes(true);
  return isNeeded && (await startsOnEveryNode(name, deps.nodes)) ? { name } : null;
}

/** The image that the proxy runs, whatever its tag refers to now. For a new proxy, the image that the spec names. */
export async function unchangedImageOf(state: ProxyState, deps: ImageDeps): Promise<ProxyImage> {
  const { store, nodes, topology } = deps;
  const reference = proxyOf(state)?.Spec.TaskTemplate.ContainerSpec?.Image;
  if (reference === undefined) return { name: deps.image ?? DEFAULT_PROXY_IMAGE };
  const name = nameOf(imageNameOf(state) ?? reference, deps.image);
  const isPinned = reference.includes('sha256:');
  const wasOneNode = !readCaddyConfig(bootConfigOf(state)?.data).drains;
  if (isPinned && (topology === 'oneNode' || !wasOneNode)) return { name, pinned: reference };
  const pinned = isPinned ? reference : await pinRunningImage(name, deps);
  if (pinned === null) return { name };
  if (topology === 'oneNode') return { name, pinned };
  // The other nodes can only get an image that a registry has.
  const isInRegistry = hasDigest(pinned) && !(await store.pullImage(pinned));
  return isInRegistry && (await startsOnEveryNode(pinned, nodes)) ? { name, pinned } : { name };
}

/** Without the digest, unless the spec names it. */
const nameOf = (image: string, declared: string | undefined): string =>
  image === declared ? image : withoutDigest(image);

/** A drained manager runs no proxy, so the other nodes are asked. If none runs it, only the tag is known. */
async function pinRunningImage(name: string, { store, nodes }: ImageDeps): Promise<string | null> {
  async function runningOn(node: NodeImageStore): Promise<string | null> {
    const id = await node.runningImageId();
    return id === undefined ? null : node.pinnedNameOf(name, id);
  }
  const onOtherNodes = async () =>
    (await Promise.all(nodes.map((node) => runningOn(node).catch(() => null)))).find((one) => one !== null);
  const local = (await runningOn(store)) ?? (await onOtherNodes()) ?? (await store.pinnedNameOf(name));
  if (local !== null) return local;
  return (await store.pullImage(name)) ? null : store.pinnedNameOf(name);
}
