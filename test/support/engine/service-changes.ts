/** Every way to change a service with the docker client, and what skep must report for it. */

/** Nothing listens on this port, so the registry lookup of each deployment fails at once. No task ever needs the image. */
const IMAGE = '127.0.0.1:1/app:1';

/** Sets every field that a compose file can set, so that each option has something to change or remove. */
export const FULL_SERVICE = {
  image: IMAGE,
  entrypoint: ['/entry'],
  command: ['serve', ''],
  environment: { A: '1', B: '', C: null },
  labels: { tier: 'web', empty: '' },
  hostname: 'app',
  user: '1000',
  working_dir: '/srv',
  cap_add: ['NET_ADMIN'],
  cap_drop: ['MKNOD'],
  configs: ['settings'],
  secrets: [{ source: 'key', target: 'key.pem', uid: '1000', mode: 0o400 }],
  dns: ['192.0.2.2', '192.0.2.1'],
  dns_search: ['example.com'],
  extra_hosts: ['db:192.0.2.7'],
  healthcheck: { test: ['CMD', 'true'], interval: '5s', timeout: '2s', retries: 2, start_period: '1s' },
  logging: { driver: 'json-file', options: { 'max-size': '1m' } },
  networks: { default: { aliases: ['www'] }, back: null },
  stop_grace_period: '0s',
  stop_signal: 'SIGINT',
  sysctls: { 'net.core.somaxconn': '1024' },
  ulimits: { nofile: { soft: 100, hard: 200 }, core: 0 },
  volumes: [
    'data:/data',
    { type: 'volume', source: 'data', target: '/copy', read_only: true, volume: { nocopy: true } },
    {
      type: 'bind',
      source: '/etc/hostname',
      target: '/name',
      consistency: 'cached',
      bind: { propagation: 'rprivate' },
    },
    { type: 'tmpfs', target: '/scratch', tmpfs: { size: 4096 } },
  ],
  deploy: {
    replicas: 0,
    labels: { team: 'shop' },
    placement: { constraints: ['node.labels.none == none'], preferences: [{ spread: 'node.labels.zone' }] },
    resources: {
      limits: { cpus: '0.5', memory: '64M', pids: 50 },
      reservations: {
        cpus: '0.1',
        memory: '16M',
        generic_resources: [{ discrete_resource_spec: { kind: 'gpu', value: 1 } }],
      },
    },
    restart_policy: { condition: 'on-failure', delay: '0s', max_attempts: 3, window: '1m' },
    update_config: { monitor: '1s', max_failure_ratio: 0.1 },
    rollback_config: { parallelism: 0, order: 'stop-first' },
  },
};

export interface ServiceChange {
  /** Arguments of `docker service`, one line for each call. `$S` is the service, and `$KEY` its name in the file. */
  readonly commands: readonly string[];
  /** What skep names as different. Null: the change is no drift, and the service must be left alone. */
  readonly reported: string | null;
  /** Replaces fields of `FULL_SERVICE`. */
  readonly service?: object;
}

const update = (options: string, reported: string | null, service?: object): ServiceChange => ({
  commands: options.split(' && ').map((some) => `update --detach ${some} $S`),
  reported,
  ...(service && { service }),
});
const each = (reported: string | null, ...options: readonly string[]) => options.map((one) => update(one, reported));
const withDeploy = (fields: object) => ({ deploy: { ...FULL_SERVICE.deploy, ...fields } });
const policy = (kind: string) =>
  [
    'delay 3s',
    'failure-action continue',
    'max-failure-ratio 0.5',
    'monitor 9s',
    'order start-first',
    'parallelism 4',
  ].map((option) => update(`--${kind}-${option}`, `deploy.${kind}_config`));
const PORT = (published: number) => ({ ports: [{ target: 80, published }] });

