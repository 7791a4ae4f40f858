import { AWS_CLI } from '../../../model/commands.ts';
import { elementsAt, filtersOf, listEc2, type SignedCalls, textAt, type XmlElement } from '../launcher/signed-call.ts';

/** An inbound rule of a security group, with one source. */
export interface Rule {
  /** `tcp`, `udp`, `icmp`, `icmpv6`, another protocol's number, or `-1` for all. */
  readonly protocol: string;
  /** The first and last port, or ICMP's type and code. Null if the protocol has neither. */
  readonly ports: readonly [number, number] | null;
  /** An IPv4 or IPv6 network, or the ID of a security group or a prefix list. */
  readonly source: string;
}

const SOURCES = { ipRanges: 'cidrIp', ipv6Ranges: 'cidrIpv6', groups: 'groupId', prefixListIds: 'prefixListId' };

/** The inbound rules by group ID. Rejects if EC2 omits a group or its rules, which does not mean that there are none. */
export async function readRules(
  calls: SignedCalls,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, readonly Rule[]>> {
  const groups = await listEc2(
    calls,
    'DescribeSecurityGroups',
    'securityGroupInfo',
    filtersOf({ 'group-id': ids }),
    signal,
  );
  return new Map(
    ids.map((id) => {
      const [permissions] = groups.flatMap((group) =>
        textAt(group, 'groupId') === id ? elementsAt(group, 'ipPermissions') : [],
      );
      if (!permissions) throw new Error(`EC2 does not list the rules of ${id}`);
      return [id, permissions.children.flatMap(rulesIn)];
    }),
  );
}

function rulesIn(permission: XmlElement): readonly Rule[] {
  const protocol = textAt(permission, 'ipProtocol') ?? '';
  const port = (name: string): number => Number(textAt(permission, name) ?? -1);
  const ports = /^(tcp|udp|icmp)/.test(protocol) ? ([port('fromPort'), port('toPort')] as const) : null;
  return Object.entries(SOURCES)
    .flatMap(([list, field]) => elementsAt(permission, list, 'item', field))
    .map(({ text: source }) => ({ protocol, ports, source }));
}

/** Equal rules have the same description, e.g. `22/tcp from 0.0.0.0/0`. */
export function describeRule({ protocol, ports, source }: Rule): string {
  if (!ports) return `${protocol === '-1' ? 'all traffic' : `protocol ${protocol}`} from ${source}`;
  if (protocol.startsWith('icmp')) return `${protocol} (type ${ports[0]}, code ${ports[1]}) from ${source}`;
  return `${[...new Set(ports)].join('-')}/${protocol} from ${source}`;
}

export const isFromGroup = ({ source }: Rule): boolean => source.startsWith('sg-');

function sourceOption(rule: Rule): string {
  const { source } = rule;
  if (isFromGroup(rule)) return `UserIdGroupPairs=[{GroupId=${source}}]`;
  if (source.startsWith('pl-')) return `PrefixListIds=[{PrefixListId=${source}}]`;
  return source.includes(':') ? `Ipv6Ranges=[{CidrIpv6=${source}}]` : `IpRanges=[{CidrIp=${source}}]`;
}

export function ruleCommand(verb: 'authorize' | 'revoke', group: string, rule: Rule): string {
  const ports = rule.ports ? `FromPort=${rule.ports[0]},ToPort=${rule.ports[1]},` : '';
  return AWS_CLI.call('ec2', `${verb}-security-group-ingress`, {
    'group-id': group,
    'ip-permissions': `IpProtocol=${rule.protocol},${ports}${sourceOption(rule)}`,
  });
}
