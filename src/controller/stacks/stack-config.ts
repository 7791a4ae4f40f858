import { relative } from 'node:path';
import { fail, ok, type Result } from '../../base/result.ts';
import { isNoClient, NO_CLIENT, type RunProgram } from '../../base/run-program.ts';
import { clientArgs, filterEnv, isLoaderVariable } from '../../docker/client-env.ts';
import { missingVariableErrors, placeIn, readCompose, unsetVariables } from './compose-text.ts';
import { firstChanged } from './config-output.ts';
import { describeDockerError } from './docker-errors.ts';
import { describeEnvFileError } from './listed-env-file.ts';
import { parseStackFile, type StackFile, textOf, type Written } from './stack-file.ts';

/** The result of `docker stack config`: one merged and interpolated file. */
export interface StackConfig {
  readonly file: StackFile;
  readonly stderr: string;
  readonly notices: readonly string[];
  readonly written: Written;
}

export interface ComposeFiles {
  /** The directory of the cluster spec. */
  readonly folder: string;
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
const NOWHERE = '/nonexistent';
/**
 * Matches an error about an `env_file`, which the CLI reads itself. The rest of the message may quote the file in full.
 */
const ENV_FILE_ERROR = /^(?:invalid env file \((.*?)\): |open (.*): no such file)/;

const PATH = /\b((?:services|networks|volumes|configs|secrets)(?:\.[\w-]+)*) (?:Additional property (\S+))?/;

/**
 * Validates and merges the files with the Docker CLI. Errors name the file, line, service and option where skep can
 * locate them.
 */
export async function stackConfig(
  { folder, files, env, values, read }: ComposeFiles,
  run: RunProgram,
  signal: AbortSignal,
): Promise<Result<StackConfig, string>> {
  const ask = (paths: readonly string[], input?: string) => {
    const args = [...clientArgs(NOWHERE, NOWHERE), 'stack', 'config', ...paths.flatMap((path) => ['-c', path])];
    const given =
      input === undefined ? { env: filterEnv(values, (name) => !isLoaderVariable(name)) } : { env: {}, input };
    return run('docker', args, { ...given, limitMs: CONFIG_TIMEOUT_MS }, signal);
  };
  const texts = files.map(({ text, shown }) => ({ shown, read: readCompose(text, shown) }));
  const wrong = [
    ...texts.flatMap(({ read }) => read.mistakes),
    ...texts.flatMap(({ read, shown }) => missingVariableErrors(read, shown, values, env)),
  ];
  const ran = await ask(files.map(({ path }) => path)).catch((error) => {
    if (isNoClient(error)) return null;
    throw error;
  });
  if (ran === null) return fail(wrong.length > 0 ? wrong.join('; ') : NO_CLIENT);
  if (ran.code === null) return fail(TIMEOUT_MESSAGE);
  if (ran.code !== 0) {
    const [, invalid, missing] = ENV_FILE_ERROR.exec(ran.stderr ?? ran.said) ?? [];
    const listed = invalid ?? missing;
    if (listed !== undefined) wrong.push(describeEnvFileError(await read(listed), relative(folder, listed)));
    return fail(
      wrong.length > 0 ? wrong.join('; ') : `${await blamed(ran.said)}: ${described(describeDockerError(ran, values))}`,
    );
  }
  const printed = ran.stdout.toString();
  const begun = Object.values(values).flatMap((value) => (value.startsWith('\n ') ? `${value}$` : []));
  const file = parseStackFile(printed, [...begun, ...texts.flatMap(({ read: { begun: some } }) => some)]);
  const again = await ask(['-'], textOf(file));
  if (again.code === null) return fail(TIMEOUT_MESSAGE);
  const changed = firstChanged(printed, again.code === 0 ? again.stdout.toString() : printed);
  if (changed !== null) {
    const place = placeIn(texts, changed.split('.'));
    return fail(`${place}: ${changed} cannot be passed to docker unchanged: put the value in a config or a secret`);
  }
  if (again.code !== 0)
    return fail(`docker rejected its own merged version of these files: ${describeDockerError(again, values)}`);
  const empty = texts.flatMap(({ read, shown }) => unsetVariables(read, shown, values));
  const notices = empty.length === 0 ? [] : [`unset variables default to an empty string: ${empty.join(', ')}`];
  const services = texts.map(({ read }) => read.services());
  const written = Object.fromEntries(
    Object.keys(file.services).map((key) => [key, services.map((all) => all[key]).filter((one) => one !== undefined)]),
  );
  return ok({ file, stderr: ran.stderr ?? '', notices, written });

  /** Locates an error. The CLI names neither the file nor the line, but often a path such as `services.web.ports.0`. */
  async function blamed(said: string): Promise<string> {
    const [, at = '', extra] = PATH.exec(said) ?? [];
    const place = (found: typeof texts): string =>
      at === ''
        ? found.map(({ shown }) => shown).join(', ')
        : placeIn(found, [...at.split('.'), ...(extra ? [extra] : [])]);
    for (const [i, { path }] of files.entries()) {
      if (files.length === 1 || (await ask([path])).said === said) return place(texts.slice(i, i + 1));
    }
    return place(texts);
  }

  function described(said: string): string {
    const field = /invalid interpolation format for (\S+): /.exec(said)?.[1];
    if (field) return `${field} has a $ that is not a valid variable reference; for a literal $ write $$`;
    const isNewer = /Additional property|must be a|is not allowed/.test(said);
    return isNewer ? `${said}; docker stack supports only version 3 of the Compose format` : said;
  }
}
