import { hasDigest, parseImageName, withoutDigest } from '../../../model/image-reference.ts';
import { isScheduled } from '../../../model/jobs/schedule.ts';
import { withoutPinnedNode } from '../../../model/policy/pinned-node.ts';
import { excludedNodesOf, withSurge } from '../../../model/policy/surge.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { STACK_IMAGE_LABEL } from '../../../model/stack.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { type ComposeEntry, type Declarations, nonEmpty, omitUndefined, withoutStackLabel } from './declarations.ts';
import type { FileReference, MountSpec, PortSpec, ServiceSpec, UpdateSpec } from './live-swarm.ts';

/**
 * Converts a running service to a compose service, omitting Docker's defaults and whatever skep added. The conversion
 * can be lossy, which only a comparison with the running service detects. Pure.
 */
export function composeService(key: string, spec: ServiceSpec, names: Declarations): ComposeEntry {
  const { TaskTemplate: task } = spec;
  const { ContainerSpec: container = {}, LogDriver } = task;
  const { Healthcheck: health, DNSConfig: dns, Privileges } = container;
  const configs = container.Configs ?? [];
  const secrets = container.Secrets ?? [];
  const credentials = Privileges?.CredentialSpec;
  return omitUndefined({
    image: imageOf(spec),
    entrypoint: nonEmpty(container.Command),
    command: nonEmpty(container.Args),
    hostname: container.Hostname || undefined,
    user: container.User || undefined,
    working_dir: container.Dir || undefined,
    environment: nonEmpty(Object.fromEntries((container.Env ?? []).map(parseEnvEntry))),
    labels: nonEmpty(withoutStackLabel(container.Labels)),
    ports: nonEmpty((spec.EndpointSpec?.Ports ?? []).map(portOf)),
    volumes: nonEmpty((container.Mounts ?? []).map((mount) => mountOf(mount, names))),
    networks: networksOf(key, spec, names),
    configs: nonEmpty(configs.flatMap((config) => (config.File ? fileOf(config, names.config(config)) : []))),
    secrets: nonEmpty(secrets.map((secret) => fileOf(secret, names.secret(secret)))),
    credential_spec: credentials
      ? omitUndefined({
          config: credentials.Config && names.config({ ConfigID: credentials.Config }),
          file: credentials.File || undefined,
          registry: credentials.Registry || undefined,
        })
      : undefined,
    healthcheck: !health
      ? undefined
      : health.Test?.join() === 'NONE'
        ? { disable: true }
        : omitUndefined({
            test: nonEmpty(health.Test),
            interval: formatNanoseconds(health.Interval || undefined),
            timeout: formatNanoseconds(health.Timeout || undefined),
            retries: health.Retries || undefined,
            start_period: formatNanoseconds(health.StartPeriod || undefined),
            start_interval: formatNanoseconds(health.StartInterval || undefined),
          }),
    init: container.Init ?? undefined,
    tty: container.TTY || undefined,
    stdin_open: container.OpenStdin || undefined,
    read_only: container.ReadOnly || undefined,
    stop_signal: container.StopSignal || undefined,
    stop_grace_period: formatNanoseconds(container.StopGracePeriod),
    isolation: container.Isolation === 'default' ? undefined : container.Isolation || undefined,
    cap_add: nonEmpty(container.CapabilityAdd),
    cap_drop: nonEmpty(container.CapabilityDrop),
    sysctls: nonEmpty(container.Sysctls),
    ulimits: nonEmpty(
      Object.fromEntries(
        (container.Ulimits ?? []).map(({ Name, Soft = 0, Hard = 0 }) => [
          Name,
          Soft === Hard && Soft !== 0 ? Soft : { soft: Soft, hard: Hard },
        ]),
      ),
    ),
    oom_score_adj: container.OomScoreAdj || undefined,
    extra_hosts: nonEmpty((container.Hosts ?? []).map((line) => line.replace(/^(\S+)\s+(.*)$/, '$2:$1'))),
    dns: nonEmpty(dns?.Nameservers),
    dns_search: nonEmpty(dns?.Search),
    logging: LogDriver && omitUndefined({ driver: LogDriver.Name || undefined, options: nonEmpty(LogDriver.Options) }),
    deploy: nonEmpty(deployOf(spec)),
  });
}

/** Parses `NAME=value`, or `NAME` for a variable that gets its value from the image. */
function parseEnvEntry(line: string): readonly [string, string | null] {
  const index = line.indexOf('=');
  return index < 0 ? [line, null] : [line.slice(0, index), line.slice(index + 1)];
}

/**
 * The image as the original compose file named it. If the service's image was changed since then, the running image
 * with its digest, to pin it.
 */
function imageOf({ Labels, TaskTemplate }: ServiceSpec): string | undefined {
  const runningImage = TaskTemplate.ContainerSpec?.Image;
  const name = withoutDigest(runningImage ?? '');
  const declared = Labels?.[LABEL.image] ?? Labels?.[STACK_IMAGE_LABEL];
  // Docker appends `:latest` and strips `docker.io/` and `library/`.
  const isSame =
    declared === runningImage ||
    (declared !== undefined && !hasDigest(declared) && isSameJson(parseImageName(declared), parseImageName(name)));
  return (isSame ? declared : runningImage) || undefined;
}

