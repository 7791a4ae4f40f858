import { z } from 'zod';
import { MANAGERS, PROVIDER_KINDS } from '../ids.ts';
import { alertsSchema } from './alerts-schema.ts';
import { managerMachineSchema, workerMachineSchema } from './aws-machine.ts';
import { awsSchema } from './aws-schema.ts';
import { backupsSchema } from './backups-schema.ts';
import { careSchema } from './care-schema.ts';
import { cloudSchema } from './cloud-schema.ts';
import { engineConfig } from './engine-config.ts';
import { duration, durationAtLeast, nodesOrPercent } from './field-types.ts';
import { hostsSchema } from './hosts-schema.ts';
import { maintenanceSchema } from './maintenance-schema.ts';
import { cidrError } from './network.ts';
import { poolCountSchema } from './pool-count.ts';
import { PUBLISH, parsePublish } from './publish.ts';
import { poolRolloutSchema, rolloutSchema } from './rollout-schema.ts';
import { httpsSchema } from './routes-schema.ts';
import { stacksSchema } from './stacks-schema.ts';

/** The single source of types, validation, messages and the published JSON Schema. Lists only implemented fields. */

/**
 * A regular expression's message states what is allowed. A refinement's message states both the error and what is
 * allowed. `messages.ts` assembles them.
 */
const DNS_LABEL = /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/;
const BIND = /^(\/[^:]*|[a-zA-Z0-9][\w.-]*):\/[^:]*(:[a-zA-Z,]+)?$/;

export const DEFAULT_ZONES: readonly string[] = ['a', 'b', 'c'];
export const DEFAULT_ADDRESS_POOLS: readonly string[] = ['10.200.0.0/16'];
export const DEFAULT_SUBNET_SIZE = 24;
export const DEFAULT_DATA_PATH_PORT = 4789;

const dnsLabel = (max: number) =>
  z
    .string()
    .min(1)
    .max(max)
    .regex(DNS_LABEL, 'a DNS label: a-z, 0-9 and -, beginning and ending with a letter or digit');
const network = (example: string) =>
  z
    .string()
    .refine((text) => cidrError(text) === null, { error: ({ input }) => cidrError(String(input)) ?? '' })
    .meta({ examples: [example] });
const zones = () => z.array(dnsLabel(20)).default([]);
const providerZones = () =>
  z
    .array(dnsLabel(20))
    .min(1)
    .default([...DEFAULT_ZONES]);
const strings = () => z.record(z.string(), z.string()).default({});
/** The key prefix `skep.` is reserved for skep's own labels. */
const userLabelKey = (subject: string) =>
  z
    .string()
    .min(1, 'an empty key (allowed: at least 1 character)')
    .refine((key) => !key.startsWith('skep.'), { error: `${subject} that begin with "skep." are reserved` });
const nodeLabels = () => z.record(userLabelKey('node labels'), z.string()).default({}).describe('Swarm node labels');
const imageReference = () => z.string().regex(/^\S+$/, 'an image reference such as docker:28-dind');

const startupTimeout = duration().describe('Time for a new machine to join and become ready before it is replaced');
const startupRetries = z
  .int()
  .min(0)
  .max(100)
  .describe('Maximum consecutive replacements of machines that fail to join');
const unhealthyAfter = duration().describe(
  'How long a running machine may be Down or unreachable in the swarm before it is replaced',
);
const maxUnhealthy = nodesOrPercent()
  .meta({ examples: ['20%', 1] })
  .describe(
    'Circuit breaker: if more nodes of a pool are unhealthy, skep removes none of them. Rounds up; 0: skep never removes one',
  );
const replace = z.boolean().describe('false: an unhealthy node is held, not replaced');
const undoManualDrain = z
  .boolean()
  .describe('true: set a node active again after it was manually drained or paused; false: only report it');
const health = z.strictObject({
  startupTimeout: startupTimeout.default('10m'),
  startupRetries: startupRetries.default(3),
  unhealthyAfter: unhealthyAfter.default('5m'),
  maxUnhealthy: maxUnhealthy.default('20%'),
  replace: replace.default(true),
  undoManualDrain: undoManualDrain.default(false),
});
/** No defaults, so that a pool inherits them, as with its rollout settings. */
const poolHealth = z.strictObject({
  startupTimeout: startupTimeout.optional(),
  startupRetries: startupRetries.optional(),
  unhealthyAfter: unhealthyAfter.optional(),
  maxUnhealthy: maxUnhealthy.optional(),
  replace: replace.optional(),
  undoManualDrain: undoManualDrain.optional(),
});

