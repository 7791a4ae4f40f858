import { BOOT_SCRIPT_PATH, DISK_SCRIPT, DISKS_DIRECTORY, environmentOf, NETWORK_SCRIPT } from './guest-files.ts';
import type { InstanceSpec } from './instance-spec.ts';
import { metadataOf, regionOf } from './metadata.ts';
import { rootDiskIdOf } from './root-disks.ts';

/** Part of an Engine API request body. */
export type Body = Readonly<Record<string, unknown>>;

interface ContainerSettings {
  readonly Image: string;
  readonly Labels: Readonly<Record<string, string>>;
  /** The `HostConfig` settings that a container needs to run a nested Docker engine. */
  readonly hostConfig: Body;
}

/** An EBS volume attached to an instance as a disk. */
export interface AttachedVolume {
  readonly instance: string;
  readonly volume: string;
  /** See `Disks`. */
  readonly deviceSuffix: string;
  /** The size in GiB to which the disk is grown. */
  readonly gib: number;
}

/** Docker's default network, for instances without a VPC. */
const DEFAULT_NETWORK = 'bridge';

export const networkOf = (id: string): string => `${id}-network`;
export const instanceOf = (network: string): string => network.replace(/-network$/, '');

/**
 * The create request for the container that holds an instance's network namespace. Without `address`, Docker assigns
 * one on each start.
 */
export function networkBody(
  id: string,
  spec: InstanceSpec,
  { Image, Labels, hostConfig }: ContainerSettings,
  address?: string,
): Body {
  const { SecurityOpt, UsernsMode } = hostConfig;
  const NetworkMode = spec.vpc || DEFAULT_NETWORK;
  const endpoint = { IPAMConfig: { IPv4Address: address } };
  return {
    Image,
    Labels,
    Hostname: id,
    OpenStdin: true,
    Entrypoint: ['python3', '-c', NETWORK_SCRIPT],
    Cmd: [],
    Env: [`METADATA=${JSON.stringify(metadataOf(id, spec))}`],
    HostConfig: {
      SecurityOpt,
      UsernsMode,
      CapAdd: ['NET_ADMIN'],
      NetworkMode,
      ExtraHosts: ['instance-data:169.254.169.254'],
      // The log would record all of the instance's AWS API traffic.
      LogConfig: { Type: 'none' },
    },
    ...(address && { NetworkingConfig: { EndpointsConfig: { [NetworkMode]: endpoint } } }),
  };
}

/** @param command the image's default command */
export function instanceBody(
  id: string,
  spec: InstanceSpec,
  command: readonly string[],
  { Image, Labels, hostConfig }: ContainerSettings,
): Body {
  return {
    Image,
    Labels,
    Entrypoint: ['/bin/sh', BOOT_SCRIPT_PATH, ...command],
    Cmd: [],
    // `container=docker` tells systemd that it runs in a container.
    Env: ['container=docker', ...environmentOf(regionOf(spec))],
    HostConfig: {
      ...hostConfig,
      NetworkMode: `container:${networkOf(id)}`,
      ...LOOP_DEVICE_ACCESS,
      Mounts: [
        { Type: 'volume', Source: rootDiskIdOf(id), Target: '/var/lib/docker' },
        ...(Object.keys(spec.disks).length > 0 ? [{ Type: 'volume', Target: DISKS_DIRECTORY }] : []),
      ],
      Tmpfs: { '/run': '' },
    },
  };
}

/** Gives an unprivileged container access to loop devices. */
const LOOP_DEVICE_ACCESS = { DeviceCgroupRules: ['b 7:* rwm', 'c 10:237 rwm'] };

/**
 * The create request for the container that holds a volume attachment. It shares the instance's PID namespace, and
 * exits with the instance.
 */
export function attachmentBody(
  { instance, volume, deviceSuffix, gib }: AttachedVolume,
  { Image, Labels, hostConfig }: ContainerSettings,
): Body {
  const mountPath = '/volume';
  const root = '/proc/1/root';
  return {
    // Instance images set a different stop signal, for systemd.
    Image,
    Labels,
    Cmd: [],
    StopSignal: 'SIGTERM',
    Entrypoint: ['/bin/sh', '-c', DISK_SCRIPT, 'disk.sh', `${mountPath}/disk`, String(gib), deviceSuffix, root],
    HostConfig: {
      ...hostConfig,
      ...LOOP_DEVICE_ACCESS,
      NetworkMode: 'none',
      PidMode: `container:${instance}`,
      Mounts: [{ Type: 'volume', Source: volume, Target: mountPath }],
      // The container reports its result through its log.
      LogConfig: { Type: 'json-file' },
    },
  };
}
