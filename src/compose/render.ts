import { type Stats, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, resolve, sep } from 'node:path';
import { fail, ok } from '../base/result.ts';
import { isNoClient, NO_CLIENT, type RunProgram } from '../base/run-program.ts';
import { decodeText, isText } from '../base/text-file.ts';
import { redactVariableValues } from '../docker/redact-values.ts';
import type { StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { canonicalJson } from '../model/hash.ts';
import type { StackFilesResult } from '../model/stack.ts';
import { isReleased } from '../model/stack-source.ts';
import { locatorOf } from './compose-text.ts';
import { digestOf } from './content-digest.ts';
import { dataWarnings } from './data-warnings.ts';
import { declaredSpecsOf } from './declared-spec.ts';
import { readEnvFile } from './env-file.ts';
import { stampFrom, stampOf, trackVersions } from './file-versions.ts';
import { labelWarnings } from './label-warnings.ts';
import { dockerWarningsIn, ecrWarnings, ignoredOptionWarnings } from './notices.ts';
import { withOutsideLinks } from './outside-links.ts';
import { diskEntries, type ReadEntry } from './project/entries.ts';
import { dependencyErrors } from './refusals/dependency-rules.ts';
import { describeStackFileErrors, validateStack } from './refusals/refusals.ts';
import type { ReleaseRendering } from './render-release.ts';
import type { RenderedStack } from './rendered-stack.ts';
import { withoutRoutedPorts } from './routed-ports.ts';
import { type DecryptFile, isSopsEncrypted } from './sops.ts';
import { stackConfig, TRANSIENT_ERRORS } from './stack-config.ts';
import { desiredFrom, filesIn, type StackFile, withDigests } from './stack-file.ts';
import { updateGapsIn } from './update-gaps.ts';

export type { RenderedStack };

/** Renders stacks, and caches each until its files or its declaration change. */
export interface Renderer {
  /**
   * `key` identifies the stack, and `specPath` is the absolute path of its cluster spec. A failure is a user-facing
   * message.
   * @param releaseFile where this host keeps the stack's release, if it has any
   */
  render(
    key: string,
    stack: StackDeclaration,
    specPath: string,
    signal: AbortSignal,
    releaseFile?: string,
  ): Promise<ReleaseRendering>;
  /** The keys whose files have changed since they were rendered. */
  changed(): Promise<readonly string[]>;
  forget(key: string): void;
}

interface CachedStack {
  readonly cacheKey: string;
  /** Path → stamp, of each file that was read. */
  readonly stamps: ReadonlyMap<string, string>;
  readonly result: ReleaseRendering;
  readonly isUnchanged: () => Promise<boolean>;
}

/**
 * @param specs the specs directory. Stacks may only use files under it, so that a spec cannot read other files on this
 *   host.
 * @param checkFile returns why a file must not be used, or null
 */
export function createRenderer(
  specs: string,
  run: RunProgram,
  decrypt: DecryptFile,
  checkFile?: (path: string) => Promise<string | null>,
): Renderer {
  const cache = new Map<string, CachedStack>();
  const rootOf = (directory: string): string => (directory.startsWith(specs + sep) ? specs : directory);

  async function renderReleased(
    stack: StackDeclaration,
    directory: string,
    stamps: Map<string, string>,
    signal: AbortSignal,
    releaseFile: string | undefined,
  ): Promise<ReleaseRendering> {
    if (releaseFile === undefined) return { ...fail('only the controller has its release'), isReleaseMissing: true };
    stamps.set(releaseFile, await stampOf(releaseFile));
    if (stamps.get(releaseFile) === '') return { ...fail('it has no release yet'), isReleaseMissing: true };
    const { renderRelease } = await import('./render-release.ts');
    return renderRelease(stack, await readFile(releaseFile, 'utf8'), { directory, run, decrypt }, signal);
  }

  async function renderUncached(
    stack: StackDeclaration,
    directory: string,
    stamps: Map<string, string>,
    signal: AbortSignal,
  ): Promise<StackFilesResult<RenderedStack>> {
    const root = rootOf(directory);
    if (stack.format === 'Compose') {
      // Loaded lazily, because building the schema slows the start of every command.
      const { renderProject } = await import('./render-project.ts');
      return renderProject(stack, { directory, read: stampedEntries(root, stamps), run, decrypt }, signal);
    }
    async function trackFile(path: string): Promise<void> {
      stamps.set(path, await stampOf(path));
      if (!path.startsWith(root + sep))
        throw new Error(`${path} is outside of ${root}; a stack may only read files in that directory`);
    }
    const read = async (path: string): Promise<Buffer> => {
      await trackFile(path);
      return readFile(path).catch((error: NodeJS.ErrnoException) => {
        throw error.code === 'EISDIR' ? new Error(`${path} is a directory, not a file`) : error;
      });
    };
    const files = [];
    for (const displayPath of stack.compose) {
      const path = resolve(directory, displayPath);
      const bytes = await read(path);
      const text = decodeText(bytes);
      // UTF-16 without a BOM is valid UTF-8 with a NUL next to each letter. Docker reports both cases as "control
      // characters".
      if (!isText(bytes) || text.includes('\0')) return fail(`${displayPath} is not UTF-8 text: save it as UTF-8`);
      files.push({ path, shown: displayPath, text });
    }
    const warnings: string[] = [];
    const values = stack.env === null ? {} : await readEnv(resolve(directory, stack.env));
    if (values === null) {
      const problem = `the env file ${resolve(directory, stack.env ?? '')} does not exist`;
      return { ...fail(problem), isEnvMissing: true };
    }
    const config = await stackConfig({ directory, files, env: stack.env, values, read }, run, signal);
    if (!config.ok) return config;
    const file = withoutRoutedPorts(config.value.file, stack);
    for (const path of envFilesIn(file)) await trackFile(resolve(dirname(files[0]?.path ?? directory), path));
    const secrets = new Set(filesIn({ services: {}, secrets: file.secrets ?? {} }));
    const digests = new Map<string, string>();
    const sizes = new Map<string, number | null>();
    for (const path of new Set(filesIn(file))) {
      const bytes = await read(path).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT') throw error;
        return null;
      });
      if (bytes) digests.set(path, await digestOf(bytes, secrets.has(path)));
      if (!bytes || !isSopsEncrypted(bytes)) sizes.set(path, bytes?.length ?? null);
    }
    const withContentNames = withDigests(stack.name, file, digests);
    const serviceSpecs: unknown[] = [];
    const errors = await validateStack(stack.name, withContentNames, sizes, run, signal, (spec) =>
      serviceSpecs.push(spec),
    );
    const allErrors = [...errors, ...(stack.order === 'DependsOn' ? dependencyErrors(file) : [])];
    if (allErrors.length > 0) {
      const names = [...Object.keys(file.services), ...stack.compose];
      return fail(redactVariableValues(describeStackFileErrors(allErrors, files), values, names));
    }
    const notices = [
      ...warnings,
      ...config.value.notices,
      ...ignoredOptionWarnings(file),
      ...(stack.registryAuth ? [] : ecrWarnings(file)),
      ...labelWarnings(file, files, values),
      ...dataWarnings(stack.name, desiredFrom(stack.name, file), locatorOf(files)),
      ...dockerWarningsIn(config.value.stderr, file),
    ];
    const { written } = config.value;
    return ok({
      file: withContentNames,
      desired: desiredFrom(stack.name, withContentNames, written),
      specs: declaredSpecsOf(serviceSpecs),
      written,
      notices,
      updateGaps: updateGapsIn(stack.name, file),
      values,
    });

    /** Returns null if the file does not exist. */
    async function readEnv(path: string): Promise<Readonly<Record<string, string>> | null> {
      const bytes = await read(path).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT') throw error;
        return null;
      });
      if (bytes === null) return null;
      return readEnvFile(isSopsEncrypted(bytes) ? await decrypt(path, signal) : bytes, path, (text) =>
        warnings.push(text),
      );
    }
  }

  /** Not cached with the stack, because the answer can change while the files do not. */
  async function checked({ stamps, result }: Pick<CachedStack, 'stamps' | 'result'>): Promise<CachedStack['result']> {
    if (!checkFile || !result.ok || result.release) return result;
    for (const path of stamps.keys()) {
      const reason = await checkFile(path);
      if (reason !== null) return fail(reason);
    }
    return result;
  }

  return {
    async render(key, stack, specPath, signal, releaseFile) {
      const cacheKey = canonicalJson([stack, specPath]);
      const cached = cache.get(key);
      const isTransientFailure = cached?.result.ok === false && TRANSIENT_ERRORS.includes(cached.result.problem);
      if (cached?.cacheKey === cacheKey && !isTransientFailure && (await cached.isUnchanged())) return checked(cached);
      const stamps = new Map<string, string>();
      const directory = dirname(specPath);
      const rendering = isReleased(stack)
        ? renderReleased(stack, directory, stamps, signal, releaseFile)
        : renderUncached(stack, directory, stamps, signal).then((rendered) =>
            withOutsideLinks(rendered, stack, { root: rootOf(directory), directory, paths: [...stamps.keys()] }),
          );
      const result = await rendering.catch((error) => fail(describeStackError(error)));
      if (signal.aborted) return fail('skep is shutting down');
      const root = isReleased(stack) && releaseFile ? dirname(releaseFile) : rootOf(directory);
      // The cause of a failure may be outside the files, such as a missing key, so sending them again retries it.
      const isUnchanged = await trackVersions(stamps, result.ok ? root : null);
      cache.set(key, { cacheKey, stamps, result, isUnchanged });
      return checked({ stamps, result });
    },
    async changed() {
      const changedKeys = await Promise.all(
        [...cache].map(async ([key, cached]) => ((await cached.isUnchanged()) ? [] : [key])),
      );
      return changedKeys.flat();
    },
    forget: (key) => void cache.delete(key),
  };
}

/** Also stamps directories and missing files, so that a new file is noticed. */
function stampedEntries(root: string, stamps: Map<string, string>): ReadEntry {
  const read = diskEntries(root);
  const statOrNull = (path: string): Stats | null => {
    try {
      return statSync(path);
    } catch {
      return null;
    }
  };
  return (path) => {
    if (!stamps.has(path)) stamps.set(path, stampFrom(statOrNull(path)));
    return read(path);
  };
}

export const envFilesIn = ({ services }: StackFile): readonly string[] =>
  Object.values(services).flatMap(({ env_file: files }) => (Array.isArray(files) ? files : []));

/** Hides the messages of Node's argument checks, which quote their input. An abort error has a numeric code. */
export function describeStackError(error: unknown): string {
  if (isNoClient(error)) return NO_CLIENT;
  const { code, path, message } = error as NodeJS.ErrnoException;
  if (typeof code === 'string' && code.startsWith('ERR_')) return `Node.js rejected a name or value (${code})`;
  return code === 'ENOENT' && path ? `the file ${path} does not exist` : message;
}
