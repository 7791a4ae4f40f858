import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';
import { badInput } from '../../../base/exit.ts';
import { builtNamesOf } from '../../../compose/built-images.ts';
import {
  type BuildSection,
  buildOf,
  buildSchema,
  isLocalContext,
  type WrittenPath,
} from '../../../compose/project/build.ts';
import type { ComposeItem } from '../../../compose/project/document.ts';
import { isWithin } from '../../../compose/project/entries.ts';
import type { ProjectService } from '../../../compose/project/schema.ts';
import { normalizeImage, splitImage, withDigest } from '../../../model/image-reference.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { sourcePathOf } from '../locate-project.ts';
import { imagesUsedBy } from './dockerfile.ts';

/** Validates the `build` sections of a run, and resolves their paths, variables and references to other services. */

type Env = Readonly<Record<string, string | undefined>>;
export type BuildSource = Pick<DeployDraft, 'loaded'> & {
  readonly project: Pick<DeployDraft['project'], 'name' | 'source' | 'home' | 'read'>;
};

/** A file on this computer, or a value in memory. */
type BuildSecret = { readonly id: string } & ({ readonly file: string } | { readonly value: string });

/** Its paths are those of the project itself, and not of its copy. */
export interface ResolvedBuild extends Omit<BuildSection, 'args' | 'secrets' | 'ssh'> {
  readonly context: string;
  readonly additional_contexts: Readonly<Record<string, string>>;
  readonly args: Readonly<Record<string, string>>;
  readonly secrets: readonly BuildSecret[];
  /** Those of `uid`, `gid` and `mode` that a secret has. BuildKit takes them only from the Dockerfile. */
  readonly secretOptions: readonly string[];
  /** ID → the path of a key or socket. Null for the operator's SSH agent. */
  readonly ssh: Readonly<Record<string, string | null>>;
  /** The value of `x-bake`. */
  readonly extension: unknown;
}

const SERVICE_PREFIX = 'service:';

/** The services whose images a build gets as contexts. */
export const servicesUsedBy = ({ additional_contexts: contexts }: ResolvedBuild): readonly string[] =>
  Object.values(contexts).flatMap((context) => serviceOfContext(context) ?? []);

export const serviceOfContext = (context: string): string | undefined =>
  context.startsWith(SERVICE_PREFIX) ? context.slice(SERVICE_PREFIX.length) : undefined;

/** The sections of these services, and of those whose images they use. Throws on a mistake in one of them. */
export function resolveBuilds(
  source: BuildSource,
  keys: readonly string[],
  shell: Env,
): ReadonlyMap<string, ResolvedBuild> {
  const builds = new Map<string, ResolvedBuild>();
  /** @param trail the services whose builds wait for this one */
  function add(key: string, trail: readonly string[]): void {
    if (builds.has(key)) return;
    const written = resolveBuild(source, key, shell);
    const waiting = [...trail, key];
    const inferred = inferredContexts(source, key, written, keys).filter(([, other]) => !waiting.includes(other));
    const contexts = Object.fromEntries(inferred.map(([image, other]) => [image, SERVICE_PREFIX + other]));
    const build = { ...written, additional_contexts: { ...contexts, ...written.additional_contexts } };
    for (const other of servicesUsedBy(build)) {
      if (waiting.includes(other))
        throw refusal(
          source,
          key,
          ['additional_contexts'],
          `the builds of ${waiting.join(', ')} need each other: remove one of these contexts`,
        );
      if (!buildOf(itemOf(source, other)?.value))
        throw refusal(source, key, ['additional_contexts'], `${other} is not a service with build: correct the name`);
      add(other, waiting);
    }
    builds.set(key, build);
  }
  for (const key of keys) add(key, []);
  return builds;
}

/** A base image is often a service whose profile is not enabled, so that it never runs. */
const itemOf = ({ loaded }: BuildSource, key: string): ComposeItem<ProjectService> | undefined =>
  loaded.services.get(key) ?? loaded.inactiveServices.get(key);

const refusal = ({ loaded }: BuildSource, key: string, path: readonly string[], problem: string) =>
  badInput(`${loaded.locate(['services', key, 'build', ...path])}: service ${key}: ${problem}. Nothing was written.`);

/** The loader has resolved relative paths against the copy. A context that leaves it is refused, unless it is absolute. */
const inSource = ({ project }: BuildSource, path: string): string =>
  isWithin(project.home, path) ? sourcePathOf(project, path) : path;

/** A key or a secret may be anywhere, so its path is resolved against the project's own directory. */
function pathOf(source: BuildSource, { path, directory }: WrittenPath, shell: Env): string {
  if (/^~(\/|$)/.test(path) && shell.HOME) return join(shell.HOME, path.slice(1));
  return isAbsolute(path) ? path : resolve(inSource(source, directory), path);
}

