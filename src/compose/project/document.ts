import { isAbsolute, resolve } from 'node:path';
import type { z } from 'zod';
import { LABEL } from '../../model/swarm/labels.ts';
import { createExpansionLimit, lookupIn, substitute } from '../variables.ts';
import { normalizeBuild, type WrittenPath } from './build.ts';
import { type Fields, isFields } from './field-types.ts';
import { merge, without } from './merge.ts';
import type { Reader, Values } from './reader.ts';
import { includeSchema, type ProjectService, SECTION_SCHEMAS, SECTIONS, type Section } from './schema.ts';
import { discardedPathsOf, locateIn, plainValueOf, type SourceNode } from './source.ts';

/** Interpolates and validates one document of a Compose file, before it is merged with any other. Pure. */

/** Where a file is read from. */
export interface FileScope {
  /** Relative paths are resolved against it. */
  readonly directory: string;
  readonly values: Values;
}

/** One place at which a service or resource is written. */
export interface SourceLocation {
  readonly path: string;
  readonly node: SourceNode;
  /** True if it belongs to a service that this one extends. */
  readonly isBase?: true;
  /** The `file` of a config or secret, if it is written here. */
  readonly file?: WrittenPath;
}

/** A service, network, volume, config or secret. */
export interface ComposeItem<T = Fields> {
  readonly value: T;
  /** In the order in which they are merged. */
  readonly origins: readonly SourceLocation[];
  /** The variables of the file that declared it first. */
  readonly values: Values;
}

export type Model = Readonly<Record<Section, Map<string, ComposeItem>>>;

export interface ComposeDocument {
  readonly model: Model;
  readonly name: string | null;
  readonly includes: readonly (z.output<typeof includeSchema>[number] & { readonly location: string })[];
  /** See `discardedPathsOf`. */
  readonly discarded: readonly (readonly string[])[];
}

export const emptyModel = (): Model => Object.fromEntries(SECTIONS.map((section) => [section, new Map()])) as Model;

/** What the files refer to, for the messages about variables. */
export interface VariableUse {
  /** Completes "NAME requires a value: ". */
  readonly advice: string;
  /** Variable → its first location. */
  readonly unset: Map<string, string>;
  /** Every variable that was looked up. */
  readonly used: Set<string>;
}

