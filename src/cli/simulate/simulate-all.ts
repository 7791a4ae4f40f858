import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { SimulatedCluster, SimulationReport } from '../../model/status/simulation-report.ts';
import { say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { badInput } from '../exit.ts';
import {
  allLocatedSpecs,
  describeSpecLocation,
  formatValidationErrors,
  type LocatedSpec,
  readSpecArgument,
  validationErrorsIn,
} from '../files/spec-files.ts';
import { withComposeFiles } from './with-compose-files.ts';

interface Options {
  readonly schedules: number;
  readonly seed: number;
}

/** Simulates every cluster in these files. Prints the errors and returns null if any spec is invalid. */
export async function simulateAll(
  asked: readonly string[],
  options: Options,
  context: CliContext,
): Promise<SimulationReport | null> {
  const places: LocatedSpec[] = [];
  const complaints: string[] = [];
  for (const path of asked) {
    const files = await readSpecArgument(path, context.cwd);
    complaints.push(...files.flatMap((file) => formatValidationErrors(validationErrorsIn(file))));
    places.push(...allLocatedSpecs(files));
  }
  for (const line of complaints) say(context, line);
  if (complaints.length > 0) return null;
  if (places.length === 0) throw badInput(`${asked.join(', ')}: no cluster spec found`);
  const clusters: SimulatedCluster[] = [];
  for (const versions of byName(places)) clusters.push(await simulateOne(versions, options, context));
  return { apiVersion: 'skep/v1alpha1', kind: 'SimulationReport', simulated: true, clusters };
}

interface Version {
  readonly place: LocatedSpec;
  readonly spec: ClusterSpec;
}

/** Specs with the same name are versions of one cluster, in the order given. */
function byName(places: readonly LocatedSpec[]): readonly (readonly Version[])[] {
  const found = new Map<string, Version[]>();
  for (const place of places) {
    const { spec } = place.document;
    if (spec === null) continue;
    const { name } = spec.metadata;
    found.set(name, [...(found.get(name) ?? []), { place, spec }]);
  }
  return [...found.values()];
}

/** Minimum interval between progress lines. */
const PROGRESS_INTERVAL_MS = 2_000;

async function simulateOne(
  versions: readonly Version[],
  options: Options,
  context: CliContext,
): Promise<SimulatedCluster> {
  const { clock, signal } = context;
  let saidAt = clock.monotonic();
  const onDone = (done: number): void => {
    if (clock.monotonic() - saidAt < PROGRESS_INTERVAL_MS) return;
    saidAt = clock.monotonic();
    say(context, `${versions[0]?.spec.metadata.name}: ${done} of ${options.schedules} schedules`);
  };
  const whole = await Promise.all(versions.map(({ spec, place }) => withComposeFiles(spec, place.file.path, context)));
  const found = await context.rehearse({ versions: whole.map(({ spec }) => spec), ...options }, onDone, signal);
  const assumptions = [...found.assumptions, ...new Set(whole.flatMap(({ leftOut }) => leftOut))];
  return { ...found, assumptions, places: versions.map(({ place }) => describeSpecLocation(place)) };
}
