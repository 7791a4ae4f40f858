import { SKEP } from '../../model/commands.ts';
import type { ServiceKey } from '../project/schema.ts';

/** What skep does with each key of the Compose Specification. docs/reference/compose.md is generated from this. */

export interface KeyRule {
  /**
   * `Same`: passed on. `Translated`: code in this directory handles it. `Dropped`: harmless, so there is no message.
   * `Warned`: dropped with `note` as the warning. `Refused`: an error with `note` as the advice.
   */
  readonly result: 'Same' | 'Translated' | 'Dropped' | 'Warned' | 'Refused';
  readonly note: string;
  /** The values with which a warned or refused key changes nothing. An empty value never does. */
  readonly defaults?: readonly unknown[];
}

const rule =
  (result: KeyRule['result']) =>
  (note = '', ...defaults: readonly unknown[]): KeyRule => ({ result, note, defaults });
const same = rule('Same');
const translated = rule('Translated');
const dropped = rule('Dropped');
const warned = rule('Warned');
const refused = rule('Refused');

const SAME = same();
const DROPPED = dropped();
const LOADED = translated('Resolved when the files are loaded');
const LIMIT = translated('Becomes a field of `deploy`');
const TMPFS = translated('Becomes a tmpfs mount, or with options other than `size` a volume of type tmpfs');
const ALIAS = translated('Becomes a network alias. A link is also a dependency');
const FILES = translated('See [files](#files-and-directories). Unlike Compose, Swarm applies `uid`, `gid` and `mode`');
const TUNING = warned('Swarm has no such setting, so it is ignored');
const HOST_ACCESS =
  'Swarm cannot give a task this access to its node: try `cap_add`, or run this container outside the swarm';
const DEVICE = refused('Swarm cannot pass devices: use `generic_resources`, or run this container outside the swarm');
const ADDRESS = refused(
  "A task gets a new address whenever it starts: use the service's name, also in each setting that has this address",
);
const HOOK = refused('Swarm has no hooks: use the entrypoint, or a service that others wait for');
const PLUGIN = refused('Only Docker Compose can run it: declare an ordinary service');

