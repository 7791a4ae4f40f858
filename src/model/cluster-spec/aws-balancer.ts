import { z } from 'zod';
import { idOf, network } from './aws-network.ts';

/** A cluster's AWS load balancer. Off by default, because it exposes ports publicly and costs money. */

const port = () => z.int().min(1).max(65_535);
const CERTIFICATE = /^arn:aws[a-z-]*:(acm|iam):\S+:(certificate|server-certificate)\/\S+$/;

const listener = z.strictObject({
  port: port().describe('Port of the balancer'),
  to: port().describe('Port of the nodes'),
  certificate: z
    .string()
    .regex(CERTIFICATE, 'the ARN of a certificate')
    .nullable()
    .default(null)
    .describe('ARN of a certificate: the balancer ends TLS with it. Default: it passes TCP on'),
  proxyProtocol: z
    .boolean()
    .default(false)
    .describe('true: it tells nodes the address of the client (PROXY protocol 2)'),
});

export const awsBalancerSchema = z.strictObject({
  follow: z.boolean().default(false).describe('true: ports that services publish are ports of the balancer'),
  listeners: z.array(listener).default([]).describe('Ports of your own. They go before those of services'),
  from: z.array(network()).min(1).default(['0.0.0.0/0']).describe('IPv4 networks that reach the balancer'),
  scheme: z
    .enum(['internet-facing', 'internal'])
    .default('internet-facing')
    .describe('internal: it has private addresses only. Cannot change on a balancer that is there'),
  subnetIds: z
    .array(idOf('subnet', 'a subnet'))
    .default([])
    .describe(
      'With network.vpcId: subnets for the balancer, one in each zone, and public ones unless it is internal. Default: those of the machines',
    ),
  pools: z
    .array(z.string().min(1).max(20))
    .default([])
    .describe('Pools that it leads to. Default: all workers, or the managers where there are none'),
  dns: z
    .strictObject({
      name: z
        .string()
        .regex(/^(\*\.)?([a-z0-9_-]+\.)+[a-z0-9-]+$/, 'a DNS name such as shop.example.org')
        .describe('Name that leads to the balancer'),
      zoneId: z
        .string()
        .regex(/^Z[A-Z0-9]{1,31}$/, 'the id of a hosted zone')
        .meta({ examples: ['Z0123456789ABCDEFGHIJ'] })
        .describe('Hosted zone of Route 53 that the name is in'),
    })
    .nullable()
    .default(null)
    .describe('A name in Route 53, which goes with the balancer'),
});
