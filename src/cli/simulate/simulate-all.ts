import { badInput } from '../../base/exit.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { SimulatedCluster, SimulationReport } from '../../model/status/simulation-report.ts';
import {
  allLocatedSpecs,
  describeSpecLocation,
  formatValidationErrors,
  type LocatedSpec,
  readSpecArgument,
  validationErrorsIn,
} from '../../spec-files/spec-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { withComposeFiles } from './with-compose-files.ts';

interface Options {
  readonly schedules: number;
  readonly seed: number;
}

/** Simulates every cluster in these files. Prints the errors and returns null if any spec is invalid. */
export async function simulateAll(
  paths: readonly string[],
  options: Options,
  context: CliContext,
): Promise<SimulationReport | null> {
  const locatedSpecs: LocatedSpec[] = [];
  const errors: string[] = [];
  for (const path of paths) {
    const files = await readSpecArgument(path, context.cwd);
    errors.push(...files.flatMap((file) => formatValidationErrors(validationErrorsIn(file))));
    locatedSpecs.push(...allLocatedSpecs(files));
  }
  for (const line of errors) printStderr(context, line);
  if (errors.length > 0) return null;
  if (locatedSpecs.length === 0) throw badInput(`${paths.join(', ')}: no cluster spec found`);
  const clusters: SimulatedCluster[] = [];
  for (const versions of groupByName(locatedSpecs)) clusters.push(await simulateOne(versions, options, context));
  return { apiVersion: 'skep/v1alpha1', kind: 'SimulationReport', simulated: true, clusters };
}

interface Version {
  readonly located: LocatedSpec;
  readonly spec: ClusterSpec;
}

/** Specs with the same name are versions of one cluster, in the order given. */
function groupByName(locatedSpecs: readonly LocatedSpec[]): readonly (readonly Version[])[] {
  const versionsByName = new Map<string, Version[]>();
  for (const located of locatedSpecs) {
    const { spec } = located.document;
    if (spec === null) continue;
    const { name } = spec.metadata;
    versionsByName.set(name, [...(versionsByName.get(name) ?? []), { located, spec }]);
  }
  return [...versionsByName.values()];
}

/** Minimum interval between progress lines. */
const PROGRESS_INTERVAL_MS = 2_000;

async function simulateOne(
  versions: readonly Version[],
  options: Options,
  context: CliContext,
): Promise<SimulatedCluster> {
  const { clock, signal } = context;
  let reportedAt = clock.monotonic();
  const onProgress = (completed: number): void => {
    if (clock.monotonic() - reportedAt < PROGRESS_INTERVAL_MS) return;
    reportedAt = clock.monotonic();
    printStderr(context, `${versions[0]?.spec.metadata.name}: ${completed} of ${options.schedules} schedules`);
  };
  const inlined = await Promise.all(
    versions.map(({ spec, located }) => withComposeFiles(spec, located.file.path, context)),
  );
  const result = await context.simulate({ versions: inlined.map(({ spec }) => spec), ...options }, onProgress, signal);
  const assumptions = [...result.assumptions, ...new Set(inlined.flatMap(({ skipped }) => skipped))];
  return { ...result, assumptions, places: versions.map(({ located }) => describeSpecLocation(located)) };
}
