import type { Clock } from '../../../base/clock.ts';
import { type Engine, SUPPORTED_API } from '../../../docker/engine.ts';
import type { ContainerPublishedPort, EngineFacts, EngineNetwork } from '../../../model/hosts/host-facts.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { type ContainerRow, type NetworkRow, nameOf } from '../resources.ts';
import { dataRootsOf, type StorageInfo } from './host-facts.ts';

/**
 * The fields that skep reads from `GET /version` and `GET /info`. Fields such as `Platform` are empty in distribution
 * builds.
 */
interface Version {
  readonly Version: string;
  readonly ApiVersion: string;
  readonly MinAPIVersion: string;
  readonly KernelVersion: string;
}
interface Info extends StorageInfo {
  readonly OperatingSystem: string;
  readonly SecurityOptions: readonly string[] | null;
  readonly CgroupVersion?: string;
  readonly CgroupDriver: string;
  readonly MemTotal: number;
  readonly SystemTime: string;
  readonly Swarm?: { readonly LocalNodeState: string; readonly Nodes?: number };
}
interface PortRow extends ContainerRow {
  readonly Ports: readonly { readonly IP?: string; readonly PublicPort?: number; readonly Type: string }[] | null;
}

/** Timeout for the engine's first response. A slow engine takes 0.5 s. */
const FIRST_RESPONSE_TIMEOUT_MS = 3_000;

export interface ObservedEngine {
  readonly facts: Omit<EngineFacts, 'host' | 'location' | 'socket'>;
  /** The kernel release (`uname -r`) where the engine runs. */
  readonly kernel: string;
  /** See `dataRootsOf`. */
  readonly dataRoots: readonly string[];
}

/** Reads facts about the host's engine. Read-only. Rejects with the errors of `Engine`. */
export async function readEngineFacts(host: Engine, clock: Clock, signal: AbortSignal): Promise<ObservedEngine> {
  const get = <T>(path: string): Promise<T> => host.call({ method: 'GET', path }, signal);
  const version = await host.call<Version>(
    { method: 'GET', path: '/version', limitMs: FIRST_RESPONSE_TIMEOUT_MS },
    signal,
  );
  const requestedAt = clock.now();
  const info = await get<Info>('/info');
  const respondedAt = clock.now();
  const [networks, containers] = await Promise.all([
    get<readonly NetworkRow[]>('/networks'),
    get<readonly PortRow[]>('/containers/json'),
  ]);
  const engineTime = Date.parse(info.SystemTime);
  const facts = {
    version: version.Version,
    api: { lowest: version.MinAPIVersion, highest: version.ApiVersion },
    clientApi: SUPPORTED_API,
    operatingSystem: info.OperatingSystem,
    rootless: (info.SecurityOptions ?? []).some((option) => option.startsWith('name=rootless')),
    cgroupVersion: ([1, 2] as const).find((number) => String(number) === info.CgroupVersion) ?? null,
    cgroupDriver: info.CgroupDriver,
    dataRoot: info.DockerRootDir,
    memoryTotal: info.MemTotal,
    clockAheadMs: Number.isNaN(engineTime) ? null : engineTime - (requestedAt + respondedAt) / 2,
    clockErrorMs: (respondedAt - requestedAt) / 2,
    networks: networks.map(networkOf),
    published: containers.flatMap(portsOf),
    // A locked or starting swarm counts too.
    swarm: (info.Swarm?.LocalNodeState || 'inactive') === 'inactive' ? null : { nodes: info.Swarm?.Nodes || null },
  };
  return { facts, kernel: version.KernelVersion, dataRoots: dataRootsOf(info) };
}

const networkOf = ({ Name, Labels, IPAM }: NetworkRow): EngineNetwork => ({
  name: Name,
  cluster: Labels?.[LABEL.cluster] ?? null,
  subnets: (IPAM?.Config ?? []).flatMap(({ Subnet }) => Subnet ?? []),
});

function portsOf(row: PortRow): ContainerPublishedPort[] {
  const cluster = row.Labels?.[LABEL.cluster] ?? null;
  return (row.Ports ?? []).flatMap(({ IP, PublicPort, Type }) =>
    PublicPort === undefined || Type !== 'tcp'
      ? []
      : [{ container: nameOf(row), cluster, address: IP === '::' || !IP ? '0.0.0.0' : IP, port: PublicPort }],
  );
}
