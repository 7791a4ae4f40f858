import { isIP } from 'node:net';
import { isOneShot } from '../../model/jobs/one-shot.ts';
import { isScheduled } from '../../model/jobs/schedule.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { substitute } from '../variables.ts';
import { linksOf } from './networks.ts';
import { compact, durationOf, isGlobal, labelsOf, replicasOf, type ServiceContext } from './translation.ts';

/** When a service starts, when it counts as up, and when it is restarted. Pure. */

/** Swarm kills an unhealthy task, where Compose lets it run. A first start, with its migrations, may take this long. */
const PATIENCE_MS = 600_000;
const DEFAULT_INTERVAL_MS = 30_000;
/** For an image's own check, whose interval is not known here. Ten minutes at an interval of 5 s. */
const IMAGE_CHECK_RETRIES = 120;

export interface Lifecycle {
  readonly dependsOn: readonly string[];
  readonly healthcheck: object | undefined;
  readonly restartPolicy: object;
  /** Service labels to add. */
  readonly labels: Readonly<Record<string, string>>;
  /** A name of the service that its health check uses. It resolves only as the host name until the check passes. */
  readonly ownName: string | undefined;
}

export function lifecycleOf(context: ServiceContext): Lifecycle {
  const { deploy = {} } = context.service;
  const declared = { ...(deploy.mode && { mode: deploy.mode }), labels: labelsOf(deploy.labels) };
  const isDeclaredJob = isOneShot(declared) || isScheduled(declared.labels);
  const isJob = isDeclaredJob || isAwaitedAs('service_completed_successfully', context);
  const healthcheck = isJob ? { disable: true } : healthcheckOf(context);
  const hasCheck = healthcheck !== undefined && !healthcheck.disable;
  return {
    dependsOn: dependenciesOf(context),
    healthcheck,
    restartPolicy: restartPolicyOf(context, isJob, hasCheck),
    labels: isJob && !isDeclaredJob ? { [LABEL.oneShot]: 'true' } : {},
    ownName: hasCheck ? ownNameIn(context) : undefined,
  };
}

const isAwaitedAs = (condition: string, { key, translation }: ServiceContext): boolean =>
  [...translation.project.services.values()].some(({ value }) => value.depends_on?.[key]?.condition === condition);

function dependenciesOf({ service, translation, refuse, warn }: ServiceContext): readonly string[] {
  const declared = Object.entries(service.depends_on ?? {});
  if (declared.some(([, { restart }]) => restart))
    warn('depends_on', 'restart: true under depends_on is ignored: a service is not restarted when its dependency is');
  const all = [...declared, ...linksOf(service).map(([key]) => [key, { required: true }] as const)];
  const present = all.flatMap(([key, { required = true }]) => {
    if (translation.project.services.has(key)) return key;
    if (required)
      refuse(`depends_on.${key}`, `it depends on ${key}, which is not declared, or whose profile is not enabled`);
    return [];
  });
  return [...new Set(present)].sort();
}

function healthcheckOf(context: ServiceContext): Readonly<Record<string, unknown>> | undefined {
  const { service, refuse, warn } = context;
  const { healthcheck: check } = service;
  const isAwaited = isAwaitedAs('service_healthy', context);
  if (check?.disable || check?.test?.[0] === 'NONE') return { disable: true };
  const isForCluster =
    service.deploy?.update_config !== undefined || (replicasOf(service) ?? 1) > 1 || isGlobal(service);
  if (!check) return isForCluster ? undefined : isAwaited ? { retries: IMAGE_CHECK_RETRIES } : { disable: true };
  if (!isForCluster && callsPublicHost(context)) {
    const problem = 'the health check calls a public name, which does not reach a task until that check has passed';
    if (isAwaited) refuse('healthcheck.test', `${problem}: call localhost instead, in an override file`);
    else warn('healthcheck.test', `${problem}, so skep disables it`);
    return { disable: true };
  }
  const minimum = isForCluster ? 0 : Math.ceil(PATIENCE_MS / (check.interval || DEFAULT_INTERVAL_MS));
  return compact({
    ...{ test: check.test, interval: durationOf(check.interval), timeout: durationOf(check.timeout) },
    ...{ start_period: durationOf(check.start_period), retries: Math.max(check.retries ?? 0, minimum) || undefined },
  });
}

