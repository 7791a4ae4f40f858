import type { z } from 'zod';
import type { awsBalancerSchema } from '../../../model/cluster-spec/aws-balancer.ts';
import { sha256 } from '../../../model/hash.ts';
import type { ClusterName } from '../../../model/ids.ts';
import { PROXY_HEALTH_PATH } from '../../../model/sites/proxy-health.ts';
import { targetsPrefix } from '../names.ts';

/** The CloudFormation template of a cluster's network load balancer, as a pure function of its ports. */

type Balancer = z.output<typeof awsBalancerSchema>;

export interface DeclaredListener {
  readonly port: number;
  /** Target port on the nodes. */
  readonly to: number;
  readonly protocol: 'TCP' | 'UDP' | 'TCP_UDP' | 'TLS';
  readonly certificate: string | null;
  readonly proxyProtocol: boolean;
  /**
   * The published service ports that this listener forwards, as in `PortsView.open`. Empty if the cluster spec declares
   * the listener.
   */
  readonly follows: readonly string[];
}

/** Returns one listener per port. A load balancer allows only one per port number, so TCP and UDP share it. */
export function listenersOf({ listeners }: Balancer, publishedPorts: readonly string[]): readonly DeclaredListener[] {
  const byPort = new Map<number, DeclaredListener>();
  for (const { port, to, certificate, proxyProtocol } of listeners)
    byPort.set(port, { port, to, protocol: certificate ? 'TLS' : 'TCP', certificate, proxyProtocol, follows: [] });
  for (const text of publishedPorts) {
    const [, number, kind, certificate = null] = /^(\d+)\/(\w+)(?:@(.*))?$/.exec(text) ?? [];
    const port = Number(number);
    const other = byPort.get(port);
    if (other?.follows.length === 0) continue;
    const protocol = certificate ? 'TLS' : other ? 'TCP_UDP' : kind === 'udp' ? 'UDP' : 'TCP';
    const follows = [...(other?.follows ?? []), text];
    byPort.set(port, { port, to: port, protocol, certificate, proxyProtocol: false, follows });
  }
  return [...byPort.values()].sort((a, b) => a.port - b.port);
}

/** Outputs of the base stack. */
interface BaseStackOutputs {
  readonly subnets: readonly string[];
  /** The security group of all nodes. */
  readonly nodes: string;
}

/** Logical IDs are built from immutable properties, so an update never replaces a resource under the same ID. */
const targetProtocolOf = ({ protocol }: DeclaredListener): string => (protocol === 'TLS' ? 'TCP' : protocol);
const targetsName = (config: DeclaredListener): string =>
  `Targets${config.port}${targetProtocolOf(config).replace('_', '')}${config.to === config.port ? '' : `To${config.to}`}`;

/** Logical ID of the DNS record that the load balancer is created with. */
export const FIRST_RECORD = 'Name';
/** Logical ID of any later record. A record's name and zone are immutable. */
export const recordName = ({ name, zoneId }: NonNullable<Balancer['dns']>): string =>
  `${FIRST_RECORD}${sha256(`${zoneId} ${name}`).slice(0, 10)}`;

/** The output that marks a load balancer whose security group has rules for each listener. Older ones admit all ports. */
export const LISTENER_RULES = 'ListenerRules';
/** AWS's default quota for the inbound rules of a security group. */
const MAX_RULES = 60;
/** With more listeners, their rules could make the template too large for one request. */
const MAX_LISTENERS_WITH_RULES = 40;
const IP_PROTOCOLS = { TCP: ['tcp'], TLS: ['tcp'], UDP: ['udp'], TCP_UDP: ['tcp', 'udp'] } as const;

/** The inbound rules of the load balancer's security group. It accepts connections only on its listeners' ports in any case. */
export function ingressRulesOf(
  from: readonly string[],
  listeners: readonly DeclaredListener[],
  hasListenerRules: boolean,
) {
  const ofListeners = listeners.flatMap(({ port, protocol }) =>
    IP_PROTOCOLS[protocol].map((IpProtocol) => ({ IpProtocol, FromPort: port, ToPort: port })),
  );
  const fits = ofListeners.length * from.length <= MAX_RULES && listeners.length <= MAX_LISTENERS_WITH_RULES;
  const ports = hasListenerRules && fits ? ofListeners : IP_PROTOCOLS.TCP_UDP.map(allPorts);
  return from.flatMap((CidrIp) => ports.map((each) => ({ ...each, CidrIp, Description: 'balancer.from' })));
}

const allPorts = (IpProtocol: 'tcp' | 'udp') => ({ IpProtocol, FromPort: 0, ToPort: 65_535 });

export const TLS_POLICY = 'ELBSecurityPolicy-TLS13-1-2-2021-06';

const ref = (name: string) => ({ Ref: name });
const get = (name: string, attribute: string) => ({ 'Fn::GetAtt': [name, attribute] });

