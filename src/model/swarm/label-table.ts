import { DURATION_PATTERN, durationMs } from '../cluster-spec/duration.ts';
import { LABEL } from './labels.ts';

/**
 * Every `skep.*` label, and the labels of swarm-cronjob that skep reads: who sets it, where, and to which values.
 * `skep validate` checks compose files against this table, and docs/reference/labels.md is generated from it.
 */

/**
 * `service`: `deploy.labels` in a compose file. `container`: a standalone container, not the task of a service.
 * `infrastructure`: the containers, volumes, networks and configs that skep creates for its own use.
 */
type LabelTarget = 'service' | 'volume' | 'node' | 'container' | 'config or secret' | 'infrastructure';

/** A fixed list, or a description with an optional check. */
export type LabelValues =
  readonly string[] | { readonly description: string; readonly accepts?: (value: string) => boolean };

export interface UserLabel {
  readonly setBy: 'user';
  readonly on: Readonly<Partial<Record<LabelTarget, LabelValues>>>;
  readonly purpose: string;
}

interface ManagedLabel {
  readonly setBy: 'skep' | 'swarm-cronjob';
  readonly on: readonly LabelTarget[];
}

export const DRAIN_MODES = ['wait', 'skip', 'force', 'surge'] as const;

const user = (targets: UserLabel['on'], purpose: string): UserLabel => ({ setBy: 'user', on: targets, purpose });
const managed = (...targets: readonly LabelTarget[]): ManagedLabel => ({ setBy: 'skep', on: targets });

/** Checked by `scheduleFault`, together with the labels that belong to it. */
const SCHEDULE: LabelValues = { description: 'a cron expression' };
/** As Go's `strconv.ParseBool` reads it. */
const BOOLEAN: LabelValues = {
  description: 'true or false',
  accepts: (value) => /^([01tTfF]|true|True|TRUE|false|False|FALSE)$/.test(value),
};
const MIN_BACKUP_INTERVAL = '5m';

/** The first part of the type makes the compiler reject an entry of `LABEL` that is missing here. */
export const LABEL_TABLE: Readonly<
  Record<(typeof LABEL)[keyof typeof LABEL], UserLabel | ManagedLabel> & Record<string, UserLabel | ManagedLabel>
