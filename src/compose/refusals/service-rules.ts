import { parseDockerSize } from '../bytes.ts';
import { imageProblem } from '../images.ts';
import type { ComposeService } from '../stack-file.ts';

import type { StackFileError } from './refusal.ts';
import { templateProblem } from './templates.ts';

/**
 * Service errors that the Docker CLI accepts but swarm managers reject. Follows swarmkit's
 * `manager/controlapi/service.go` and moby's `daemon/cluster/convert`. Pure.
 */
export function* serviceErrors(stack: string, key: string, service: ComposeService): Generator<StackFileError> {
  const path = ['services', key];
  const errorAt = (field: string, message: string, substring?: string): StackFileError => ({
    path: [...path, ...field.split('.')],
    message: `service ${key} ${message}`,
    ...(substring !== undefined && { word: substring }),
  });
  const { image = '', deploy = {}, hostname, environment = {}, volumes = [], ports = [] } = service;

  const name = `${stack}_${key}`;
  if (!/^[a-z\d]([-_]*[a-z\d]+)*$/i.test(name))
    yield {
      path,
      message: `service ${key} has an invalid name: use only letters, digits, - and _, and do not end with - or _`,
    };
  if (name.length > MAX_SERVICE_NAME_LENGTH)
    yield {
      path,
      message: `service ${key} has an invalid name: ${name} is longer than ${MAX_SERVICE_NAME_LENGTH} characters; shorten it, or choose a shorter stack name, as with --name`,
    };

  if (image === '')
    yield {
      path,
      message: `service ${key} has no image${service.build ? ': Swarm does not build images, so specify the one that your pipeline builds' : ''}`,
    };
  else {
    const problem = imageProblem(image);
    if (problem) yield errorAt('image', `has invalid image ${image}: ${problem}, so write it as [REGISTRY/]NAME[:TAG]`);
  }

  for (const [field, allowed] of ENUM_FIELDS) {
    const value = valueAt(deploy, field);
    if (value !== undefined && !allowed.includes(String(value)))
      yield errorAt(
        `deploy.${field}`,
        `has invalid ${field.split('.').at(-1)} ${value}: must be one of ${allowed.join(', ')}`,
      );
  }
  for (const field of NON_NEGATIVE_FIELDS)
    if (String(valueAt(deploy, field) ?? '').startsWith('-'))
      yield errorAt(`deploy.${field}`, `has a negative ${field.split('.').at(-1)}: use 0s or more`);
  for (const field of ['update_config', 'rollback_config'] as const) {
    const ratio = Number(valueAt(deploy, `${field}.max_failure_ratio`) ?? 0);
    if (ratio < 0 || ratio > 1)
      yield errorAt(`deploy.${field}.max_failure_ratio`, 'has a max_failure_ratio that is not between 0 and 1');
  }
  if (deploy.update_config && String(deploy.mode).endsWith('-job'))
    yield errorAt('deploy.update_config', 'is a job, and jobs do not support update_config: remove it');

  for (const constraint of deploy.placement?.constraints ?? []) {
    const problem = constraintProblem(constraint);
    if (problem)
      yield errorAt('deploy.placement.constraints', `has invalid constraint "${constraint}": ${problem}`, constraint);
  }

  for (const kind of ['limits', 'reservations'] as const) {
    const { memory = 0, cpus = 0 } = (valueAt(deploy, `resources.${kind}`) ?? {}) as Resources;
    const bytes = parseDockerSize(String(memory));
    if (bytes > 0 && bytes < MIN_MEMORY_BYTES)
      yield errorAt(`deploy.resources.${kind}.memory`, 'specifies less than the minimum of 4M of memory');
    if (Number(cpus) > 0 && Number(cpus) < MIN_CPUS)
      yield errorAt(`deploy.resources.${kind}.cpus`, 'specifies less than the minimum of 0.001 cpus');
  }

  const published = new Set<string>();
  for (const { published: port, protocol = 'tcp', mode } of ports) {
    if (deploy.endpoint_mode === 'dnsrr' && mode !== 'host')
      yield errorAt('deploy.endpoint_mode', 'publishes a port, which requires mode: host with endpoint_mode dnsrr');
    if (!port) continue;
    if (published.has(`${port}/${protocol}`))
      yield errorAt('ports', `publishes port ${port}/${protocol} twice: remove one of them`, String(port));
    published.add(`${port}/${protocol}`);
  }

  const targets = new Set<string>();
  for (const { target = '', bind } of volumes) {
    if (targets.has(target))
      yield errorAt('volumes', `has duplicate mount point ${target}: remove one of the mounts`, target);
    targets.add(target);
    if (bind?.propagation && !PROPAGATIONS.includes(bind.propagation))
      yield errorAt(
        'volumes',
        `has invalid propagation ${bind.propagation}: must be one of ${PROPAGATIONS.join(', ')}`,
        bind.propagation,
      );
  }

  for (const [field, value] of Object.entries(service.healthcheck ?? {}))
    if (/^[\d.]+(ns|us|µs)$/.test(String(value)))
      yield errorAt(`healthcheck.${field}`, `has a ${field} below 1ms in its health check`);

  const templates = [
    ['hostname', hostname],
    ...Object.entries(environment).map(([variable, value]) => [`environment.${variable}`, value] as const),
    ...volumes.flatMap(({ source, target }) => [['volumes', source] as const, ['volumes', target] as const]),
  ] as const;
  for (const [field, text] of templates) {
    const problem = typeof text === 'string' && text.includes('{{') ? templateProblem(text) : null;
    if (problem) yield errorAt(field, `has an invalid template in ${field}: ${problem}`, '{{');
  }
}

interface Resources {
  readonly memory?: string | number;
  readonly cpus?: string | number;
}

/** The length limit of a DNS label. */
const MAX_SERVICE_NAME_LENGTH = 63;
const MIN_MEMORY_BYTES = 4 * 1024 ** 2;
const MIN_CPUS = 0.001;
const ACTIONS = ['pause', 'continue', 'rollback'];
const PROPAGATIONS = ['private', 'rprivate', 'shared', 'rshared', 'slave', 'rslave'];
const ENUM_FIELDS: readonly (readonly [field: string, allowed: readonly string[]])[] = [
  ['restart_policy.condition', ['none', 'on-failure', 'any']],
  ['update_config.failure_action', ACTIONS],
  ['rollback_config.failure_action', ACTIONS],
  ['endpoint_mode', ['vip', 'dnsrr']],
];
const NON_NEGATIVE_FIELDS = [
  'restart_policy.delay',
  'restart_policy.window',
  'update_config.delay',
  'update_config.monitor',
  'rollback_config.delay',
  'rollback_config.monitor',
];

const valueAt = (fields: object, path: string): unknown =>
  path.split('.').reduce<unknown>((value, key) => (value as Record<string, unknown> | undefined)?.[key], fields);

/** Follows the parser in swarmkit's `manager/constraint`. */
function constraintProblem(constraint: string): string | null {
  const [, key, value] = /^(.*?)(?:==|!=)(.*)$/s.exec(constraint) ?? [];
  if (key === undefined || value === undefined) return 'expected == or !=';
  if (!/^[a-z_][\w\-.]+$/i.test(key.trim()))
    return `${key.trim() || 'nothing'} is not a valid property name: use one such as node.hostname or node.labels.NAME`;
  if (!/^[a-z0-9:\-_\s.*()?+[\]\\^$|/]+$/i.test(value.trim()))
    return 'the value contains invalid characters: remove any quotes, commas and = from it';
  return null;
}
