import { compareVersions } from '../../base/versions.ts';
import { canonicalJson, sha256 } from '../../model/hash.ts';
import { BALANCER_DRAIN_S } from '../../model/sites/proxy-health.ts';
import { LOADER_SERVICE, PROXY_KIND, PROXY_SERVICE, PROXY_VOLUME } from '../../model/sites/route.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { PORTS, type ServedCertificate, VOLUME_PATH } from './caddy-config.ts';

/** The Docker services of the proxy and its loader. Pure. */

const CONFIG_PATH = '/etc/skep-edge.json';
const SECOND_NS = 1e9;

/**
 * How the proxy restarts. When it is told to stop, it fails its health path for `drainS` and still serves, so that a
 * load balancer can take it out. Then requests in progress get `graceS`, while new connections are refused. `delayS` is
 * the pause before the next node, in which a load balancer notices that this one is back.
 */
export const RESTART_TIMING = {
  // No other node can serve, so the grace period is downtime.
  oneNode: { drainS: 0, graceS: 0.3, delayS: 0 },
  severalNodes: { drainS: 6, graceS: 4, delayS: 10 },
  awsBalancer: { drainS: BALANCER_DRAIN_S, graceS: 4, delayS: BALANCER_DRAIN_S },
} as const;
export type Topology = keyof typeof RESTART_TIMING;

export interface ProxyImage {
  readonly name: string;
  /** The name with a digest, or the image's ID. */
  readonly pinned?: string;
}

/** A configuration and its certificates, as a service's spec refers to them. */
export interface ProxyFiles {
  readonly Configs?: readonly { readonly ConfigID: string }[] | undefined;
  readonly Secrets?: readonly { readonly SecretID: string }[] | undefined;
}

export function proxyFilesOf(
  config: { readonly id: string; readonly name: string },
  certificates: readonly ServedCertificate[],
): ProxyFiles {
  const fileAt = (Name: string) => ({ Name, UID: '0', GID: '0', Mode: 0o400 });
  const configs = [{ ConfigID: config.id, ConfigName: config.name, File: fileAt(CONFIG_PATH) }];
  const secrets = certificates.map(({ secret }) => ({
    SecretID: secret.id,
    SecretName: secret.name,
    File: fileAt(secret.name),
  }));
  return { Configs: configs, Secrets: secrets };
}

/** In memory, and empty again once no task of the node mounts it. */
const VOLUME_MOUNT = {
  Type: 'volume',
  Source: PROXY_VOLUME,
  Target: VOLUME_PATH,
  VolumeOptions: {
    NoCopy: true,
    DriverConfig: { Name: 'local', Options: { type: 'tmpfs', device: 'tmpfs', o: 'mode=0700,size=16m' } },
  },
};

/** Neither service has a Docker socket or a writable root. */
const containerOf = (Image: string, { Configs = [], Secrets = [] }: ProxyFiles, hasVolume: boolean) => ({
  Image,
  ReadOnly: true,
  CapabilityDrop: ['ALL'],
  // The official image's binary has this file capability, and cannot be executed without it.
  CapabilityAdd: ['CAP_NET_BIND_SERVICE'],
  Mounts: [{ Type: 'tmpfs', Target: '/tmp' }, ...(hasVolume ? [VOLUME_MOUNT] : [])],
  Configs,
  Secrets,
});

interface ProxyInputs {
  readonly image: ProxyImage;
  /** What it serves after a boot, until the loader runs. */
  readonly files: ProxyFiles;
  /** True: it has the volume with the admin socket, and resumes with the last configuration that it was sent. */
  readonly reloads: boolean;
  /** Network IDs. */
  readonly networks: readonly string[];
  /** True: the running proxy serves no route yet, so all nodes can restart at once. */
  readonly isIdle: boolean;
  readonly topology: Topology;
}