const workerPool = z.strictObject({
  name: dnsLabel(20)
    .refine((name) => name !== MANAGERS, { error: '"managers" is reserved, and cannot be the name of a worker pool' })
    .describe('DNS label of 1–20 characters, unique'),
  count: poolCountSchema().describe(
    'Number of nodes in this pool, or {min, max} to autoscale on task resource reservations',
  ),
  // No default here, so that existing specs without the field stay unchanged.
  idleAfter: durationAtLeast('1s')
    .optional()
    .describe('With {min, max}: how long fewer nodes must suffice before scaling in. Default: 10m'),
  zones: zones().describe("Zones for this pool. Default: all of the cluster's"),
  machine: workerMachineSchema.optional().describe('Only on aws'),
  nodeLabels: nodeLabels(),
  localData: z
    .enum(['Protect', 'Discard'])
    .default('Protect')
    .describe('Protect: skep does not remove a node that holds the only copy of some data'),
  rollout: poolRolloutSchema.prefault({}).describe('Per-field overrides of spec.rollout'),
  health: poolHealth.prefault({}).describe('Per-field overrides of spec.health'),
});

const local = z.strictObject({
  image: imageReference()
    .default('docker:28-dind')
    .describe(
      'Node image: Docker-in-Docker. On cgroup v2, memory limits need an entry point that prepares cgroups, as in docker:dind',
    ),
  privileged: z.boolean().default(true).describe('As `docker run --privileged`'),
  capAdd: z.array(z.string().min(1)).default([]).describe('As `docker run --cap-add`'),
  securityOpt: z
    .array(z.string().min(1))
    .default([])
    .describe('As `docker run --security-opt`, including systempaths=unconfined'),
  cgroup: z
    .enum(['host', 'private'])
    .default('host')
    .describe('Cgroup namespace of a node. On cgroup v2 a privileged node always has its own'),
  binds: z
    .array(z.string().regex(BIND, 'source:/target[:options], e.g. /srv/data:/data:ro'))
    .default([])
    .describe('Mounts of a node: source:/target[:options]'),
  subnet: network('172.30.7.0/24').nullable().default(null).describe('Subnet for the nodes. Default: an unused one'),
  zones: providerZones().describe('Zones to spread nodes across'),
  preloadImages: z.array(imageReference()).default([]).describe("Images copied from the host's engine into every node"),
  publish: z
    .array(
      z
        .string()
        .regex(PUBLISH, '[ip:]hostPort:nodePort, e.g. 8080:80')
        .refine((text) => parsePublish(text) !== null, { error: 'invalid address or port (allowed: ports 1–65535)' })
        .meta({ examples: ['8080:80', '127.0.0.1:8080:80'] }),
    )
    .default([])
    .describe('Host ports, such as 8080:80, forwarded to the nodes that serve them'),
  follow: z.boolean().optional().describe('Expose published service ports on 127.0.0.1 of this host. Default: true'),
});

const simulated = z.strictObject({
  bootTime: duration().default('2s').describe('Machine boot time, in simulated time'),
  zones: providerZones().describe('Zones to spread simulated machines across'),
  machines: z
    .record(z.string(), z.string())
    .optional()
    .meta({ examples: [{ web: 'large' }] })
    .describe('Machine configuration per pool: any string. A change replaces machines'),
});

export const clusterNameSchema = dnsLabel(36).refine((name) => name !== 'index', {
  error: 'this name is reserved: the status file would be index.json (allowed: any but "index")',
});

