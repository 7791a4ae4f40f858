import { dirname, resolve, sep } from 'node:path';
import { badInput } from '../../base/exit.ts';
import { minorOf } from '../../base/versions.ts';
import type { PlanFacts } from '../../controller/plan/situation.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import type { Declared } from '../../model/declared.ts';
import { awsCommandsOf } from '../../model/diagnosis.ts';
import type { ClusterName } from '../../model/ids.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { Observed } from '../../model/observed.ts';
import type { Paths } from '../../model/paths.ts';
import type { Forecast } from '../../model/plan.ts';
import { describeProblem } from '../../model/problem.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import { describeGap } from '../../model/resource-drift.ts';
import { pendingDeletionMessage } from '../../model/status/pending-deletion.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { describeEngineChanges } from '../../model/swarm/engine-changes.ts';
import type { SpecValidationError } from '../../model/validation-error.ts';
import { assertFleetComplete } from '../../report/complete-fleet.ts';
import { readFleet } from '../../report/status-files.ts';
import {
  allLocatedSpecs,
  describeSpecLocation,
  duplicateNameErrors,
  type LocatedSpec,
  readSpecArgument,
  readSpecDirectory,
  readSpecsOrCluster,
  type SpecFile,
  validationErrorsIn,
} from '../../spec-files/spec-files.ts';
import { declaredAsAbsent } from './absent-spec.ts';
import type { PreviewDeps } from './deps.ts';
import { hideLinkedValues } from './hide-linked-values.ts';
import {
  createLiveSource,
  createSavedSource,
  hasUnreadStack,
  type ObservationSource,
  type PlanSubject,
} from './observation-source.ts';
import { observationErrors, recordOf } from './observe-cluster.ts';
import type { Planned } from './planned.ts';
import { otherClusterWarnings, readSavedObservations, savedClustersOf } from './saved-observations.ts';

export interface PlanOptions {
  /** Files, directories or cluster names. If empty, plans the whole specs directory and the clusters whose spec was removed. */
  readonly files: readonly string[];
  /** Read the observed state from this status file, or directory of status files, instead of observing the clusters. */
  readonly observed: string | null;
  /** Ask the provider to preview its changes, which creates and deletes change sets. */
  readonly changeSets?: boolean;
  /** Adds the parts that an installed controller keeps. Not called with `observed`. */
  readonly merge?: (located: LocatedSpec) => Promise<Pick<PlanSubject, 'located' | 'keptStacks'> | null>;
}

export interface CollectedPlans {
  readonly plans: readonly Planned[];
  readonly errors: readonly SpecValidationError[];
  /** With `observed`: the clusters whose installed controller may have other parts and files than these. */
  readonly uncompared: readonly string[];
}

/** Plans all requested clusters. Read-only. */
export async function collectPlans(options: PlanOptions, paths: Paths, deps: PreviewDeps): Promise<CollectedPlans> {
  const files = await readAll(options.files, paths, deps);
  const locatedSpecs = [...allLocatedSpecs(files), ...(await findDuplicateSpecs(files, options.files, paths))];
  const subjects = subjectsOf(locatedSpecs);
  const saved = options.observed === null ? null : await readSavedObservations(resolve(deps.cwd, options.observed));
  if (options.files.length === 0) {
    // Deletions come first, because they cannot be undone.
    subjects.unshift(
      ...undeclaredClusters(
        locatedSpecs,
        saved?.isDirectory ? await savedClustersOf(paths.specs, saved) : await existingClusterNames(paths),
      ),
    );
  }
  const selected =
    saved === null || saved.isDirectory ? subjects : subjects.filter(({ name }) => saved.observations.has(name));
  if (saved !== null && !saved.isDirectory && selected.length === 0) {
    throw badInput(
      `${options.observed} is the status of ${[...saved.observations.keys()]}, but none of the given specs declares that cluster`,
    );
  }
  const errors = [...files.flatMap(validationErrorsIn), ...duplicateNameErrors(locatedSpecs)];
  const source = saved === null ? createLiveSource(paths, deps) : createSavedSource(saved, paths, deps);
  try {
    const plans: Planned[] = [];
    for (const subject of selected) {
      const merged = saved === null && subject.located ? await options.merge?.(subject.located) : null;
      const plan = await planOne({ ...subject, ...merged }, source, options, deps);
      if (plan === null) continue;
      const file = subject.located?.file.path;
      const warnings = [...(saved && file ? otherClusterWarnings(subject.name, file, saved) : []), ...plan.warnings];
      plans.push(await withoutLinkedValues({ ...plan, warnings }, subject.located, paths));
    }
    // Only a controller that follows git publishes its status.
    const uncompared = selected.flatMap(({ name, located }) => {
      const spec = located?.document.spec;
      const isInstalled = spec && (runsOnManagers(spec) || runsOnInstance(spec));
      return saved && isInstalled && !saved.specDirectories?.has(name) ? name : [];
    });
    return { plans, errors, uncompared };
  } finally {
    await source.close();
  }
}

