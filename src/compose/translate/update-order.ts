import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import { userOf } from '../../model/data/data-users.ts';
import { withNonPlainData } from '../../model/data/non-plain-data.ts';
import { isDatabase, PLAIN_FILES_ADVICE } from '../../model/data/plain-files.ts';
import { isOneShot } from '../../model/jobs/one-shot.ts';
import { isScheduled } from '../../model/jobs/schedule.ts';
import { versionedMountsOf } from '../../model/restart-risks.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { parseDockerSize } from '../bytes.ts';
import { serviceFactsOf, storageFactsOf } from '../service-data.ts';
import { dependenciesOf } from '../service-needs.ts';
import type { ComposeService, StackFile } from '../stack-file.ts';

/**
 * Which services of edition 2 start their new task before they stop the old one. The result is part of their hash. Pure.
 *
 * skep leaves `failure_action` at `pause`, and withdraws a failed version itself. Docker's own rollback returns to the
 * previous spec even if that has never been healthy, and then stops the task that still serves.
 */

type Entry = Pick<StackDeclaration, 'routes' | 'plainFiles'>;

interface Deploy {
  readonly update_config?: { readonly order?: string };
  readonly placement?: { readonly max_replicas_per_node?: number };
  readonly resources?: { readonly limits?: { readonly memory?: string }; readonly reservations?: object };
}

/** Two tasks of this size may not fit on a small server. */
const MAX_MEMORY_LIMIT = 2 ** 30;

/** @param file without the ports that routes take over */
export function withUpdateOrders(file: StackFile, stack: Entry): StackFile {
  const services = Object.entries(file.services).map(([key, service]) => {
    const { update_config: update } = deployOf(service);
    if (update?.order || isJob(service) || gapOf(key, file, stack) !== null) return [key, service];
    return [key, { ...service, deploy: { ...service.deploy, update_config: { ...update, order: 'start-first' } } }];
  });
  return { ...file, services: Object.fromEntries(services) };
}

/** Why requests to the service may fail during a release, and what would prevent that. Null if they do not. */
export function gapOf(key: string, file: StackFile, stack: Entry): string | null {
  const service = file.services[key] ?? {};
  const { order } = deployOf(service).update_config ?? {};
  const check = hasHealthCheck(service) ? null : 'it has no health check: add a healthcheck that calls it over HTTP';
  if (order === 'start-first') return check;
  if (order) return `its file sets order: ${order}`;
  const veto = vetoOf(service, file);
  if (veto !== null) return veto;
  if (!answersRequests(key, file, stack)) {
    // Accepting such a check would change the hash of existing services.
    const lacksScheme = /\b(curl|wget)\b(?!.*https?:\/\/)/s.test(String(service.healthcheck?.test));
    const advice = lacksScheme ? ': start the address in its healthcheck with http://' : '';
    return `no route or HTTP health check shows that it answers requests${advice}`;
  }
  return [check, describeWrites(key, file, stack)].filter(Boolean).join('; and ') || null;
}

const deployOf = ({ deploy = {} }: ComposeService) => deploy as Deploy;
const hasReplicas = ({ deploy }: ComposeService): boolean => Number(deploy?.replicas ?? 1) > 1;
export const isJob = ({ deploy = {} }: ComposeService): boolean =>
  isOneShot(deploy) || isScheduled(deploy.labels ?? {});

/** The translation sets only `retries` for an image's own check. */
const hasHealthCheck = ({ healthcheck }: ComposeService): boolean => healthcheck !== undefined && !healthcheck.disable;

export const isDeclaredDatabase = (service: ComposeService, { volumes }: StackFile): boolean =>
  isDatabase({ ...storageFactsOf('', service, volumes), image: service.image });

export const usesHostNetwork = ({ networks = {} }: ComposeService, file: StackFile): boolean =>
  Object.keys(networks).some((name) => file.networks?.[name]?.name === 'host');

/** Why two tasks must not, or cannot, run at once. */
function vetoOf(service: ComposeService, file: StackFile): string | null {
  const { deploy, ports = [], volumes = [] } = service;
  const { placement, resources } = deployOf(service);
  if (isDeclaredDatabase(service, file)) return 'a database must not run twice';
  if (deploy?.mode === 'global') return 'it is a global service';
  if (usesHostNetwork(service, file)) return 'it uses the host network';
  if (ports.some(({ mode }) => mode === 'host')) return 'two tasks cannot bind one host port: use a route instead';
  if (placement?.max_replicas_per_node) return 'max_replicas_per_node may leave no room for a second task';
  if (volumes.some(({ source }) => source?.endsWith('docker.sock'))) return 'it mounts the Docker socket';
  const isLarge =
    resources?.reservations || parseDockerSize(String(resources?.limits?.memory ?? 0)) >= MAX_MEMORY_LIMIT;
  return isLarge ? 'two tasks may not fit: remove its reservations, and keep its memory limit below 1 GiB' : null;
}

/** Workers, schedulers and bots usually have no route, no HTTP check and one replica, and must not run twice. */
const answersRequests = (key: string, file: StackFile, stack: Entry): boolean =>
  hasReplicas(file.services[key] ?? {}) || receivesRequests(key, file, stack);

/** Whether a route or a published port leads to the service, directly or through a service that depends on it. */
export function receivesRequests(key: string, { services }: StackFile, { routes = [] }: Entry): boolean {
  const service = services[key] ?? {};
  const isRouted = (name: string): boolean => routes.some((route) => route.service === name);
  const isExposed = (name: string): boolean => isRouted(name) || (services[name]?.ports ?? []).length > 0;
  if (isRouted(key)) return true;
  const isReached = Object.entries(services).some(
    ([name, other]) => isExposed(name) && (name === key || dependenciesOf(other).includes(key)),
  );
  return isReached && (!hasHealthCheck(service) || /https?:\/\//.test(String(service.healthcheck?.test)));
}

/** Which mounts one task may need to itself, or null. Even a scratch path may have a PID file. */
function describeWrites(key: string, file: StackFile, { plainFiles }: Entry): string | null {
  const service = withNonPlainData(serviceFactsOf('', key, file), { name: '', plainFiles });
  if (service.labels[LABEL.plainFiles] === 'true' || hasReplicas(file.services[key] ?? {})) return null;
  const user = userOf(service);
  const targets = Object.entries(user.targets).flatMap(([source, to]) => (user.readOnly.includes(source) ? [] : to));
  if (targets.length === 0) return null;
  // The plan's sentence about a failed release has the advice for data that matters.
  return `it writes to ${targets.join(', ')}${versionedMountsOf(user).length > 0 ? '' : `: ${PLAIN_FILES_ADVICE}`}`;
}
