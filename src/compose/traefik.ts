import { basename, join } from 'node:path';
import type { ReadEntry } from './project/entries.ts';
import type { Project } from './project/load-project.ts';
import type { ProjectService } from './project/schema.ts';

/** How a project's own Traefik finds its services. Pure. */

export type TraefikSetup =
  | { readonly provider: 'swarm' }
  | {
      readonly provider: 'docker';
      /** The services through which Traefik reads the containers of one node: itself, or a proxy for the socket. */
      readonly readers: readonly string[];
      /** The services that it finds by their container labels. */
      readonly backends: readonly string[];
    };

const CONFIG_FILES = ['traefik.yml', 'traefik.yaml', 'traefik.toml'];
/** Traefik 3 has a provider of its own for Swarm. In earlier versions, it is a mode of the Docker provider. */
const SWARM_PROVIDER = /providers[._]swarm(?!=false)|^[ \t]+swarm:|swarmmode(?![ \t]*[=:][ \t]*["']?false)/im;

export const hasTraefikLabels = ({ labels = {} }: ProjectService): boolean =>
  Object.keys(labels).some((name) => name.startsWith('traefik.')) && labels['traefik.enable'] !== 'false';

const MIDDLEWARE_LABEL = /^(traefik\.\w+\.middlewares\.([^.]+)\.(\w+))/i;
const RESTRICTING_TYPES = ['basicauth', 'digestauth', 'forwardauth', 'ipallowlist', 'ipwhitelist'];

/**
 * `restrictions`: the start of the labels of each middleware that restricts access. `external`: the middlewares that the
 * service uses, but does not define.
 */
export function traefikMiddlewaresOf({ labels, deploy }: ProjectService) {
  const all = Object.entries({ ...labels, ...deploy?.labels });
  const defined = all.flatMap(([key]) => {
    const [, label, name, type = ''] = MIDDLEWARE_LABEL.exec(key) ?? [];
    return label ? { label, name, isRestriction: RESTRICTING_TYPES.includes(type.toLowerCase()) } : [];
  });
  const used = all
    .flatMap(([key, value]) => (/^traefik\..+\.middlewares$/i.test(key) ? String(value ?? '').split(',') : []))
    .map((name) => name.trim());
  const isDefined = (reference: string): boolean =>
    defined.some(({ name }) => name === reference.replace(/@(docker|swarm)$/, ''));
  return {
    restrictions: [...new Set(defined.flatMap(({ label, isRestriction }) => (isRestriction ? label : [])))],
    external: [...new Set(used.filter((name) => name !== '' && !isDefined(name)))],
  };
}

const bindsSocket = ({ volumes = [] }: ProjectService): boolean =>
  volumes.some(({ source }) => source?.endsWith('docker.sock'));

/** Null if the project has no Traefik, or one that does not read Docker. */
export function traefikSetupOf(project: Project, read: ReadEntry): TraefikSetup | null {
  const services = [...project.services].map(([key, { value }]) => ({ key, service: value }));
  const proxies = services.filter(({ key, service }) => isTraefik(key, service));
  const settings = proxies.flatMap(({ service }) => settingsOf(service, project, read)).join('\n');
  if (SWARM_PROVIDER.test(settings)) return { provider: 'swarm' };
  const readers = services.filter(
    (each) => bindsSocket(each.service) && (proxies.includes(each) || settings.includes(`//${each.key}:`)),
  );
  if (readers.length === 0) return null;
  return {
    provider: 'docker',
    readers: readers.map(({ key }) => key),
    backends: services.flatMap(({ key, service }) => (hasTraefikLabels(service) ? key : [])),
  };
}

/** A built image has no telling name. */
export const isTraefik = (key: string, { image = '', command }: ProjectService): boolean =>
  key === 'traefik' ||
  /(^|\/)traefik([:@]|$)/.test(image) ||
  (command ?? []).some((word) => word.startsWith('--providers.'));

/** The lines of its static configuration: arguments, variables and mounted files, without comments. */
function settingsOf(service: ProjectService, project: Project, read: ReadEntry): readonly string[] {
  const configs = (service.configs ?? []).flatMap(({ source = '' }) => project.configs.get(source)?.value ?? []);
  const bound = (service.volumes ?? []).flatMap(({ source = '', target, isRelative }) => {
    if (!isRelative) return [];
    const isConfig = CONFIG_FILES.includes(basename(target)) || /traefik|static/.test(basename(source));
    return [...(isConfig ? [source] : []), ...CONFIG_FILES.map((name) => join(source, name))];
  });
  const files = [...bound, ...configs.flatMap(({ file }) => file ?? [])].map(read);
  const texts = [
    ...(service.entrypoint ?? []),
    ...(service.command ?? []),
    ...Object.entries(service.environment ?? {}).map(([name, value]) => `${name}=${value}`),
    ...configs.flatMap(({ content }) => content ?? []),
    ...files.flatMap((entry) => (entry.kind === 'file' ? entry.bytes.toString() : [])),
  ];
  return texts.flatMap((text) => text.split('\n')).filter((line) => !line.trimStart().startsWith('#'));
}