async function readAll(
  requestedPaths: readonly string[],
  { specs }: Paths,
  { cwd }: PreviewDeps,
): Promise<readonly SpecFile[]> {
  if (requestedPaths.length === 0) return readSpecArgument(specs, cwd, specs);
  const files: SpecFile[] = [];
  for (const path of requestedPaths) {
    const isInSpecsDir = resolve(cwd, path).startsWith(specs + sep);
    files.push(...(await readSpecsOrCluster(path, specs, cwd, isInSpecsDir ? specs : cwd)));
  }
  return files;
}

/**
 * For requested specs in the specs directory, finds other specs there with the same name. The controller applies none
 * of such duplicates. A file outside the directory is treated as the next version of the spec instead.
 */
async function findDuplicateSpecs(
  files: readonly SpecFile[],
  requestedPaths: readonly string[],
  { specs }: Paths,
): Promise<readonly LocatedSpec[]> {
  const inside = files.filter(({ path }) => path.startsWith(specs + sep));
  if (requestedPaths.length === 0 || inside.length === 0) return [];
  const names = new Set(allLocatedSpecs(inside).map(({ document }) => document.name));
  const knownPaths = new Set(inside.map(({ path }) => path));
  const others = (await readSpecDirectory(specs)).filter(({ path }) => !knownPaths.has(path));
  return allLocatedSpecs(others).filter(({ document }) => document.name !== null && names.has(document.name));
}

/** One subject for each name that has a valid spec. */
function subjectsOf(locatedSpecs: readonly LocatedSpec[]): PlanSubject[] {
  const byName = new Map<string, LocatedSpec[]>();
  for (const located of locatedSpecs) {
    const { name } = located.document;
    if (name !== null) byName.set(name, [...(byName.get(name) ?? []), located]);
  }
  return [...byName].flatMap(([name, candidates]) => {
    const located = candidates.find(({ document }) => document.spec !== null);
    return located
      ? [{ name: name as ClusterName, located, duplicates: candidates.filter((other) => other !== located) }]
      : [];
  });
}

/** Existing clusters that no spec declares any more. */
function undeclaredClusters(locatedSpecs: readonly LocatedSpec[], existing: readonly string[]): readonly PlanSubject[] {
  const declaredNames = new Set(locatedSpecs.map(({ document }) => document.name as string | null));
  return existing
    .filter((name) => !declaredNames.has(name))
    .map((name) => ({ name: name as ClusterName, located: null }));
}

async function existingClusterNames({ status }: Paths): Promise<readonly string[]> {
  const fleet = await readFleet(status);
  // Otherwise the plan could miss the deletion of a cluster.
  assertFleetComplete(fleet, status);
  return fleet.clusters.filter((file) => file.status.phase !== 'Deleted').map((file) => file.metadata.name);
}

async function withoutLinkedValues(plan: Planned, located: LocatedSpec | null, { specs }: Paths): Promise<Planned> {
  const { stacks, aws } = located?.document.spec?.spec ?? {};
  if (!located || !(stacks || aws?.template)) return plan;
  const { findOutsideLinks } = await import('../../spec-files/outside-links.ts');
  const { path } = located.file;
  const links = findOutsideLinks(located, path.startsWith(specs + sep) ? specs : dirname(path));
  return links ? hideLinkedValues(plan, links) : plan;
}

