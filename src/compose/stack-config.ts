import { relative } from 'node:path';
import { fail, ok, type Result } from '../base/result.ts';
import { isNoClient, NO_CLIENT, type RunProgram } from '../base/run-program.ts';
import { clientArgs, filterEnv, isLoaderVariable } from '../docker/client-env.ts';
import { locateInFiles, missingVariableErrors, readCompose, unsetVariables } from './compose-text.ts';
import { firstChangedPath } from './config-output.ts';
import { describeDockerError } from './docker-errors.ts';
import { describeEnvFileError } from './listed-env-file.ts';
import { parseSource } from './project/source.ts';
import { parseStackFile, type RawServices, type StackFile, serializeStackFile } from './stack-file.ts';
import { unsupportedSyntaxIn } from './unsupported-syntax.ts';

/** The result of `docker stack config`: one merged and interpolated file. */
export interface StackConfig {
  readonly file: StackFile;
  readonly stderr: string;
  readonly notices: readonly string[];
  readonly written: RawServices;
}

export interface ComposeFiles {
  /** The directory of the cluster spec. */
  readonly directory: string;
  readonly files: readonly {
    /** Absolute. */
    readonly path: string;
    /** The path as written in the cluster spec. */
    readonly shown: string;
    readonly text: string;
  }[];
  /** The env file as written in the cluster spec. */
  readonly env: string | null;
  readonly values: Readonly<Record<string, string>>;
  /** Reads a file that the Compose files reference. */
  readonly read: (path: string) => Promise<Buffer>;
}

/** `docker stack config` takes about 20 ms and does not contact an engine. */
const CONFIG_TIMEOUT_MS = 20_000;
const TIMEOUT_MESSAGE = 'docker stack config timed out';
/** Transient errors, which are not caused by the files. */
export const TRANSIENT_ERRORS: readonly string[] = [TIMEOUT_MESSAGE, NO_CLIENT];
/** The command needs neither an engine nor credentials. */
const NONEXISTENT_PATH = '/nonexistent';
/**
 * Matches an error about an `env_file`, which the CLI reads itself. The rest of the message may quote the file in full.
 */
const ENV_FILE_ERROR = /^(?:invalid env file \((.*?)\): |open (.*): no such file)/;

const COMPOSE_PATH = /\b((?:services|networks|volumes|configs|secrets)(?:\.[\w-]+)*) (?:Additional property (\S+))?/;

/**
 * Validates and merges the files with the Docker CLI. Errors name the file, line, service and option where skep can
 * locate them.
 */
export async function stackConfig(
  { directory, files, env, values, read }: ComposeFiles,
  run: RunProgram,
  signal: AbortSignal,
): Promise<Result<StackConfig, string>> {
  const runConfig = (paths: readonly string[], input?: string) => {
    const args = [
      ...clientArgs(NONEXISTENT_PATH, NONEXISTENT_PATH),
      'stack',
      'config',
      ...paths.flatMap((path) => ['-c', path]),
    ];
    const runOptions =
      input === undefined ? { env: filterEnv(values, (name) => !isLoaderVariable(name)) } : { env: {}, input };
    return run('docker', args, { ...runOptions, limitMs: CONFIG_TIMEOUT_MS }, signal);
  };
  const texts = files.map(({ text, shown }) => ({ shown, read: readCompose(text, shown) }));
  const errors = [
    ...texts.flatMap(({ read }) => read.errors),
    ...texts.flatMap(({ read, shown }) => missingVariableErrors(read, shown, values, env)),
  ];
  const result = await runConfig(files.map(({ path }) => path)).catch((error) => {
    if (isNoClient(error)) return null;
    throw error;
  });
  if (result === null) return fail(errors.length > 0 ? errors.join('; ') : NO_CLIENT);
  if (result.code === null) return fail(TIMEOUT_MESSAGE);
  if (result.code !== 0) {
    const [, invalid, missing] = ENV_FILE_ERROR.exec(result.stderr ?? result.stderrSummary) ?? [];
    const envFile = invalid ?? missing;
    if (envFile !== undefined) errors.push(describeEnvFileError(await read(envFile), relative(directory, envFile)));
    errors.push(...files.flatMap(({ text, shown }) => unsupportedSyntaxIn(text, shown)));
    const names = files.flatMap(({ text, shown }) => [
      ...(parseSource(text, shown).documents[0]?.entries?.get('services')?.entries?.keys() ?? []),
    ]);
    return fail(
      errors.length > 0
        ? errors.join('; ')
        : `${await locateError(result.stderrSummary)}: ${withAdvice(describeDockerError(result, values, names))}`,
    );
  }
  const output = result.stdout.toString();
  const leadingNewlineValues = Object.values(values).flatMap((value) => (value.startsWith('\n ') ? `${value}$` : []));
  const file = parseStackFile(output, [
    ...leadingNewlineValues,
    ...texts.flatMap(({ read: { leadingNewlineStrings: strings } }) => strings),
  ]);
  const roundTrip = await runConfig(['-'], serializeStackFile(file));
  if (roundTrip.code === null) return fail(TIMEOUT_MESSAGE);
  const changedPath = firstChangedPath(output, roundTrip.code === 0 ? roundTrip.stdout.toString() : output);
  if (changedPath !== null) {
    const location = locateInFiles(texts, changedPath.split('.'));
    return fail(
      `${location}: ${changedPath} cannot be passed to docker unchanged: put the value in a config or a secret`,
    );
  }
  if (roundTrip.code !== 0)
    return fail(`docker rejected its own merged version of these files: ${describeDockerError(roundTrip, values)}`);
  const unset = texts.flatMap(({ read, shown }) => unsetVariables(read, shown, values));
  const notices = unset.length === 0 ? [] : [`unset variables default to an empty string: ${unset.join(', ')}`];
  const services = texts.map(({ read }) => read.services());
  const written = Object.fromEntries(
    Object.keys(file.services).map((key) => [
      key,
      services.map((fileServices) => fileServices[key]).filter((definition) => definition !== undefined),
    ]),
  );
  return ok({ file, stderr: result.stderr ?? '', notices, written });

  /** Locates an error. The CLI names neither the file nor the line, but often a path such as `services.web.ports.0`. */
  async function locateError(message: string): Promise<string> {
    const [, composePath = '', property] = COMPOSE_PATH.exec(message) ?? [];
    const locationIn = (candidates: typeof texts): string =>
      composePath === ''
        ? candidates.map(({ shown }) => shown).join(', ')
        : locateInFiles(candidates, [...composePath.split('.'), ...(property ? [property] : [])]);
    for (const [i, { path }] of files.entries()) {
      if (files.length === 1 || (await runConfig([path])).stderrSummary === message)
        return locationIn(texts.slice(i, i + 1));
    }
    return locationIn(texts);
  }

  function withAdvice(message: string): string {
    const field = /invalid interpolation format for (\S+): /.exec(message)?.[1];
    if (field) return `${field} has a $ that is not a valid variable reference; for a literal $ write $$`;
    const isUnsupportedSyntax = /Additional property|must be a|is not allowed/.test(message);
    return isUnsupportedSyntax ? `${message}; docker stack supports only version 3 of the Compose format` : message;
  }
}
