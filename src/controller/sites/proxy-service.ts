import { canonicalJson, sha256 } from '../../model/hash.ts';
import { BALANCER_DRAIN_S } from '../../model/sites/proxy-health.ts';
import { PROXY_KIND, PROXY_SERVICE } from '../../model/sites/route.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { PORTS, type ServedCertificate } from './caddy-config.ts';

/** The Docker service of the proxy. Pure. */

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

interface ProxyInputs {
  readonly image: ProxyImage;
  readonly config: { readonly id: string; readonly name: string };
  readonly certificates: readonly ServedCertificate[];
  /** Network IDs. */
  readonly networks: readonly string[];
  /** True: the running proxy serves no route yet, so all nodes can restart at once. */
  readonly isIdle: boolean;
  readonly topology: Topology;
}

/** Host mode preserves the client's address. The proxy has no Docker socket, volume or writable root. */
export function proxyServiceOf({ image, config, certificates, networks, isIdle, topology }: ProxyInputs) {
  const { drainS, graceS, delayS } = RESTART_TIMING[topology];
  const fileAt = (Name: string) => ({ Name, UID: '0', GID: '0', Mode: 0o400 });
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
        Image: image.pinned ?? image.name,
        Command: ['caddy', 'run', '--config', CONFIG_PATH],
        Env: ['XDG_DATA_HOME=/tmp', 'XDG_CONFIG_HOME=/tmp'],
        ReadOnly: true,
        CapabilityDrop: ['ALL'],
        CapabilityAdd: ['CAP_NET_BIND_SERVICE'],
        Mounts: [{ Type: 'tmpfs', Target: '/tmp' }],
        StopGracePeriod: Math.ceil(drainS + graceS + 2) * SECOND_NS,
        Configs: [{ ConfigID: config.id, ConfigName: config.name, File: fileAt(CONFIG_PATH) }],
        Secrets: certificates.map(({ secret }) => ({
          SecretID: secret.id,
          SecretName: secret.name,
          File: fileAt(secret.name),
        })),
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
