import { resolve, sep } from 'node:path';
import type { PlanFacts } from '../../controller/plan/situation.ts';
import { SKEP } from '../../model/commands.ts';
import type { Complaint } from '../../model/complaint.ts';
import type { Declared } from '../../model/declared.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Observed } from '../../model/observed.ts';
import type { Paths } from '../../model/paths.ts';
import { describeProblem } from '../../model/problem.ts';
import { areTheirs } from '../../model/provider-traits.ts';
import { comingDeletion } from '../../model/status/coming-deletion.ts';
import { readFleet } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';
import { badInput } from '../exit.ts';
import { expectComplete } from '../files/complete-fleet.ts';
import {
  allPlaces,
  complaintsOf,
  describePlace,
  doublesOf,
  type FoundDocument,
  readAsked,
  readSpecDirectory,
  type SpecFile,
} from '../files/spec-files.ts';
import { goneAs } from './gone.ts';
import { blindSpots, recordOf } from './look.ts';
import type { Planned } from './planned.ts';
import { readKept } from './stored-worlds.ts';
import { createKept, createLive, type Subject, type WorldView } from './world-view.ts';

export interface PlanOptions {
  /** Files or directories. If empty, plans the whole specs directory and the clusters whose spec was removed. */
  readonly files: readonly string[];
  /** Read the observed state from this status file, or directory of status files, instead of observing the clusters. */
  readonly observed: string | null;
  /** Ask the provider to preview its changes, which creates and deletes change sets. */
  readonly changeSets?: boolean;
}

export interface Collected {
  readonly plans: readonly Planned[];
  readonly complaints: readonly Complaint[];
}

/** Plans all requested clusters. Read-only. */
export async function collectPlans(asked: PlanOptions, paths: Paths, context: CliContext): Promise<Collected> {
  const files = await readAll(asked.files, paths, context);
  const places = [...allPlaces(files), ...(await namesakesOf(files, asked.files, paths))];
  const subjects = subjectsOf(places);
  const kept = asked.observed === null ? null : await readKept(resolve(context.cwd, asked.observed));
  if (asked.files.length === 0) {
    // Deletions come first, because they cannot be undone.
    subjects.unshift(...goneFrom(places, kept?.isWhole ? [...kept.worlds.keys()] : await livingIn(paths)));
  }
  const wanted = kept === null || kept.isWhole ? subjects : subjects.filter(({ name }) => kept.worlds.has(name));
  if (kept !== null && !kept.isWhole && wanted.length === 0) {
    throw badInput(
      `${asked.observed} is the status of ${[...kept.worlds.keys()]}, and no document given here declares that cluster`,
    );
  }
  const complaints = [...files.flatMap(complaintsOf), ...doublesOf(places)];
  const world = kept === null ? createLive(paths, context) : createKept(kept, paths, context);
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
  if (asked.length === 0) return readAsked(specs, cwd, specs);
  const found: SpecFile[] = [];
  for (const path of asked) {
    const isBelow = resolve(cwd, path).startsWith(specs + sep);
    found.push(...(await readAsked(path, cwd, isBelow ? specs : cwd)));
  }
  return found;
}

/**
 * For requested specs in the specs directory, finds other specs there with the same name. The controller applies none
 * of such duplicates. A file outside the directory is treated as the next version of the spec instead.
 */
async function namesakesOf(
  files: readonly SpecFile[],
  asked: readonly string[],
  { specs }: Paths,
): Promise<readonly FoundDocument[]> {
  const inside = files.filter(({ path }) => path.startsWith(specs + sep));
  if (asked.length === 0 || inside.length === 0) return [];
  const names = new Set(allPlaces(inside).map(({ document }) => document.name));
  const known = new Set(inside.map(({ path }) => path));
  const others = (await readSpecDirectory(specs)).filter(({ path }) => !known.has(path));
  return allPlaces(others).filter(({ document }) => document.name !== null && names.has(document.name));
}

