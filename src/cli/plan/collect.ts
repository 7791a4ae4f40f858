import { resolve, sep } from 'node:path';
import type { PlanFacts } from '../../controller/plan/situation.ts';
import { SKEP } from '../../model/commands.ts';
import type { Declared } from '../../model/declared.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Observed } from '../../model/observed.ts';
import type { Paths } from '../../model/paths.ts';
import { describeProblem } from '../../model/problem.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import { pendingDeletionMessage } from '../../model/status/pending-deletion.ts';
import type { SpecValidationError } from '../../model/validation-error.ts';
import { readFleet } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';
import { badInput } from '../exit.ts';
import { expectComplete } from '../files/complete-fleet.ts';
import {
  allLocatedSpecs,
  describeSpecLocation,
  duplicateNameErrors,
  type LocatedSpec,
  readSpecArgument,
  readSpecDirectory,
  type SpecFile,
  validationErrorsIn,
} from '../files/spec-files.ts';
import { declaredAsAbsent } from './gone.ts';
import { createLiveSource, createSavedSource, type ObservationSource, type PlanSubject } from './observation-source.ts';
import { observationErrors, recordOf } from './observe-cluster.ts';
import type { Planned } from './planned.ts';
import { readSavedObservations } from './saved-observations.ts';

export interface PlanOptions {
  /** Files or directories. If empty, plans the whole specs directory and the clusters whose spec was removed. */
  readonly files: readonly string[];
  /** Read the observed state from this status file, or directory of status files, instead of observing the clusters. */
  readonly observed: string | null;
  /** Ask the provider to preview its changes, which creates and deletes change sets. */
  readonly changeSets?: boolean;
}

export interface CollectedPlans {
  readonly plans: readonly Planned[];
  readonly complaints: readonly SpecValidationError[];
}

/** Plans all requested clusters. Read-only. */
export async function collectPlans(asked: PlanOptions, paths: Paths, context: CliContext): Promise<CollectedPlans> {
  const files = await readAll(asked.files, paths, context);
  const places = [...allLocatedSpecs(files), ...(await findDuplicateSpecs(files, asked.files, paths))];
  const subjects = subjectsOf(places);
  const kept = asked.observed === null ? null : await readSavedObservations(resolve(context.cwd, asked.observed));
  if (asked.files.length === 0) {
    // Deletions come first, because they cannot be undone.
    subjects.unshift(
      ...undeclaredClusters(places, kept?.isWhole ? [...kept.worlds.keys()] : await existingClusterNames(paths)),
    );
  }
  const wanted = kept === null || kept.isWhole ? subjects : subjects.filter(({ name }) => kept.worlds.has(name));
  if (kept !== null && !kept.isWhole && wanted.length === 0) {
    throw badInput(
      `${asked.observed} is the status of ${[...kept.worlds.keys()]}, but none of the given specs declares that cluster`,
    );
  }
  const complaints = [...files.flatMap(validationErrorsIn), ...duplicateNameErrors(places)];
  const world = kept === null ? createLiveSource(paths, context) : createSavedSource(kept, paths, context);
  try {
    const plans: Planned[] = [];
    for (const subject of wanted) {
      const plan = await planOne(subject, world, asked, context);
      if (plan !== null) plans.push(plan);
    }
    return { plans, complaints };
  } finally {
    await world.close();
  }
}

async function readAll(asked: readonly string[], { specs }: Paths, { cwd }: CliContext): Promise<readonly SpecFile[]> {
  if (asked.length === 0) return readSpecArgument(specs, cwd, specs);
  const found: SpecFile[] = [];
  for (const path of asked) {
    const isBelow = resolve(cwd, path).startsWith(specs + sep);
    found.push(...(await readSpecArgument(path, cwd, isBelow ? specs : cwd)));
  }
  return found;
}

/**
 * For requested specs in the specs directory, finds other specs there with the same name. The controller applies none
 * of such duplicates. A file outside the directory is treated as the next version of the spec instead.
 */
async function findDuplicateSpecs(
  files: readonly SpecFile[],
  asked: readonly string[],
  { specs }: Paths,
): Promise<readonly LocatedSpec[]> {
  const inside = files.filter(({ path }) => path.startsWith(specs + sep));
  if (asked.length === 0 || inside.length === 0) return [];
  const names = new Set(allLocatedSpecs(inside).map(({ document }) => document.name));
  const known = new Set(inside.map(({ path }) => path));
  const others = (await readSpecDirectory(specs)).filter(({ path }) => !known.has(path));
  return allLocatedSpecs(others).filter(({ document }) => document.name !== null && names.has(document.name));
}

/** One subject for each name that has a valid spec. */
function subjectsOf(places: readonly LocatedSpec[]): PlanSubject[] {
  const byName = new Map<string, LocatedSpec[]>();
  for (const place of places) {
    const { name } = place.document;
    if (name !== null) byName.set(name, [...(byName.get(name) ?? []), place]);
  }
  return [...byName].flatMap(([name, all]) => {
    const place = all.find(({ document }) => document.spec !== null);
    return place ? [{ name: name as ClusterName, place, others: all.filter((other) => other !== place) }] : [];
  });
}

