import { isIP } from 'node:net';
import { isOneShot } from '../../model/jobs/one-shot.ts';
import { isScheduled } from '../../model/jobs/schedule.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { lookupIn, substitute } from '../variables.ts';
import { linksOf } from './networks.ts';
import { compact, durationOf, isGlobal, labelsOf, replicasOf, type ServiceContext } from './translation.ts';

/** When a service starts, when it counts as up, and when it is restarted. Pure. */

/** Swarm kills an unhealthy task, where Compose lets it run. A first start, with its migrations, may take this long. */
const PATIENCE_MS = 600_000;
const DEFAULT_INTERVAL_MS = 30_000;
const DEFAULT_RETRIES = 3;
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
  const ownName = hasCheck ? ownNameIn(context) : undefined;
  checkListenAddresses(context, context.service.hostname || ownName);
  return {
    dependsOn: dependenciesOf(context),
    healthcheck,
    restartPolicy: restartPolicyOf(context, isJob, hasCheck),
    labels: isJob && !isDeclaredJob ? { [LABEL.oneShot]: 'true' } : {},
    ownName,
  };
}

const isAwaitedAs = (condition: string, { key, translation }: ServiceContext): boolean =>
  [...translation.project.services.values()].some(({ value }) => value.depends_on?.[key]?.condition === condition);

const isExposed = ({ key, service, translation }: ServiceContext): boolean =>
  (service.ports ?? []).length > 0 || translation.routes.some((route) => route.service === key);

/** A service that nothing calls, and whose file restarts it only if it fails, such as a seed that inherits a health check. */
function mayFinish(context: ServiceContext): boolean {
  const { key, service, translation } = context;
  const isNeeded = [...translation.project.services.values()].some(
    ({ value }) => Object.hasOwn(value.depends_on ?? {}, key) || linksOf(value).some(([target]) => target === key),
  );
  return (
    !isNeeded &&
    !isExposed(context) &&
    /^on-failure(:|$)/.test(service.deploy?.restart_policy?.condition ?? service.restart ?? '')
  );
}

function dependenciesOf({ service, translation, refuse, warn }: ServiceContext): readonly string[] {
  const declared = Object.entries(service.depends_on ?? {});
  if (declared.some(([, { restart }]) => restart))
    warn('depends_on', 'restart: true under depends_on is ignored: a service is not restarted when its dependency is');
  const all = [...declared, ...linksOf(service).map(([key]) => [key, { required: true }] as const)];
  const present = all.flatMap(([key, { required = true }]) => {
    if (translation.project.services.has(key)) return key;
    if (required)
      refuse(
        `depends_on.${key}`,
        `it depends on ${key}, which is not declared, or whose profile is not enabled: correct the name, enable the profile, or remove the dependency`,
      );
    return [];
  });
  return [...new Set(present)].sort();
}

function healthcheckOf(context: ServiceContext): Readonly<Record<string, unknown>> | undefined {
  const { service, translation, refuse, warn } = context;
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
  const isAdjusted = translation.edition >= 2 && !isForCluster;
  // A task that has been healthy counts as a server, so its exit would fail the deployment.
  if (isAdjusted && mayFinish(context)) {
    warn(
      'healthcheck',
      'a service with restart: on-failure and no port, route or dependent may finish, so skep disables its health check: to keep the check, use restart: always',
    );
    return { disable: true };
  }
  const written = check.interval || DEFAULT_INTERVAL_MS;
  const isSlow = written > DEFAULT_INTERVAL_MS;
  if (isSlow)
    warn(
      'healthcheck.interval',
      `a task gets no traffic until its first health check has passed, ${isAdjusted ? 'so skep shortens the interval to 30s' : 'so each start is an outage of up to one interval: use 30s or less'}`,
    );
  const interval = isSlow && isAdjusted ? DEFAULT_INTERVAL_MS : written;
  // A shorter interval must not make Docker stop the task sooner.
  const retries =
    interval < written ? Math.ceil(((check.retries || DEFAULT_RETRIES) * written) / interval) : (check.retries ?? 0);
  const minimum = isForCluster ? 0 : Math.ceil(PATIENCE_MS / interval);
  return compact({
    test: check.test,
    interval: durationOf(check.interval && interval),
    timeout: durationOf(check.timeout),
    start_period: durationOf(check.start_period),
    retries: Math.max(retries, minimum) || undefined,
  });
}

