import { memoryEntries } from '../../../../src/compose/project/entries.ts';
import { readProject } from '../../../../src/compose/read-project.ts';
import { volumeKeyOfPath } from '../../../../src/model/data/storage.ts';
import { sha256 } from '../../../../src/model/hash.ts';
import { shippedImageName } from '../../../../src/model/shipped-images.ts';
import { FORMAT_FIELD } from '../../../../src/model/stack.ts';

/** What the author of some Compose files has in mind. skep sees only the files that are rendered from it. */
export interface Application {
  format: 'Stack' | 'Compose';
  /** The entry that `skep deploy` writes: edition 2, with built images and the `VOLUME`s of images. */
  isNewEntry: boolean;
  services: Service[];
  /** By the name of the data that it is meant to hold. */
  volumes: Record<string, Volume>;
  /** Services that were deleted from the files, or whose profile is off, and may be added again. */
  removed: Service[];
  /** How many names were given out. */
  names: number;
}

export interface Volume {
  key: string;
  /** The volume's `name:`. */
  name?: string;
  /** A host path that is mounted instead of a volume. */
  bind?: string;
  /** `bound`: a volume whose options bind a host directory. */
  kind?: 'nfs' | 'bound' | 'discard';
  /** The exported or bound directory. */
  device?: string;
  /** With `format: Compose`: the project's directory `./KEY`, which is listed under `data`. */
  isDirectory?: true | undefined;
}

/**
 * - `server`: a database, which needs the directory to itself.
 * - `writer`: writes files, possibly beside other writers.
 * - `reader`: mounts the volume read-only.
 * - `sampler`: mounts the volume read-only on every node, and reads whatever it finds there.
 * - `scratch`: has a cache, or one volume per node, whose contents do not matter.
 */
type Use = 'server' | 'writer' | 'reader' | 'sampler' | 'scratch';

export interface Service {
  stack: string;
  key: string;
  image: string;
  /** The role of a service with a volume. */
  role?: { data: string; use: Use; target: string };
  pgdata?: string;
  /** The key of a second volume, whose contents do not matter. */
  logs?: string;
  /** The explicit name of that volume. */
  logsName?: string;
  isHome?: boolean;
  /** The label `skep.backup`. */
  backup?: string;
  mode?: 'global' | 'one-per-node' | 'scheduled' | 'one-shot';
  replicas?: number;
  startsFirst?: boolean;
  /** The host name in its constraint. */
  node?: string;
  /** Its tasks fail to start, and Docker then pauses the update or rolls it back. */
  fails?: 'pause' | 'rollback';
  dependsOn?: string;
  /** Stands for any variable that has nothing to do with data. */
  revision?: number;
}

export const noApplication = (format: Application['format'] = 'Stack', isNewEntry = false): Application => ({
  format,
  isNewEntry,
  services: [],
  volumes: {},
  removed: [],
  names: 0,
});

export const usersOf = ({ services }: Application, data: string | undefined): Service[] =>
  services.filter(({ role }) => role !== undefined && role.data === data);

export const sourceOf = ({ key, name, bind }: Volume, stack: string): string => bind ?? name ?? `${stack}_${key}`;

/** The Docker names and host paths that the files mount. */
export const declaredSources = ({ services, volumes }: Application): readonly string[] =>
  services.flatMap(({ stack, role, logs, logsName }) => {
    const volume = volumes[role?.data ?? ''];
    return [volume ? sourceOf(volume, stack) : [], logs ? (logsName ?? `${stack}_${logs}`) : []].flat();
  });

/** The key that skep gives the volume for an image's `VOLUME`. */
export const imageVolumeKeyOf = (service: string, target: string): string => `${service}_${volumeKeyOfPath(target)}`;

/** Whether the files leave the service's volume to its image. After any other edit, they declare it under its old key. */
export function usesImageVolume({ key, role, replicas = 1 }: Service, app: Application): boolean {
  const volume = app.volumes[role?.data ?? ''];
  if (!role || volume?.key !== imageVolumeKeyOf(key, role.target)) return false;
  return !(volume.name ?? volume.bind ?? volume.kind) && replicas === 1 && usersOf(app, role.data).length === 1;
}

/** Undefined unless `skep deploy` builds the service's image. */
export const builtImageOf = ({ stack, image }: Service, { isNewEntry }: Application): string | undefined =>
  isNewEntry && image.startsWith('example/') ? shippedImageName(stack, 'amd64', sha256(image)) : undefined;

type Entry = Partial<Parameters<typeof readProject>[0]>;

/** What `skep deploy` has read from the images. That of a stateless service has `VOLUME /tmp`. */
function entryOf(services: readonly Service[], app: Application): Entry {
  if (!app.isNewEntry) return {};
  const built = services.flatMap((service) => {
    const image = builtImageOf(service, app);
    return image ? [[service.key, image]] : [];
  });
  const imageVolumes = services.flatMap((service) => {
    if (usesImageVolume(service, app)) return [[service.key, [service.role?.target]]];
    return service.key.startsWith('api') ? [[service.key, ['/tmp']]] : [];
  });
  return { edition: 2, built: Object.fromEntries(built), imageVolumes: Object.fromEntries(imageVolumes) };
}

