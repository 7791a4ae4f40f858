import type { Engine } from '../../docker/engine.ts';
import { imageNames } from '../../docker/image-names.ts';
import { oneLine } from '../../docker/problems.ts';
import type { NodeId } from '../../model/ids.ts';
import type { EngineView } from '../../model/observed.ts';

/** The fields that skep reads from `GET /info`. */
export interface Info {
  readonly ID?: string;
  readonly ServerVersion: string;
  /** The hostname. */
  readonly Name?: string;
  readonly ContainersRunning?: number;
  readonly Swarm: {
    readonly NodeID: string;
    readonly LocalNodeState: string;
    readonly ControlAvailable: boolean;
    readonly Error: string;
    /** On a manager, the Raft members. The list lags Raft by up to a second (observed on 20.10 and 28.5). */
    readonly RemoteManagers?: readonly { readonly NodeID: string; readonly Addr?: string }[] | null;
    /** Only managers report it. */
    readonly Cluster?: { readonly ID: string } | null;
  };
}

interface ImageRow {
  readonly RepoTags: readonly string[] | null;
  readonly RepoDigests: readonly string[] | null;
}

const STATES = ['inactive', 'pending', 'active', 'locked', 'error'] as const;

/**
 * Reads an engine's version and swarm state.
 * @param images image references to check; those that the engine lacks are returned in `missingImages`
 */
export async function readEngineView(
  engine: Engine,
  images: readonly string[],
  limitMs: number,
  signal: AbortSignal,
): Promise<EngineView> {
  const info = await engine.call<Info>({ method: 'GET', path: '/info', limitMs }, signal);
  const rows =
    images.length > 0
      ? await engine.call<readonly ImageRow[]>({ method: 'GET', path: '/images/json', limitMs }, signal)
      : [];
  const available = new Set(rows.flatMap((row) => [...(row.RepoTags ?? []), ...(row.RepoDigests ?? [])]));
  const hasImage = (image: string): boolean => {
    const { tag, pulledName } = imageNames(image);
    return available.has(tag) || (pulledName !== null && available.has(pulledName));
  };
  return {
    ...engineViewOf(info),
    ...(images.length > 0 ? { missingImages: images.filter((image) => !hasImage(image)) } : {}),
  };
}

/**
 * Docker restarts its swarm component after a failure, as when a promoted node first dials a manager that has just left.
 * It then works, but reports the state `error` without a message until Docker restarts (moby, `nodeRunner.State`).
 */
const hasRecovered = ({ LocalNodeState, Error: message, NodeID }: Info['Swarm']): boolean =>
  LocalNodeState === 'error' && message === '' && NodeID !== '';

export function engineViewOf({ ID, ServerVersion, Swarm }: Info): EngineView {
  return {
    ...(ID && { id: ID }),
    version: ServerVersion,
    swarm: hasRecovered(Swarm) ? 'active' : (STATES.find((state) => state === Swarm.LocalNodeState) ?? 'error'),
    nodeId: Swarm.NodeID === '' ? null : (Swarm.NodeID as NodeId),
    isManager: Swarm.ControlAvailable,
    error: Swarm.Error === '' ? null : oneLine(Swarm.Error),
    ...(Swarm.ControlAvailable
      ? { peers: (Swarm.RemoteManagers ?? []).map((manager) => manager.NodeID as NodeId).sort() }
      : {}),
  };
}
