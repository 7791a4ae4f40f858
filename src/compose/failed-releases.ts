import { groupedBy } from '../base/grouped-by.ts';
import { orderOf, type StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { composeKeyOf } from '../model/compose-key.ts';
import { userOf } from '../model/data/data-users.ts';
import { withNonPlainData } from '../model/data/non-plain-data.ts';
import { isDatabase, PLAIN_FILES_ADVICE } from '../model/data/plain-files.ts';
import { isOneShot } from '../model/jobs/one-shot.ts';
import {
  hasSameMounts,
  isDeclaredCompatible,
  mayBeScript,
  type RestartRisks,
  requiredAmong,
  restartRisksOf,
  sqlServersIn,
} from '../model/restart-risks.ts';
import { isSameJson } from '../model/same-json.ts';
import { LABEL } from '../model/swarm/labels.ts';
import { serviceFactsOf } from './service-data.ts';
import { dependenciesOf } from './service-needs.ts';
import { settingsOf } from './service-settings.ts';
import type { StackFile } from './stack-file.ts';
import { gapOf } from './translate/update-order.ts';

/** Predicts from the files alone what the planner does when a new image of a service fails. Pure. */

export interface FailedRelease {
  /** `Keep`: the old tasks keep serving. `Restart`: the previous version starts again. `Down`: neither. */
  readonly outcome: 'Keep' | 'Restart' | 'Down';
  /** For `Down`: why, and what changes that. */
  readonly because?: string;
  /** For `Restart`: the job that makes it safe once it has run in the release, assuming that nothing else migrates. */
  readonly job?: string;
  /** For `Restart`: it is safe only because nothing suggests that the service has a database. */
  readonly assumesNoDatabase?: true;
  /** For `Restart`: what would leave the service down, and these files cannot rule out. Completes "unless". */
  readonly unless?: string;
}

type Entry = Pick<StackDeclaration, 'name' | 'format' | 'order' | 'routes' | 'onFailure' | 'plainFiles'> & {
  readonly after?: readonly string[] | undefined;
  readonly images?: StackDeclaration['images'] | undefined;
};

/** What only the cluster knows about the stack before this release. The lists have the keys of services. */
export interface LiveStack {
  /** The scripts that have run to completion. */
  readonly finished: readonly string[];
  readonly down: readonly string[];
  /** Those that are between two crashes. */
  readonly crashing?: readonly string[];
  /** Those that were withdrawn or rolled back, and may have other settings than in the previous files. */
  readonly withOlderSettings?: readonly string[];
}

/** A release of one service. Without `previous`, it is any later one, with a new image and a new run of every job. */
interface Release {
  readonly key: string;
  readonly file: StackFile;
  readonly stack: Entry;
  readonly previous: StackFile | undefined;
  readonly live?: LiveStack | undefined;
}

const COMPATIBLE_ADVICE = `if every migration works with the previous version, add ${LABEL.backwardCompatible}: "true" under deploy.labels`;
const NO_OLDER_DATABASE = 'skep never restarts an older database by itself';

/** Direct and indirect. */
function allDependenciesOf(key: string, { services }: StackFile): readonly string[] {
  const found = new Set([key]);
  for (const next of found) for (const other of dependenciesOf(services[next] ?? {})) found.add(other);
  return [...found].slice(1);
}

/** The controller asks about every service of the same file in each reconciliation. */
const factsByFile = new WeakMap<StackFile, ReturnType<typeof readFacts>>();

function readFacts(file: StackFile, stack: string) {
  const keys = Object.keys(file.services);
  return {
    services: keys.map((key) => serviceFactsOf(stack, key, file)),
    settings: new Map(keys.map((key) => [key, settingsOf(stack, key, file)])),
  };
}

function factsOf(file: StackFile, stack: string) {
  const facts = factsByFile.get(file) ?? readFacts(file, stack);
  factsByFile.set(file, facts);
  return facts;
}

/** @param started the keys of the jobs and scripts that have started in the release */
function risksOf({ key, file, stack, previous }: Release, started: readonly string[] = []): RestartRisks {
  const nameOf = (other: string): string => `${stack.name}_${other}`;
  const dependenciesOf = (name: string) => allDependenciesOf(composeKeyOf(name, stack.name), file).map(nameOf);
  const { services: declared, settings } = factsOf(file, stack.name);
  const services = declared.map((service) => withNonPlainData(service, stack));
  const service = services.find(({ name }) => name === nameOf(key));
  const completed = orderOf(stack) === 'DependsOn' ? started.filter((other) => isOneShotIn(file, other)) : [];
  // A service that the release removes runs until the stack is healthy, so the new version may still migrate its data.
  const removed = factsOf(previous ?? file, stack.name)
    .services.filter(({ name }) => !file.services[composeKeyOf(name, stack.name)])
    .map((other) => withNonPlainData(other, stack));
  return restartRisksOf(service, {
    ...{ services, dependenciesOf, required: requiredAmong([...services, ...removed], nameOf(key), dependenciesOf) },
    hasNewImage: stack.images === 'Follow' || previous?.services[key]?.image !== service?.image,
    ...{ startedJobs: started.map(nameOf), completedJobs: completed.map(nameOf) },
    settings: { older: factsOf(previous ?? file, stack.name).settings.get(key), newer: settings.get(key) },
  });
}

const isOneShotIn = ({ services }: StackFile, key: string): boolean => isOneShot(services[key]?.deploy ?? {});

export const restartConditionIn = ({ services }: StackFile, key: string): string =>
  ((services[key]?.deploy ?? {}) as { restart_policy?: { condition?: string } }).restart_policy?.condition ?? 'any';

/** Whether the service publishes a port, or is a route's target. */
export const isExposedIn = ({ services }: StackFile, key: string, { routes = [] }: Entry): boolean =>
  (services[key]?.ports ?? []).length > 0 || routes.some(({ service }) => service === key);

export const mayBeScriptIn = (file: StackFile, key: string, stack: Entry): boolean =>
  mayBeScript(serviceFactsOf(stack.name, key, file), restartConditionIn(file, key), isExposedIn(file, key, stack));

/** Whether the service runs to completion: it is a one-shot job, has finished before, or is never restarted. */
const runsOnce = (file: StackFile, key: string, { stack, live }: Release): boolean =>
  isOneShotIn(file, key) ||
  live?.finished.includes(key) ||
  (restartConditionIn(file, key) === 'none' && mayBeScriptIn(file, key, stack));

/**
 * What happens to a service in edition 2 if its new version fails to start (`early`), and if it keeps crashing within
 * the watch, after it has replaced the old tasks (`late`).
 * @param before the stack's files before this release, rendered like `file`
 */
export function failedReleaseOf(
  key: string,
  file: StackFile,
  stack: Entry,
  before?: StackFile,
  live?: LiveStack,
): { readonly early: FailedRelease; readonly late: FailedRelease } {
  const settingsIn = (files: StackFile, other: string) => factsOf(files, stack.name).settings.get(other) ?? null;
  const isChanged = (other: string): boolean =>
    !isSameJson(before?.services[other] ?? null, file.services[other] ?? null) ||
    !isSameJson(settingsIn(before ?? file, other), settingsIn(file, other));
  const previous = before?.services[key] && isChanged(key) ? before : undefined;
  const release = { key, file, stack, previous, live };
  const mayBeNewScript = (other: string) => previous && !previous.services[other] && mayBeScriptIn(file, other, stack);
  // A later release need not change a finished script, such as a seed.
  const runsNow = (other: string): boolean =>
    previous ? isChanged(other) : runsOnce(file, other, { ...release, live: undefined });
  const jobs = Object.keys(file.services).filter(
    (other) => other !== key && (runsOnce(file, other, release) || mayBeNewScript(other)) && runsNow(other),
  );
  const earlyJobs = jobs.filter((job) => !waitsFor(job, key, release));
  const early = gapOf(key, file, stack) === null ? ({ outcome: 'Keep' } as const) : restartOf(release, earlyJobs);
  const late = restartOf(release, jobs);
  const removed = Object.keys(previous?.services ?? {}).filter(
    (other) => previous && !file.services[other] && !runsOnce(previous, other, release),
  );
  if (late.outcome === 'Down' || removed.length === 0) return { early, late };
  const because = `this release removes ${removed.join(', ')}, unless the whole stack can be rolled back without a risk`;
  return { early, late: { outcome: 'Down', because } };
}

const waitsFor = (key: string, other: string, { file, stack }: Release): boolean =>
  orderOf(stack) === 'DependsOn' && allDependenciesOf(key, file).includes(other);

/** Whether the previous version restarts, once these jobs have started. */
function restartOf(release: Release, jobs: readonly string[]): FailedRelease {
  const { key, file, stack, previous, live } = release;
  const risks = risksOf(release, jobs);
  const { mounts, database, restoresSecret, databaseSetting, mayHaveMigrated, migrationJob } = risks;
  const userIn = (files: StackFile) => userOf(serviceFactsOf(stack.name, key, files));
  const changes = [
    ...(restoresSecret ? ['this release changes one of its secrets'] : []),
    ...(databaseSetting && !restoresSecret
      ? [`this release changes ${databaseSetting}, which may select its database`]
      : []),
    ...(previous && !hasSameMounts(userIn(previous), userIn(file))
      ? ['this release changes its mounts or its placement']
      : []),
  ];
  const causes = [
    ...(stack.onFailure === 'Rollback' ? [] : ["the stack's entry does not have onFailure: Rollback"]),
    ...(previous && live?.down.includes(key) ? ['its present version is not running'] : []),
    ...(previous && live?.crashing?.includes(key) ? ['its present version keeps crashing'] : []),
    ...(mounts.length > 0 ? [describeMounts(mounts, serviceFactsOf(stack.name, key, file), stack)] : changes),
    ...(database ? [describeMigration(release, risks, jobs)] : []),
  ];
  if (causes.length > 0) return { outcome: 'Down', because: causes.join('; and ') };
  const hasSecrets = Object.values(factsOf(file, stack.name).settings.get(key) ?? {}).some(({ isSecret }) => isSecret);
  const earlier = stack.after?.join(' or ');
  const unless = [
    ...(hasSecrets && !previous ? ['the release changes one of its secrets'] : []),
    ...(hasSecrets && previous && live?.withOlderSettings?.includes(key)
      ? ['the release that was undone changed one of its secrets']
      : []),
    ...(earlier && mayHaveMigrated ? [`stack ${earlier} has a database`] : []),
  ].join(', or ');
  const needsJob = migrationJob !== undefined && (Boolean(earlier) || risksOf(release).database !== undefined);
  const assumption = needsJob
    ? { job: composeKeyOf(migrationJob, stack.name) }
    : (mayHaveMigrated || migrationJob !== undefined) && ({ assumesNoDatabase: true } as const);
  return { outcome: 'Restart', ...assumption, ...(unless && { unless }) };
}

function describeMounts(
  sources: readonly string[],
  service: ReturnType<typeof serviceFactsOf>,
  { name, plainFiles }: Pick<StackDeclaration, 'name' | 'plainFiles'>,
): string {
  if (isDatabase(service)) return NO_OLDER_DATABASE;
  const keys = sources.map((source) => service.volumeKeys?.[source] ?? composeKeyOf(source, name));
  const refused = keys.filter((key) => plainFiles?.[key] === false);
  if (refused.length > 0) return `${refused.join(', ')} does not hold only plain files`;
  const field = `plainFiles: {${keys.map((key) => `${key}: true`).join(', ')}}`;
  return `${keys.join(', ')} may hold a database: for plain files only, and never for SQLite, set ${field} in the stack's entry`;
}

/** For a job it advises `depends_on`, because a label would run the job again, and excuse all services with its image. */
function describeMigration(release: Release, { database = '', unawaitedJob }: RestartRisks, jobs: readonly string[]) {
  const { key, file, stack } = release;
  const { services } = factsOf(file, stack.name);
  const keyOf = (name: string): string => composeKeyOf(name, stack.name);
  if (unawaitedJob) {
    const job = keyOf(unawaitedJob);
    if (!runsOnce(file, job, release))
      return `the new service ${job} may be a script that changes the database: if it keeps running, set restart: unless-stopped on it`;
    if (waitsFor(job, key, release)) return `job ${job} runs after it, and may change the database`;
    const edit =
      orderOf(stack) === 'DependsOn'
        ? `add ${job} to its depends_on, with condition: service_completed_successfully`
        : "set order: DependsOn in the stack's entry";
    return `it does not wait for job ${job}, which may change the database: ${edit}`;
  }
  const [server] = sqlServersIn(services).map(keyOf);
  const job = jobs.find((other) => waitsFor(key, other, release));
  const edit =
    job && server ? `if only job ${job} migrates, add ${server} to that job's depends_on` : COMPATIBLE_ADVICE;
  const where = services.some(({ name }) => name === database) ? keyOf(database) : database;
  return `its new image may have migrated the database (${where}): ${edit}`;
}

/** One warning for each cause that keeps `onFailure: Rollback` from returning the whole stack. */
export function rollbackGapsIn(stack: StackDeclaration, file: StackFile): readonly string[] {
  const { name, onFailure, edition = 1 } = stack;
  if (onFailure !== 'Rollback') return [];
  function causesOf(key: string): readonly string[] {
    const service = serviceFactsOf(name, key, file);
    if (isOneShot(file.services[key]?.deploy ?? {}))
      return isDeclaredCompatible(service) ? [] : [`a job may have migrated data: ${COMPATIBLE_ADVICE}`];
    const { mounts, database } = risksOf({ key, file, stack, previous: undefined });
    const advice = withNonPlainData(service, stack).nonPlainData ? '' : `: ${PLAIN_FILES_ADVICE}`;
    const unreadable = isDatabase(service) ? NO_OLDER_DATABASE : `an older version may not read its volumes${advice}`;
    return [
      ...(mounts.length > 0 ? [unreadable] : []),
      ...(edition >= 2 && database ? [`a new image may have migrated the database: ${COMPATIBLE_ADVICE}`] : []),
    ];
  }
  const causes = Object.keys(file.services).flatMap((key) => causesOf(key).map((cause) => ({ key, cause })));
  // Edition 2 may still withdraw a single service.
  const effect = edition >= 2 ? 'does not roll back the whole stack' : 'does not act';
  return [...groupedBy(causes, ({ cause }) => cause)].map(
    ([cause, affected]) =>
      `onFailure: Rollback ${effect} after a change to ${affected.map(({ key }) => key).join(', ')}, because ${cause}`,
  );
}
