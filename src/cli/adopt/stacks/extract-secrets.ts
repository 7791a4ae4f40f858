import { isLoaderVariable } from '../../../docker/client-env.ts';
import type { ComposeFile } from './compose-file.ts';
import type { Fields } from './declarations.ts';
import { contains, type KnownSecret } from './known-secrets.ts';
import { isSecretLabel, isSecretVariable, optionPrefixOf, secretArguments } from './may-be-secret.ts';

/** A placeholder for a value that was moved to the env file. */
export class EnvReference {
  readonly name: string;
  /** The literal prefix before the value, such as `--token=`. */
  readonly begin: string;
  constructor(name: string, begin = '') {
    this.name = name;
    this.begin = begin;
  }
}

interface ExtractedSecrets {
  readonly file: ComposeFile;
  /** The contents of the env file, by variable name. */
  readonly values: Readonly<Record<string, string>>;
}

type Texts = Readonly<Record<string, string | null>>;

/**
 * Replaces each value of a compose file that may be a secret with a variable. Pure.
 * @param secrets values that contain one of these are replaced, however harmless they look
 */
export function extractSecrets(
  file: ComposeFile,
  known: ReadonlySet<string>,
  secrets: readonly KnownSecret[] = [],
): ExtractedSecrets {
  const hasSecret = (value: string): boolean => secrets.some((secret) => contains(value, secret));
  const values = new Map<string, string>();
  /** Variables declared without a value. They are resolved externally, so the env file must not define them. */
  const open = new Set(
    Object.values(file.services).flatMap(({ environment = {} }) =>
      Object.entries(environment as Texts).flatMap(([name, value]) => (value === null ? name : [])),
    ),
  );

  /** Services with the same name and value share one variable. */
  function hide(service: string, name: string, value: string, begin = ''): EnvReference {
    const own = toVariableName(name);
    const names = [own, `${toVariableName(service)}_${own}`];
    for (let count = 2; ; count += 1) {
      const next = names.shift() ?? `${toVariableName(service)}_${own}_${count}`;
      const there = values.get(next);
      if (open.has(next) || isLoaderVariable(next) || (there !== undefined && there !== value)) continue;
      values.set(next, value);
      return new EnvReference(next, begin);
    }
  }
  const map = (all: unknown, change: (name: string, value: string) => unknown): unknown =>
    all &&
    Object.fromEntries(
      Object.entries(all as Texts).map(([name, value]) => [name, value === null ? null : change(name, value)]),
    );
  /** Extracts secrets from the options and labels of volumes, networks and network attachments. */
  const options = (all: unknown): unknown =>
    map(all, (key, fields) => {
      const hidden = (some: unknown): unknown =>
        map(some, (name, value) =>
          isSecretLabel(name, value, known) || hasSecret(value) ? hide(key, name, value) : value,
        );
      return updateField(updateField(fields, 'driver_opts', hidden), 'labels', hidden);
    });

  const services = Object.entries(file.services).map(([key, service]) => {
    const variables = (name: string, value: string): unknown =>
      isSecretVariable(name, value, known) || hasSecret(value) ? hide(key, name, value) : value;
    const labels = (name: string, value: string): unknown =>
      isSecretLabel(name, value, known) || hasSecret(value) ? hide(key, lastWords(name), value) : value;
    const command = (name: string, parts: unknown): unknown => {
      const all = parts as readonly string[] | undefined;
      const secret = secretArguments(all ?? [], known).map((isSecret, i) => isSecret || hasSecret(all?.[i] ?? ''));
      return all?.map((part, i) => {
        if (!secret[i]) return part;
        const named = optionPrefixOf(part, all[i - 1] ?? '');
        const begin = hasSecret(named) ? '' : named;
        const before = secret[i - 1] ? undefined : /^-+([\w.-]{2,})$/.exec(all[i - 1] ?? '')?.[1];
        const option = begin.replace(/^-+|=$/g, '') || before;
        return hide(key, `${key}_${lastWords(option ?? name)}`, part.slice(begin.length), begin);
      });
    };
    const { environment, labels: own, entrypoint, command: args, healthcheck, logging, deploy, networks } = service;
    const changed: Fields = {
      environment: map(environment, variables),
      labels: map(own, labels),
      entrypoint: command('entrypoint', entrypoint),
      command: command('command', args),
      healthcheck: updateField(healthcheck, 'test', (test) => command('healthcheck', test)),
      logging: updateField(logging, 'options', (all) => map(all, labels)),
      networks: Array.isArray(networks) ? networks : options(networks),
      deploy: updateField(deploy, 'labels', (all) => map(all, labels)),
    };
    return [key, Object.fromEntries(Object.entries(service).map(([name, value]) => [name, changed[name] ?? value]))];
  });
  return {
    file: {
      ...file,
      services: Object.fromEntries(services),
      ...(file.networks && { networks: options(file.networks) as typeof file.networks }),
      ...(file.volumes && { volumes: options(file.volumes) as typeof file.volumes }),
    },
    values: Object.fromEntries([...values].sort(([a], [b]) => (a < b ? -1 : 1))),
  };
}

/**
 * The last two segments of a dotted name such as `traefik.http.middlewares.admin.basicauth.users`, which are the most
 * specific.
 */
const lastWords = (name: string): string => name.split('.').slice(-2).join('_');

/** Converts a name to a valid compose variable name. */
const toVariableName = (name: string): string =>
  name
    .replace(/\W+/g, '_')
    .replace(/^_+|_+$/g, '')
    .replace(/^(?=\d|$)/, 'VALUE_')
    .toUpperCase();

function updateField(fields: unknown, name: string, change: (value: unknown) => unknown): unknown {
  const all = fields as Fields | null | undefined;
  return all?.[name] === undefined ? all : { ...all, [name]: change(all[name]) };
}
