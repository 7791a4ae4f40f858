import { resolve } from 'node:path';
import { variablesIn } from '../../compose/variables.ts';
import { type RawComposeService, resolveLinks } from './compose-services.ts';

/** What else changes when variables of an env file do. */
export interface SideEffects {
  /** Other services that refer to a changed variable. */
  readonly services: readonly string[];
  /** Other services that load the whole file with `env_file`. A deployment restarts their tasks. */
  readonly loaders: readonly string[];
  /** The service's own fields besides `image`, such as `environment.PGDATA`, and top-level ones, such as `configs.app`. */
  readonly fields: readonly string[];
}

export const NO_SIDE_EFFECTS: SideEffects = { services: [], loaders: [], fields: [] };

/** @param name the service whose image is set */
export async function sideEffectsOf(
  services: readonly RawComposeService[],
  name: string,
  envPath: string,
  changed: readonly string[],
): Promise<SideEffects> {
  const usesChanged = (value: unknown): boolean =>
    variablesIn(JSON.stringify(value) ?? '').some((used) => changed.includes(used));
  const interpolated = services.filter((service) => service.envPath === envPath);
  const target = await resolveLinks(envPath);
  const loaders: string[] = [];
  for (const service of services)
    if ((await Promise.all(envFilesOf(service).map(resolveLinks))).includes(target)) loaders.push(service.name);
  const fields = interpolated.flatMap(({ name: other, written: { image: _, ...own }, definitions }) =>
    [...entriesOf(other === name ? own : {}), ...entriesOf(definitions)].flatMap(([field, value]) =>
      usesChanged(value) ? field : [],
    ),
  );
  const others = (names: readonly string[]): readonly string[] => [...new Set(names)].filter((other) => other !== name);
  return {
    services: others(interpolated.flatMap((service) => (usesChanged(service.written) ? service.name : []))),
    loaders: others(loaders),
    fields: [...new Set([...fields, ...(loaders.includes(name) ? ['env_file'] : [])])],
  };
}

function envFilesOf({ written, directory }: RawComposeService): readonly string[] {
  return [written.env_file].flat().flatMap((file) => (typeof file === 'string' ? resolve(directory, file) : []));
}

/** The fields two levels deep, so that a variable of `environment` or a config is named. */
const entriesOf = (fields: object): readonly (readonly [string, unknown])[] =>
  Object.entries(fields).flatMap(([key, value]): (readonly [string, unknown])[] => {
    if (key === 'environment' && Array.isArray(value))
      return value.map((entry) => [`${key}.${String(entry).split('=')[0]}`, entry]);
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return [[key, value]];
    return Object.entries(value).map(([child, part]) => [`${key}.${child}`, part]);
  });
