import { resolve } from 'node:path';
import { realPathOf } from '../../../base/ask-git.ts';
import { isLocalContext } from '../../../compose/project/build.ts';
import { isWithin } from '../../../compose/project/entries.ts';
import { isFields } from '../../../compose/project/field-types.ts';
import { type ResolvedBuild, serviceOfContext, servicesUsedBy } from './build-sections.ts';

/**
 * The input of `docker buildx bake`, in bake's own format, as Compose writes it. bake's reader for Compose files ignores
 * some keys, and takes variables from the shell and from `.env` by its own rules.
 */

export interface BakeTarget {
  readonly key: string;
  readonly tag: string;
  /** In registry notation, e.g. `amd64`. */
  readonly arch: string;
  /** The directory of an OCI layout, to which the image is written instead of being loaded. */
  readonly layout?: string;
}

export interface BakeFile {
  readonly text: string;
  /** The variables that carry the build secrets, which thus reach no file. */
  readonly env: Readonly<Record<string, string>>;
  /** A Compose file with only the targets' `network`, which bake merges with `text`. Null if no target has one. */
  readonly networks: string | null;
}

/** bake allows no dot in the name of a target. */
const targetNameOf = (key: string): string => key.replaceAll('.', '_');

export function bakeFileOf(builds: ReadonlyMap<string, ResolvedBuild>, targets: readonly BakeTarget[]): BakeFile {
  const env: Record<string, string> = {};
  function carry(value: string): string {
    const name = `SKEP_BUILD_SECRET_${Object.keys(env).length}`;
    env[name] = value;
    return name;
  }
  // A service that is only a context is built for the platform of the first image that needs it.
  const archs = new Map(targets.map(({ key, arch }) => [key, arch]));
  for (const [key, arch] of archs)
    for (const other of servicesUsedBy(builds.get(key) as ResolvedBuild)) if (!archs.has(other)) archs.set(other, arch);
  const needed = new Map([...builds].filter(([key]) => archs.has(key)));
  const definitions = [...needed].map(([key, build]) => {
    const tags = targets.flatMap((target) => (target.key === key ? target.tag : []));
    const layout = targets.find((target) => target.key === key)?.layout;
    // The first build has exported the cache.
    const output = layout && { output: [`type=oci,tar=false,${csvField(`dest=${layout}`)}`], 'cache-to': [] };
    return [
      targetNameOf(key),
      { ...definitionOf(build, carry), ...output, tags, platforms: [`linux/${archs.get(key)}`] },
    ];
  });
  // bake evaluates each string as a template. JSON's own braces never follow these signs.
  const target = JSON.stringify(Object.fromEntries(definitions)).replace(/([$%])\{/g, '$1$1{');
  // bake first tries to read its stdin as a Compose file, and would print the part of a value after a $, as the name of an
  // unset variable. A repeated key ends that attempt, because it is invalid YAML. In bake's format, this one is a comment.
  return { text: `{"//":"","//":"","target":${target}}`, env, networks: networksFileOf(needed) };
}

function networksFileOf(builds: ReadonlyMap<string, ResolvedBuild>): string | null {
  const services = [...builds].flatMap(([key, { network }]) =>
    network && network !== 'default' ? [[targetNameOf(key), { build: { context: '.', network } }]] : [],
  );
  return services.length > 0 ? JSON.stringify({ services: Object.fromEntries(services) }) : null;
}

const mapValues = <T>(map: Readonly<Record<string, T>> = {}, convert: (value: T) => string) =>
  Object.fromEntries(Object.entries(map).map(([name, value]) => [name, convert(value)]));

/** One field of a comma-separated option. */
const csvField = (text: string): string => (/[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text);

/** @param carry returns the name of a variable that has this value */
function definitionOf(build: ResolvedBuild, carry: (value: string) => string) {
  const hosts: Record<string, string> = {};
  for (const [host = '', address = ''] of (build.extra_hosts ?? []).map((line) => line.split(/:(.*)/)))
    hosts[host] = hosts[host] === undefined ? address : `${hosts[host]},${address}`;
  return {
    context: build.context,
    contexts: mapValues(build.additional_contexts, (context) => {
      const service = serviceOfContext(context);
      return service === undefined ? context : `target:${targetNameOf(service)}`;
    }),
    dockerfile: dockerfileOf(build),
    'dockerfile-inline': build.dockerfile_inline || undefined,
    target: build.target || undefined,
    args: build.args,
    labels: mapValues(build.labels, (value) => value ?? ''),
    'cache-from': cachesOf(build).from,
    'cache-to': cachesOf(build).to,
    secret: build.secrets.map((secret) => {
      const source =
        'file' in secret ? ['type=file', `src=${secret.file}`] : ['type=env', `env=${carry(secret.value)}`];
      return [`id=${secret.id}`, ...source].map(csvField).join(',');
    }),
    ssh: Object.entries(build.ssh).map(([id, path]) => (path ? `${id}=${path}` : id)),
    pull: build.pull,
    'no-cache': build.no_cache,
    'no-cache-filter': build.no_cache_filter,
    network: build.network || undefined,
    'shm-size': build.shm_size ? String(build.shm_size) : undefined,
    ulimits: Object.entries(build.ulimits ?? {}).map(([name, { soft = 0, hard = 0 }]) => `${name}=${soft}:${hard}`),
    entitlements: entitlementsOf(build),
    'extra-hosts': hosts,
  };
}

function dockerfileOf({ context, dockerfile, dockerfile_inline: inline }: ResolvedBuild): string | undefined {
  if (inline && !dockerfile) return undefined;
  const name = dockerfile || 'Dockerfile';
  return isLocalContext(context) ? resolve(context, name) : name;
}

const entitlementsOf = ({ entitlements = [], privileged }: ResolvedBuild): readonly string[] => [
  ...new Set([...entitlements, ...(privileged ? ['security.insecure'] : [])]),
];

const listedIn = ({ extension }: ResolvedBuild, key: string): readonly string[] =>
  isFields(extension) ? [extension[key] ?? []].flat().map(String) : [];

/**
 * Compose ignores `x-bake`, so its other exports could fail on a computer where Compose builds. buildx skips this one
 * unless a job of GitHub Actions has provided its token.
 */
const isActionsCache = (cache: string): boolean => /(^|,)type=gha(,|$)/.test(cache);

const cachesOf = (build: ResolvedBuild) => ({
  from: [...(build.cache_from ?? []), ...listedIn(build, 'cache-from')],
  to: [...(build.cache_to ?? []), ...listedIn(build, 'cache-to').filter(isActionsCache)],
});

/** skep decides where an image goes, and attestations would give each build another digest. BuildKit has no `isolation`. */
const OMITTED_KEYS = ['tags', 'platforms', 'provenance', 'sbom', 'isolation'] as const;

/** The keys of the section that have no effect. */
export function omittedKeysOf(build: ResolvedBuild): readonly string[] {
  const isPassed = (key: string): boolean =>
    key === 'cache-from' || (key === 'cache-to' && listedIn(build, key).every(isActionsCache));
  const extensions = Object.keys(isFields(build.extension) ? build.extension : {}).filter((key) => !isPassed(key));
  return [
    ...OMITTED_KEYS.filter((key) => build[key] !== undefined && String(build[key]) !== 'false'),
    ...build.secretOptions.map((option) => `secrets.${option} (set it in RUN --mount)`),
    ...extensions.map((key) => (key === 'cache-to' ? 'x-bake.cache-to (move it to cache_to)' : `x-bake.${key}`)),
  ];
}

/**
 * What the section needs beyond the project's files, as values of bake's `--allow`.
 * @param directory the project's, in which bake runs
 */
export function privilegesOf(build: ResolvedBuild, directory: string): readonly string[] {
  const { from, to } = cachesOf(build);
  const localPaths = (caches: readonly string[], field: RegExp): readonly string[] =>
    caches.flatMap((cache) => (/(^|,)type=local(,|$)/.test(cache) && field.exec(cache)?.[1]) || []);
  const outside = (paths: readonly string[]): readonly string[] =>
    paths.map((path) => realPathOf(resolve(directory, path))).filter((path) => !isWithin(realPathOf(directory), path));
  const sshPaths = Object.values(build.ssh);
  const read = [
    ...(isLocalContext(build.context) ? [dockerfileOf(build) ?? []].flat() : []),
    ...build.secrets.flatMap((secret) => ('file' in secret ? secret.file : [])),
    ...sshPaths.flatMap((path) => path?.split(',') ?? []),
    ...localPaths(from, /(?:^|,)src=([^,]+)/),
  ];
  const privileges = [
    ...entitlementsOf(build),
    ...(build.network === 'host' ? ['network.host'] : []),
    ...(sshPaths.includes(null) ? ['ssh'] : []),
    ...outside(read).map((path) => `fs.read=${path}`),
    ...outside(localPaths(to, /(?:^|,)dest=([^,]+)/)).map((path) => `fs.write=${path}`),
  ];
  return [...new Set(privileges)];
}
