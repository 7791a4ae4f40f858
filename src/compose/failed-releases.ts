import { groupedBy } from '../base/grouped-by.ts';
import { orderOf, type StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { isDatabase, PLAIN_FILES_ADVICE } from '../model/data/plain-files.ts';
import { isOneShot } from '../model/jobs/one-shot.ts';
import { isDeclaredCompatible, type RestartRisks, restartRisksOf } from '../model/restart-risks.ts';
import { LABEL } from '../model/swarm/labels.ts';
import { serviceFactsOf } from './service-data.ts';
import { dependenciesOf } from './service-needs.ts';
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

/** @param completedJobs by key */
function risksOf(key: string, file: StackFile, stack: string, completedJobs: readonly string[] = []): RestartRisks {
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
    completedJobs: completedJobs.map((job) => `${stack}_${job}`),
  });
}

/** What happens if the new version of a service in edition 2 fails before its stack is healthy. */
export function failedReleaseOf(
  key: string,
  file: StackFile,
  stack: Pick<StackDeclaration, 'name' | 'format' | 'order' | 'routes' | 'onFailure'>,
): FailedRelease {
  if (gapOf(key, file, stack) === null) return { outcome: 'Keep' };
  const jobs = Object.keys(file.services).filter((other) => isOneShot(file.services[other]?.deploy ?? {}));
  const awaited = orderOf(stack) === 'DependsOn' ? allDependenciesOf(key, file) : [];
  const job = jobs.find((other) => awaited.includes(other));
  const { mounts, database } = risksOf(key, file, stack.name);
  const unawaited = database !== undefined && job === undefined && orderOf(stack) === 'DependsOn' ? jobs[0] : undefined;
  const causes = [
    ...(stack.onFailure === 'Rollback' ? [] : ["the stack's entry does not have onFailure: Rollback"]),
    ...(mounts.length > 0 ? [describeMounts(mounts, serviceFactsOf(stack.name, key, file), stack.name)] : []),
    ...(risksOf(key, file, stack.name, job ? [job] : []).database ? [describeMigration(unawaited)] : []),
  ];
  if (causes.length > 0)
    return { outcome: 'Down', because: causes.join('; and '), ...(unawaited && { job: unawaited }) };
  return { outcome: 'Restart', ...(database && job && { job }) };
}

function describeMounts(sources: readonly string[], service: ReturnType<typeof serviceFactsOf>, stack: string): string {
  if (isDatabase(service)) return NO_OLDER_DATABASE;
  const keys = sources.map((source) => service.volumeKeys?.[source] ?? source.replace(new RegExp(`^${stack}_`), ''));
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
