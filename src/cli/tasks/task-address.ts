import { type Engine, segment } from '../../docker/engine.ts';
import { isStatus } from '../../docker/problems.ts';
import { LIMIT_MS } from './task-containers.ts';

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

/** The bridge by which tasks on overlay networks get out of their node. Docker makes it. */
const GATEWAY = 'docker_gwbridge';

/**
 * The address at which a node reaches a container of its own. `INSIDE`: only from within, since all its networks are internal. Null: it
 * does not run any more, and another one may have its address.
 */
export async function addressOf(engine: Engine, container: string, signal: AbortSignal): Promise<string | null> {
  const ask = <T>(path: string): Promise<T> => engine.call<T>({ method: 'GET', path, limitMs: LIMIT_MS }, signal);
  const unless404 = (error: unknown): null => {
    if (!isStatus(error, 404)) throw error;
    return null;
  };
  const found = await ask<Container>(`/containers/${segment(container)}/json`).catch(unless404);
  if (!found?.State.Running) return null;
  const { Id, HostConfig, NetworkSettings } = found;
  if (HostConfig.NetworkMode === 'host') return '127.0.0.1';
  const gateway = await ask<Network>(`/networks/${GATEWAY}`).catch(unless404);
  const outside = gateway?.Containers?.[Id]?.IPv4Address.split('/')[0];
  return outside || NetworkSettings.Networks?.bridge?.IPAddress || INSIDE;
}
