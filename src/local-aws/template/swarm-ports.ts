import { isMap, type Json, type JsonMap, listAt, textAt } from './json.ts';
import type { ResourceDefinition } from './resolved-template.ts';

interface Port {
  readonly port: number;
  readonly protocol: 'tcp' | 'udp';
}

/**
 * Warns about Swarm ports that no security group opens between the instances (Docker docs, "Open protocols and ports
 * between the hosts"). All ports are open in the emulator, so the mistake would otherwise surface only on AWS.
 */
export function closedSwarmPorts(resources: readonly ResourceDefinition[]): string | null {
  const text = JSON.stringify(resources.map(({ properties }) => withDecodedUserData(properties)));
  const rules = resources.flatMap(rulesIn);
  if (!/docker swarm (init|join)/.test(text) || !resources.some(({ type }) => type === 'AWS::EC2::SecurityGroup'))
    return null;
  const dataPathPort = Number(/--data-path-port[ =]+(\d+)/.exec(text)?.[1] ?? 4789);
  const needed: readonly Port[] = [
    ...[2377, 7946].map((port) => ({ port, protocol: 'tcp' }) as const),
    ...[7946, dataPathPort].map((port) => ({ port, protocol: 'udp' }) as const),
  ];
  const closed = needed.filter((port) => !rules.some((rule) => opens(rule, port)));
  if (closed.length === 0) return null;
  const names = closed.map(({ port, protocol }) => `${port}/${protocol}`).join(', ');
  return `On AWS no swarm would form: no security group opens ${names} between the instances`;
}

/** Decodes user data, which is Base64-encoded as soon as it is fully resolved. */
const withDecodedUserData = (properties: JsonMap): Json =>
  JSON.parse(JSON.stringify(properties), (key, value) =>
    key === 'UserData' && typeof value === 'string' ? Buffer.from(value, 'base64').toString() : value,
  );

function rulesIn({ type, properties }: ResourceDefinition): readonly Json[] {
  if (type === 'AWS::EC2::SecurityGroupIngress') return [properties];
  return type === 'AWS::EC2::SecurityGroup' ? listAt(properties, 'SecurityGroupIngress') : [];
}

/** Unresolved values are assumed to open the port. */
function opens(rule: Json, { port, protocol }: Port): boolean {
  const isUnresolved = (name: string): boolean => isMap(rule) && typeof rule[name] === 'object';
  const text = (name: string): string => textAt(rule, name).toLowerCase();
  // A rule for a single address is meant for an office or a bastion host.
  if (/\/(32|128)$/.test(text('CidrIp') + text('CidrIpv6'))) return false;
  const matchesProtocol =
    isUnresolved('IpProtocol') || ['-1', protocol, protocol === 'tcp' ? '6' : '17'].includes(text('IpProtocol'));
  const from = text('FromPort');
  const to = text('ToPort');
  const coversAllPorts = text('IpProtocol') === '-1' || from === '' || from === '-1';
  return (
    matchesProtocol &&
    (coversAllPorts ||
      isUnresolved('FromPort') ||
      isUnresolved('ToPort') ||
      (Number(from) <= port && port <= Number(to)))
  );
}
