import { seriesOf } from '../../model/swarm/engine-releases.ts';
import { getsDaemonConfig, type PlacedServer } from './facts.ts';

/** Docker assumes this MTU between the servers, whatever their interfaces have. */
const DOCKER_MTU = 1500;
/** The first Docker with `default-network-opts`. */
const MIN_SERIES = 24;

export interface MtuPlan {
  /** The smallest MTU of the interfaces that the swarm uses. */
  readonly bytes: number;
  /** These servers get the setting before Docker is installed. */
  readonly configured: readonly PlacedServer[];
  /** These need it too, but skep neither restarts an engine nor edits its existing configuration. */
  readonly unconfigured: readonly PlacedServer[];
}

/**
 * Each engine applies its own default to an overlay network that has no MTU, including `ingress`. Pure.
 * @param version of the Docker that skep installs
 */
export function chooseMtu(servers: readonly PlacedServer[], version: string): MtuPlan {
  const bytes = Math.min(DOCKER_MTU, ...servers.map(({ mtus, address }) => mtus.get(address) ?? DOCKER_MTU));
  const affected = servers.filter(
    ({ engine, overlayMtu }) => (engine?.swarm ?? 'inactive') === 'inactive' && (overlayMtu ?? DOCKER_MTU) > bytes,
  );
  const canConfigure = (server: PlacedServer): boolean =>
    getsDaemonConfig(server) &&
    !server.daemonFlags.includes('--default-network-opt') &&
    Number(seriesOf(version)) >= MIN_SERIES;
  return {
    bytes,
    configured: affected.filter(canConfigure),
    unconfigured: affected.filter((server) => !canConfigure(server)),
  };
}
