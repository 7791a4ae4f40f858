import { z } from 'zod';
import { HOST_CONDITIONS } from '../hosts/host-conditions.ts';

/** The node and pool sections of a cluster's status. */

const role = () => z.enum(['manager', 'worker']).describe('What its pool is for');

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
    .describe('leader: a ready manager that leads'),
  address: z.string().nullable().describe("Address in the cluster's own network"),
  engine: z.string().nullable().describe('Version of its Docker engine'),
  outdated: z.boolean().describe('Made from other values than are declared now'),
  tasks: z.int().describe('Tasks that run on it'),
  services: z.record(z.string(), z.int()).optional().describe('The same by service; missing: none runs'),
  free: z
    .strictObject({
      cpus: z.number().describe('CPUs'),
      memoryMiB: z.int().describe('Memory'),
    })
    .optional()
    .describe('What no task has reserved; missing: not known'),
  message: z.string().nullable().describe('What is wrong or what it waits for'),
  signs: z
    .array(z.enum(HOST_CONDITIONS))
    .optional()
    .describe('What its server shows: see docs/guides/monitoring.md; missing: nothing'),
  aside: z.literal(true).optional().describe('An operator drained or paused it, and skep leaves it so'),
});
export type NodeStatus = z.output<typeof nodeStatusSchema>;

export const poolStatusSchema = z.strictObject({
  name: z.string().describe('managers, or a worker pool'),
  role: role(),
  declared: z.int().describe('Nodes wanted'),
  machines: z.int().describe('Machines that exist, in any state'),
  ready: z.int().describe('Nodes that are ready; those that wait to be replaced serve, and count too'),
  outdated: z.int().describe('Nodes made from other values than are declared now'),
  scaling: z.string().optional().describe('With a range in `count`: how many nodes there are, and why'),
});

export const serviceStatusSchema = z.strictObject({
  name: z.string().describe('As in `docker service ls`'),
  image: z.string().optional().describe('Without its digest; missing: not known'),
  running: z.int().describe('Tasks that run'),
  declared: z.int().nullable().describe('Tasks wanted; null: one on each node'),
});

export const managersStatusSchema = z.strictObject({
  members: z.int().describe('Members of raft, dead ones too'),
  reachable: z.int().describe('Members of raft that answer'),
  quorum: z.int().describe('Members that must answer: more than half'),
  margin: z.int().describe('Members that may still be lost; below 0 the quorum is lost'),
  leader: z.string().nullable().describe('Name of the node that leads; null: none'),
});