/** One subject for each name that has a valid spec. */
function subjectsOf(places: readonly FoundDocument[]): Subject[] {
  const byName = new Map<string, FoundDocument[]>();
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
function goneFrom(places: readonly FoundDocument[], living: readonly string[]): readonly Subject[] {
  const named = new Set(places.map(({ document }) => document.name as string | null));
  return living.filter((name) => !named.has(name)).map((name) => ({ name: name as ClusterName, place: null }));
}

async function livingIn({ status }: Paths): Promise<readonly string[]> {
  const fleet = await readFleet(status);
  // Otherwise the plan could miss the deletion of a cluster.
  expectComplete(fleet, status);
  return fleet.clusters.filter((file) => file.status.phase !== 'Deleted').map((file) => file.metadata.name);
}

async function planOne(
  subject: Subject,
  world: WorldView,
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
    ? goneAs(told)
    : others.length > 0
      ? { kind: 'conflict', places: [place, ...others].map(sourceOf) }
      : { kind: 'document', desired: expand(place.document.spec, sourceOf(place)) };
  const facts = factsOf(observed, owner, context);
  const adopted = unkept && declared.kind === 'document' ? asAdopted(declared.desired, unkept, facts) : null;
  const forecast = makeForecast(declared, adopted ?? observed, facts);
  const ends = place === null && areTheirs(spec.spec.provider) && forecast.batches.flat().some(isRemoval);
  const gone = [...(ends ? [endOfTheirs(name)] : []), comingDeletion(told)].filter((text) => text !== null);
  const changes = changeSets && place !== null ? await world.preview?.(subject, observed, context.signal) : null;
  const { infrastructure } = observed;
  const cost = infrastructure.ok ? plannedCost(forecast, infrastructure.value, spec.spec.cloud) : null;
  return {
    name,
    provider: spec.spec.provider,
    place: place === null ? null : [place, ...others].map(describePlace).join(', '),
    warnings: [
      ...(adopted ? [notKeptYet(observed)] : []),
      ...(place?.document.warnings ?? gone),
      ...remarksOn(observed),
    ],
    forecast,
    ...(cost && { cost }),
    ...(changes?.ok && { changeSets: changes.value }),
    observedAt: observed.now,
    blind: [...blindSpots(observed), ...(changes?.ok === false ? [describeProblem(changes.problem)] : [])],
  };
}

const isRemoval = ({ kind }: { readonly kind: string }): boolean => kind === 'remove-machine';

/** A warning is needed because the steps name only servers, which are not deleted. */
const endOfTheirs = (cluster: ClusterName): string =>
  `this ends the swarm, with its services, secrets and configs; to take it back as it is: ${SKEP.release(cluster)}`;

/** Warns that the plan is hypothetical: it shows what skep would do after the swarm is adopted. */
function notKeptYet({ infrastructure }: Observed): string {
  const refused = infrastructure.ok ? (infrastructure.value.refused ?? []) : [];
  const one = refused.find(({ unkept }) => unkept);
  return `this is a swarm that runs already. ${one?.id}: ${one?.why}. What stands here is what skep would do after that`;
}

/** Notices where the swarm behaves differently from what the compose files specify. */
const remarksOn = ({ stacks = [] }: Observed): readonly string[] =>
  stacks.flatMap(({ name, notices = [] }) => notices.map((notice) => `stack ${name}: ${notice}`));

const sourceOf = ({ file, document }: FoundDocument) => ({ path: file.shown, line: document.line, commit: null });

/** The facts that the cluster's current controller would plan with. */
function factsOf(observed: Observed, owner: string, { version }: CliContext): PlanFacts {
  const writer = version.split('.').slice(0, 2).join('.');
  const term = recordOf(observed)?.term ?? 1;
  return { owner, term, writer, listedAt: observed.now, deletionsLastHour: 0, maxDeletions: 1, silentSince: null };
}
