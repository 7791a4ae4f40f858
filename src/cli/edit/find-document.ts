import type { Paths } from '../../model/paths.ts';
import { badInput } from '../exit.ts';
import { allPlaces, describePlace, type FoundDocument, placesOf, readSpecDirectory } from '../files/spec-files.ts';

/** Finds the spec of cluster `name`. Throws unless there is exactly one. */
export async function findDocument(name: string, { specs }: Paths): Promise<FoundDocument> {
  const files = await readSpecDirectory(specs);
  const places = placesOf(files, name);
  const [place] = places;
  if (place === undefined) {
    const known = allPlaces(files).flatMap(({ document }) => document.name ?? []);
    throw badInput(`no document declares ${name} in ${specs} (declared: ${known.join(', ') || 'none'})`);
  }
  if (places.length > 1) {
    throw badInput(`${places.length} documents are called ${name}: ${places.map(describePlace).join(', ')}; keep one`);
  }
  return place;
}
