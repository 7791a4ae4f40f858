import { z } from 'zod';
import { HOST_CONDITIONS } from '../hosts/host-conditions.ts';

/** The node and pool sections of a cluster's status. */

const role = () => z.enum(['manager', 'worker']).describe('Swarm role of the pool');

export const nodeStatusSchema = z.strictObject({
  name: z.string().describe('Name of the machine, which is also its host name'),
  pool: z.string().describe('managers, or a worker pool'),
  zone: z.string().nullable().describe('Zone of the machine'),
  role: role(),
  state: z
    .enum([
      'booting',
      'joining',
      'ready',
      'draining',
      'drained',
      'paused',
      'leader',
      'unreachable',
      'down',
      'stopped',
      'unknown',
      'leaving',
    ])
    .describe('leader: a ready manager that is the Raft leader'),
  address: z.string().nullable().describe("Address in the cluster's own network"),
  publicAddress: z
    .string()
    .optional()
    .describe('On aws: its address on the internet; if absent: none, or not reported'),
  engine: z.string().nullable().describe('Version of its Docker engine'),
  outdated: z.boolean().describe('Created from an outdated spec'),
  tasks: z.int().describe('Tasks running on the node'),
  services: z.record(z.string(), z.int()).optional().describe('Running tasks by service; if absent: none'),
  free: z
    .strictObject({
      cpus: z.number().describe('CPUs'),
      memoryMiB: z.int().describe('Memory'),
    })
    .optional()
    .describe('Unreserved resources; if absent: unknown'),
  message: z.string().nullable().describe("The node's problem, or what it is waiting for"),
  signs: z
    .array(z.enum(HOST_CONDITIONS))
    .optional()
    .describe('Host conditions: see docs/guides/monitoring.md; if absent: none'),
  skippedChecks: z
    .array(
      z.strictObject({ check: z.string().describe('The check'), reason: z.string().describe('Why it cannot run') }),
    )
    .optional()
    .describe('Checks that cannot run on this server, as in the notice CheckSkipped; if absent: none'),
  down: z.literal(true).optional().describe('Present only if the state is unknown and Docker reports the node as down'),
  failed: z
    .literal(true)
    .optional()
    .describe('Present only if Docker reports the node as down, and skep is not adding, restarting or removing it'),
  aside: z.literal(true).optional().describe('An operator drained or paused the node, and skep does not revert that'),
});
export type NodeStatus = z.output<typeof nodeStatusSchema>;

export const poolStatusSchema = z.strictObject({
  name: z.string().describe('managers, or a worker pool'),
  role: role(),
  declared: z.int().describe('Desired nodes'),
  machines: z.int().describe('Machines that exist, in any state'),
  ready: z.int().describe('Ready nodes, including those awaiting replacement'),
  outdated: z.int().describe('Nodes created from an outdated spec'),
  scaling: z.string().optional().describe('With a range in `count`: how many nodes there are, and why'),
});

export const managersStatusSchema = z.strictObject({
  members: z.int().describe('Raft members, including failed ones'),
  reachable: z.int().describe('Reachable Raft members'),
  quorum: z.int().describe('Members that must be reachable: a majority'),
  margin: z.int().describe('Member failures that can be tolerated; below 0 the quorum is lost'),
  leader: z.string().nullable().describe('Name of the Raft leader; if null: none'),
});