/** Existing clusters that no spec declares any more. */
function undeclaredClusters(places: readonly LocatedSpec[], living: readonly string[]): readonly PlanSubject[] {
  const named = new Set(places.map(({ document }) => document.name as string | null));
  return living.filter((name) => !named.has(name)).map((name) => ({ name: name as ClusterName, place: null }));
}

async function existingClusterNames({ status }: Paths): Promise<readonly string[]> {
  const fleet = await readFleet(status);
  // Otherwise the plan could miss the deletion of a cluster.
  expectComplete(fleet, status);
  return fleet.clusters.filter((file) => file.status.phase !== 'Deleted').map((file) => file.metadata.name);
}

async function planOne(
  subject: PlanSubject,
  world: ObservationSource,
  { changeSets = false }: PlanOptions,
  context: CliContext,
): Promise<Planned | null> {
  const [{ makeForecast }, { asAdopted }, { expand }, { plannedCost }] = await Promise.all([
    import('../../controller/plan/forecast/forecast.ts'),
    import('../../controller/plan/lifecycle/adoption.ts'),
    import('../../model/desired.ts'),
    import('../../model/planned-cost.ts'),
  ]);
  const seen = await world.look(subject);
  if (seen === null) return null;
  const { observed, owner, told = null, unkept = null } = seen;
  const { name, place, others = [] } = subject;
  const spec = place?.document.spec ?? recordOf(observed)?.spec;
  if (!spec) return null;
  const declared: Declared = !place?.document.spec
    ? declaredAsAbsent(told)
    : others.length > 0
      ? { kind: 'conflict', places: [place, ...others].map(sourceOf) }
      : { kind: 'document', desired: expand(place.document.spec, sourceOf(place)) };
  const facts = factsOf(observed, owner, context);
  const adopted = unkept && declared.kind === 'document' ? asAdopted(declared.desired, unkept, facts) : null;
  const forecast = makeForecast(declared, adopted ?? observed, facts);
  const ends = place === null && usesExistingMachines(spec.spec.provider) && forecast.batches.flat().some(isRemoval);
  const gone = [...(ends ? [swarmDeletionWarning(name)] : []), pendingDeletionMessage(told)].filter(
    (text) => text !== null,
  );
  const changes = changeSets && place !== null ? await world.preview?.(subject, observed, context.signal) : null;
  const { infrastructure } = observed;
  const cost = infrastructure.ok ? plannedCost(forecast, infrastructure.value, spec.spec.cloud) : null;
  return {
    name,
    provider: spec.spec.provider,
    place: place === null ? null : [place, ...others].map(describeSpecLocation).join(', '),
    warnings: [
      ...(adopted ? [notAdoptedWarning(observed)] : []),
      ...(place?.document.warnings ?? gone),
      ...stackNoticesOf(observed),
    ],
    forecast,
    ...(cost && { cost }),
    ...(changes?.ok && { changeSets: changes.value }),
    observedAt: observed.now,
    blind: [...observationErrors(observed), ...(changes?.ok === false ? [describeProblem(changes.problem)] : [])],
  };
}

const isRemoval = ({ kind }: { readonly kind: string }): boolean => kind === 'remove-machine';

/** A warning is needed because the steps name only servers, which are not deleted. */
const swarmDeletionWarning = (cluster: ClusterName): string =>
  `this deletes the swarm with its services, secrets and configs; to leave it running, unmanaged: ${SKEP.release(cluster)}`;

/** Warns that the plan is hypothetical: it shows what skep would do after the swarm is adopted. */
function notAdoptedWarning({ infrastructure }: Observed): string {
  const refused = infrastructure.ok ? (infrastructure.value.refused ?? []) : [];
  const one = refused.find(({ unkept }) => unkept);
  return `this swarm is already running. ${one?.id}: ${one?.why}. This plan shows what skep would do after adoption`;
}

/** Notices where the swarm behaves differently from what the compose files specify. */
const stackNoticesOf = ({ stacks = [] }: Observed): readonly string[] =>
  stacks.flatMap(({ name, notices = [] }) => notices.map((notice) => `stack ${name}: ${notice}`));

const sourceOf = ({ file, document }: LocatedSpec) => ({ path: file.shown, line: document.line, commit: null });

/** The facts that the cluster's current controller would plan with. */
function factsOf(observed: Observed, owner: string, { version }: CliContext): PlanFacts {
  const writer = version.split('.').slice(0, 2).join('.');
  const term = recordOf(observed)?.term ?? 1;
  return { owner, term, writer, listedAt: observed.now, deletionsLastHour: 0, maxDeletions: 1, silentSince: null };
}
