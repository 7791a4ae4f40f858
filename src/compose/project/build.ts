import { resolve } from 'node:path';
import { z } from 'zod';
import {
  anything,
  assignments,
  bytes,
  extraHosts,
  type Fields,
  fields,
  flag,
  integer,
  isFields,
  listOf,
  mapOf,
  short,
  text,
  textOrTexts,
  texts,
} from './field-types.ts';

/**
 * A service's `build` section. The loader refuses no value of it, because the controller never builds, and stacks with
 * any value are running. `skep deploy` validates it with `buildSchema`. Pure.
 */

export interface Build extends Fields {
  /** An absolute path, or a URL. */
  readonly context: string;
  readonly dockerfile?: string;
  readonly args?: Readonly<Record<string, string | null>>;
  readonly additional_contexts?: Readonly<Record<string, string>>;
}

/** A path that may lead out of the project, and so cannot be resolved against a copy of it. */
export interface WrittenPath {
  readonly path: string;
  /** Against which it is resolved, if it is relative. */
  readonly directory: string;
}

/** Every key of the Compose Build Specification, for a section that `normalizeBuild` has converted. */
export const buildSchema = fields({
  context: text,
  dockerfile: text,
  dockerfile_inline: text,
  target: text,
  args: assignments,
  labels: assignments,
  additional_contexts: mapOf(text),
  secrets: listOf(fields({ source: text, target: text, uid: anything, gid: anything, mode: anything })),
  ssh: mapOf(z.object({ path: z.string(), directory: z.string() }).nullable()),
  cache_from: texts,
  cache_to: texts,
  no_cache: flag,
  no_cache_filter: textOrTexts,
  pull: flag,
  network: text,
  extra_hosts: extraHosts,
  shm_size: bytes,
  ulimits: mapOf(short((limit) => ({ soft: limit, hard: limit }), fields({ soft: integer, hard: integer }))),
  privileged: flag,
  entitlements: texts,
  isolation: anything,
  tags: anything,
  platforms: anything,
  provenance: anything,
  sbom: anything,
});
export type BuildSection = z.output<typeof buildSchema>;

/** A URL, another image, or `service:NAME`. */
export const isLocalContext = (context: string): boolean => !/^([a-z][a-z\d+.-]*:|git@|github\.com\/)/i.test(context);

/**
 * Converts the section to the long syntax, so that the sections of several files can be merged.
 * @param directory against which the file's relative paths are resolved
 */
export function normalizeBuild(written: unknown, directory: string): unknown {
  const build = typeof written === 'string' ? { context: written } : written;
  if (!isFields(build)) return build;
  const absolute = (context: string | null) =>
    context !== null && isLocalContext(context) ? resolve(directory, context) : context;
  const mappingOf = (key: string) => assignments.safeParse(build[key]).data;
  const [args, labels, contexts, keys] = ['args', 'labels', 'additional_contexts', 'ssh'].map(mappingOf);
  const hosts = extraHosts.safeParse(build.extra_hosts).data;
  const keyOf = (path: string | null): WrittenPath | null => (path ? { path, directory } : null);
  return {
    ...Object.fromEntries(Object.entries(build).filter(([, value]) => value !== null)),
    ...(typeof build.context === 'string' && { context: absolute(build.context) }),
    defaultContext: directory,
    ...(args && { args }),
    ...(labels && { labels }),
    ...(hosts && { extra_hosts: hosts }),
    ...(keys && { ssh: Object.fromEntries(Object.entries(keys).map(([id, path]) => [id, keyOf(path)])) }),
    ...(Array.isArray(build.secrets) && {
      secrets: build.secrets.map((secret) => (isFields(secret) ? secret : { source: secret })),
    }),
    ...(contexts && {
      additional_contexts: Object.fromEntries(Object.entries(contexts).map(([name, path]) => [name, absolute(path)])),
    }),
  };
}

/** Undefined if the service has no such section. */
export function buildOf({ build }: { readonly build?: unknown } = {}): Build | undefined {
  if (!isFields(build)) return undefined;
  const { defaultContext, context = defaultContext, ...rest } = build;
  return { ...rest, context: String(context) };
}
