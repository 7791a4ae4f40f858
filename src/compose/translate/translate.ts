import { resolve } from 'node:path';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import { SKEP } from '../../model/commands.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { isWithin } from '../project/entries.ts';
import type { Project, ProjectDeclaration } from '../project/load-project.ts';
import type { Reader } from '../project/reader.ts';
import type { ProjectService } from '../project/schema.ts';
import { dataOf, localSourcesIn, storageFactsOf } from '../service-data.ts';
import type { ComposeService, StackFile } from '../stack-file.ts';
import { hasTraefikLabels, traefikSetupOf } from '../traefik.ts';
import { declaredFilesOf, projectPathOf } from './content.ts';
import { deployOf } from './deploy.ts';
import { SERVICE_KEYS } from './keys.ts';
import { lifecycleOf } from './lifecycle.ts';
import { mountsOf } from './mounts.ts';
import { networksOf } from './networks.ts';
import { withPlainFiles } from './plain-files.ts';
import { portsOf } from './ports.ts';
import {
  applyRules,
  compact,
  durationOf,
  isGlobal,
  labelsOf,
  resetAdvice,
  type ServiceContext,
  subjectOf,
  type Translation,
  withoutTemplates,
} from './translation.ts';

/**
 * Translates a Compose project into a stack file (schema 3.10) that means the same on a swarm. Any change to the result
 * restarts users' services. Pure.
 */

export interface TranslatedProject {
  readonly file: StackFile;
  /** See `Translation`. */
  readonly generated: ReadonlyMap<string, Buffer>;
}

/** Errors, warnings and the files that were read go to `reader`. After an error, the result must not be deployed. */
export function translate(
  project: Project,
  {
    name: stack,
    edition = 1,
    data = [],
    routes = [],
    imageVolumes = {},
    plainFiles = {},
  }: ProjectDeclaration & Pick<StackDeclaration, 'imageVolumes'>,
  reader: Reader,
): TranslatedProject {
  const translation: Translation = {
    stack,
    edition,
    project,
    reader,
    routes,
    traefik: traefikSetupOf(project, reader.entry),
    dataPaths: data.map((path) => resolve(project.directory, path)),
    sections: { networks: new Map(), volumes: new Map(), configs: new Map(), secrets: new Map() },
    generated: new Map(),
    warnings: new Map(),
    imageVolumes: new Map(Object.entries(imageVolumes)),
  };
  const translated = [...project.services].map(([key, { value: service }]) => {
    const context = { ...subjectOf(translation, 'services', key), translation, key, service };
    return [key, serviceOf(context)] as const;
  });
  const sections = Object.entries(translation.sections).map(([name, items]) => [name, Object.fromEntries(items)]);
  const resources = Object.fromEntries(sections) as Omit<StackFile, 'services'>;
  const services = Object.fromEntries(translated.map(([key, service]) => [key, withPin(stack, service, resources)]));
  const binds = [...project.services.values()].flatMap(({ value }) => value.volumes ?? []);
  for (const path of translation.dataPaths)
    if (!binds.some(({ isRelative, source = '' }) => isRelative && isWithin(path, source)))
      reader.warnings.add(
        `data lists ${projectPathOf(path, translation)}, but no service mounts it: remove it from data in the stack's entry`,
      );
  for (const [text, { location, subjects }] of translation.warnings)
    reader.warnings.add(`${location}: ${[...subjects].join(', ')}: ${text}`);
  return { file: withPlainFiles({ services, ...resources }, plainFiles), generated: translation.generated };
}

/** A virtual IP forgets a connection that is idle for 15 minutes. */
const KEEPALIVE = { 'net.ipv4.tcp_keepalive_time': '600' };