export const SERVICE_CHANGES: readonly ServiceChange[] = [
  update('--image 127.0.0.1:1/app:2', `image is 127.0.0.1:1/app:2 instead of ${IMAGE}`),
  update('--no-resolve-image --image 127.0.0.1:1/other:1', `image is 127.0.0.1:1/other:1 instead of ${IMAGE}`),
  update(`--image ${IMAGE}@sha256:${'a'.repeat(64)}`, `image is ${IMAGE}@sha256:aaaaaaaaaaaa instead of ${IMAGE}`),
  update('--args other', 'command'),
  update('--entrypoint other', 'entrypoint'),
  update('--cap-add SYS_TIME', 'cap_add'),
  update('--cap-drop CHOWN', 'cap_drop'),
  ...each('configs', '--config-add other', '--config-rm table_settings'),
  ...each('secrets', '--secret-add other', '--secret-rm table_key'),
  ...each('deploy.placement', '--constraint-add node.role==worker', '--constraint-rm "node.labels.none == none"'),
  ...each('deploy.placement', '--placement-pref-add spread=node.labels.rack', '--replicas-max-per-node 1'),
  update('--placement-pref-rm spread=node.labels.zone', 'deploy.placement'),
  ...each('labels', '--container-label-add new', '--container-label-rm empty'),
  ...each('deploy.labels', '--label-add new=1', '--label-rm team', '--label-add skep.drain=wait'),
  update('--label-rm com.docker.stack.namespace', 'new in stack table'),
  update('--credential-spec file://spec.json', 'privileges'),
  ...each('dns', '--dns-add 192.0.2.3', '--dns-rm 192.0.2.1', '--dns-search-add example.org'),
  ...each(
    'dns',
    '--dns-search-rm example.com',
    '--dns-option-add ndots:2 --dns-option-add rotate && --dns-option-rm rotate',
  ),
  update('--endpoint-mode dnsrr', 'deploy.endpoint_mode'),
  ...each('environment', '--env-add A=2', '--env-rm B'),
  ...each('deploy.resources', '--generic-resource-add ssd=1', '--generic-resource-rm gpu', '--limit-cpu 1'),
  ...each('deploy.resources', '--limit-memory 32M', '--limit-pids 0', '--reserve-cpu 0.2', '--reserve-memory 8M'),
  update('--group-add 7 --group-add 8 && --group-rm 8', 'group_add'),
  ...each('healthcheck', '--health-cmd false', '--health-interval 9s', '--health-retries 9', '--health-timeout 9s'),
  ...each('healthcheck', '--health-start-period 9s', '--no-healthcheck'),
  // Docker 28.5 accepts this option and leaves the stored spec as it is, so there is no drift.
  update('--health-start-interval 9s', null),
  ...each('extra_hosts', '--host-add cache:192.0.2.8', '--host-rm db:192.0.2.7'),
  update('--hostname other', 'hostname'),
  update('--init', 'init'),
  update('--isolation process', 'isolation'),
  ...each('logging', '--log-driver local', '--log-driver json-file --log-opt max-size=2m'),
  ...each('volumes', '--mount-add type=tmpfs,target=/more', '--mount-rm /data'),
  ...each('networks', '--network-add other', '--network-rm table_back'),
  update('--network-rm table_back --network-add name=other,alias=$KEY', 'networks'),
  update('--oom-score-adj 100', 'oom_score_adj'),
  update('--publish-add 9001:80', 'ports'),
  update('--publish-rm 80', 'ports', PORT(9002)),
  update('--read-only', 'read_only'),
  update('--replicas 1', 'deploy.replicas'),
  ...each('deploy.restart_policy', '--restart-condition any', '--restart-delay 1s', '--restart-max-attempts 0'),
  update('--restart-window 2m', 'deploy.restart_policy'),
  ...policy('update'),
  ...policy('rollback'),
  update('--update-parallelism 0', 'deploy.update_config', { deploy: { replicas: 0 } }),
  update('--stop-grace-period 3s', 'stop_grace_period'),
  update('--stop-signal SIGTERM', 'stop_signal'),
  ...each('sysctls', '--sysctl-add net.ipv4.ip_forward=1', '--sysctl-rm net.core.somaxconn'),
  update('--tty', 'tty'),
  ...each('ulimits', '--ulimit-add nproc=10', '--ulimit-rm core'),
  update('--user 0', 'user'),
  update('--workdir /tmp', 'working_dir'),
  update('--user 0 && --user 1000 && --rollback', 'user'),
  { commands: ['scale --detach $S=2'], reported: 'deploy.replicas' },
  {
    commands: ['update --detach --user 0 $S', 'update --detach --user 1000 $S', 'rollback --detach $S'],
    reported: 'user',
  },
  { commands: ['rm $S'], reported: 'new in stack table' },

  // The documented exceptions, and options that change nothing in the spec.
  ...each(null, '--force', '--quiet', '--with-registry-auth', '--env-add A=1'),
  ...each(null, '--label-add skep.drain=force', '--label-add skep.drain=skip', '--label-add skep.data=discard'),
  update('--label-add skep.backup=none', null),
  // The client accepts this option in an update, and ignores it.
  update('--max-concurrent 2', null, { deploy: { mode: 'replicated-job', replicas: 0 } }),
  update('--replicas 0', null, withDeploy({ replicas: 1, labels: { 'skep.replicas': 'live' } })),
];