/** The test's arguments, with the variables that its shell would expand. */
function testTextOf({ service: { healthcheck, environment = {} } }: ServiceContext): string {
  const lookup = (name: string) => (Object.hasOwn(environment, name) ? (environment[name] ?? undefined) : undefined);
  const text = healthcheck?.test?.slice(1).join(' ') ?? '';
  return substitute(text, { lookup, onUnset: () => '', onRequired: () => '', onInvalid: () => '' });
}

function callsPublicHost(context: ServiceContext): boolean {
  const { service, translation } = context;
  const text = testTextOf(context);
  // With these options, curl connects to another address than the URL's. A header only names a URL.
  if (/--(resolve|connect-to|unix-socket)\b/.test(text)) return false;
  const localNames = [
    ...[service.hostname, ...(service.extra_hosts ?? []).map((line) => line.split(':')[0])],
    ...[...translation.project.services].flatMap(([key, { value }]) => [
      ...[key, value.container_name],
      ...Object.values(value.networks ?? {}).flatMap(({ aliases = [] }) => aliases),
    ]),
  ];
  const hosts = [...text.matchAll(/https?:\/\/(?:[^\s/@]*@)?([\w.-]*)/g)].map(([, host = '']) => host);
  const isPublic = (host: string): boolean =>
    host.includes('.') &&
    !isIP(host) &&
    !/\.(localhost|localdomain|internal)$/.test(host) &&
    !localNames.includes(host);
  return hosts.length > 0 && hosts.every(isPublic);
}

function ownNameIn(context: ServiceContext): string | undefined {
  const { key, service } = context;
  const aliases = Object.values(service.networks ?? {}).flatMap(({ aliases: names = [] }) => names);
  // Neither the program, nor a user or database that is named like the service, is a host.
  const words = testTextOf(context)
    .replace(/^\S+|(\s-[Uudp]\s*|--(user|username|dbname|password)[= ])\S+/g, ' ')
    .split(/[^\w.-]+/);
  return [key, service.container_name, ...aliases].find((name) => name !== undefined && words.includes(name));
}

function restartPolicyOf({ service, refuse, warn }: ServiceContext, isJob: boolean, hasCheck: boolean): object {
  const { restart = '', deploy: { restart_policy: policy } = {} } = service;
  const [written = '', attempts] = (policy?.condition ?? restart).split(':');
  const field = policy?.condition === undefined ? 'restart' : 'deploy.restart_policy.condition';
  const wanted = CONDITIONS.get(written);
  if (written !== '' && (wanted === undefined || !/^\d*$/.test(attempts ?? '')))
    refuse(field, `${field} must be one of ${[...CONDITIONS.keys()].join(', ')}`);
  // With on-failure, a server that Swarm stops as unhealthy may exit with 0, and is then never replaced.
  const isServer = !isJob && (hasCheck || (service.ports ?? []).length > 0);
  let condition = isServer ? 'any' : (wanted ?? (isJob ? 'none' : 'on-failure'));
  if (isJob && condition === 'any') {
    condition = 'on-failure';
    warn(field, 'a job is restarted only if it fails');
  } else if (!isJob && wanted === 'none')
    warn(
      field,
      isServer
        ? 'a service with ports or a health check is always restarted'
        : 'a service that is never restarted does not return after a drain or a reboot',
    );
  return compact({
    ...{ condition, delay: durationOf(policy?.delay), window: durationOf(policy?.window) },
    max_attempts: policy?.max_attempts ?? (Number(attempts) || undefined),
  });
}

const CONDITIONS: ReadonlyMap<string, string> = new Map([
  ...['always', 'unless-stopped', 'any'].map((name) => [name, 'any'] as const),
  ['on-failure', 'on-failure'],
  ...['no', 'false', 'none'].map((name) => [name, 'none'] as const),
]);
