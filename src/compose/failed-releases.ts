import { groupedBy } from '../base/grouped-by.ts';
import { orderOf, type StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { composeKeyOf } from '../model/compose-key.ts';
import { userOf } from '../model/data/data-users.ts';
import { isDatabase, PLAIN_FILES_ADVICE } from '../model/data/plain-files.ts';
import { isOneShot } from '../model/jobs/one-shot.ts';
import {
  hasSameMounts,
  isDeclaredCompatible,
  type RestartContext,
  type RestartRisks,
  restartRisksOf,
} from '../model/restart-risks.ts';
import { LABEL } from '../model/swarm/labels.ts';
import { serviceFactsOf } from './service-data.ts';
import { dependenciesOf } from './service-needs.ts';
import { settingsOf } from './service-settings.ts';
import type { StackFile } from './stack-file.ts';
import { gapOf, isJob } from './translate/update-order.ts';

/** Predicts from the files alone what the planner does when a new image of a service fails. Pure. */

export interface FailedRelease {
  /** `Keep`: the old tasks keep serving. `Restart`: the previous version starts again. `Down`: neither. */
  readonly outcome: 'Keep' | 'Restart' | 'Down';
  /** For `Down`: why, and what changes that. */
  readonly because?: string;
  /** The job that makes a restart safe once it has run in the release. For `Down`: a job that the service could depend on. */
  readonly job?: string;
  /** For `Restart`: what would leave the service down, and these files cannot rule out. Completes "unless". */
  readonly unless?: string;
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
const factsByFile = new WeakMap<StackFile, ReadonlyMap<string, ReturnType<typeof serviceFactsOf>>>();

/** @param release its `completedJobs` are keys */
function risksOf(
  key: string,
  file: StackFile,
  stack: string,
  release: Pick<RestartContext, 'completedJobs' | 'settings'> = {},
): RestartRisks {
  const others = Object.entries(file.services).filter(([other]) => other !== key);
  const facts =
    factsByFile.get(file) ?? new Map(Object.keys(file.services).map((one) => [one, serviceFactsOf(stack, one, file)]));
  factsByFile.set(file, facts);
  const factsOf = (entries: typeof others) => entries.flatMap(([other]) => facts.get(other) ?? []);
  const dependencies = allDependenciesOf(key, file);
  const required = factsOf(others.filter(([, service]) => !isJob(service)));
  return restartRisksOf(facts.get(key), {
    required,
    jobs: factsOf(others.filter(([, service]) => isJob(service))),
    dependencies: dependencies.map((other) => `${stack}_${other}`),
    hasNewImage: true,
    ...release,
    completedJobs: (release.completedJobs ?? []).map((job) => `${stack}_${job}`),
  });
}

/**
 * What happens if the new version of a service in edition 2 fails before its stack is healthy.
 * @param previous the stack's files before this release, rendered like `file`
 */
export function failedReleaseOf(
  key: string,
  file: StackFile,
  stack: Pick<StackDeclaration, 'name' | 'format' | 'order' | 'routes' | 'onFailure' | 'plainFiles'> & {
    readonly after?: readonly string[] | undefined;
  },
  previous?: StackFile,
): FailedRelease {
  if (gapOf(key, file, stack) === null) return { outcome: 'Keep' };
  const jobs = Object.keys(file.services).filter((other) => isOneShot(file.services[other]?.deploy ?? {}));
  const awaited = orderOf(stack) === 'DependsOn' ? allDependenciesOf(key, file) : [];
  const job = jobs.find((other) => awaited.includes(other));
  const { mounts, database, mayHaveMigrated } = risksOf(key, file, stack.name);
  const afterJob = risksOf(key, file, stack.name, { completedJobs: job ? [job] : [] });
  const unawaited = database !== undefined && job === undefined && orderOf(stack) === 'DependsOn' ? jobs[0] : undefined;
  const causes = [
    ...(stack.onFailure === 'Rollback' ? [] : ["the stack's entry does not have onFailure: Rollback"]),
    ...(mounts.length > 0 ? [describeMounts(mounts, serviceFactsOf(stack.name, key, file), stack)] : []),
    ...(afterJob.database ? [describeMigration(unawaited)] : []),
    ...(previous?.services[key] && mounts.length === 0 ? describeChanges(key, previous, file, stack.name) : []),
  ];
  if (causes.length > 0)
    return { outcome: 'Down', because: causes.join('; and '), ...(unawaited && { job: unawaited }) };
  const hasSecrets = Object.values(settingsOf(stack.name, key, file)).some(({ isSecret }) => isSecret);
  const earlier = stack.after?.join(' or ');
  const unless = [
    ...(hasSecrets ? ['the release changes one of its secrets'] : []),
    ...(earlier && afterJob.mayHaveMigrated ? [`stack ${earlier} has a database`] : []),
  ].join(', or ');
  const needsJob = database !== undefined || (earlier && mayHaveMigrated);
  return { outcome: 'Restart', ...(needsJob && job && { job }), ...(unless && { unless }) };
}

/** What this release changes about the service that keeps its previous version from restarting. */
function describeChanges(key: string, previous: StackFile, file: StackFile, stack: string): readonly string[] {
  const settings = { older: settingsOf(stack, key, previous), newer: settingsOf(stack, key, file) };
  const userIn = (files: StackFile) => userOf(serviceFactsOf(stack, key, files));
  return [
    ...(risksOf(key, file, stack, { settings }).restoresSecret ? ['this release changes one of its secrets'] : []),
    ...(hasSameMounts(userIn(previous), userIn(file)) ? [] : ['this release changes its mounts or its placement']),
  ];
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

const describeMigration = (job: string | undefined): string =>
  `its new image may have migrated the database: ${job ? `if only ${job} migrates, add that job to its depends_on; otherwise, ` : ''}${COMPATIBLE_ADVICE}`;

/** One warning for each cause that keeps `onFailure: Rollback` from returning the whole stack. */
export function rollbackGapsIn({ name, onFailure, edition = 1 }: StackDeclaration, file: StackFile): readonly string[] {
  if (onFailure !== 'Rollback') return [];
  function causesOf(key: string): readonly string[] {
    const service = serviceFactsOf(name, key, file);
    if (isOneShot(file.services[key]?.deploy ?? {}))
      return isDeclaredCompatible(service) ? [] : [`a job may have migrated data: ${COMPATIBLE_ADVICE}`];
    const { mounts, database } = risksOf(key, file, name);
    const unreadable = isDatabase(service)
      ? NO_OLDER_DATABASE
      : `an older version may not read its volumes: ${PLAIN_FILES_ADVICE}`;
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
