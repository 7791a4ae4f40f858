/** The names of the labels that skep sets or reads. label-table.ts defines their targets and values. */
export const LABEL = {
  owner: 'skep.owner',
  cluster: 'skep.cluster',
  kind: 'skep.kind',
  /** Describes a config or a secret of the proxy, as JSON. */
  proxy: 'skep.proxy',
  pool: 'skep.pool',
  zone: 'skep.zone',
  /** Machine hash. */
  hash: 'skep.hash',

  /** When the machine was requested, in ms since the epoch. */
  created: 'skep.created',
  /** The machine's fixed address. */
  address: 'skep.address',
  /** The engine's daemon.json, from the spec when the machine was created. Omitted if empty. */
  config: 'skep.config',
  /** On a disk: the machine that it belongs to. */
  machine: 'skep.machine',
  /** On a network: its own subnet. */
  subnet: 'skep.subnet',
  /** On a forwarder: the options that it was created with. */
  forwards: 'skep.forwards',
  /** On the forwarder of a published service port: that port. */
  port: 'skep.port',

  /** On a record: its JSON. Empty while it is being removed. */
  record: 'skep.record',
  revision: 'skep.revision',
  /** On a record: how to reach its servers, including those that the spec no longer lists. */
  hosts: 'skep.hosts',

  /** On a node: the operation that skep is performing on it. */
  intent: 'skep.intent',
  /** When a drain started or a server was claimed, in ms since the epoch. */
  since: 'skep.since',
  /** Running task counts of a node's services before its drain: `<service id>:<running> …`. */
  strength: 'skep.strength',
  /** `drain` marks a node that was drained because of the spec, not manually. See also `FENCED`. */
  availability: 'skep.availability',
  lifecycle: 'skep.lifecycle',
  /** Tells skep to leave this node alone. */
  hold: 'skep.hold',
  /**
   * `discard` on a service, volume, container or node: its local data may be deleted. `home` on a stack's service: it
   * starts only on the node with its data.
   */
  data: 'skep.data',
  /** `client` on a service: it is no database server, although it mounts a data directory. */
  database: 'skep.database',
  /** On a service: the hostname of the node that it is pinned to because its data is there. */
  home: 'skep.home',
  /** On a service: the constraints that keep it on the nodes with its data until a deployment is over. */
  pin: 'skep.pin',
  /** On a service: the `start-first` settings that a restart overrides. See `policy/stop-first.ts`. */
  stopFirst: 'skep.stop-first',

  /** On a service: how its data is backed up: `postgres`, `mysql`, `files`, `freeze`, `stop` or `none`. */
  backup: 'skep.backup',
  /** On a service: the interval of additional backups between the scheduled ones, such as `15m`. */
  backupEvery: 'skep.backup.every',
  /** On a `ServiceData` container: the work ID. */
  work: 'skep.work',
  /** On the volumes that a restore creates: JSON that says which restore they belong to. */
  restore: 'skep.restore',
  /** On a volume that a move created on its destination. Docker creates a deleted volume again without it. */
  received: 'skep.received',

  /** `off` on a service: its published ports are not probed. */
  probe: 'skep.probe',

  /** How a drain treats a service. */
  drain: 'skep.drain',
  drainOrder: 'skep.drain.order',
  /** The nodes that skep excluded with a constraint before draining them. It removes no other constraints. */
  drainFrom: 'skep.drain.from',
  /** The hash of the service's files. Lets the swarm itself record what is deployed, even after a crash. */
  deployed: 'skep.deployed',
  /** The service's fields from its files, as JSON, so that a plan can name what changes. See `WrittenFields`. */
  fields: 'skep.fields',
  /** On an explicitly named config or secret: the hash of its content. */
  content: 'skep.content',
  /** The image as written in the file, if the service was deployed with its existing digest. */
  image: 'skep.image',
  /** `live`: an autoscaler sets the replica count, so skep preserves it. */
  replicas: 'skep.replicas',
  /** `true` on a service: it runs to completion once per version, like a Docker job. */
  oneShot: 'skep.one-shot',
  /** `true` on a one-shot job, or on a service that migrates when it starts: older versions of the stack work with its changes. */
  backwardCompatible: 'skep.backward-compatible',
  /** On a service: `true` declares that two versions may use its files at once, and that an older one can read them. */
  plainFiles: 'skep.plain-files',
  /** On a one-shot job: the service of its stack that is backed up before it runs. */
  backupFirst: 'skep.backup-first',
  /** On a service: when it runs, as a cron expression. */
  schedule: 'skep.schedule',
  /** `skip` or `replace`: what happens when a run is due while the previous one is still running. */
  overlap: 'skep.schedule.overlap',
  /**
   * On a scheduled service: the scheduled time of the last started run. Lets the swarm itself record it, even after a
   * crash.
   */
  run: 'skep.run',
  /** The number of tasks per run. Until then the service has none. */
  runReplicas: 'skep.run.replicas',
  /** swarm-cronjob's label. If `true`, it scales the service up at each scheduled time. */
  cronjob: 'swarm.cronjob.enable',
  /** How a service's tasks fail in simulated clusters. */
  simulated: 'skep.simulated',
} as const;

/**
 * The `skep.availability` of a node that skep paused while it was down, because a database may still run there. Older
 * versions activate a node with any value of that label, so none of them leaves it paused.
 */
export const FENCED = 'pause';

export const isFenced = ({ labels }: { readonly labels: Readonly<Record<string, string>> }): boolean =>
  labels[LABEL.availability] === FENCED;