export const SERVICE_KEYS: Readonly<Record<ServiceKey, KeyRule>> = {
  image: SAME,
  command: SAME,
  working_dir: SAME,
  user: SAME,
  init: SAME,
  tty: SAME,
  stdin_open: SAME,
  read_only: SAME,
  stop_signal: SAME,
  cap_add: SAME,
  cap_drop: SAME,
  ulimits: SAME,
  dns: SAME,
  dns_search: SAME,
  logging: SAME,
  isolation: SAME,
  credential_spec: SAME,
  extra_hosts: SAME,
  extends: LOADED,
  env_file: LOADED,
  label_file: LOADED,
  profiles: LOADED,
  scale: LIMIT,
  mem_limit: LIMIT,
  mem_reservation: LIMIT,
  cpus: LIMIT,
  cpu_quota: LIMIT,
  cpu_period: LIMIT,
  pids_limit: LIMIT,
  platform: LIMIT,
  shm_size: TMPFS,
  tmpfs: TMPFS,
  container_name: ALIAS,
  links: ALIAS,
  configs: FILES,
  secrets: FILES,
  volumes: translated('See [files](#files-and-directories)'),
  stop_grace_period: translated('The same duration'),
  environment: translated('`{{` is escaped, because Swarm would expand it. A name without a value is omitted'),
  entrypoint: translated('An empty entrypoint needs a `command`'),
  labels: translated('Container labels. See [Traefik](#traefik-and-external-networks)'),
  sysctls: translated('skep adds `net.ipv4.tcp_keepalive_time: 600`, because a virtual IP drops idle connections'),
  hostname: translated('The default is `STACK-SERVICE-SLOT`, which stays the same when a task is replaced'),
  deploy: translated('The same, except for `restart_policy`. `resources.reservations.devices` is refused'),
  depends_on: translated('See [order and jobs](#order-and-jobs)'),
  restart: translated('See [restarts](#restarts)'),
  healthcheck: translated('See [health checks](#health-checks)'),
  ports: translated('See [ports](#ports)'),
  networks: translated('Each becomes an overlay network'),
  network_mode: translated(
    '`host` is the network of the node on which the task runs, and `bridge` becomes the default network, both with a warning. Other modes are refused',
  ),
  build: translated(`\`${SKEP.deploy()}\` builds it: see [images](#built-images)`),
  security_opt: translated(
    '`no-new-privileges` and `label:disable` are ignored with a warning. Other options are refused',
  ),
  pull_policy: warned(
    'Nodes pull an image when its service is deployed: to follow a tag, set `images: Follow` on the stack',
    'missing',
    'if_not_present',
  ),
  pull_refresh_after: warned(
    'Nodes pull an image when its service is deployed: to follow a tag, set `images: Follow` on the stack',
  ),
  cpu_shares: TUNING,
  cpuset: TUNING,
  cpu_count: TUNING,
  cpu_percent: TUNING,
  blkio_config: TUNING,
  mem_swappiness: TUNING,
  memswap_limit: TUNING,
  oom_kill_disable: TUNING,
  oom_score_adj: TUNING,
  storage_opt: TUNING,
  cgroup_parent: TUNING,
  dns_opt: TUNING,
  domainname: TUNING,
  annotations: TUNING,
  expose: DROPPED,
  attach: DROPPED,
  develop: DROPPED,
  privileged: refused(HOST_ACCESS),
  pid: refused(HOST_ACCESS),
  ipc: refused(HOST_ACCESS, 'private', 'shareable'),
  uts: refused(HOST_ACCESS),
  userns_mode: refused(HOST_ACCESS),
  cgroup: refused(HOST_ACCESS, 'private'),
  cpu_rt_period: refused(HOST_ACCESS, 0),
  cpu_rt_runtime: refused(HOST_ACCESS, 0),
  devices: DEVICE,
  device_cgroup_rules: DEVICE,
  gpus: DEVICE,
  mac_address: ADDRESS,
  runtime: refused("A task uses its node's default runtime: set `default-runtime` on the nodes", 'runc'),
  group_add: refused('A stack cannot add groups: use `user: "UID:GID"`'),
  umask: refused('Swarm has no such setting: run `umask` in the entrypoint'),
  volumes_from: refused("Swarm cannot mount another container's volumes: share a named volume"),
  external_links: refused('Swarm has no links: join an external overlay network'),
  use_api_socket: refused('Only Docker Compose can provide it: bind /var/run/docker.sock'),
  pre_start: HOOK,
  post_start: HOOK,
  pre_stop: HOOK,
  provider: PLUGIN,
  models: PLUGIN,
};

const NOT_IN_STACKS = warned('A stack has no such setting, so it is ignored');

/** The keys below the level of a service that are not passed on, by where they are written. */
export const NESTED_KEYS = {
  "A service's network": {
    driver_opts: NOT_IN_STACKS,
    priority: NOT_IN_STACKS,
    gw_priority: NOT_IN_STACKS,
    ipv4_address: ADDRESS,
    ipv6_address: ADDRESS,
    link_local_ips: ADDRESS,
    mac_address: ADDRESS,
    use_service_name_alias: translated(
      "`false` is refused, because a stack always adds the service's name as an alias",
    ),
    interface_name: refused('Swarm names the interfaces of a task itself: remove the key'),
  },
  "A service's mount": {
    consistency: DROPPED,
    'volume.labels': warned('A stack cannot label a volume here: set the labels under the top-level `volumes`'),
    'volume.subpath': refused('A stack cannot mount part of a volume: use one volume for each directory'),
    'bind.recursive': refused('A stack always binds recursively: remove the key', 'enabled'),
  },
  'A network': {
    enable_ipv6: NOT_IN_STACKS,
    'ipam.options': NOT_IN_STACKS,
  },
  "A network's `ipam.config`": { gateway: NOT_IN_STACKS, ip_range: NOT_IN_STACKS, aux_addresses: NOT_IN_STACKS },
} as const satisfies Readonly<Record<string, Readonly<Record<string, KeyRule>>>>;
