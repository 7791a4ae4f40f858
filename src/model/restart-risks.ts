import { type DataUser, userOf } from './data/data-users.ts';
import { isDatabase } from './data/plain-files.ts';
import { normalizeImage } from './image-reference.ts';
import { isSameJson } from './same-json.ts';
import type { ServiceSettings } from './stack.ts';
import { LABEL } from './swarm/labels.ts';

/**
 * Whether an older version of a service may start after a newer one has run. A withdrawal, the risks of a rollback,
 * `skep validate` and the plan of `skep deploy` all ask here, about live and declared services alike.
 */

type Service = Parameters<typeof userOf>[0];

/** The names of the services under the named one's `depends_on`, direct and indirect. */
type DependenciesOf = (name: string) => readonly string[];

export interface RestartContext {
  /** The services that it may need, one of which may be its database. See `requiredAmong`. */
  readonly required: readonly Service[];
  /** All services of its stack. */
  readonly services: readonly Service[];
  readonly dependenciesOf: DependenciesOf;
  readonly hasNewImage: boolean;
  /** The jobs and scripts that the deployment of the newer version has started. */
  readonly startedJobs?: readonly string[];
  /** Those of the jobs that completed before their dependents were updated. */
  readonly completedJobs?: readonly string[];
  /** Those of the two versions, each undefined if it is unknown. */
  readonly settings: { readonly older: ServiceSettings | undefined; readonly newer: ServiceSettings | undefined };
}

interface MigrationRisk {
  /** If the service has a database, the older version may never have run on its present schema. */
  readonly mayHaveMigrated: boolean;
  /** The job that is the reason for that risk, if it is not the newer version itself. */
  readonly unawaitedJob?: string;
  /** The job because of which there is no such risk, assuming that only this job migrates. */
  readonly migrationJob?: string;
}

export interface RestartRisks extends MigrationRisk {
  /** The sources that the newer version may have converted. */
  readonly mounts: readonly string[];
  /** The database that may have been migrated: the name of its service, or of the setting that leads to it. */
  readonly database: string | undefined;
  /** The newer version may have rotated or removed a secret because it had leaked. */
  readonly restoresSecret: boolean;
  /** See `changedDatabaseSetting`. */
  readonly databaseSetting: string | undefined;
}

/** The sources that the service writes, and whose contents matter. */
export const dataMountsOf = ({ kinds, readOnly, isDiscarded }: DataUser): readonly string[] =>
  Object.keys(kinds).filter((source) => !isDiscarded && kinds[source] !== 'scratch' && !readOnly.includes(source));

/** Those that an older version may not read, or may damage, once a newer one has opened them. */
export const versionedMountsOf = (user: DataUser): readonly string[] =>
  dataMountsOf(user).filter((source) => user.kinds[source] !== 'files');

/** Other constraints may lead to the volume of the same name on another node. A database never qualifies. */
export function hasSameMounts(old: DataUser, next: DataUser): boolean {
  const mountsOf = ({ targets, devices, readOnly, sources, constraints }: DataUser) =>
    sources.length === 0 ? [] : [targets, devices, readOnly.toSorted(), constraints.toSorted()];
  return isSameJson(mountsOf(old), mountsOf(next)) && !dataMountsOf(old).some((one) => old.kinds[one] === 'exclusive');
}

export const isDeclaredCompatible = ({ labels }: Pick<Service, 'labels'>): boolean =>
  labels[LABEL.backwardCompatible] === 'true';

/**
 * Whether a service that has never finished may still be a script, such as a new migration that is not declared as a
 * job. Docker would not restart it after a clean exit, and no client reaches it. A volume proves nothing, because a
 * script with the image of PostgreSQL gets one too.
 */
export const mayBeScript = (service: Service, restartCondition: string, isExposed: boolean): boolean =>
  !userOf(service).isJob && restartCondition !== 'any' && !isExposed;

/**
 * The services without which the named one may fail: those in its `depends_on`. Few files declare that for Swarm, so
 * the result also has the services with data, unless they depend on the named one. Excludes jobs.
 */