/** Host mode preserves the client's address. */
export function proxyServiceOf({ image, files, reloads, networks, isIdle, topology }: ProxyInputs) {
  const { drainS, graceS, delayS } = RESTART_TIMING[topology];
  const publish = (port: number) => ({
    Protocol: 'tcp',
    PublishMode: 'host',
    PublishedPort: port,
    TargetPort: port,
  });
  const update = {
    Parallelism: isIdle ? 0 : 1,
    Delay: delayS * SECOND_NS,
    Order: 'stop-first',
    FailureAction: 'pause',
  };
  const spec = {
    Name: PROXY_SERVICE,
    Mode: { Global: {} },
    TaskTemplate: {
      ContainerSpec: {
        ...containerOf(image.pinned ?? image.name, files, reloads),
        Command: ['caddy', 'run', '--config', CONFIG_PATH, ...(reloads ? ['--resume'] : [])],
        Env: ['XDG_DATA_HOME=/tmp', `XDG_CONFIG_HOME=${reloads ? VOLUME_PATH : '/tmp'}`],
        StopGracePeriod: Math.ceil(drainS + graceS + 2) * SECOND_NS,
      },
      Networks: networks.map((Target) => ({ Target })),
    },
    EndpointSpec: { Mode: 'dnsrr', Ports: [publish(PORTS.http), publish(PORTS.https)] },
    UpdateConfig: update,
    RollbackConfig: update,
  };
  return {
    ...spec,
    Labels: {
      [LABEL.kind]: PROXY_KIND.service,
      [LABEL.hash]: sha256(canonicalJson(spec)).slice(0, 16),
      [LABEL.image]: image.name,
    },
  };
}

/** The value of `skep.proxy` on a loader whose configuration has been rolled back before. */
export const RETRY_LABEL = 'retry';

interface LoaderInputs {
  /** As a service's spec has it. */
  readonly image: string;
  readonly files: ProxyFiles;
  /** Of all nodes. */
  readonly engineVersions: readonly string[];
  readonly isRetry?: boolean;
}

/**
 * Docker reports a task as running only once its health check has passed, so a running task proves that its node serves
 * these files. The check repeats, and Caddy ignores a configuration that it already has. The command only keeps the task alive.
 */
export function loaderServiceOf({ image, files, engineVersions, isRetry }: LoaderInputs) {
  // Before Docker 25, the first check waits for a whole interval.
  const hasStartInterval = engineVersions.every((version) => compareVersions(version, '25.0.0') >= 0);
  const timing = hasStartInterval
    ? { Interval: 30 * SECOND_NS, StartInterval: SECOND_NS / 2 }
    : { Interval: 5 * SECOND_NS };
  // Two tasks on one node would overwrite each other's configuration.
  const update = { Parallelism: 0, Order: 'stop-first', Monitor: SECOND_NS };
  return {
    Name: LOADER_SERVICE,
    Labels: { [LABEL.kind]: PROXY_KIND.loader, ...(isRetry && { [LABEL.proxy]: RETRY_LABEL }) },
    Mode: { Global: {} },
    TaskTemplate: {
      ContainerSpec: {
        ...containerOf(image, files, true),
        Command: ['caddy', 'respond', '--listen', '127.0.0.1:0'],
        Env: ['XDG_DATA_HOME=/tmp', 'XDG_CONFIG_HOME=/tmp'],
        StopGracePeriod: 2 * SECOND_NS,
        Healthcheck: {
          Test: ['CMD', 'caddy', 'reload', '--config', CONFIG_PATH],
          ...timing,
          StartPeriod: 30 * SECOND_NS,
          Timeout: 20 * SECOND_NS,
          Retries: 2,
        },
      },
    },
    EndpointSpec: { Mode: 'dnsrr' },
    // Only a configuration that every node rejects is rolled back. One node whose proxy is down must not undo a renewal.
    UpdateConfig: { ...update, FailureAction: 'rollback', MaxFailureRatio: 0.99 },
    RollbackConfig: { ...update, FailureAction: 'continue' },
  };
}