export function readDocument(
  root: SourceNode,
  path: string,
  scope: FileScope,
  reader: Reader,
  { advice, unset, used }: VariableUse,
): ComposeDocument {
  const { errors } = reader;
  /** A value whose variable is missing is invalid too, which need not be reported again. */
  const refused = new Set<string>();
  const refuse = (node: SourceNode, message: string): string => {
    errors.add(`${node.location}: ${message}`);
    refused.add(node.location);
    return '';
  };
  const lookup = lookupIn(scope.values);
  const limit = createExpansionLimit();
  const interpolated = (node: SourceNode): unknown =>
    plainValueOf(node, (text, scalar) => {
      if (scalar.isDate) refuse(scalar, 'versions of Compose convert an unquoted date in different ways: quote it');
      return substitute(text, {
        lookup(name) {
          used.add(name);
          return limit(lookup(name), () =>
            refuse(scalar, 'variables expand the file to more than 8 MiB: move large values to files'),
          );
        },
        onInvalid: () => refuse(scalar, 'a ${ does not start a valid variable reference; for a literal $ write $$'),
        onRequired: (name, hint) => refuse(scalar, `${name} requires a value${hint && ` (${hint})`}: ${advice}`),
        onUnset(name) {
          if (!unset.has(name)) unset.set(name, scalar.location);
          return '';
        },
      });
    });

  /** Reports every invalid part, and returns the rest, so that one run finds all errors and all files. */
  function validate<T>(schema: z.ZodType<T>, node: SourceNode, subject: string): T | undefined {
    let value = interpolated(node);
    for (let round = 0; round < MAX_VALIDATION_ROUNDS && value !== undefined; round += 1) {
      const { data, error } = schema.safeParse(value);
      if (!error) return data;
      for (const { path: at, message } of error.issues) {
        const location = locateIn([node], at) ?? node.location;
        const field = at.filter((key) => typeof key === 'string').join('.');
        if (!refused.has(location))
          errors.add(`${location}: ${[subject, field].filter(Boolean).join(': ')} ${message}`);
      }
      const parts = new Map(error.issues.map(({ path: at }) => [String(partOf(value, at)), partOf(value, at)]));
      value = [...parts.values()].reduceRight(without, value);
    }
    return undefined;
  }

  const model = emptyModel();
  if (!root.entries && root.scalar !== null)
    refuse(root, 'a Compose file must be a mapping, with keys such as services');
  for (const [key, node] of root.entries ?? []) {
    const section = SECTIONS.find((candidate) => candidate === key);
    if (key === 'models') refuse(node, 'Swarm cannot run models: run the model server as a service');
    else if (key === 'jobs')
      refuse(
        node,
        `skep does not support the top-level jobs: declare each under services, with the label ${LABEL.schedule} for a schedule, or ${LABEL.oneShot} to run it with a release`,
      );
    else if (!section && !/^(version|name|include|x-.*)$/.test(key))
      refuse(
        node,
        `${key} is not a top-level Compose key that this version of skep knows: check its spelling and indentation, or start it with x-`,
      );
    if (!section || node.tag === '!reset') continue;
    if (!node.entries && node.scalar !== null) refuse(node, `${key} must be a mapping`);
    for (const [name, child] of node.entries ?? []) {
      const subject = `${section.slice(0, -1)} ${name}`;
      if (!/^[\w.-]+$/.test(name)) refuse(child, `${subject} has an invalid name: use letters, digits, ., - and _`);
      if (child.tag === '!reset') continue;
      const value = validate<Fields>(SECTION_SCHEMAS[section], child, subject) ?? {};
      const file = typeof value.file === 'string' && { file: { path: value.file, directory: scope.directory } };
      const item = { origins: [{ path, node: child, ...file }], values: scope.values };
      model[section].set(name, { ...item, value: merge({}, withAbsolutePaths(value, scope.directory)) as Fields });
    }
  }
  const name = root.entries?.get('name');
  const include = root.entries?.get('include');
  const includes = (include && include.scalar !== null && validate(includeSchema, include, 'include')) || [];
  return {
    model,
    name: name ? String(interpolated(name) ?? '') || null : null,
    includes: includes.map((entry, i) => ({ ...entry, location: locateIn(include ? [include] : [], [i]) ?? '' })),
    discarded: discardedPathsOf(root),
  };
}

/** An unknown key hides the errors next to it until the next round, so there is one round for each level of nesting. */
const MAX_VALIDATION_ROUNDS = 6;

/** The part of `value` to drop for an issue at `path`: the longest prefix that exists, but no part of a list's item. */
function partOf(value: unknown, [key, ...rest]: readonly PropertyKey[]): readonly PropertyKey[] {
  if (Array.isArray(value)) return typeof key === 'number' ? [key] : [];
  return key !== undefined && isFields(value) && Object.hasOwn(value, key)
    ? [key, ...partOf(value[String(key)], rest)]
    : [];
}

function withAbsolutePaths(value: Fields, directory: string): Fields {
  const { volumes, env_file: envFiles, label_file: labelFiles, extends: base } = value as ProjectService;
  return {
    ...value,
    ...(typeof value.file === 'string' && { file: resolve(directory, value.file) }),
    ...(value.build !== undefined && { build: normalizeBuild(value.build, directory) }),
    ...(envFiles && { env_file: envFiles.map((file) => ({ ...file, path: resolve(directory, file.path ?? '') })) }),
    ...(labelFiles && { label_file: labelFiles.map((file) => resolve(directory, file)) }),
    ...(base?.file && !isRemote(base.file) && { extends: { ...base, file: resolve(directory, base.file) } }),
    ...(volumes && {
      volumes: volumes.map((mount) => {
        const { type, source } = mount;
        const isRelative = type === 'bind' && source && !isAbsolute(source) && !source.startsWith('~');
        return isRelative ? { ...mount, source: resolve(directory, source), isRelative } : mount;
      }),
    }),
  };
}

/** A git repository or an OCI artifact. */
export const isRemote = (path: string): boolean => /^([a-z][a-z\d+.-]*:\/\/|git@|github\.com\/)/i.test(path);