/** The container labels by which the oracle knows a role. skep does not read the labels of containers. */
export interface RoleLabels {
  readonly data: string;
  readonly use: Use;
  /** Where the role's volume is mounted. */
  readonly target: string;
  /** `true` if the files have `skep.backup: none`. */
  readonly unsaved: string;
}

/** The stacks, each with its file in the format of `docker stack config`. */
export function renderStacks(app: Application): { name: string; compose: string[] }[] {
  const stacks = [...new Set(app.services.map(({ stack }) => stack))].sort();
  return stacks.map((name) => {
    const own = app.services.filter(({ stack }) => stack === name);
    const services = own.map((service) => [service.key, renderService(service, app)]);
    const volumes = own.flatMap((service) => {
      const volume = usesImageVolume(service, app) ? undefined : app.volumes[service.role?.data ?? ''];
      return volume && !volume.bind && (!volume.isDirectory || volume.name) ? [[volume.key, renderVolume(volume)]] : [];
    });
    const logs = own.flatMap(({ logs: key, logsName }) => (key ? [[key, { name: logsName }]] : []));
    const file = { services: Object.fromEntries(services), volumes: Object.fromEntries([...volumes, ...logs]) };
    if (app.format === 'Stack') return { name, compose: [JSON.stringify(file)] };
    const off = app.removed.flatMap(({ stack, key, image }) =>
      stack === name ? [[key, { image, profiles: ['off'] }]] : [],
    );
    const data = own.flatMap(({ role }) => {
      const { isDirectory, key } = app.volumes[role?.data ?? ''] ?? {};
      return isDirectory ? `./${key}` : [];
    });
    const project = { ...file, services: { ...Object.fromEntries(off), ...file.services } };
    return { name, compose: [translated(name, project, data, entryOf(own, app))] };
  });
}

const translations = new Map<string, string>();
const MAX_TRANSLATIONS = 200;

/** What the loader makes of a project with `format: Compose`, in the form that a simulated cluster takes. */
export function translated(
  name: string,
  project: { readonly services: object },
  data: readonly string[],
  entry: Entry = {},
): string {
  const text = JSON.stringify(project);
  const cacheKey = `${name} ${JSON.stringify(entry)} ${text}`;
  const cached = translations.get(cacheKey);
  if (cached) return cached;
  const read = memoryEntries(new Map([['/specs/compose.yaml', Buffer.from(text)]]));
  const { file, errors } = readProject(
    { ...entry, name, compose: ['compose.yaml'], env: null, data: [...data] },
    '/specs',
    read,
  );
  if (errors.size > 0) throw new Error(`the loader refuses ${text}: ${[...errors].join('; ')}`);
  const written = Object.entries(project.services).map(([key, service]) => [
    key,
    [{ [FORMAT_FIELD]: 'Compose' }, service],
  ]);
  const result = JSON.stringify({ ...file, written: Object.fromEntries(written) });
  if (translations.size >= MAX_TRANSLATIONS) translations.clear();
  translations.set(cacheKey, result);
  return result;
}

const renderVolume = ({ name, kind, device }: Volume) => ({
  name,
  ...(kind === 'nfs' && { driver_opts: { type: 'nfs', o: 'addr=nas.example.com', device: `:${device}` } }),
  ...(kind === 'bound' && { driver_opts: { type: 'none', o: 'bind', device } }),
  ...(kind === 'discard' && { labels: { 'skep.data': 'discard' } }),
});

/** Properties that are undefined do not appear in the file. */
function renderService(service: Service, app: Application) {
  const { stack, image, role, pgdata, logs, mode, node, fails, dependsOn, revision } = service;
  const volume = usesImageVolume(service, app) ? undefined : app.volumes[role?.data ?? ''];
  const users = usersOf(app, role?.data);
  const path = volume?.isDirectory ? `./${volume.key}` : volume?.bind;
  const mount = role &&
    volume && {
      ...{ type: path ? 'bind' : 'volume', source: path ?? volume.key, target: role.target },
      ...(['reader', 'sampler'].includes(role.use) && { read_only: true }),
    };
  const isUnsaved = users.some(({ backup }) => backup === 'none');
  const labels: RoleLabels | undefined = role && { ...role, unsaved: String(isUnsaved) };
  const hasDependency = app.services.some((other) => other.stack === stack && other.key === dependsOn);
  return {
    image,
    build: builtImageOf(service, app) && '.',
    labels,
    environment: { PGDATA: pgdata, REVISION: revision?.toString() },
    volumes: [...(mount ? [mount] : []), ...(logs ? [{ type: 'volume', source: logs, target: '/logs' }] : [])],
    ...(hasDependency && { depends_on: [dependsOn] }),
    deploy: {
      ...(mode === 'global' ? { mode } : { replicas: service.replicas }),
      labels: {
        'skep.data': service.isHome ? 'home' : undefined,
        'skep.backup': service.backup,
        'skep.plain-files': app.isNewEntry && role?.use === 'writer' && !mode ? 'true' : undefined,
        'skep.schedule': mode === 'scheduled' ? '*/2 * * * *' : undefined,
        'skep.one-shot': mode === 'one-shot' ? 'true' : undefined,
        'skep.simulated': fails && 'fails',
      },
      placement: {
        constraints: node ? [`node.hostname==${node}`] : [],
        ...(mode === 'one-per-node' && { max_replicas_per_node: 1 }),
      },
      update_config: { order: service.startsFirst ? 'start-first' : undefined, failure_action: fails },
    },
  };
}