export function requiredAmong<T extends Service>(
  services: readonly T[],
  name: string,
  dependenciesOf: DependenciesOf,
): readonly T[] {
  const dependencies = dependenciesOf(name);
  return services.filter((other) => {
    const { isJob, isDiscarded, kinds } = userOf(other);
    if (other.name === name || isJob) return false;
    const hasMounts = !isDiscarded && Object.keys(kinds).length > 0;
    return dependencies.includes(other.name) || (hasMounts && !dependenciesOf(other.name).includes(name));
  });
}

/** @param service the newer version. Undefined if that has removed the service. */
export function restartRisksOf(service: Service | undefined, context: RestartContext): RestartRisks {
  const { hasNewImage, settings } = context;
  const migration = service && hasNewImage ? migrationRiskOf(service, context) : { mayHaveMigrated: hasNewImage };
  return {
    ...migration,
    mounts: service ? versionedMountsOf(userOf(service)) : [],
    database: migration.mayHaveMigrated ? databaseOf(context) : undefined,
    restoresSecret: hasOlderSecret(settings),
    databaseSetting: changedDatabaseSetting(settings),
  };
}

const hasOlderSecret = ({ older, newer }: RestartContext['settings']): boolean =>
  !older ||
  !newer ||
  Object.entries(older).some(([name, { digest, isSecret }]) => isSecret && newer[name]?.digest !== digest);

/** A setting with which the older version may use another database, which lacks the rows that were written since. */
export function changedDatabaseSetting({ older, newer }: RestartContext['settings']): string | undefined {
  if (!older || !newer) return undefined;
  return [...Object.entries(older), ...Object.entries(newer)].find(
    ([name, { namesDatabase }]) => namesDatabase && older[name]?.digest !== newer[name]?.digest,
  )?.[0];
}

/** Their official images have no database client, and run no application code. */
const PROXY_IMAGES = ['nginx', 'nginxinc/nginx-unprivileged', 'caddy', 'traefik', 'haproxy'];

const isProxy = ({ image = '' }: Service): boolean => PROXY_IMAGES.includes(normalizeImage(image).repository);

/** A required service that is or may be a database, or else the setting that leads to one. */
function databaseOf({ required, settings: { older, newer } }: RestartContext): string | undefined {
  const mayBeDatabase = (other: Service): boolean => !isProxy(other) && versionedMountsOf(userOf(other)).length > 0;
  const settings = [...Object.entries(newer ?? {}), ...Object.entries(older ?? {})];
  return (
    (required.find(isDatabase) ?? required.find(mayBeDatabase))?.name ??
    settings.find(([, { namesDatabase }]) => namesDatabase)?.[0]
  );
}

/** The names of the PostgreSQL, MySQL and MariaDB servers among the services. */
export const sqlServersIn = (services: readonly Service[]): readonly string[] =>
  services.flatMap((service) => (userOf(service).database?.location ? service.name : []));

/**
 * Whether the older version may not work with the database any more. A project that migrates first runs its old version
 * on the new schema in every release. That argument covers only the jobs that the service waits for, and not one that
 * has no access to the stack's database, such as a job that copies assets.
 */
function migrationRiskOf(service: Service, context: RestartContext): MigrationRisk {
  const { services, dependenciesOf, startedJobs = [], completedJobs = [] } = context;
  if (isDatabase(service) || isProxy(service)) return { mayHaveMigrated: false };
  const dependencies = dependenciesOf(service.name);
  const awaited = completedJobs.filter((name) => dependencies.includes(name));
  const unawaited = services.find(
    (job) => startedJobs.includes(job.name) && !awaited.includes(job.name) && !isDeclaredCompatible(job),
  );
  if (unawaited) return { mayHaveMigrated: true, unawaitedJob: unawaited.name };
  // The label also counts on a job that it depends on, or that has its image.
  const ownJobs = services.filter(
    (job) => userOf(job).isJob && (dependencies.includes(job.name) || job.image === service.image),
  );
  if ([service, ...ownJobs].some(isDeclaredCompatible)) return { mayHaveMigrated: false };
  const servers = sqlServersIn(services);
  const migrationJob = awaited.find(
    (job) => servers.length === 0 || dependenciesOf(job).some((name) => servers.includes(name)),
  );
  return migrationJob ? { mayHaveMigrated: false, migrationJob } : { mayHaveMigrated: true };
}