export function balancerTemplate(
  cluster: ClusterName,
  { from, dns, scheme, crossZone }: Balancer,
  listeners: readonly DeclaredListener[],
  { subnets, nodes }: BaseStackOutputs,
  record: string,
  { hasRoutes = false, hasListenerRules = false } = {},
): string {
  const fromBalancer = (protocol: 'tcp' | 'udp') => ({
    Type: 'AWS::EC2::SecurityGroupIngress',
    Properties: {
      GroupId: nodes,
      ...allPorts(protocol),
      SourceSecurityGroupId: get('Outside', 'GroupId'),
      Description: 'the balancer of published ports',
    },
  });
  const template = {
    AWSTemplateFormatVersion: '2010-09-09',
    Description: `The load balancer of the cluster ${cluster} of skep.`,
    Parameters: { VpcId: { Type: 'String' } },
    Resources: {
      Outside: {
        Type: 'AWS::EC2::SecurityGroup',
        Properties: {
          VpcId: ref('VpcId'),
          GroupDescription: `What reaches the balancer of the cluster ${cluster} of skep`,
          SecurityGroupIngress: ingressRulesOf(from, listeners, hasListenerRules),
        },
      },
      FromBalancerTcp: fromBalancer('tcp'),
      FromBalancerUdp: fromBalancer('udp'),
      Balancer: {
        Type: 'AWS::ElasticLoadBalancingV2::LoadBalancer',
        Properties: {
          Type: 'network',
          Scheme: scheme,
          Subnets: subnets,
          SecurityGroups: [get('Outside', 'GroupId')],
          ...(crossZone !== undefined && {
            LoadBalancerAttributes: [{ Key: 'load_balancing.cross_zone.enabled', Value: String(crossZone) }],
          }),
        },
      },
      ...Object.fromEntries(listeners.flatMap((config) => [targets(cluster, config, hasRoutes), listener(config)])),
      ...(dns && {
        [record]: {
          Type: 'AWS::Route53::RecordSet',
          Properties: {
            HostedZoneId: dns.zoneId,
            Name: dns.name,
            Type: 'A',
            AliasTarget: {
              DNSName: get('Balancer', 'DNSName'),
              HostedZoneId: get('Balancer', 'CanonicalHostedZoneID'),
            },
          },
        },
      }),
    },
    Outputs: {
      Address: { Value: dns?.name ?? get('Balancer', 'DNSName') },
      ...(hasListenerRules && { [LISTENER_RULES]: { Value: 'true' } }),
      ...(dns && record !== FIRST_RECORD && { Record: { Value: record } }),
      ...Object.fromEntries(
        listeners.flatMap((config) => [
          [targetsName(config), { Value: ref(targetsName(config)) }],
          ...(config.follows.length > 0 ? [[`Follows${config.port}`, { Value: config.follows.join(' ') }]] : []),
        ]),
      ),
    },
  };
  return JSON.stringify(template);
}

/** Two failures take at most 14 s. A proxy that is about to stop fails this check for longer, while it still serves. */
const PROXY_CHECK = {
  HealthCheckProtocol: 'HTTP',
  HealthCheckPort: '80',
  HealthCheckPath: PROXY_HEALTH_PATH,
  HealthCheckIntervalSeconds: 5,
  HealthCheckTimeoutSeconds: 4,
  HealthyThresholdCount: 2,
  UnhealthyThresholdCount: 2,
} as const;

/** By default, the load balancer resets the connections of a target that fails its check, which a draining proxy still serves. */
const PROXY_DRAIN = {
  'target_health_state.unhealthy.connection_termination.enabled': 'false',
  'target_health_state.unhealthy.draining_interval_seconds': '60',
} as const;

function targets(cluster: ClusterName, config: DeclaredListener, hasRoutes: boolean) {
  const protocol = targetProtocolOf(config);
  const hasUdp = protocol !== 'TCP';
  // The checks of a target group with the PROXY protocol carry its header, which the proxy would reject.
  const checksProxy = hasRoutes && [80, 443].includes(config.to) && !config.proxyProtocol;
  const attributes = {
    // With client IP preservation, a node's connection to its own load balancer hangs (hairpinning). AWS always
    // preserves the client IP for UDP.
    ...(!hasUdp && { 'preserve_client_ip.enabled': 'false' }),
    ...(config.proxyProtocol && { 'proxy_protocol_v2.enabled': 'true' }),
    'deregistration_delay.timeout_seconds': '60',
    ...(checksProxy && !hasUdp && PROXY_DRAIN),
  };
  const Properties = {
    Name: targetsName(config).replace('Targets', targetsPrefix(cluster)),
    VpcId: ref('VpcId'),
    Port: config.to,
    Protocol: protocol,
    TargetType: 'instance',
    HealthCheckProtocol: 'TCP',
    HealthCheckIntervalSeconds: 10,
    // UDP cannot be health-checked, so use a TCP port that every swarm node listens on.
    ...(protocol === 'UDP' && { HealthCheckPort: '7946' }),
    ...(checksProxy && PROXY_CHECK),
    TargetGroupAttributes: Object.entries(attributes).map(([Key, Value]) => ({ Key, Value })),
  };
  return [targetsName(config), { Type: 'AWS::ElasticLoadBalancingV2::TargetGroup', Properties }] as const;
}

/**
 * The logical ID contains only the port, so that TCP changes to TLS in place. Creating a second listener on that port
 * would fail.
 */
function listener(config: DeclaredListener) {
  const Properties = {
    LoadBalancerArn: ref('Balancer'),
    Port: config.port,
    Protocol: config.protocol,
    ...(config.certificate && {
      Certificates: [{ CertificateArn: config.certificate }],
      SslPolicy: TLS_POLICY,
    }),
    DefaultActions: [{ Type: 'forward', TargetGroupArn: ref(targetsName(config)) }],
  };
  return [`Listener${config.port}`, { Type: 'AWS::ElasticLoadBalancingV2::Listener', Properties }] as const;
}
