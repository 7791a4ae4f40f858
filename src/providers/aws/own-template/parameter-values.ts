import { createHmac } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { fail, ok, type Result } from '../../../base/result.ts';
import { isSource, MAX_VALUE, type ParameterSource } from '../../../model/cluster-spec/aws-template.ts';
import { canonicalJson } from '../../../model/hash.ts';
import type { Problem } from '../../../model/problem.ts';
import type { ClusterRef } from '../../refs.ts';
import { digestTag } from '../names.ts';

type StringMap = Readonly<Record<string, string>>;

/** The desired parameters of a custom template, excluding pool counts. */
export interface ParameterValues {
  readonly values: StringMap;
  /**
   * Keyed digests of the values that come from a file or variable. Without the key, they reveal only whether a value
   * changed.
   */
  readonly digests: StringMap;
  /** Tags that hold these digests on the stack. */
  readonly tags: StringMap;
  /** Some sources were not read. */
  readonly isUnread: boolean;
  /** An error message for each unreadable source. */
  readonly errors: readonly string[];
}

export interface ValuesOptions extends ParameterSourceOptions {
  /** Gets or creates the cluster's digest key. */
  readonly digestKey: (
    ref: Pick<ClusterRef, 'cluster'> & { readonly term: number },
    signal: AbortSignal,
  ) => Promise<Result<string, Problem>>;
}

/**
 * Resolves the parameters of a custom template. Sources are read only by a controller with a term, and not during
 * deletion: `skep plan` may run without access to them, and a deletion does not need them. In those cases the
 * parameters retain their values.
 * @param currentTags the stack's current tags
 */
export async function parameterValues(
  { cluster, spec, path, term, isGoing = false }: ClusterRef,
  currentTags: StringMap,
  options: ValuesOptions,
  signal: AbortSignal,
): Promise<Result<ParameterValues, Problem>> {
  const parameters = Object.entries(spec.spec.aws?.parameters ?? {});
  const values = Object.fromEntries(
    parameters.flatMap(([name, value]) => (isSource(value) ? [] : [[name, `${value}`]])),
  );
  const sources = parameters.flatMap(([name, value]) => (isSource(value) ? [{ name, source: value }] : []));
  if (term === undefined || isGoing || sources.length === 0) {
    const retained = Object.entries(currentTags).filter(([tag]) => sources.some(({ name }) => tag === digestTag(name)));
    return ok({ values, digests: {}, tags: Object.fromEntries(retained), isUnread: sources.length > 0, errors: [] });
  }
  const key = await options.digestKey({ cluster, term }, signal);
  if (!key.ok) return key;
  const digests: Record<string, string> = {};
  const errors: string[] = [];
  for (const { name, source } of sources) {
    const result = await readSource(source, path, options);
    if (result.ok) {
      values[name] = result.value;
      digests[name] = digestOf(key.value, name, result.value);
    } else errors.push(`parameter ${name}: ${result.problem}`);
  }
  const tags = Object.fromEntries(Object.entries(digests).map(([name, digest]) => [digestTag(name), digest]));
  return ok({ values, digests, tags, isUnread: errors.length > 0, errors });
}

/**
 * 128 bits of a keyed digest (HMAC, RFC 2104). It includes the parameter's name, so that equal values of two parameters
 * have different digests.
 */
const digestOf = (key: string, name: string, value: string): string =>
  createHmac('sha256', key)
    .update(canonicalJson([name, value]))
    .digest('hex')
    .slice(0, 32);

export interface ParameterSourceOptions {
  /** Absolute path of the specs directory. */
  readonly specs: string;
  /** Reads an environment variable of the skep process. */
  readonly variable: (name: string) => string | undefined;
}

/** Up to four bytes per UTF-8 character, plus two for a trailing CRLF. */
const MAX_BYTES = MAX_VALUE * 4 + 2;

/**
 * Reads a parameter value from a file or environment variable, or returns an error message. Strips a file's trailing
 * newline. Rejects an empty source, because a file is briefly empty while it is being written.
 * @param from path of the cluster spec, absolute or relative to the specs directory
 */
export async function readSource(
  { fromEnv, fromFile = '' }: ParameterSource,
  from: string,
  { specs, variable }: ParameterSourceOptions,
): Promise<Result<string, string>> {
  const description = fromEnv === undefined ? `the file ${fromFile}` : `the variable ${fromEnv}`;
  const content =
    fromEnv === undefined
      ? await readText(resolve(specs, dirname(from), fromFile)).catch(toReadFailure)
      : (variable(fromEnv) ?? null);
  if (content === null) return fail(`${description} does not exist in the controller's environment`);
  if (typeof content !== 'string') return fail(`${description} ${content.reason}`);
  if (content === '') return fail(`${description} is empty`);
  return content.length > MAX_VALUE ? fail(`${description} is longer than ${MAX_VALUE} characters`) : ok(content);
}

type ReadFailure = { readonly reason: string };

async function readText(path: string): Promise<string | ReadFailure> {
  const stats = await stat(path);
  // Reading a pipe or device could block forever.
  if (!stats.isFile()) return { reason: 'is not a regular file' };
  if (stats.size > MAX_BYTES) return { reason: `is longer than ${MAX_VALUE} characters` };
  const bytes = await readFile(path);
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes).replace(/\r?\n$/, '');
  } catch {
    return { reason: 'is not valid UTF-8' };
  }
}

const toReadFailure = ({ code }: NodeJS.ErrnoException): ReadFailure | null =>
  code === 'ENOENT' ? null : { reason: `cannot be read (${code})` };
