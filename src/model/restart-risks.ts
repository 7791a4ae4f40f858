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

export interface RestartContext {
  /** The services that it may need, one of which may be its database. */
  readonly required: readonly Service[];
  /** The jobs of its stack. */
  readonly jobs: readonly Service[];
  /** The names of the services under its `depends_on`, direct and indirect. */
  readonly dependencies: readonly string[];
  readonly hasNewImage: boolean;
  /** The jobs that completed while the older version was running, which has therefore run on their changes. */
  readonly completedJobs?: readonly string[];
  /** Those of the two versions, each undefined if it is unknown. Omitted if there is no particular older version. */
  readonly settings?: { readonly older: ServiceSettings | undefined; readonly newer: ServiceSettings | undefined };
}

export interface RestartRisks {
  /** The sources that the newer version may have converted. */
  readonly mounts: readonly string[];
  /** The newer version may have migrated a database by itself, if it has one. */
  readonly mayHaveMigrated: boolean;
  /** A database that the newer version may have migrated by itself. */
  readonly database: string | undefined;
  /** The newer version may have rotated or removed a secret because it had leaked. */
  readonly restoresSecret: boolean;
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

/** @param service the newer version. Undefined if that has removed the service. */
export function restartRisksOf(service: Service | undefined, context: RestartContext): RestartRisks {
  const mayHaveMigrated = context.hasNewImage && !(service && migratesNothing(service, context));
  return {
    mounts: service ? versionedMountsOf(userOf(service)) : [],
    mayHaveMigrated,
    database: mayHaveMigrated ? context.required.find(isDatabase)?.name : undefined,
    restoresSecret: context.settings !== undefined && hasOlderSecret(context.settings),
  };
}

const hasOlderSecret = ({ older, newer }: NonNullable<RestartContext['settings']>): boolean =>
  !older ||
  !newer ||
  Object.entries(older).some(([name, { digest, isSecret }]) => isSecret && newer[name]?.digest !== digest);

/** Their official images have no database client, and run no application code. */
const PROXY_IMAGES = ['nginx', 'nginxinc/nginx-unprivileged', 'caddy', 'traefik', 'haproxy'];

/** Or nothing that the older version minds. The label also counts on a job that it depends on, or that has its image. */
function migratesNothing(service: Service, { jobs, dependencies, completedJobs = [] }: RestartContext): boolean {
  const ownJobs = jobs.filter(({ name, image }) => dependencies.includes(name) || image === service.image);
  return (
    isDatabase(service) ||
    PROXY_IMAGES.includes(normalizeImage(service.image ?? '').repository) ||
    completedJobs.some((name) => dependencies.includes(name)) ||
    [service, ...ownJobs].some(isDeclaredCompatible)
  );
}