function serviceOf(context: ServiceContext): ComposeService {
  const { service } = context;
  applyRules(SERVICE_KEYS, service, context);
  checkImage(context);
  checkSecurityOptions(context);
  if (context.translation.traefik?.provider === 'swarm' && hasTraefikLabels(service))
    context.warn('labels', "Traefik's Swarm provider reads only deploy.labels: move the labels there");
  const passed = Object.entries(service).filter(([key]) => SERVICE_KEYS[key as keyof ProjectService].result === 'Same');
  const lifecycle = lifecycleOf(context);
  const files = declaredFilesOf(context);
  const volumes = mountsOf(context, files);
  const variables = Object.entries(service.environment ?? {});
  return compact({
    ...Object.fromEntries(passed),
    ...(service.extra_hosts && { extra_hosts: extraHostsOf(context) }),
    entrypoint: entrypointOf(context),
    hostname: hostnameOf(context, lifecycle.ownName),
    environment: Object.fromEntries(
      variables.flatMap(([name, value]) => (value === null ? [] : [[name, withoutTemplates(value)]])),
    ),
    labels: labelsOf(service.labels),
    stop_grace_period: durationOf(service.stop_grace_period),
    sysctls: { ...(service.network_mode !== 'host' && KEEPALIVE), ...labelsOf(service.sysctls) },
    networks: networksOf(context),
    ports: portsOf(context),
    volumes,
    ...files,
    depends_on: lifecycle.dependsOn,
    healthcheck: lifecycle.healthcheck,
    deploy: deployOf(context, lifecycle),
  });
}

function checkImage({ service: { image, build }, refuse, warn }: ServiceContext): void {
  if (!image)
    refuse(
      'build',
      build ? `its image has not been built: run ${SKEP.deploy()}` : 'it has no image: set image or build',
    );
  else if (build)
    warn('build', `not built, so the nodes pull its image: to build it, run ${SKEP.deploy()} with --build or --push`);
}

function checkSecurityOptions({ service, refuse, warn }: ServiceContext): void {
  for (const option of service.security_opt ?? []) {
    const name = /^(no-new-privileges)([:=]true)?$|^label[:=]disable$/.exec(option);
    if (name) warn('security_opt', `a stack cannot set ${name[1] ?? 'label:disable'}, so it is ignored`, option);
    else if (!/^no-new-privileges[:=]false$/.test(option))
      refuse('security_opt', `a stack cannot set security options${resetAdvice('security_opt')}`, option);
  }
}

/** Compose reads `host=A,B` as two entries. */
function extraHostsOf({ service: { extra_hosts: lines = [] }, translation, warn }: ServiceContext): readonly string[] {
  return lines.flatMap((line) => {
    if (!line.includes(',')) return line;
    const [host, addresses = ''] = line.split(/:(.*)/s);
    if (translation.edition >= 2)
      return addresses.split(',').map((address) => `${host}:${address.replace(/[[\]]/g, '')}`);
    warn('extra_hosts', 'Swarm does not split the addresses of an extra host: write one entry for each');
    return line;
  });
}

/** Swarm ignores an empty list. With one empty word, Docker drops the image's command too. */
function entrypointOf({ service: { entrypoint, command }, refuse }: ServiceContext): readonly string[] | undefined {
  if (entrypoint?.length !== 0) return entrypoint ?? undefined;
  if (!command?.length)
    refuse('entrypoint', "on a swarm, an empty entrypoint also removes the image's command: set command");
  return [''];
}

/** Of the 63 characters of a host name, the slot of a global service takes 25. */
const MAX_HOSTNAME_PREFIX = 37;

/** Each task is a new container, and programs such as RabbitMQ store their data under the host name. */
function hostnameOf({ key, service, translation, warn }: ServiceContext, ownName: string | undefined): string {
  const { hostname } = service;
  if (hostname && ownName && hostname !== ownName)
    warn(
      'healthcheck.test',
      "the health check uses the service's own name, which does not resolve until that check has passed: use localhost",
    );
  if (hostname) return withoutTemplates(hostname);
  if (ownName) return ownName;
  if (service.network_mode === 'host') return '{{.Node.Hostname}}';
  const prefix = `${translation.stack}-${key}`.replace(/[^a-zA-Z\d-]/g, '-');
  return `${prefix.slice(0, isGlobal(service) ? MAX_HOSTNAME_PREFIX : 58)}-{{.Task.Slot}}`;
}

/** Under Compose, a service always finds its data, because there is only one server. */
function withPin(stack: string, service: ComposeService, resources: Omit<StackFile, 'services'>): ComposeService {
  const { deploy = {} } = service;
  const sources = localSourcesIn(storageFactsOf(stack, service, resources.volumes));
  const hasLocalData = sources.some((source) => !source.includes('{{.Task.Slot}}'));
  if (!hasLocalData || deploy.labels?.[LABEL.data] !== undefined || !dataOf(stack, service, resources)) return service;
  return { ...service, deploy: { ...deploy, labels: { ...deploy.labels, [LABEL.data]: 'home' } } };
}