function deployOf({
  Mode = {},
  Labels,
  EndpointSpec,
  UpdateConfig,
  RollbackConfig,
  TaskTemplate,
}: ServiceSpec): ComposeEntry {
  const { Resources: { Limits, Reservations } = {}, RestartPolicy: restart, Placement: placement = {} } = TaskTemplate;
  const userDefined = userLabelsAndConstraints(Labels ?? {}, placement.Constraints ?? []);
  const replicas = isScheduled(Labels ?? {})
    ? scheduledReplicas(Labels ?? {})
    : (Mode.Replicated?.Replicas ?? Mode.ReplicatedJob?.TotalCompletions);
  const mode = Mode.Global
    ? 'global'
    : Mode.ReplicatedJob
      ? 'replicated-job'
      : Mode.GlobalJob
        ? 'global-job'
        : undefined;
  const devices = (Reservations?.GenericResources ?? []).map(({ DiscreteResourceSpec: resource }) => ({
    discrete_resource_spec: { kind: resource?.Kind, value: resource?.Value },
  }));
  return omitUndefined({
    mode,
    replicas: replicas === 1 && !mode ? undefined : replicas,
    labels: nonEmpty(userDefined.labels),
    endpoint_mode: EndpointSpec?.Mode === 'vip' ? undefined : EndpointSpec?.Mode || undefined,
    update_config: UpdateConfig ? updateOf(UpdateConfig) : undefined,
    rollback_config: RollbackConfig ? updateOf(RollbackConfig) : undefined,
    restart_policy:
      restart &&
      omitUndefined({
        condition: restart.Condition || undefined,
        delay: formatNanoseconds(restart.Delay),
        max_attempts: restart.MaxAttempts || undefined,
        window: formatNanoseconds(restart.Window),
      }),
    placement: nonEmpty(
      omitUndefined({
        constraints: nonEmpty(userDefined.constraints),
        preferences: nonEmpty(
          (placement.Preferences ?? []).map(({ Spread }) => ({ spread: Spread?.SpreadDescriptor })),
        ),
        max_replicas_per_node: placement.MaxReplicas || undefined,
      }),
    ),
    resources: nonEmpty(
      omitUndefined({
        limits: Limits && omitUndefined({ ...sizesOf(Limits), pids: Limits.Pids || undefined }),
        reservations: Reservations && omitUndefined({ ...sizesOf(Reservations), generic_resources: nonEmpty(devices) }),
      }),
    ),
  });
}

/**
 * The declared replica count of a scheduled job. The live count differs during a run, and after a run by swarm-cronjob.
 */
const scheduledReplicas = (labels: LabelsAndConstraints['labels']): number =>
  labels[LABEL.schedule] === undefined ? 0 : Number(labels[LABEL.runReplicas] ?? 1);

/** Labels that hold skep's own state. User settings such as `skep.data` belong in the compose file. */
const STATE_LABELS: readonly string[] = [
  LABEL.deployed,
  LABEL.fields,
  LABEL.image,
  LABEL.run,
  LABEL.runReplicas,
  STACK_IMAGE_LABEL,
];

interface LabelsAndConstraints {
  readonly labels: Readonly<Record<string, string>>;
  readonly constraints: readonly string[];
}

/** The labels and constraints of a running service, excluding those that skep and Docker added. */
export function userLabelsAndConstraints(
  labels: LabelsAndConstraints['labels'],
  constraints: LabelsAndConstraints['constraints'],
): LabelsAndConstraints {
  const stripped = excludedNodesOf(labels).reduce<LabelsAndConstraints>(
    (rest, node) => withSurge(rest, node, false),
    withoutPinnedNode({ labels, constraints }),
  );
  const userLabels = Object.entries(withoutStackLabel(stripped.labels)).filter(
    ([name]) => !STATE_LABELS.includes(name),
  );
  return { labels: Object.fromEntries(userLabels), constraints: stripped.constraints };
}

const updateOf = ({ Parallelism, Delay, FailureAction, Monitor, MaxFailureRatio, Order }: UpdateSpec): ComposeEntry => {
  const fields = omitUndefined({
    parallelism: Parallelism === 1 ? undefined : (Parallelism ?? 0),
    delay: formatNanoseconds(Delay || undefined),
    order: Order === 'stop-first' ? undefined : Order || undefined,
    failure_action: FailureAction === 'pause' ? undefined : FailureAction || undefined,
    monitor: formatNanoseconds(Monitor || undefined),
    max_failure_ratio: MaxFailureRatio || undefined,
  });
  return nonEmpty(fields) ?? { parallelism: 1 };
};

const sizesOf = ({
  NanoCPUs = 0,
  MemoryBytes = 0,
}: {
  readonly NanoCPUs?: number;
  readonly MemoryBytes?: number;
}): ComposeEntry => ({
  cpus: NanoCPUs === 0 ? undefined : (NanoCPUs / 1e9).toFixed(9).replace(/\.?0+$/, ''),
  memory: MemoryBytes === 0 ? undefined : formatBytes(MemoryBytes),
});

