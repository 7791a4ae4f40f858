/** The names of the labels that skep sets or reads. label-table.ts defines their places and values. */
export const LABEL = {
  owner: 'skep.owner',
  cluster: 'skep.cluster',
  kind: 'skep.kind',
  pool: 'skep.pool',
  zone: 'skep.zone',
  /** Machine hash. */
  hash: 'skep.hash',

  /** When the machine was asked for, ms since the epoch. */
  created: 'skep.created',
  /** The machine's fixed address. */
  address: 'skep.address',
  /** daemon.json of the machine's engine, from the spec at the time when the machine was made; missing when empty. */
  config: 'skep.config',
  /** On a disk: the machine that it belongs to. */
  machine: 'skep.machine',
  /** On a network: its own subnet. */
  subnet: 'skep.subnet',
  /** On a forwarder: the options it was made with. */
  forwards: 'skep.forwards',
  /** On the forwarder of a followed port: that port. */
  port: 'skep.port',

  /** On a record: its JSON. Empty: it is being removed. */
  record: 'skep.record',
  revision: 'skep.revision',
  /** On a record: how its servers are reached, including servers that the document no longer lists. */
  hosts: 'skep.hosts',

  /** On a node: what skep does with it. */
  intent: 'skep.intent',
  /** When a drain began, or a server was claimed, ms since the epoch. */
  since: 'skep.since',
  /** Strength of the services on a node before its drain: `<service id>:<running> …`. */
  strength: 'skep.strength',
  /** The value `drain` says that the node is drained because the spec declares it, not by hand. */
  availability: 'skep.availability',
  lifecycle: 'skep.lifecycle',
  /** An operator wants skep to leave this node alone. */
  hold: 'skep.hold',
  /**
   * With the value `discard` on a service, a volume, a container or a node: its local data may go. With `home` on a service
   * of a stack: it starts only where its data is.
   */
  data: 'skep.data',
  /** On a service: the host name of the node where skep keeps it, since its data is there. */
  home: 'skep.home',
  /** On a service: the constraints that keep it on the nodes with its data until a deployment is over. */
  pin: 'skep.pin',

  /** On a service: how its data is backed up: `postgres`, `mysql`, `files`, `freeze`, `stop` or `none`. */
  backup: 'skep.backup',
  /** On a service: the interval of additional backups between the scheduled ones, such as `15m`. */
  backupEvery: 'skep.backup.every',
  /** On a container of `ServiceData`: the id of its work. */
  work: 'skep.work',
  /** On the volumes that a restore creates: JSON that says which restore they belong to. */
  restore: 'skep.restore',

  /** How a service wants to be drained. */
  drain: 'skep.drain',
  drainOrder: 'skep.drain.order',
  /** The nodes off which skep keeps the service by a constraint, before it drains them. It removes no other constraint. */
  drainFrom: 'skep.drain.from',
  /** Hash of what the files of the service declared. So the swarm itself says what is deployed, also after a crash. */
  deployed: 'skep.deployed',
  /** What the files of the service said field by field, as JSON: so a plan can name what changes. See `WrittenFields`. */
  fields: 'skep.fields',
  /** On a config or a secret with a name of its own: hash of its content. */
  content: 'skep.content',
  /** The image as the file names it, where the service was deployed with the digest that it had already. */
  image: 'skep.image',
  /** `live`: an autoscaler changes the replicas, so skep keeps the number that the service has. */
  replicas: 'skep.replicas',
  /** On a service: when it runs, as a cron expression. */
  schedule: 'skep.schedule',
  /** Beside it, `skip` or `replace`: what becomes of a run whose time comes while the one before goes on. */
  overlap: 'skep.schedule.overlap',
  /** On a service with a schedule: for which time its last run was begun. So the swarm itself says so, also after a crash. */
  run: 'skep.run',
  /** How many tasks a run has. Until then the service has none. */
  runReplicas: 'skep.run.replicas',
  /** swarm-cronjob's own: with `true` it sets the replicas of the service whenever its time comes. */
  cronjob: 'swarm.cronjob.enable',
  /** How the tasks of a service fail in simulated clusters, for people who rehearse that. */
  simulated: 'skep.simulated',
} as const;
