import { X509Certificate } from 'node:crypto';
import type { NodeId, SwarmId } from '../../model/ids.ts';
import type { Member, SwarmView } from '../../model/swarm/swarm-view.ts';
import type { ApiNode, ApiSwarm } from './api.ts';
import { parseOptions, parseRaftLog } from './live-options.ts';
import { parseResources } from './service-view.ts';

/** Converts Docker's responses to the planner's model. Pure. */

export function parseSwarm(
  swarm: ApiSwarm,
): Pick<SwarmView, 'id' | 'version' | 'rootRotationInProgress' | 'init' | 'options' | 'raftLog' | 'security'> {
  return {
    id: swarm.ID as SwarmId,
    version: swarm.Version.Index,
    rootRotationInProgress: swarm.RootRotationInProgress,
    init: {
      addressPools: swarm.DefaultAddrPool ?? [],
      subnetSize: swarm.SubnetSize,
      dataPathPort: swarm.DataPathPort,
    },
    options: parseOptions(swarm.Spec),
    raftLog: parseRaftLog(swarm.Spec),
    security: {
      rootExpiresAt: latestExpiryOf(swarm.TLSInfo?.TrustRoot ?? ''),
      autolock: swarm.Spec.EncryptionConfig?.AutoLockManagers === true,
      rootRotations: swarm.Spec.CAConfig?.ForceRotate ?? 0,
    },
  };
}

/** The latest expiry of these PEM certificates. There are two during a rotation. Null if none can be parsed. */
function latestExpiryOf(pem: string): number | null {
  const certificates = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  try {
    const expiries = certificates
      .map((certificate) => Date.parse(new X509Certificate(certificate).validTo))
      .filter(Number.isFinite);
    return expiries.length > 0 ? Math.max(...expiries) : null;
  } catch {
    return null;
  }
}

export function parseMember(node: ApiNode): Member {
  const { Spec, Description, Status, ManagerStatus, UpdatedAt } = node;
  return {
    id: node.ID as NodeId,
    version: node.Version.Index,
    ...(ManagerStatus && UpdatedAt && { changedAt: Date.parse(UpdatedAt) }),
    hostname: Description.Hostname ?? '',
    address: addressOf(node),
    role: Spec.Role,
    availability: Spec.Availability,
    state: (['ready', 'down', 'disconnected'] as const).find((state) => state === Status.State) ?? 'unknown',
    manager: ManagerStatus
      ? {
          leader: ManagerStatus.Leader === true,
          reachability:
            (['reachable', 'unreachable'] as const).find((value) => value === ManagerStatus.Reachability) ?? 'unknown',
        }
      : null,
    labels: Spec.Labels ?? {},
    engineVersion: Description.Engine?.EngineVersion ?? '',
    resources: parseResources(Description.Resources),
    engineLabels: Description.Engine?.Labels ?? {},
    platform: { os: Description.Platform?.OS ?? '', arch: Description.Platform?.Architecture ?? '' },
  };
}

/** A leader may report its own address as 0.0.0.0 or 127.0.0.1. Its Raft address is the advertised one. */
function addressOf({ Status, ManagerStatus }: ApiNode): string | null {
  const reported = Status.Addr ?? '';
  const isRoutable = reported !== '' && reported !== '0.0.0.0' && !reported.startsWith('127.');
  return isRoutable ? reported : (ManagerStatus?.Addr.replace(/:\d+$/, '') ?? null);
}