async function planOne(
  subject: PlanSubject,
  source: ObservationSource,
  { changeSets = false }: PlanOptions,
  deps: PreviewDeps,
): Promise<Planned | null> {
  const { makeForecast } = await import('../../controller/plan/forecast/forecast.ts');
  const { asAdopted } = await import('../../controller/plan/lifecycle/adoption.ts');
  const { effectiveSpec } = await import('../../controller/plan/lifecycle/effective-spec.ts');
  const { engineVersionNotices } = await import('../../controller/status/engine-notices.ts');
  const { expand } = await import('../../model/desired.ts');
  const { declaredExposureWarnings } = await import('../../model/exposure/notices.ts');
  const { plannedCost } = await import('../../model/planned-cost.ts');
  const { compareSpecs, missingEntryWarnings } = await import('./compare-specs.ts');
  const input = await source.observe(subject);
  if (input === null) return null;
  const { observed, owner, status = null, unmanaged = null, isSaved = false } = input;
  const { name, located, duplicates = [] } = subject;
  const record = recordOf(observed);
  const spec = located?.document.spec ?? record?.spec;
  if (!spec) return null;
  const declared: Declared = !located?.document.spec
    ? declaredAsAbsent(status)
    : duplicates.length > 0
      ? { kind: 'conflict', places: [located, ...duplicates].map(sourceOf) }
      : { kind: 'document', desired: expand(located.document.spec, sourceOf(located)) };
  const facts = factsOf(observed, owner, deps);
  const adopted = unmanaged && declared.kind === 'document' ? asAdopted(declared.desired, unmanaged, facts) : null;
  const forecast = makeForecast(declared, adopted ?? observed, facts);
  // The planner stops at the record of a newer skep, before it checks the spec.
  const hasNewerWriter = forecast.holds.some(({ reason }) => reason === 'NewerWriter');
  const specHolds = record && hasNewerWriter ? effectiveSpec(declared, record).holds : [];
  const deletesSwarm =
    located === null && usesExistingMachines(spec.spec.provider) && forecast.batches.flat().some(isRemoval);
  const deletionWarnings = [
    ...(deletesSwarm ? [swarmDeletionWarning(name)] : []),
    pendingDeletionMessage(status),
    spec.spec.deletionPolicy === 'Retain' ? RETAINED_WARNING : null,
  ].filter((text) => text !== null);
  const changes = changeSets && located !== null ? await source.preview?.(subject, observed, deps.signal) : null;
  const { infrastructure } = observed;
  const cost = infrastructure.ok ? plannedCost(forecast, infrastructure.value, spec.spec.cloud) : null;
  // A saved status tells what the provider would do about the engines only for the previous version.
  const knowsEngines = !isSaved || spec.spec.engine.version === record?.spec.spec.engine.version;
  const engineNotices =
    declared.kind === 'document' && knowsEngines ? engineVersionNotices(observed, declared.desired, record) : [];
  const engines = (observed.swarm.ok && observed.swarm.value?.members.map(({ engineVersion }) => engineVersion)) || [];
  const reportedStacks = input.reportedStacks ?? status?.status.stacks;
  const { specChanges, notCompared } = compareSpecs(spec, located && record, isSaved);
  return {
    name,
    provider: spec.spec.provider,
    location: located === null ? null : [located, ...duplicates].map(describeSpecLocation).join(', '),
    specChanges,
    notCompared: [
      ...notCompared,
      ...((infrastructure.ok && infrastructure.value.notCompared) || []).map(describeGap),
      ...unverifiedStacks(observed, reportedStacks),
    ],
    awsCommands: awsCommandsOf([...((infrastructure.ok && infrastructure.value.drift) || []), ...forecast.holds]),
    ...(hasUnreadStack(observed) && { hasUnreadStack: true }),
    warnings: [
      ...(adopted ? [notAdoptedWarning(observed)] : []),
      ...(located?.document.warnings ?? deletionWarnings),
      ...stackNoticesOf(observed),
      ...(isSaved && record ? missingEntryWarnings(spec, record.spec) : []),
      ...(located ? declaredExposureWarnings(spec, observed.stacks ?? []) : []),
      ...(located && spec.spec.engine.version ? describeEngineChanges(engines, spec.spec.engine.version) : []),
    ],
    forecast: {
      ...forecast,
      holds: [...forecast.holds, ...specHolds],
      meanwhile: [
        ...forecast.meanwhile,
        ...engineNotices.map(({ what, cure }) => `${what}; ${cure}`),
        ...unhealthyStacks(observed, forecast, reportedStacks),
      ],
    },
    ...(cost && { cost }),
    ...(changes?.ok && { changeSets: changes.value }),
    observedAt: observed.now,
    observationErrors: [
      ...observationErrors(observed),
      ...(changes?.ok === false ? [describeProblem(changes.problem)] : []),
    ],
  };
}