> = {
  [LABEL.data]: user(
    { service: ['home', 'discard', 'shared'], volume: ['discard'], node: ['discard'], container: ['discard'] },
    '`home` pins a service to the node that has its data. `discard` allows its local data to be lost. `shared` declares that its bind mounts are shared storage',
  ),
  [LABEL.database]: user(
    { service: ['client'] },
    'Declares that a service which mounts a data directory, such as a `pg_dump` sidecar, is not a database server',
  ),
  [LABEL.backup]: user(
    { service: ['postgres', 'mysql', 'files', 'freeze', 'stop', 'none'] },
    'The backup method of the service',
  ),
  [LABEL.backupEvery]: user(
    {
      service: {
        description: `a duration of ${MIN_BACKUP_INTERVAL} or more, such as 15m`,
        accepts: (value) => DURATION_PATTERN.test(value) && durationMs(value) >= durationMs(MIN_BACKUP_INTERVAL),
      },
    },
    'The interval of additional backups between the scheduled ones. Not with `skep.backup: stop`',
  ),
  [LABEL.drain]: user({ service: DRAIN_MODES }, 'How a node drain treats the service'),
  [LABEL.drainOrder]: user(
    { service: { description: 'a number', accepts: (value) => value !== '' && Number.isFinite(Number(value)) } },
    'Among services with `skep.drain: surge`, lower numbers move first. Default 0',
  ),
  [LABEL.probe]: user({ service: ['off'] }, "Disables the probes of the service's published ports"),
  [LABEL.replicas]: user({ service: ['live'] }, 'Leaves the replica count to an autoscaler or another tool'),
  [LABEL.oneShot]: user({ service: ['true'] }, 'Treats the service as a job that must complete, such as a migration'),
  [LABEL.backwardCompatible]: user(
    { service: ['true'] },
    'On a job, or on a service that migrates when it starts: older versions work with its changes, so they do not prevent an automatic rollback',
  ),
  [LABEL.plainFiles]: user(
    { service: ['true'] },
    'Two versions may share its files, which allows start-first and automatic rollbacks. Unsafe for SQLite and other embedded databases, and ignored on a database server',
  ),
  [LABEL.backupFirst]: user(
    { service: { description: 'a service of the stack, such as db' } },
    'On a job: it runs only after a successful backup of that service',
  ),
  [LABEL.schedule]: user({ service: SCHEDULE }, 'Runs the service as a scheduled job'),
  [LABEL.overlap]: user(
    { service: ['skip', 'replace'] },
    'What happens when a run is due while the previous one is still running. Default `skip`',
  ),
  [LABEL.hold]: user({ node: { description: 'any text, such as the reason' } }, 'skep does not change the node'),
  [LABEL.simulated]: user(
    { service: ['fails', 'no-image', 'out-of-memory', 'unhealthy', 'port-in-use'] },
    'Makes the tasks fail, in simulated clusters only',
  ),

  [LABEL.cronjob]: user({ service: BOOLEAN }, 'Runs the service as a job of swarm-cronjob'),
  'swarm.cronjob.schedule': user({ service: SCHEDULE }, 'When the job runs'),
  'swarm.cronjob.skip-running': user({ service: BOOLEAN }, 'Skips a run while the previous one is still running'),
  'swarm.cronjob.replicas': user(
    { service: { description: 'a whole number of 1 or more', accepts: (value) => /^0*[1-9]\d*$/.test(value) } },
    'The number of tasks in a run',
  ),
  'swarm.cronjob.registry-auth': user({ service: BOOLEAN }, 'Sends registry credentials to the nodes'),
  'swarm.cronjob.query-registry': user({ service: BOOLEAN }, 'Read by swarm-cronjob only'),
  'swarm.cronjob.scaledown': { setBy: 'swarm-cronjob', on: ['service'] },

  [LABEL.deployed]: managed('service'),
  [LABEL.drainFrom]: managed('service'),
  [LABEL.fields]: managed('service'),
  [LABEL.home]: managed('service'),
  [LABEL.pin]: managed('service'),
  [LABEL.stopFirst]: managed('service'),
  [LABEL.image]: managed('service'),
  [LABEL.run]: managed('service'),
  [LABEL.runReplicas]: managed('service'),
  [LABEL.content]: managed('config or secret'),

  [LABEL.availability]: managed('node'),
  [LABEL.intent]: managed('node'),
  [LABEL.lifecycle]: managed('node'),
  [LABEL.pool]: managed('node', 'infrastructure'),
  [LABEL.since]: managed('node', 'infrastructure'),
  [LABEL.strength]: managed('node'),
  [LABEL.zone]: managed('node', 'infrastructure'),

  [LABEL.address]: managed('infrastructure'),
  [LABEL.cluster]: managed('infrastructure'),
  [LABEL.config]: managed('infrastructure'),
  [LABEL.created]: managed('infrastructure'),
  [LABEL.forwards]: managed('infrastructure'),
  [LABEL.hash]: managed('infrastructure'),
  [LABEL.hosts]: managed('infrastructure'),
  [LABEL.kind]: managed('infrastructure'),
  [LABEL.proxy]: managed('infrastructure'),
  [LABEL.machine]: managed('infrastructure'),
  [LABEL.owner]: managed('infrastructure'),
  [LABEL.port]: managed('infrastructure'),
  [LABEL.record]: managed('infrastructure'),
  [LABEL.revision]: managed('infrastructure'),
  [LABEL.subnet]: managed('infrastructure'),
  [LABEL.work]: managed('infrastructure'),
  [LABEL.restore]: managed('infrastructure'),
  [LABEL.received]: managed('infrastructure'),

  // src/docker and src/local-aws name these themselves.
  'skep.attached-to': managed('infrastructure'),
  'skep.balancer-door': managed('infrastructure'),
  'skep.group': managed('infrastructure'),
  'skep.instance': managed('infrastructure'),
  'skep.instance-address': managed('infrastructure'),
  'skep.instance-network': managed('infrastructure'),
  'skep.launch': managed('infrastructure'),
  'skep.nonce': managed('infrastructure'),
  'skep.region': managed('infrastructure'),
};
