import type { Paths } from '../../model/paths.ts';
import { badInput } from '../exit.ts';
import {
  allLocatedSpecs,
  describeSpecLocation,
  type LocatedSpec,
  readSpecDirectory,
  specsNamed,
} from '../files/spec-files.ts';

/** Finds the spec of cluster `name`. Throws unless there is exactly one. */
export async function findClusterSpec(name: string, { specs }: Paths): Promise<LocatedSpec> {
  const files = await readSpecDirectory(specs);
  const places = specsNamed(files, name);
  const [place] = places;
  if (place === undefined) {
    const known = allLocatedSpecs(files).flatMap(({ document }) => document.name ?? []);
    throw badInput(`no cluster spec declares ${name} in ${specs} (declared: ${known.join(', ') || 'none'})`);
  }
  if (places.length > 1) {
    throw badInput(
      `${places.length} cluster specs are called ${name}: ${places.map(describeSpecLocation).join(', ')}; keep only one`,
    );
  }
  return place;
}