/** A released stack has no files here, so only its controller can report that it is as declared. */
const unverifiedStacks = ({ stacks = [] }: Observed, reported: ClusterStatus['stacks'] = []): readonly string[] =>
  stacks.flatMap(({ name, desired }) => {
    const state = reported.find((stack) => stack.name === name)?.state;
    if (!desired?.isWithheld || state === 'Healthy') return [];
    return `stack ${name}, whose release only the controller has. Its state there is ${state ?? 'unknown'}`;
  });

/** The states of a stack that no difference between its services and its files needs to show. */
const UNHEALTHY_STATES: Readonly<Record<string, string>> = {
  Failed: 'has failed',
  Degraded: 'is degraded',
  RolledBack: 'is rolled back',
};

/** One line for each stack that the controller reports in such a state, unless the forecast has steps for it. */
const unhealthyStacks = (
  { stacks = [] }: Observed,
  { batches }: Forecast,
  reported: ClusterStatus['stacks'] = [],
): readonly string[] =>
  reported
    .filter(({ name, state }) => state in UNHEALTHY_STATES && stacks.find((stack) => stack.name === name)?.desired?.ok)
    .filter(({ name }) => !batches.flat().some((step) => 'stack' in step && step.stack === name))
    .map(({ name, state }) => `stack ${name} ${UNHEALTHY_STATES[state]}, according to the controller's status`);

const isRemoval = ({ kind }: { readonly kind: string }): boolean => kind === 'remove-machine';

const RETAINED_WARNING = 'deletionPolicy is Retain: without its spec, the cluster keeps running, unmanaged';

/** A warning is needed because the steps name only servers, which are not deleted. */
const swarmDeletionWarning = (cluster: ClusterName): string =>
  `this deletes the swarm with its services, secrets and configs; to leave it running, unmanaged: ${SKEP.release(cluster)}`;

/** Warns that the plan is hypothetical: it shows what skep would do after the swarm is adopted. */
function notAdoptedWarning({ infrastructure }: Observed): string {
  const refused = infrastructure.ok ? (infrastructure.value.refused ?? []) : [];
  const host = refused.find(({ unkept }) => unkept);
  return `this swarm is already running. ${host?.id}: ${host?.why}. This plan shows what skep would do after adoption`;
}

/** Notices where the swarm behaves differently from what the compose files specify. */
const stackNoticesOf = ({ stacks = [] }: Observed): readonly string[] =>
  stacks.flatMap(({ name, notices = [] }) => notices.map((notice) => `stack ${name}: ${notice}`));

const sourceOf = ({ file, document }: LocatedSpec) => ({ path: file.shown, line: document.line, commit: null });

/** The facts that the cluster's current controller would plan with. */
function factsOf(observed: Observed, owner: string, { version }: PreviewDeps): PlanFacts {
  const writer = minorOf(version);
  const term = recordOf(observed)?.term ?? 1;
  return { owner, term, writer, listedAt: observed.now, deletionsLastHour: 0, maxDeletions: 1, unreachableSince: null };
}
