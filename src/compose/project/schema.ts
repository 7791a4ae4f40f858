import { posix } from 'node:path';
import { z } from 'zod';
import {
  anything,
  assignments,
  bytes,
  extraHosts,
  fields,
  fileMode,
  flag,
  from,
  integer,
  isFields,
  isScalar,
  listOf,
  mapOf,
  milliseconds,
  namesOr,
  number,
  oneOf,
  short,
  text,
  textOrTexts,
  texts,
} from './field-types.ts';
import { type Port, parseMount, parsePorts, splitCommand } from './short-syntax.ts';

/** The Compose Specification. Converts each short syntax to the long one, and adds no defaults that a merge would see. Pure. */

const needs = (key: string) => [(value: object) => key in value, `needs ${key}`] as const;

const command = short(splitCommand, texts).nullable();

const longPort = fields({
  target: integer,
  published: text,
  host_ip: text,
  protocol: text,
  mode: oneOf('ingress', 'host'),
  name: anything,
  app_protocol: anything,
  count: integer,
})
  .refine(...needs('target'))
  .transform(({ name: _, app_protocol: __, target = 0, ...port }): Port => ({ protocol: 'tcp', ...port, target }));
const ports = listOf(from((port) => (isScalar(port) ? parsePorts(String(port)) : [port]), z.array(longPort)));

const mount = short(
  parseMount,
  fields({
    type: oneOf('bind', 'volume', 'tmpfs', 'cluster', 'npipe', 'image'),
    source: text,
    target: text,
    read_only: flag,
    consistency: anything,
    image: anything,
    bind: fields({ propagation: text, create_host_path: flag, recursive: text, selinux: oneOf('z', 'Z') }),
    volume: fields({ labels: assignments, nocopy: flag, subpath: text }),
    tmpfs: fields({ size: bytes, mode: fileMode }),
  })
    .refine(...needs('type'))
    .refine(...needs('target')),
).transform((value) => ({ ...value, target: posix.normalize(value.target ?? '').replace(/(.)\/$/, '$1') }));

const fileReferences = listOf(
  short(
    (source) => ({ source }),
    fields({ source: text, target: text, uid: text, gid: text, mode: fileMode }).refine(...needs('source')),
  ),
);

const rollout = fields({
  parallelism: integer,
  delay: milliseconds,
  failure_action: text,
  monitor: milliseconds,
  max_failure_ratio: number,
  order: oneOf('start-first', 'stop-first'),
});

const deploy = fields({
  mode: text,
  endpoint_mode: text,
  replicas: integer,
  labels: assignments,
  update_config: rollout,
  rollback_config: rollout,
  resources: fields({
    limits: fields({ cpus: number, memory: bytes, pids: integer }),
    reservations: fields({
      cpus: number,
      memory: bytes,
      devices: anything,
      generic_resources: listOf(fields({ discrete_resource_spec: fields({ kind: text, value: number }) })),
    }),
  }),
  restart_policy: fields({ condition: text, delay: milliseconds, max_attempts: integer, window: milliseconds }),
  placement: fields({
    constraints: texts,
    preferences: listOf(fields({ spread: text })),
    max_replicas_per_node: integer,
  }),
});

const healthcheck = fields({
  test: short((line) => ['CMD-SHELL', line], texts).refine(
    ([kind = 'NONE']) => ['CMD', 'CMD-SHELL', 'NONE'].includes(kind),
    'must start with CMD, CMD-SHELL or NONE',
  ),
  disable: flag,
  retries: integer,
  interval: milliseconds,
  timeout: milliseconds,
  start_period: milliseconds,
  start_interval: milliseconds,
});

const dependency = fields({
  condition: oneOf('service_started', 'service_healthy', 'service_completed_successfully'),
  required: flag,
  restart: flag,
});

const attachment = fields({
  aliases: texts,
  driver_opts: anything,
  priority: anything,
  gw_priority: anything,
  ipv4_address: anything,
  ipv6_address: anything,
  link_local_ips: anything,
  mac_address: anything,
  interface_name: anything,
  use_service_name_alias: flag,
});

const envFiles = short(
  (path) => [path],
  listOf(
    short((path) => ({ path }), fields({ path: text, required: flag, format: oneOf('raw') }).refine(...needs('path'))),
  ),
);

