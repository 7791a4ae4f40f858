import { durationMs } from '../model/cluster-spec/duration.ts';
import type { StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { DEFAULT_WATCH } from '../model/deployment.ts';
import { type FailedRelease, failedReleaseOf, isExposedIn, type LiveStack } from './failed-releases.ts';
import { localSourcesIn, storageFactsOf } from './service-data.ts';
import { dependenciesOf } from './service-needs.ts';
import type { ComposeService, StackFile } from './stack-file.ts';
import { gapOf, isDeclaredDatabase, isJob, receivesRequests, usesHostNetwork } from './translate/update-order.ts';

/** Docker's default `stop_grace_period`. A shorter one cuts off long requests and queries. */
const DEFAULT_GRACE_PERIOD = '10s';
/** Matches the labels that tell a proxy a service's port: Traefik and Docker Flow Proxy. */
const PROXY_PORT_LABEL = /\.port$/;

const STAYS_DOWN = 'a failed release stays down until skep rollback';
const NETWORK_GAP = 'downtime in this release, until the services and any proxy are all on the new network';

/** The relevant fields of `deploy`. */
interface Deploy {
  readonly mode?: string;
  readonly replicas?: number;
  readonly labels?: Readonly<Record<string, string>>;
  readonly restart_policy?: { readonly condition?: string };
  readonly update_config?: { readonly order?: string };
}

/**
 * Returns advice, one line each, for services whose requests may fail during updates. Empty if there are none. Skips
 * stateful services, which must not run two tasks at once. Pure.
 */
export function updateGapsIn(
  stack: string,
  { services, volumes }: Pick<StackFile, 'services' | 'volumes'>,
): readonly string[] {
  const servicesByAdvice = new Map<string, string[]>();
  for (const [name, service] of Object.entries(services)) {
    const storage = storageFactsOf(stack, service, volumes);
    if (localSourcesIn(storage).length > 0 || storage.pluginData || storage.anonymousData) continue;
    for (const advice of zeroDowntimeAdviceFor(service))
      servicesByAdvice.set(advice, [...(servicesByAdvice.get(advice) ?? []), name]);
  }
  if (servicesByAdvice.size === 0) return [];
  const names = [...new Set([...servicesByAdvice.values()].flat())];
  return [
    `requests to ${names.join(', ')} may fail during updates. To fix this, set:`,
    ...[...servicesByAdvice].map(
      ([advice, affected]) => `  ${advice}${affected.length < names.length ? ` (${affected.join(', ')})` : ''}`,
    ),
  ];
}

interface ReleaseLine {
  readonly key: string;
  readonly text: string;
  /** The service has downtime, or may stay down. */
  readonly isWarning: boolean;
}

/**
 * For the plan of `skep deploy`: whether the releases of each service that answers requests have a gap, and what happens
 * if a release of such a service or of a worker fails. No text names its service, so that the plan can group them.
 * @param previous the stack's files before this release
 */
export function describeReleases(
  stack: StackDeclaration,
  file: StackFile,
  previous?: StackFile,
  live?: LiveStack,
): readonly ReleaseLine[] {
  if ((stack.edition ?? 1) < 2) return [];
  return Object.entries(file.services).flatMap(([key, service]) => {
    const isExposed = isExposedIn(file, key, stack);
    if (
      onlySleeps(service) ||
      isJob(service) ||
      live?.finished.includes(key) ||
      (!isExposed && isDeclaredDatabase(service, file))
    )
      return [];
    const { early, late } = failedReleaseOf(key, file, stack, previous, live);
    const kept =
      early.outcome === 'Keep' && !live?.down.includes(key)
        ? '; if that fails to start, the old task keeps serving'
        : '';
    const changesNetwork = previous !== undefined && hasRenamedNetwork(stack.name, key, previous, file);
    // Workers have replicas too, so replicas alone are no reason to warn of failed requests.
    const { replicas = 1, labels = {} } = (service.deploy ?? {}) as Deploy;
    const isReplicatedServer =
      replicas > 1 &&
      (gapOf(key, file, stack) === null || portOf([], labels) !== null || usesHostNetwork(service, file));
    const gap =
      isExposed || isReplicatedServer || receivesRequests(key, file, stack)
        ? [changesNetwork ? NETWORK_GAP : `${describeGap(key, file, stack)}${kept}`]
        : [];
    const isWarning =
      late.outcome !== 'Restart' || (gap.length > 0 && (changesNetwork || gapOf(key, file, stack) !== null));
    const isAdded = previous !== undefined && previous.services[key] === undefined;
    const scope =
      isAdded && [early, late].some(({ outcome }) => outcome === 'Restart') ? 'after this first release, ' : '';
    return [...gap, scope + describeFailure(early, late, stack)].map((text) => ({ key, text, isWarning }));
  });
}

/** A service that exists for `skep exec` serves nothing, so its releases cannot fail in a way that matters. */
const onlySleeps = (service: ComposeService): boolean =>
  [Reflect.get(service, 'entrypoint') ?? [], Reflect.get(service, 'command') ?? []].flat().join(' ') ===
  'sleep infinity';

/** Matches a command that names a URL, a port or a socket. */
const CALLS_LISTENER = /:\/\/|localhost|127\.0\.0\.1|\/dev\/tcp\/|\.sock|port\b|[\s:(,]\d{2,5}\b/i;
const ALWAYS_PASSES = /\|\|\s*(true|exit 0)\s*$/;

/** Whether the service's health check may pass before it listens. False if its command is unknown. */
function mayPassEarly(key: string, { services }: StackFile, { imageChecks }: StackDeclaration): boolean {
  const command = [services[key]?.healthcheck?.test ?? imageChecks?.[key]?.test ?? []].flat().join(' ');
  return command !== '' && (!CALLS_LISTENER.test(command) || ALWAYS_PASSES.test(command));
}

/** A new name makes a new network, which tasks on the old one cannot reach. */
function hasRenamedNetwork(stack: string, key: string, previous: StackFile, file: StackFile): boolean {
  const networksIn = ({ services }: StackFile) =>
    services[key] ? Object.keys(services[key].networks ?? { default: null }) : [];
  const nameIn = ({ networks }: StackFile, network: string) => networks?.[network]?.name ?? `${stack}_${network}`;
  return networksIn(file).some(
    (network) => networksIn(previous).includes(network) && nameIn(previous, network) !== nameIn(file, network),
  );
}

function describeGap(key: string, file: StackFile, stack: StackDeclaration): string {
  const gap = gapOf(key, file, stack);
  if (gap !== null) return `downtime in each release, because ${gap}`;
  // Without a virtual IP, the service's address changes with its task. skep's proxy resolves it again.
  const isRouted = stack.routes?.some(({ service }) => service === key);
  const isDnsrr = file.services[key]?.deploy?.endpoint_mode === 'dnsrr';
  const clients = Object.entries(file.services).flatMap(([name, other]) =>
    isDnsrr && !isRouted && dependenciesOf(other).includes(key) && !isJob(other) ? name : [],
  );
  if (clients.length === 0 && mayPassEarly(key, file, stack))
    return 'its new task starts first, but requests may fail if its health check passes before it listens: let that check call a URL, port or socket';
  return clients.length === 0
    ? 'no downtime, because its new task starts first'
    : `no downtime only if ${clients.join(', ')} resolves its name again, because dnsrr changes its address: nginx needs a resolver for that, see docs/guides/nginx.md`;
}

/** What happens once the old task has stopped. */
function describeFailure(
  early: FailedRelease,
  late: FailedRelease,
  { watch = DEFAULT_WATCH }: StackDeclaration,
): string {
  if (late.outcome === 'Restart') return `if a release fails within ${watch}, ${describeRestart(late)}`;
  const stays = `${STAYS_DOWN}, because ${late.because}`;
  return early.outcome === 'Restart'
    ? `if it fails to start, ${describeRestart(early)}; after that, ${stays}`
    : `once the old task has stopped, ${stays}`;
}

function describeRestart({ job, assumesNoDatabase, unless }: FailedRelease): string {
  return [
    'the previous version restarts',
    ...(job ? [`assuming that job ${job} runs and nothing else changes the database`] : []),
    ...(assumesNoDatabase ? ['assuming that it has no database'] : []),
    ...(unless ? [`unless ${unless}`] : []),
  ].join(', ');
}

/**
 * For a cluster with agents, which cannot tell what has stopped a task: the services that stay down if Docker stops them
 * and they exit with 0. See `isStoppedServer`.
 */
export function describeUnrestarted(stack: StackDeclaration, file: StackFile): ReturnType<typeof describeReleases> {
  const text = 'it may stay down after a restart of Docker: unless it is meant to finish, set restart: unless-stopped';
  return Object.entries(file.services).flatMap(([key, service]) => {
    const { restart_policy: policy } = (service.deploy ?? {}) as Deploy;
    return policy?.condition === 'on-failure' && !isExposedIn(file, key, stack) && !isJob(service)
      ? { key, text, isWarning: true }
      : [];
  });
}

function zeroDowntimeAdviceFor(service: ComposeService): readonly string[] {
  const { ports = [], healthcheck, stop_grace_period: grace } = service;
  const {
    mode = 'replicated',
    replicas = 1,
    labels = {},
    update_config: update = {},
  } = (service.deploy ?? {}) as Deploy;
  const port = portOf(ports, labels);
  // Two tasks cannot bind the same host port.
  if (port === null || mode !== 'replicated' || replicas === 0 || ports.some((mapping) => mapping.mode === 'host'))
    return [];
  const test = `[CMD, wget, -qO, /dev/null, "http://127.0.0.1:${port}/"]`;
  return [
    ...(replicas === 1 && update.order !== 'start-first' ? ['order: start-first under deploy.update_config'] : []),
    ...(healthcheck === undefined
      ? [`healthcheck: {test: ${test}, interval: 5s}, if the image has wget and no HEALTHCHECK`]
      : []),
    ...(typeof grace === 'string' && durationMs(grace) < durationMs(DEFAULT_GRACE_PERIOD)
      ? [`stop_grace_period: ${DEFAULT_GRACE_PERIOD} or more, for long-running requests`]
      : []),
  ];
}

/** The container port that a service listens on. Null if the file does not expose the service outside its stack. */
function portOf(ports: NonNullable<ComposeService['ports']>, labels: Readonly<Record<string, string>>): number | null {
  const [published] = ports.filter(({ protocol = 'tcp' }) => protocol === 'tcp');
  const proxied = Object.entries(labels).find(([name]) => PROXY_PORT_LABEL.test(name))?.[1];
  return published?.target ?? (Number(proxied) || null);
}