export const clusterSpecSchema = z.strictObject({
  apiVersion: z.literal('skep/v1alpha1').describe('API version of the spec'),
  kind: z.literal('ClusterSpec').describe('Resource type'),
  metadata: z
    .strictObject({
      name: clusterNameSchema.describe('Cluster name, unique within the watched directory'),
      labels: z
        .record(userLabelKey('labels'), z.string())
        .default({})
        .describe('Applied as resource tags on aws; no effect on the swarm'),
      annotations: strings().describe('Copied to the status; skep does not interpret them'),
    })
    .describe('Name and labels of the cluster'),
  spec: z
    .strictObject({
      provider: z
        .enum(PROVIDER_KINDS)
        .describe('Provider of the machines. Required: there is no fallback to simulated'),
      paused: z.boolean().default(false).describe('Observe and report, change nothing'),
      deletionPolicy: z
        .enum(['Confirm', 'Delete', 'Retain'])
        .default('Delete')
        .describe(
          'What happens when the spec is removed. The default depends on the provider: Confirm for aws, cloud and hosts, and Delete for local and simulated',
        ),
      swarm: z
        .strictObject({
          addressPools: z
            .array(network('10.200.0.0/16'))
            .min(1)
            .default([...DEFAULT_ADDRESS_POOLS])
            .describe("Address pools for overlay networks; must not overlap the machines' networks"),
          subnetSize: z
            .int()
            .min(8)
            .max(29)
            .default(DEFAULT_SUBNET_SIZE)
            .describe('Prefix length of one overlay network'),
          dataPathPort: z
            .int()
            .min(1024)
            .max(49151)
            .default(DEFAULT_DATA_PATH_PORT)
            .describe('UDP port for the VXLAN traffic of overlay networks'),
          taskHistoryLimit: z
            .int()
            .min(0)
            .max(1000)
            .default(5)
            .describe('Finished tasks retained per replica. Can change'),
          // The minimum certificate expiry comes from SwarmKit. The minimum heartbeat is skep's own.
          dispatcherHeartbeat: durationAtLeast('1s')
            .default('5s')
            .describe('Interval of node heartbeats to a manager. Can be changed'),
          certExpiry: durationAtLeast('1h').default('90d').describe('Validity period of node certificates. Can change'),
        })
        .prefault({})
        .describe('Options of the swarm. Unless marked otherwise, they are set at creation and cannot change'),
      engine: z
        .strictObject({
          version: z
            .string()
            .regex(/^\d+\.\d+(\.\d+)?$/, 'a version such as "28.5.2"')
            .meta({ examples: ['28.5.2'] })
            .nullable()
            .default(null)
            .describe(
              'Docker version. aws: installed at boot if the image has no engine; a change replaces machines. cloud: installed on new machines over SSH; a change replaces machines, as on simulated. local: set by the image; a notice reports a mismatch. hosts: installed and upgraded with apt; null leaves Docker unchanged',
            ),
          config: engineConfig.default({}).describe('Content of daemon.json. A change replaces machines'),
        })
        .prefault({})
        .describe('The Docker engine of every node'),
      managers: z
        .strictObject({
          count: z
            .literal([1, 3, 5, 7])
            .describe('Number of managers. 1 tolerates no failure, 3 tolerate one, 5 two, and 7 three'),
          availability: z
            .enum(['Active', 'Drain'])
            .default('Active')
            .describe('Drain: managers run no tasks. Requires workers'),
          zones: zones().describe("Zones for the managers. Default: all of the cluster's"),
          machine: managerMachineSchema.optional().describe('Only on aws'),
          nodeLabels: nodeLabels(),
        })
        .describe('Nodes that manage the swarm'),
      workers: z.array(workerPool).default([]).describe('Worker node pools'),
      rollout: rolloutSchema.prefault({}).describe('Rolling replacement of healthy nodes'),
      health: health.prefault({}).describe('When skep replaces an unhealthy node'),
      stacks: stacksSchema
        .optional()
        .describe('Compose stacks deployed and managed by skep: see docs/guides/stacks.md'),
      https: httpsSchema.optional().describe('The proxy and the certificates of routes: see docs/guides/https.md'),
      alerts: alertsSchema.optional().describe('When problems are notified: see docs/guides/monitoring.md'),
      backups: backupsSchema.optional().describe('Backups of service data: see docs/guides/backups.md'),
      care: careSchema
        .optional()
        .describe(
          'Host maintenance for servers reached over SSH: hosts and cloud. On AWS, only network, and only with controller.runsOn: Instance',
        ),
      controller: z
        .strictObject({
          runsOn: z
            .enum(['Managers', 'Instance'])
            .describe(
              "Managers (hosts): skep is installed on the swarm's managers. Instance (aws): it runs on the instance that skep create launched. No other controller manages the cluster",
            ),
        })
        .optional()
        .describe('Where the controller runs. Only on hosts and aws. Unset: wherever you start skep run'),
      maintenance: maintenanceSchema.prefault({}).describe('Maintenance windows: when skep may remove healthy nodes'),
      aws: awsSchema.optional().describe('AWS settings. Required when provider is aws'),
      cloud: cloudSchema.optional().describe('Required on cloud: machines that a plugin creates and deletes'),
      hosts: hostsSchema.optional().describe('Required on hosts: existing servers, reached over SSH'),
      local: local.prefault({}).describe('For local: nodes run as containers on one Docker engine'),
      simulated: simulated.prefault({}).describe('For simulated: creates no real resources'),
    })
    .describe('Desired state'),
});

/** A normalized spec with all defaults filled in. Serializable as JSON; durations remain strings. */
export type ClusterSpec = z.output<typeof clusterSpecSchema>;