function resolveBuild(source: BuildSource, key: string, shell: Env): ResolvedBuild {
  const item = itemOf(source, key);
  const written = buildOf(item?.value);
  const { data, error } = buildSchema.safeParse(written);
  if (!data) {
    const { path = [], message } = error.issues[0] ?? {};
    throw refusal(source, key, path.map(String), `${['build', ...path.slice(0, 1)].join('.')} ${message}`);
  }
  const { context = '', additional_contexts: contexts = {}, args = {}, secrets = [], ssh = {}, ...rest } = data;
  const variable = (name: string) => item?.values[name] ?? shell[name];
  const contextOf = (path: string): string => (isLocalContext(path) ? inSource(source, path) : path);
  const values = Object.entries(args).map(([name, value]) => [name, value ?? variable(name)]);
  return {
    ...rest,
    context: contextOf(context),
    additional_contexts: Object.fromEntries(Object.entries(contexts).map(([name, path]) => [name, contextOf(path)])),
    args: Object.fromEntries(values.filter(([, value]) => value !== undefined)),
    secrets: secrets.map(({ source: name = '', target }) => ({
      id: target || name,
      ...secretOf(source, key, name, variable, shell),
    })),
    secretOptions: ['uid', 'gid', 'mode'].filter((option) => secrets.some((secret) => option in secret)),
    ssh: Object.fromEntries(Object.entries(ssh).map(([id, path]) => [id, path && pathOf(source, path, shell)])),
    extension: written?.['x-bake'],
  };
}

function secretOf(
  source: BuildSource,
  key: string,
  name: string,
  variable: (name: string) => string | undefined,
  shell: Env,
): { readonly file: string } | { readonly value: string } {
  const { value: { file: loadedPath, environment } = {}, origins = [] } = source.loaded.secrets.get(name) ?? {};
  const written = origins.findLast((origin) => origin.file)?.file;
  if (loadedPath !== undefined && written) {
    const file = pathOf(source, written, shell);
    // The project may get a secret from production, which is not on this computer's disk.
    const entry = source.project.read(loadedPath);
    const isInMemory = entry.kind === 'file' && !isAbsolute(written.path) && !readIfPresent(file)?.equals(entry.bytes);
    // A variable can carry only text, and Node.js quotes one that it rejects.
    return isInMemory && isUtf8(entry.bytes) && !entry.bytes.includes(0) ? { value: entry.bytes.toString() } : { file };
  }
  const value = environment === undefined ? undefined : variable(environment);
  if (value !== undefined) return { value };
  const missing = environment
    ? `the variable ${environment}: export it, or ${source.loaded.variableAdvice}`
    : 'a file or an environment under the top-level secrets';
  throw refusal(source, key, ['secrets'], `the build secret ${name} needs ${missing}`);
}

export function readIfPresent(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch {
    return undefined; // bake reports it
  }
}

/** The form in which BuildKit looks for an image among the named contexts. */
function familiarName(image: string): string {
  const { repository, tag, digest } = normalizeImage(image);
  const hasTag = digest === undefined ? tag !== 'latest' : splitImage(image).tag !== undefined;
  return withDigest(hasTag ? `${repository}:${tag}` : repository, digest);
}

/**
 * The images of other services that the Dockerfile names, each with its service. Compose tags each image with its name,
 * and skep does not, so `FROM` would otherwise find what the last `docker compose build` has left on this computer.
 */
function inferredContexts(
  source: BuildSource,
  key: string,
  build: ResolvedBuild,
  built: readonly string[],
): readonly (readonly [image: string, service: string])[] {
  const { loaded, project } = source;
  const namesOf = (service: string): readonly string[] =>
    builtNamesOf(loaded, project.name, service, itemOf(source, service)?.value).map(familiarName);
  // An image with a slash may come from a registry, and so does that of an active service which this run does not build.
  const bases = [...loaded.inactiveServices].flatMap(([other, { value }]) =>
    buildOf(value) && !value.image?.includes('/') ? other : [],
  );
  const dockerfile =
    build.dockerfile_inline ??
    (isLocalContext(build.context)
      ? readIfPresent(resolve(build.context, build.dockerfile || 'Dockerfile'))
      : undefined);
  // skep cannot read the Dockerfile of a remote context.
  const used =
    dockerfile === undefined
      ? Object.keys(itemOf(source, key)?.value.depends_on ?? {}).flatMap(namesOf)
      : imagesUsedBy(dockerfile.toString(), build.args, build.target).map(familiarName);
  return used.flatMap((image) => {
    const other = [...built, ...bases].find((service) => namesOf(service).includes(image));
    return other === undefined || namesOf(key).includes(image) ? [] : [[image, other] as const];
  });
}