/** Formats a size in powers of 1024, as Docker parses it. */
function formatBytes(bytes: number): string {
  const power = [3, 2, 1].find((exponent) => bytes % 1024 ** exponent === 0) ?? 0;
  return `${bytes / 1024 ** power}${['B', 'K', 'M', 'G'][power]}`;
}

const UNITS = [
  ['h', 3_600_000_000_000],
  ['m', 60_000_000_000],
  ['s', 1_000_000_000],
  ['ms', 1_000_000],
  ['us', 1_000],
  ['ns', 1],
] as const;

/** Formats nanoseconds as a duration such as `1m30s`. */
function formatNanoseconds(nanoseconds: number | undefined): string | undefined {
  if (nanoseconds === undefined) return undefined;
  let rest = nanoseconds;
  const parts = UNITS.map(([unit, size]) => {
    const count = Math.floor(rest / size);
    rest -= count * size;
    return count > 0 ? `${count}${unit}` : '';
  });
  return parts.join('') || '0s';
}

function portOf({ Protocol = 'tcp', TargetPort, PublishedPort, PublishMode }: PortSpec): string | ComposeEntry {
  if (PublishMode === 'host')
    return omitUndefined({
      target: TargetPort,
      published: PublishedPort || undefined,
      protocol: Protocol,
      mode: 'host',
    });
  const suffix = Protocol === 'tcp' ? '' : `/${Protocol}`;
  return `${PublishedPort ? `${PublishedPort}:` : ''}${TargetPort}${suffix}`;
}

function mountOf(mount: MountSpec, names: Declarations): string | ComposeEntry {
  const { Type, Source = '', Target, ReadOnly = false, BindOptions, VolumeOptions, TmpfsOptions, ImageOptions } = mount;
  const isNamed = Type === 'volume' && Source !== '';
  const source = isNamed ? names.volume(mount) : Source;
  const propagation = BindOptions?.Propagation || undefined;
  const { NoCopy: nocopy = false, Subpath: subpath } = VolumeOptions ?? {};
  // Docker parses `x:/data` as a Windows drive path.
  const isDrive = /^[a-z]$/i.test(source);
  const isPlain = !subpath && !mount.Consistency && !isDrive && !`${source}${Target}`.includes(':');
  if (isPlain && (isNamed || Type === 'bind')) {
    const options = [...(ReadOnly ? ['ro'] : []), ...(nocopy ? ['nocopy'] : []), ...(propagation ? [propagation] : [])];
    return [source, Target, ...(options.length > 0 ? [options.join(',')] : [])].join(':');
  }
  if (isPlain && Type === 'volume' && !ReadOnly && !VolumeOptions) return Target;
  return omitUndefined({
    type: Type,
    source: source || undefined,
    target: Target,
    read_only: ReadOnly || undefined,
    consistency: mount.Consistency || undefined,
    bind: propagation && { propagation },
    volume: nonEmpty(omitUndefined({ nocopy: nocopy || undefined, subpath: subpath || undefined })),
    tmpfs: TmpfsOptions && nonEmpty(omitUndefined({ size: TmpfsOptions.SizeBytes || undefined })),
    image: ImageOptions && nonEmpty(omitUndefined({ subpath: ImageOptions.Subpath || undefined })),
  });
}

/** Undefined if the service is attached only to its stack's default network. */
function networksOf(key: string, { TaskTemplate }: ServiceSpec, names: Declarations): unknown {
  const attachments = (TaskTemplate.Networks ?? []).map(({ Target, Aliases, DriverOpts }) => {
    const { key: name, hasAliases } = names.network(Target);
    // Docker appends the service name to the aliases.
    const aliases = hasAliases && Aliases?.at(-1) === key ? Aliases.slice(0, -1) : (Aliases ?? []);
    return [
      name,
      nonEmpty(omitUndefined({ aliases: nonEmpty(aliases), driver_opts: nonEmpty(DriverOpts) })) ?? null,
    ] as const;
  });
  if (attachments.some(([, options]) => options !== null)) return Object.fromEntries(attachments);
  const keys = attachments.map(([name]) => name);
  return keys.join() === 'default' ? undefined : nonEmpty(keys);
}

const DEFAULT_FILE_MODE = 0o444;

/** A secret or config reference. Uses the short syntax if all other fields have Docker's defaults. */
function fileOf({ File }: FileReference, source: string): string | ComposeEntry {
  const { Name = source, UID = '0', GID = '0', Mode = DEFAULT_FILE_MODE } = File ?? {};
  const overrides = omitUndefined({
    target: Name === source ? undefined : Name,
    uid: UID === '0' ? undefined : UID,
    gid: GID === '0' ? undefined : GID,
    mode: Mode === DEFAULT_FILE_MODE ? undefined : Mode,
  });
  return nonEmpty(overrides) ? { source, ...overrides } : source;
}
