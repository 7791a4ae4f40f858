import { dirname, resolve } from 'node:path';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import { variableAdviceOf } from '../variable-advice.ts';
import type { ComposeItem, VariableUse } from './document.ts';
import { mergeFiles } from './merge-files.ts';
import type { Reader, Values } from './reader.ts';
import { type ProjectService, SECTIONS, type Section, type SectionDefinition } from './schema.ts';
import { locateIn } from './source.ts';

/** Loads a project as `docker compose config` does, without a shell environment or the network. Pure. */

export type ProjectDeclaration = Pick<
  StackDeclaration,
  | 'name'
  | 'edition'
  | 'compose'
  | 'env'
  | 'profiles'
  | 'data'
  | 'privateFiles'
  | 'built'
  | 'routes'
  | 'imageChecks'
  | 'plainFiles'
> & {
  /** Where to set a variable. Only `skep deploy` knows whether git or the controller has `env`. */
  readonly variableAdvice?: string;
};

/** The translation compares each service and mount with all others. */
const MAX_SERVICES = 200;
const MAX_MOUNTS = 2_000;
const MAX_LISTED_VARIABLES = 10;

type Items<T> = ReadonlyMap<string, ComposeItem<T>>;

export interface Project {
  /** The top-level `name`, or `COMPOSE_PROJECT_NAME` from the env file. */
  readonly name: string | null;
  /** The directory of the first Compose file. */
  readonly directory: string;
  readonly values: Values;
  /** The active services, with the values of their `env_file` and `label_file`. */
  readonly services: Items<ProjectService>;
  /** Those whose profiles are not enabled. A build may still use their images. */
  readonly inactiveServices: Items<ProjectService>;
  readonly networks: Items<SectionDefinition<'networks'>>;
  readonly volumes: Items<SectionDefinition<'volumes'>>;
  readonly configs: Items<SectionDefinition<'configs'>>;
  readonly secrets: Items<SectionDefinition<'secrets'>>;
  /** `file:line:column` of a path such as `['services', 'web', 'ports']`. `word` selects an item of a list. */
  locate(path: readonly string[], word?: string): string;
  /** The warning about variables without a value, if there are any. */
  readonly unsetVariables: string | undefined;
  /** Where to set a variable. */
  readonly variableAdvice: string;
  /** The variables that the Compose files use, for which Compose would prefer the shell's values. */
  readonly variables: ReadonlySet<string>;
}

/**
 * Errors, warnings and the files that were read go to `reader`. After an error, the project has what could be loaded.
 * @param directory the directory of the cluster spec
 */