/** The test's arguments, with the variables that its shell would expand. */
function testTextOf({ service: { healthcheck, environment = {} } }: ServiceContext): string {
  return substitute(healthcheck?.test?.slice(1).join(' ') ?? '', { lookup: lookupIn(environment) });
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

const ownNamesOf = ({ key, service }: ServiceContext): readonly string[] => [
  ...[key, ...(service.container_name ? [service.container_name] : [])],
  ...Object.values(service.networks ?? {}).flatMap(({ aliases = [] }) => aliases),
];

/** Under Compose, a service's name is the address of its container. On a swarm it is a virtual IP, which no task has. */
function checkListenAddresses(context: ServiceContext, hostname: string | undefined): void {
  const names = ownNamesOf(context).filter((name) => name !== hostname);
  for (const [variable, value] of Object.entries(context.service.environment ?? {})) {
    const hosts = (value ?? '').split(/[\s,]+/).map((address) => address.replace(/^\w+:\/\/|:\d+\/?$/g, ''));
    if (
      /(?<!ADVERTISED?_)LISTEN|(^|_)BIND(_(ADDR|HOST|IP)|$)/i.test(variable) &&
      hosts.some((host) => names.includes(host))
    )
      context.warn(
        'environment',
        "a task cannot listen on its service's name, which is a virtual IP on a swarm: use 0.0.0.0",
        variable,
        `${context.key} (${variable})`,
      );
  }
}

function ownNameIn(context: ServiceContext): string | undefined {
  // Neither the program, nor a user or database that is named like the service, is a host.
  const words = testTextOf(context)
    .replace(/^\S+|(\s-[Uudp]\s*|--(user|username|dbname|password)[= ])\S+/g, ' ')
    .split(/[^\w.-]+/);
  return ownNamesOf(context).find((name) => words.includes(name));
}

function restartPolicyOf(context: ServiceContext, isJob: boolean, hasCheck: boolean): object {
  const { service, translation, refuse, warn } = context;
  const { restart = '', deploy: { restart_policy: policy } = {} } = service;
  const [written = '', attempts] = (policy?.condition ?? restart).split(':');
  const field = policy?.condition === undefined ? 'restart' : 'deploy.restart_policy.condition';
  const wanted = CONDITIONS.get(written);
  if (written !== '' && (wanted === undefined || !/^\d*$/.test(attempts ?? '')))
    refuse(field, `${field} must be one of ${[...CONDITIONS.keys()].join(', ')}`);
  // With on-failure, a server that Swarm stops as unhealthy may exit with 0, and is then never replaced.
  // This default is frozen, because another policy would restart tasks. `isStoppedServer` covers the other servers.
  const hasPorts = (service.ports ?? []).length > 0;
  const restartsAlways = !isJob && (hasCheck || hasPorts) && !(translation.edition >= 2 && mayFinish(context));
  let condition = restartsAlways ? 'any' : (wanted ?? (isJob ? 'none' : 'on-failure'));
  if (isJob && condition === 'any') {
    condition = 'on-failure';
    warn(field, 'a job is restarted only if it fails');
  } else if (!isJob && wanted === 'none')
    warn(
      field,
      restartsAlways
        ? 'a service with ports or a health check is always restarted'
        : 'a service that is never restarted does not return after a drain or a reboot',
    );
  else if (restartsAlways && wanted === 'on-failure' && !isExposed(context) && !isAwaitedAs('service_healthy', context))
    warn(
      field,
      'a service with a health check is restarted even after it succeeds: if it is meant to finish, set healthcheck.disable: true',
    );
  return compact({
    condition,
    delay: durationOf(policy?.delay),
    window: durationOf(policy?.window),
    max_attempts: policy?.max_attempts ?? (Number(attempts) || undefined),
  });
}

const CONDITIONS: ReadonlyMap<string, string> = new Map([
  ...['always', 'unless-stopped', 'any'].map((name) => [name, 'any'] as const),
  ['on-failure', 'on-failure'],
  ...['no', 'false', 'none'].map((name) => [name, 'none'] as const),
]);
