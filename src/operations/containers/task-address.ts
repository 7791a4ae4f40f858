import { type Engine, segment } from '../../docker/engine.ts';
import { isStatus } from '../../docker/problems.ts';
import { NODE_TIMEOUT_MS } from './task-containers.ts';

interface Container {
  readonly Id: string;
  readonly State: { readonly Running: boolean };
  readonly HostConfig: { readonly NetworkMode: string };
  readonly NetworkSettings: {
    readonly Networks: Readonly<Record<string, { readonly IPAddress?: string }>> | null;
  };
}

interface Network {
  readonly Containers?: Readonly<Record<string, { readonly IPv4Address: string }>> | null;
}

export const INSIDE = 'inside';

/** The bridge that Docker creates for egress traffic of tasks on overlay networks. */
const GATEWAY_BRIDGE = 'docker_gwbridge';

/**
 * The address at which a node can reach one of its containers. `INSIDE` if all its networks are internal, so it is
 * reachable only from within. Null if the container is no longer running, in which case its address may have been
 * reused.
 */
export async function addressOf(engine: Engine, container: string, signal: AbortSignal): Promise<string | null> {
  const get = <T>(path: string): Promise<T> =>
    engine.call<T>({ method: 'GET', path, limitMs: NODE_TIMEOUT_MS }, signal);
  const nullIfNotFound = (error: unknown): null => {
    if (!isStatus(error, 404)) throw error;
    return null;
  };
  const inspected = await get<Container>(`/containers/${segment(container)}/json`).catch(nullIfNotFound);
  if (!inspected?.State.Running) return null;
  const { Id, HostConfig, NetworkSettings } = inspected;
  if (HostConfig.NetworkMode === 'host') return '127.0.0.1';
  const gateway = await get<Network>(`/networks/${GATEWAY_BRIDGE}`).catch(nullIfNotFound);
  const gatewayAddress = gateway?.Containers?.[Id]?.IPv4Address.split('/')[0];
  return gatewayAddress || NetworkSettings.Networks?.bridge?.IPAddress || INSIDE;
}
