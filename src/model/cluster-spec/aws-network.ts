import { z } from 'zod';
import { cidrError, parseNetwork } from './network.ts';

/** The network and ingress rules of an AWS cluster. No other inbound traffic is allowed. */

export const DEFAULT_CIDR = '172.20.0.0/16';
/** The bundled template has this many ingress parameters. EC2's quota is 60 per security group (Amazon VPC quotas). */
export const MAX_INGRESS = 20;
/** A machine has at most five security groups (Amazon VPC quotas), and three of them are skep's. */
const MAX_SECURITY_GROUPS = 2;

/**
 * The number of host bits in one subnet. The base template splits the VPC into quarters, one for each of three zones.
 */
export const hostBits = (cidr = DEFAULT_CIDR): number => 30 - (parseNetwork(cidr)?.prefix ?? 16);
/** AWS reserves five addresses in each subnet (Amazon VPC User Guide, "Subnet CIDR blocks"). */
export const machinesPerZone = (cidr?: string): number => 2 ** hostBits(cidr) - 5;
export const CREATED_ZONE_COUNT = 3;

/** Each quarter of the VPC must be at least a /24, and AWS allows no VPC larger than a /16. */
const hasAllowedPrefix = (text: string): boolean => {
  const network = parseNetwork(text);
  return network === null || (network.prefix >= 16 && network.prefix <= 22);
};
/** The allowed prefix lengths: from all addresses to a single one. */
const ANY_PREFIX = { min: 0, max: 32 } as const;
export const network = () =>
  z
    .string()
    .refine((text) => cidrError(text, ANY_PREFIX) === null, {
      error: ({ input }) => cidrError(String(input), ANY_PREFIX) ?? '',
    })
    .meta({ examples: ['0.0.0.0/0', '203.0.113.7/32'] });
export const idOf = (kind: 'vpc' | 'subnet' | 'sg', description: string) =>
  z
    .string()
    .regex(new RegExp(`^${kind}-[0-9a-f]{8,17}$`), `${description} such as ${kind}-0123456789abcdef0`)
    .meta({ examples: [`${kind}-0123456789abcdef0`] });

/** Anyone who reaches these ports can join the swarm or inject packets into its overlay networks. */
export const isSwarmPort = (port: unknown, protocol: unknown, dataPathPort: unknown): boolean =>
  port === 2377 || port === 7946 || (port === dataPathPort && protocol === 'udp');

const allow = z.strictObject({
  port: z
    .int()
    .min(1)
    .max(65_535)
    .describe(
      "Port to open on every node; published service ports listen on all nodes. Swarm's own ports are rejected",
    ),
  protocol: z.enum(['tcp', 'udp']).default('tcp').describe('Protocol of that port'),
  from: z.array(network()).min(1).describe('IPv4 networks'),
});

export const awsNetworkSchema = z.strictObject({
  cidr: z
    .string()
    .refine((text) => cidrError(text) === null, { error: ({ input }) => cidrError(String(input)) ?? '' })
    .refine(hasAllowedPrefix, { error: 'the prefix length must be between /16 and /22, as in 172.20.0.0/16' })
    .meta({ examples: [DEFAULT_CIDR] })
    .default(DEFAULT_CIDR)
    .describe('CIDR block of the VPC created for the cluster. Cannot change'),
  vpcId: idOf('vpc', 'a VPC')
    .nullable()
    .default(null)
    .describe('Existing VPC to use instead of a dedicated one. Cannot change'),
  subnetIds: z
    .array(idOf('subnet', 'a subnet'))
    .default([])
    .describe('With vpcId: subnets for the machines. They must be able to reach AWS and image registries'),
  securityGroupIds: z
    .array(idOf('sg', 'a security group'))
    .max(MAX_SECURITY_GROUPS)
    .default([])
    .describe('With vpcId: additional security groups for the machines. A change replaces machines'),
  allow: z.array(allow).default([]).describe('Ports that are open to other networks'),
});

const oneLine = (description: string) => z.string().regex(/^[^\r\n\0]{1,1000}$/, `${description} on a single line`);

export const awsAccessSchema = z.strictObject({
  ssh: z
    .strictObject({
      from: z.array(network()).default([]).describe('IPv4 networks allowed to reach port 22'),
      user: z
        .string()
        .regex(/^[A-Za-z_][\w.-]{0,31}$/, 'a user name')
        .nullable()
        .default(null)
        .describe("User name with which skep logs in to the instances. Default: ssh's own"),
      identityFile: oneLine("a file's name")
        .nullable()
        .default(null)
        .describe(
          "Private key file on the host that runs skep; ~ is the home directory there. Default: ssh's default keys and agent",
        ),
      proxyCommand: oneLine('a command')
        .nullable()
        .default(null)
        .describe(
          'SSH ProxyCommand for reaching an instance, run by your shell. %h: instance, %n: private address, %p: port',
        ),
    })
    .prefault({})
    .describe('How skep reaches the instances over SSH. Required for spec.backups'),
});

interface IngressSettings {
  readonly network: z.output<typeof awsNetworkSchema>;
  readonly access: z.output<typeof awsAccessSchema>;
}

/** The unique ingress rules, as `protocol,port,network`. */
export function ingressOf({ network, access }: IngressSettings): readonly string[] {
  const allowed = network.allow.flatMap(({ port, protocol, from }) =>
    from.map((cidr) => `${protocol},${port},${cidr}`),
  );
  return [...new Set([...allowed, ...access.ssh.from.map((cidr) => `tcp,22,${cidr}`)])];
}
