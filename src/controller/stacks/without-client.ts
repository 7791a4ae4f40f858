import { readFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { parse } from 'yaml';
import type { RunProgram } from '../../base/run-program.ts';

/**
 * Emulates `docker stack config` for simulated clusters when the Docker CLI is not installed. Handles variables,
 * multiple files and short syntax. Does not validate, and does not read `env_file`.
 */
export const withoutClient =
  (run: RunProgram): RunProgram =>
  (program, args, options, signal) =>
    run(program, args, options, signal).catch(async (error: NodeJS.ErrnoException) => {
      if (program !== 'docker' || error.code !== 'ENOENT' || !args.includes('config')) throw error;
      const paths = args.flatMap((arg, i) => (args[i - 1] === '-c' ? arg : []));
      const read = (path: string) => (path === '-' ? (options.input ?? '') : readFile(path, 'utf8'));
      const texts = await Promise.all(paths.map(async (path) => ({ path, text: await read(path) })));
      try {
        return { code: 0, stdout: Buffer.from(JSON.stringify(composeIn(texts, options.env))), said: '' };
      } catch (mistake) {
        return { code: 1, stdout: Buffer.alloc(0), said: (mistake as Error).message };
      }
    });

type Values = Readonly<Record<string, string>>;
type Fields = Record<string, unknown>;

/** Merges the files. Later ones override earlier ones. Pure. */
function composeIn(files: readonly { readonly path: string; readonly text: string }[], values: Values): Fields {
  const folder = dirname(files[0]?.path ?? '/');
  return files.reduce<Fields>((all, { path, text }) => merged(all, fileIn(path, text, values, folder)), {});
}

function fileIn(path: string, text: string, values: Values, folder: string): Fields {
  let file: unknown;
  try {
    file = parse(text, { merge: true }) ?? {};
  } catch (error) {
    throw new Error(`${path}: ${(error as Error).message.split('\n')[0]}`);
  }
  if (!isFields(file)) throw new Error(`${path}: a compose file must be a mapping, with keys such as services`);
  const { services, configs, secrets, ...rest } = interpolateDeep(file, values) as Fields;
  const placed = (all: unknown) =>
    mapFields(all, (one) => (typeof one.file === 'string' ? { ...one, file: resolve(folder, one.file) } : one));
  return {
    ...Object.fromEntries(Object.entries(rest).filter(([key]) => !key.startsWith('x-'))),
    services: mapFields(services, longForm),
    configs: placed(configs),
    secrets: placed(secrets),
  };
}

const isFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const mapFields = (all: unknown, change: (one: Fields) => Fields): Fields =>
  Object.fromEntries(
    Object.entries(isFields(all) ? all : {}).map(([key, one]) => [key, change(isFields(one) ? one : {})]),
  );

function merged(before: Fields, after: Fields): Fields {
  const both = Object.entries(after).map(([key, value]) => {
    const old = before[key];
    if (isFields(old) && isFields(value)) return [key, merged(old, value)];
    const isAdded = Array.isArray(old) && Array.isArray(value) && !['command', 'entrypoint'].includes(key);
    return [key, isAdded ? [...old, ...value] : value];
  });
  return { ...before, ...Object.fromEntries(both) };
}

/** Expands the short syntax of the fields that skep reads. */
function longForm(service: Fields): Fields {
  const { deploy, ports, volumes, configs, secrets, environment, networks, env_file: envFile } = service;
  const changed: Fields = {
    environment: pairs(environment),
    ports: list(ports)?.flatMap(portsOf),
    volumes: list(volumes)?.map(volumeOf),
    configs: list(configs)?.map(sourceOf),
    secrets: list(secrets)?.map(sourceOf),
    networks: Array.isArray(networks) ? Object.fromEntries(networks.map((name) => [name, null])) : networks,
    env_file: typeof envFile === 'string' ? [envFile] : envFile,
    deploy: isFields(deploy) ? { ...deploy, ...(deploy.labels ? { labels: pairs(deploy.labels) } : {}) } : undefined,
  };
  const there = Object.entries(changed).filter(([, value]) => value !== undefined);
  return { ...service, ...Object.fromEntries(there) };
}

const list = (value: unknown): readonly unknown[] | undefined => (Array.isArray(value) ? value : undefined);

/** `[A=b, C]` and `{A: b, C: null}` are the same. */
function pairs(value: unknown): unknown {
  const entries = Array.isArray(value)
    ? value.map((line): readonly [string, string | null] => {
        const [, name = '', text] = /^([^=]*)(?:=(.*))?$/s.exec(String(line)) ?? [];
        return [name, text ?? null];
      })
    : Object.entries(isFields(value) ? value : {}).map(
        ([name, one]) => [name, one === null ? null : String(one)] as const,
      );
  return value === undefined ? undefined : Object.fromEntries(entries);
}

/** `127.0.0.1:8080-8081:80-81/tcp`. */
function portsOf(port: unknown): readonly unknown[] {
  if (isFields(port)) return [{ ...port, ...(port.published !== undefined && { published: Number(port.published) }) }];
  const [range = '', protocol = 'tcp'] = String(port).split('/');
  const [target = '', published] = range.split(':').reverse();
  const [first = 0, last = first] = target.split('-').map(Number);
  const from = published ? Number(published.split('-')[0]) : undefined;
  return Array.from({ length: last - first + 1 }, (_, i) => ({
    mode: 'ingress',
    target: first + i,
    ...(from !== undefined && { published: from + i }),
    protocol,
  }));
}

function volumeOf(volume: unknown): unknown {
  if (isFields(volume)) return volume;
  const [source = '', target, options = ''] = String(volume).split(':');
  if (target === undefined) return { type: 'volume', target: source };
  const isReadOnly = options.split(',').includes('ro');
  return { type: /^[./~]/.test(source) ? 'bind' : 'volume', source, target, ...(isReadOnly && { read_only: true }) };
}

const sourceOf = (name: unknown): unknown => (isFields(name) ? name : { source: String(name) });

function interpolateDeep(value: unknown, values: Values): unknown {
  if (typeof value === 'string') return value.includes('$') ? withValues(value, values) : value;
  if (Array.isArray(value)) return value.map((one) => interpolateDeep(one, values));
  if (!isFields(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, interpolateDeep(one, values)]));
}

/**
 * `$$`, `$NAME` or `${NAME}`, optionally with a modifier for when it is unset (`-`, `?`) or set (`+`). With a colon, an
 * empty value counts as unset.
 */
const VARIABLE = /\$(?:(\$)|([a-z_]\w*)|\{([a-z_]\w*)(?:(:?)([-?+])((?:[^{}]|\{[^{}]*\})*))?\})/gi;

const withValues = (text: string, values: Values): string =>
  text.replace(VARIABLE, (_, dollar, short, long, colon, sign, word = '') => {
    if (dollar) return '$';
    const value = values[short ?? long];
    const isThere = value !== undefined && (colon !== ':' || value !== '');
    if (sign === '+') return isThere ? withValues(word, values) : '';
    if (isThere) return value;
    if (sign === '?') throw new Error(`required variable ${long} is missing a value: ${word}`);
    return sign === '-' ? withValues(word, values) : '';
  });