export function loadProject(declaration: ProjectDeclaration, directory: string, reader: Reader): Project {
  const { name: stack, compose, env, profiles } = declaration;
  const paths = compose.map((path) => resolve(directory, path));
  const builtIn: Values = { COMPOSE_PROJECT_NAME: stack, PWD: '.' };
  const inherited = (name: string) => (name === 'PWD' ? builtIn.PWD : undefined);
  const fromEnv = env === null ? {} : reader.env(resolve(directory, env), '', { inherited, earlier: {} });
  const scope = { directory: dirname(paths[0] ?? directory), values: { ...fromEnv, ...builtIn } };
  const variables: VariableUse = {
    advice: declaration.variableAdvice ?? variableAdviceOf(env),
    unset: new Map(),
    used: new Set(),
  };
  const { model, name } = mergeFiles(paths, scope, reader, variables);
  const unset = [...variables.unset].map(([variable, location]) => `${variable} (${location})`);
  if (unset.length > MAX_LISTED_VARIABLES)
    unset.splice(MAX_LISTED_VARIABLES, unset.length, `and ${unset.length - MAX_LISTED_VARIABLES} more`);
  const unsetVariables =
    unset.length > 0 ? `unset variables default to an empty string: ${unset.join(', ')}` : undefined;
  if (unsetVariables) reader.warnings.add(unsetVariables);

  function locate([section, key = '', ...rest]: readonly string[], word?: string): string {
    const item = SECTIONS.includes(section as Section) ? model[section as Section].get(key) : undefined;
    return locateIn(item?.origins.map(({ node }) => node) ?? [], rest, word) ?? `${compose[0]}:1:1`;
  }
  const enabled = profiles ?? fromEnv.COMPOSE_PROFILES?.split(',').map((profile) => profile.trim()) ?? [];
  const all = model.services as Items<ProjectService>;
  const known = [...new Set([...all.values()].flatMap(({ value }) => value.profiles ?? []))];
  for (const profile of (profiles ?? []).filter((name) => name !== '*' && !known.includes(name)))
    reader.warnings.add(`no service has the profile ${profile} (profiles: ${known.join(', ') || 'none'})`);
  const active = [...all].filter(
    ([
      ,
      {
        value: { profiles: own = [] },
      },
    ]) => own.length === 0 || enabled.includes('*') || own.some((profile) => enabled.includes(profile)),
  );
  const mountCount = active.reduce((sum, [, { value }]) => sum + (value.volumes?.length ?? 0), 0);
  const isTooLarge = active.length > MAX_SERVICES || mountCount > MAX_MOUNTS;
  if (isTooLarge)
    reader.errors.add(
      `${compose[0]}:1:1: the project has more than ${MAX_SERVICES} services or ${MAX_MOUNTS} mounts: split it`,
    );
  const services = (isTooLarge ? [] : active).map(([key, item]) => {
    for (const [variable, text] of Object.entries(item.value.environment ?? {}))
      if (text === null) variables.used.add(variable);
    const value = withFileValues(item, scope.values, reader, (field) => locate(['services', key, field]));
    return [key, { ...item, value }] as const;
  });
  if (all.size === 0 && reader.errors.size === 0)
    reader.errors.add(
      `${compose[0]}:1:1: the project has no services: declare them under services, or name another file`,
    );
  else if (active.length === 0 && all.size > 0)
    reader.errors.add(
      `${compose[0]}:1:1: every service has a profile, and none is enabled: deploy with --profile, which sets profiles in the stack's entry`,
    );
  return {
    inactiveServices: new Map([...all].filter(([key]) => !active.some(([other]) => other === key))),
    ...(model as Pick<Project, Exclude<Section, 'services'>>),
    name: fromEnv.COMPOSE_PROJECT_NAME || name,
    directory: scope.directory,
    values: fromEnv,
    services: new Map(services),
    locate,
    unsetVariables,
    variableAdvice: variables.advice,
    variables: variables.used,
  };
}

/** Merges `env_file` into `environment`, and `label_file` into `labels`. A variable without a value is the project's. */
function withFileValues(
  { value, values: ownValues }: ComposeItem<ProjectService>,
  projectValues: Values,
  reader: Reader,
  locate: (field: string) => string,
): ProjectService {
  const { env_file: envFiles = [], label_file: labelFiles = [], environment = {}, labels = {}, ...rest } = value;
  const lookup = (values: Readonly<Record<string, string | null>>, name: string) =>
    Object.hasOwn(values, name) ? (values[name] ?? undefined) : undefined;
  const resolved = Object.fromEntries(
    Object.entries(environment).map(([name, text]) => [name, text ?? lookup(ownValues, name) ?? null]),
  );
  const inherited = (name: string) => lookup(projectValues, name) ?? lookup(resolved, name);
  const fromFiles = envFiles
    .filter(({ path = '', required = true }) => required || reader.entry(path).kind !== 'missing')
    .reduce<Values>(
      (earlier, { path = '', format }) =>
        reader.env(path, locate('env_file'), { inherited, earlier }, format === 'raw'),
      {},
    );
  const fileLabels = labelFiles.reduce<Values>(
    (earlier, path) => reader.env(path, locate('label_file'), { inherited: () => undefined, earlier }),
    {},
  );
  return { ...rest, environment: { ...fromFiles, ...resolved }, labels: { ...fileLabels, ...labels } };
}
