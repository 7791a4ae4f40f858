import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { diskEntries } from '../../../src/compose/project/entries.ts';
import { isFields } from '../../../src/compose/project/field-types.ts';
import { loadProject, type ProjectDeclaration } from '../../../src/compose/project/load-project.ts';
import { createReader } from '../../../src/compose/project/reader.ts';
import { SECTION_SCHEMAS } from '../../../src/compose/project/schema.ts';
import { parseDuration } from '../../../src/compose/project/short-syntax.ts';
import { SERVICE_KEYS } from '../../../src/compose/translate/keys.ts';

/** Brings the output of `docker compose config` and skep's loaded project into one form, without using skep's schema for either. */

export type Outcome = { readonly project: unknown } | { readonly error: string };

export async function loadWithCompose(
  program: string,
  directory: string,
  { name, compose, env, profiles = [] }: ProjectDeclaration,
): Promise<Outcome> {
  const args = [
    ...['-p', name, '--env-file', env ?? '/dev/null'],
    ...compose.flatMap((file) => ['-f', file]),
    ...profiles.flatMap((profile) => ['--profile', profile]),
  ];
  try {
    const { stdout } = await promisify(execFile)(program, [...args, 'config', '--format', 'json'], {
      cwd: directory,
      env: { PWD: '.' },
    });
    // The output doubles each $.
    return { project: comparable(JSON.parse(stdout.replaceAll('$$', '$')), name) };
  } catch (error) {
    return { error: String((error as { stderr?: string }).stderr ?? error) };
  }
}

export function loadWithSkep(directory: string, declaration: ProjectDeclaration, root = directory): Outcome {
  const reader = createReader({ directory, read: diskEntries(root) });
  const project = loadProject(declaration, directory, reader);
  if (reader.errors.size > 0) return { error: [...reader.errors].join('\n') };
  const sections = (Object.keys(SECTION_SCHEMAS) as (keyof typeof SECTION_SCHEMAS)[]).map((section) => [
    section,
    Object.fromEntries([...project[section]].map(([key, { value }]) => [key, value])),
  ]);
  return { project: comparable(Object.fromEntries(sections), declaration.name) };
}

// biome-ignore lint/suspicious/noExplicitAny: both inputs are untyped JSON
type Json = any;

const DURATIONS = /^(stop_grace_period|interval|timeout|start_period|start_interval|delay|monitor|window)$/;
const USER_MAPS = /^(environment|labels|sysctls|options|driver_opts)$/;
/** skep does not look inside the keys that never reach Docker. */
const UNPARSED = [
  'build',
  ...Object.entries(SERVICE_KEYS).flatMap(([key, { result }]) => (/Same|Translated/.test(result) ? [] : key)),
];

function comparable(project: Json, stack: string): unknown {
  const services = mapValues(project.services, serviceOf);
  const used = JSON.stringify(
    Object.values(services).map(({ networks, volumes, configs, secrets }) => [networks, volumes, configs, secrets]),
  );
  // Compose omits the resources that no service uses.
  const resources = (section: string) =>
    Object.fromEntries(
      Object.entries<Json>({ ...(section === 'networks' && { default: {} }), ...project[section] })
        .filter(([key]) => used.includes(`"${key}"`))
        .map(([key, resource]) => [
          key,
          { ...resource, name: resource.name ?? (resource.external ? key : `${stack}_${key}`) },
        ]),
    );
  return plain({
    services,
    ...Object.fromEntries(
      ['networks', 'volumes', 'configs', 'secrets'].map((section) => [section, resources(section)]),
    ),
  });
}

function serviceOf(service: Json): Json {
  const {
    depends_on: dependencies,
    links = [],
    networks,
    network_mode: mode,
    ports = [],
    volumes = [],
    secrets = [],
  } = service;
  const linked = links.map((link: string) => [link.split(':')[0], { condition: 'service_started', restart: true }]);
  return {
    ...Object.fromEntries(Object.entries(service).filter(([key]) => !UNPARSED.includes(key))),
    ...{
      command: service.command?.length === 0 ? '[]' : service.command,
      entrypoint: service.entrypoint?.length === 0 ? '[]' : service.entrypoint,
    },
    depends_on: mapValues({ ...Object.fromEntries(linked), ...dependencies }, (dependency) => ({
      required: true,
      ...dependency,
    })),
    networks: mode
      ? {}
      : mapValues(Object.keys(networks ?? {}).length > 0 ? networks : { default: null }, (network) => ({
          isAttached: true,
          ...network,
        })),
    ports: ports.map(({ name: _, app_protocol: __, ...port }: Json) => ({ mode: 'ingress', ...port })),
    volumes: volumes.map(({ isRelative: _, bind, ...mount }: Json) => ({
      ...mount,
      bind: { ...bind, create_host_path: undefined },
    })),
    secrets: secrets.map((secret: Json) => ({ target: `/run/secrets/${secret.source}`, ...secret })),
    extra_hosts: service.extra_hosts?.map((line: string) => line.replace(/[=:]/, '=')).sort(),
    ulimits: mapValues(service.ulimits, (limit) => (typeof limit === 'number' ? { soft: limit, hard: limit } : limit)),
    ...{
      labels: mapValues(service.labels, (value) => value ?? ''),
      deploy: { ...service.deploy, labels: mapValues(service.deploy?.labels, (value) => value ?? '') },
    },
  };
}

/** Makes all scalars strings, and omits what is empty or false, except in maps of the user's own. */
function plain(value: unknown, key = ''): unknown {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map((item) => plain(item) ?? '');
  if (isFields(value)) {
    const entries = Object.entries(value)
      .filter(([name]) => USER_MAPS.test(key) || !name.startsWith('x-'))
      .map(([name, item]) => [name, USER_MAPS.test(key) ? item : plain(item, name)])
      .filter(([, item]) => item !== undefined);
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  }
  if (value === undefined || value === null || value === false || value === '' || value === 0) return undefined;
  if (DURATIONS.test(key) && typeof value === 'string') return plain(parseDuration(value));
  return key === 'mode' && /^0\d+$/.test(String(value)) ? String(Number.parseInt(String(value), 8)) : String(value);
}

const mapValues = (map: Json, transform: (value: Json) => Json): Record<string, Json> =>
  Object.fromEntries(Object.entries(map ?? {}).map(([key, value]) => [key, transform(value)]));
