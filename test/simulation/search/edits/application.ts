import { databaseImageOf } from '../../../../src/providers/simulated/images.ts';

/** What the author of some Compose files has in mind. skep sees only the files that are rendered from it. */
export interface Application {
  services: Service[];
  /** By the name of the data that it is meant to hold. */
  volumes: Record<string, Volume>;
  /** Services that were deleted from the files, and may be added again. */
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
  kind?: 'nfs' | 'discard';
}

/**
 * - `server`: a database, which needs the directory to itself.
 * - `writer`: writes files, possibly beside other writers.
 * - `reader`: mounts the volume read-only.
 * - `scratch`: has a cache, or one volume per node, whose contents do not matter.
 */
type Use = 'server' | 'writer' | 'reader' | 'scratch';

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

export const noApplication = (): Application => ({ services: [], volumes: {}, removed: [], names: 0 });

export const usersOf = ({ services }: Application, data: string | undefined): Service[] =>
  services.filter(({ role }) => role !== undefined && role.data === data);

export const sourceOf = ({ key, name, bind }: Volume, stack: string): string => bind ?? name ?? `${stack}_${key}`;

/** The container labels by which the oracle knows a role. skep does not read the labels of containers. */
export interface RoleLabels {
  readonly data: string;
  readonly use: Use;
  /** Where the role's volume is mounted. */
  readonly target: string;
  /** The key of the volume in the file, or the host path. */
  readonly key: string;
  /** `true` if skep knows that the data matters: it is a known database, pinned, or backed up. `volume` for other local volumes. */
  readonly guarded: string;
  /** `true` if the files have `skep.backup: none`. */
  readonly unsaved: string;
}

/** The stacks, each with its file in the format of `docker stack config`. */
export function renderStacks(app: Application, hasBackups: boolean): { name: string; compose: string[] }[] {
  const stacks = [...new Set(app.services.map(({ stack }) => stack))].sort();
  return stacks.map((name) => {
    const own = app.services.filter(({ stack }) => stack === name);
    const services = own.map((service) => [service.key, renderService(service, app, hasBackups)]);
    const volumes = own.flatMap(({ role }) => {
      const volume = app.volumes[role?.data ?? ''];
      return volume && !volume.bind ? [[volume.key, renderVolume(volume)]] : [];
    });
    const logs = own.flatMap(({ logs: key, logsName }) => (key && logsName ? [[key, { name: logsName }]] : []));
    const file = { services: Object.fromEntries(services), volumes: Object.fromEntries([...volumes, ...logs]) };
    return { name, compose: [JSON.stringify(file)] };
  });
}

const renderVolume = ({ name, kind }: Volume) => ({
  name,
  ...(kind === 'nfs' && { driver_opts: { type: 'nfs', o: 'addr=nas.example.com', device: ':/export' } }),
  ...(kind === 'discard' && { labels: { 'skep.data': 'discard' } }),
});

/** Properties that are undefined do not appear in the file. */
function renderService(service: Service, app: Application, hasBackups: boolean) {
  const { stack, image, role, pgdata, logs, mode, node, fails, dependsOn, revision } = service;
  const volume = app.volumes[role?.data ?? ''];
  const users = usersOf(app, role?.data);
  const isGuarded = users.some(
    (user) =>
      user.isHome ||
      (user.role?.use === 'server' && databaseImageOf(user.image) !== null) ||
      (hasBackups && user.backup !== undefined && user.backup !== 'none'),
  );
  const isLocalVolume = !volume?.bind && !volume?.kind && role?.use !== 'scratch';
  const guarded = !isGuarded && isLocalVolume ? 'volume' : String(isGuarded);
  const mount = role &&
    volume && {
      ...{ type: volume.bind ? 'bind' : 'volume', source: volume.bind ?? volume.key, target: role.target },
      ...(role.use === 'reader' && { read_only: true }),
    };
  const isUnsaved = users.some(({ backup }) => backup === 'none');
  const labels: RoleLabels | undefined = role &&
    volume && { ...role, key: volume.bind ?? volume.key, guarded, unsaved: String(isUnsaved) };
  const hasDependency = app.services.some((other) => other.stack === stack && other.key === dependsOn);
  return {
    image,
    labels,
    environment: { PGDATA: pgdata, REVISION: revision?.toString() },
    volumes: [...(mount ? [mount] : []), ...(logs ? [{ type: 'volume', source: logs, target: '/logs' }] : [])],
    ...(hasDependency && { depends_on: [dependsOn] }),
    deploy: {
      ...(mode === 'global' ? { mode } : { replicas: service.replicas }),
      labels: {
        'skep.data': service.isHome ? 'home' : undefined,
        'skep.backup': service.backup,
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
