import { isLoaderVariable } from '../../../docker/client-env.ts';
import type { ComposeFile } from './compose-file.ts';
import type { ComposeEntry } from './declarations.ts';
import { contains, type KnownSecret } from './known-secrets.ts';
import { isSecretLabel, isSecretVariable, optionPrefixOf, secretArguments } from './may-be-secret.ts';

/** A placeholder for a value that was moved to the env file. */
export class EnvReference {
  readonly name: string;
  /** The literal prefix before the value, such as `--token=`. */
  readonly prefix: string;
  constructor(name: string, prefix = '') {
    this.name = name;
    this.prefix = prefix;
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
  knownNames: ReadonlySet<string>,
  secrets: readonly KnownSecret[] = [],
): ExtractedSecrets {
  const hasSecret = (value: string): boolean => secrets.some((secret) => contains(value, secret));
  const values = new Map<string, string>();
  /** Variables declared without a value. They are resolved externally, so the env file must not define them. */
  const unsetVariables = new Set(
    Object.values(file.services).flatMap(({ environment = {} }) =>
      Object.entries(environment as Texts).flatMap(([name, value]) => (value === null ? name : [])),
    ),
  );

  /** Services with the same name and value share one variable. */
  function extract(service: string, name: string, value: string, prefix = ''): EnvReference {
    const baseName = toVariableName(name);
    const names = [baseName, `${toVariableName(service)}_${baseName}`];
    for (let count = 2; ; count += 1) {
      const candidate = names.shift() ?? `${toVariableName(service)}_${baseName}_${count}`;
      const existing = values.get(candidate);
      if (
        unsetVariables.has(candidate) ||
        isLoaderVariable(candidate) ||
        (existing !== undefined && existing !== value)
      )
        continue;
      values.set(candidate, value);
      return new EnvReference(candidate, prefix);
    }
  }
  const mapValues = (entries: unknown, change: (name: string, value: string) => unknown): unknown =>
    entries &&
    Object.fromEntries(
      Object.entries(entries as Texts).map(([name, value]) => [name, value === null ? null : change(name, value)]),
    );
  /** Extracts secrets from the options and labels of volumes, networks and network attachments. */
  const extractFromOptions = (definitions: unknown): unknown =>
    mapValues(definitions, (key, fields) => {
      const extractFromMap = (entries: unknown): unknown =>
        mapValues(entries, (name, value) =>
          isSecretLabel(name, value, knownNames) || hasSecret(value) ? extract(key, name, value) : value,
        );
      return updateField(updateField(fields, 'driver_opts', extractFromMap), 'labels', extractFromMap);
    });

  const services = Object.entries(file.services).map(([key, service]) => {
    const extractVariable = (name: string, value: string): unknown =>
      isSecretVariable(name, value, knownNames) || hasSecret(value) ? extract(key, name, value) : value;
    const extractLabel = (name: string, value: string): unknown =>
      isSecretLabel(name, value, knownNames) || hasSecret(value) ? extract(key, lastSegments(name), value) : value;
    const extractFromCommand = (name: string, parts: unknown): unknown => {
      const argv = parts as readonly string[] | undefined;
      const isSecretAt = secretArguments(argv ?? [], knownNames).map(
        (isSecret, i) => isSecret || hasSecret(argv?.[i] ?? ''),
      );
      return argv?.map((part, i) => {
        if (!isSecretAt[i]) return part;
        const optionPrefix = optionPrefixOf(part, argv[i - 1] ?? '');
        const prefix = hasSecret(optionPrefix) ? '' : optionPrefix;
        const previousOption = isSecretAt[i - 1] ? undefined : /^-+([\w.-]{2,})$/.exec(argv[i - 1] ?? '')?.[1];
        const option = prefix.replace(/^-+|=$/g, '') || previousOption;
        return extract(key, `${key}_${lastSegments(option ?? name)}`, part.slice(prefix.length), prefix);
      });
    };
    const {
      environment,
      labels: serviceLabels,
      entrypoint,
      command: args,
      healthcheck,
      logging,
      deploy,
      networks,
    } = service;
    const changed: ComposeEntry = {
      environment: mapValues(environment, extractVariable),
      labels: mapValues(serviceLabels, extractLabel),
      entrypoint: extractFromCommand('entrypoint', entrypoint),
      command: extractFromCommand('command', args),
      healthcheck: updateField(healthcheck, 'test', (test) => extractFromCommand('healthcheck', test)),
      logging: updateField(logging, 'options', (loggingOptions) => mapValues(loggingOptions, extractLabel)),
      networks: Array.isArray(networks) ? networks : extractFromOptions(networks),
      deploy: updateField(deploy, 'labels', (deployLabels) => mapValues(deployLabels, extractLabel)),
    };
    return [key, Object.fromEntries(Object.entries(service).map(([name, value]) => [name, changed[name] ?? value]))];
  });
  return {
    file: {
      ...file,
      services: Object.fromEntries(services),
      ...(file.networks && { networks: extractFromOptions(file.networks) as typeof file.networks }),
      ...(file.volumes && { volumes: extractFromOptions(file.volumes) as typeof file.volumes }),
    },
    values: Object.fromEntries([...values].sort(([a], [b]) => (a < b ? -1 : 1))),
  };
}

/**
 * The last two segments of a dotted name such as `traefik.http.middlewares.admin.basicauth.users`, which are the most
 * specific.
 */
const lastSegments = (name: string): string => name.split('.').slice(-2).join('_');

/** Converts a name to a valid compose variable name. */
const toVariableName = (name: string): string =>
  name
    .replace(/\W+/g, '_')
    .replace(/^_+|_+$/g, '')
    .replace(/^(?=\d|$)/, 'VALUE_')
    .toUpperCase();

function updateField(fields: unknown, name: string, change: (value: unknown) => unknown): unknown {
  const record = fields as ComposeEntry | null | undefined;
  return record?.[name] === undefined ? record : { ...record, [name]: change(record[name]) };
}