const SERVICE_FIELDS = {
  image: text,
  command,
  entrypoint: command,
  working_dir: text,
  user: text,
  hostname: text,
  init: flag,
  tty: flag,
  stdin_open: flag,
  read_only: flag,
  stop_signal: text,
  stop_grace_period: milliseconds,

  cap_add: texts,
  cap_drop: texts,
  sysctls: assignments,
  dns: textOrTexts.transform((servers) => servers.filter(Boolean)),
  dns_search: textOrTexts,
  ulimits: mapOf(short((limit) => ({ soft: limit, hard: limit }), fields({ soft: integer, hard: integer }))),
  logging: fields({ driver: text, options: mapOf(text.nullable()) }),
  isolation: text,
  credential_spec: fields({ config: text, file: text, registry: text }),
  configs: fileReferences,
  secrets: fileReferences,
  volumes: listOf(mount),
  tmpfs: textOrTexts,
  shm_size: bytes,
  extends: short((service) => ({ service }), fields({ service: text, file: text }).refine(...needs('service'))),
  env_file: envFiles,
  label_file: textOrTexts,
  profiles: texts,
  environment: assignments,
  labels: assignments,
  extra_hosts: extraHosts,
  deploy,
  healthcheck,
  restart: text,
  ports: ports.transform((lists) => lists.flat()),
  scale: integer,
  mem_limit: bytes,
  mem_reservation: bytes,
  pids_limit: integer,
  platform: text,
  cpus: number,
  cpu_quota: number,
  cpu_period: number,
  container_name: text,
  links: texts,
  depends_on: namesOr(dependency, { condition: 'service_started', required: true }),
  networks: namesOr(attachment, null),
  network_mode: text,
  pull_policy: text,
  security_opt: texts,
  privileged: flag,
  use_api_socket: flag,
  oom_kill_disable: flag,
  ...keysOfAnyValue(
    ...([
      'build',
      'pull_refresh_after',
      'expose',
      'attach',
      'develop',
      'annotations',
      'domainname',
      'dns_opt',
    ] as const),
    ...([
      'cpu_shares',
      'cpuset',
      'cpu_count',
      'cpu_percent',
      'cpu_rt_period',
      'cpu_rt_runtime',
      'blkio_config',
    ] as const),
    ...(['mem_swappiness', 'memswap_limit', 'oom_score_adj', 'storage_opt', 'cgroup_parent', 'cgroup'] as const),
    ...([
      'devices',
      'device_cgroup_rules',
      'gpus',
      'runtime',
      'pid',
      'ipc',
      'uts',
      'userns_mode',
      'mac_address',
    ] as const),
    ...([
      'group_add',
      'umask',
      'volumes_from',
      'external_links',
      'pre_start',
      'post_start',
      'pre_stop',
      'provider',
      'models',
    ] as const),
  ),
};

function keysOfAnyValue<K extends string>(...keys: readonly K[]): Record<K, typeof anything> {
  return Object.fromEntries(keys.map((key) => [key, anything])) as Record<K, typeof anything>;
}

/** `external: {name: x}` is the old form of `external: true` with `name: x`. */
const resource = <T extends z.ZodRawShape>(shape: T) =>
  from(
    (value) => (isFields(value) && isFields(value.external) ? { ...value, ...value.external, external: true } : value),
    fields({ name: text, external: flag, labels: assignments, ...shape }),
  );
const driver = { driver: text, driver_opts: mapOf(text) };
const content = { file: text, environment: text, template_driver: text };

export const SECTION_SCHEMAS = {
  services: fields(SERVICE_FIELDS, ['command', 'entrypoint']),
  networks: resource({
    ...driver,
    internal: flag,
    attachable: flag,
    enable_ipv4: flag,
    enable_ipv6: flag,
    ipam: fields({
      driver: text,
      options: anything,
      config: listOf(fields({ subnet: text, ip_range: anything, gateway: anything, aux_addresses: anything })),
    }),
  }),
  volumes: resource(driver),
  configs: resource({ ...content, content: text }),
  secrets: resource({ ...content, ...driver }),
};

export const includeSchema = listOf(
  short(
    (path) => ({ path }),
    fields({ path: textOrTexts, env_file: textOrTexts, project_directory: text }).refine(...needs('path')),
  ),
);

export type Section = keyof typeof SECTION_SCHEMAS;
export const SECTIONS = Object.keys(SECTION_SCHEMAS) as readonly Section[];
export type SectionDefinition<S extends Section> = z.output<(typeof SECTION_SCHEMAS)[S]>;

/** The loader makes the source of a relative bind absolute, and sets `isRelative`. */
export type ComposeMount = z.output<typeof mount> & { readonly isRelative?: true };
export type ProjectService = Omit<SectionDefinition<'services'>, 'volumes'> & {
  readonly volumes?: readonly ComposeMount[] | undefined;
};
export type ServiceKey = keyof typeof SERVICE_FIELDS;
