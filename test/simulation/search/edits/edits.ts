import { databaseImageOf } from '../../../../src/providers/simulated/images.ts';
import type { Dice } from '../../../../src/simulation/dice.ts';
import {
  type Application,
  imageVolumeKeyOf,
  type Service,
  sourceOf,
  usersOf,
  usesImageVolume,
  type Volume,
} from './application.ts';

/** The edits that people make to Compose files. Each mutates the application, and returns null if it does not apply. */

interface EditContext {
  readonly app: Application;
  readonly dice: Dice;
  readonly hasBackups: boolean;
  readonly hostnames: readonly string[];
  /** The node that has the current copy of some data. */
  nodeOf(data: string): string | undefined;
  /** Whether the author has confirmed a hold about the volume that has some data. */
  wasAsked?(data: string): boolean;
}

type Edit = (context: EditContext) => string | null;
type WithRole = Service & { role: NonNullable<Service['role']> };

const PG_DIRECTORY = '/var/lib/postgresql/data';
const nameOf = ({ stack, key }: Service): string => `${stack}_${key}`;
const newName = (app: Application, prefix: string): string => `${prefix}${++app.names}`;

const isKnownDatabase = ({ role, image }: Service): boolean => role?.use === 'server' && !!databaseImageOf(image);
const isOldPostgres = (service: Service): boolean =>
  service.role?.use === 'server' && databaseImageOf(service.image)?.directory === PG_DIRECTORY;
/** Its data directory is on the image's anonymous volume. */
const missesItsMount = (service: Service): boolean =>
  isOldPostgres(service) &&
  !(service.pgdata ? service.pgdata.startsWith(`${service.role?.target}`) : service.role?.target === PG_DIRECTORY);
const isJob = ({ mode }: Service): boolean => mode === 'scheduled' || mode === 'one-shot';
/** The service that the data was created for. */
const isOwner = ({ role, key, mode }: Service): boolean =>
  (role?.use === 'server' || role?.use === 'writer') && mode === undefined && !/^(worker|twin)/.test(key);

const isGlobalServer = ({ role, mode }: Service): boolean => role?.use === 'server' && mode === 'global';

/** An edit of one service that has a volume. */
const onVolume =
  (
    applies: (service: WithRole, volume: Volume, context: EditContext) => boolean,
    change: (service: WithRole, volume: Volume, context: EditContext) => string | null,
  ): Edit =>
  (context) => {
    const candidates = context.app.services.flatMap((service) => {
      const volume = context.app.volumes[service.role?.data ?? ''];
      return volume && applies(service as WithRole, volume, context) ? { service: service as WithRole, volume } : [];
    });
    if (candidates.length === 0) return null;
    const { service, volume } = context.dice.pick(candidates);
    const name = nameOf(service);
    const what = change(service, volume, context);
    return what && `${name}: ${what}`;
  };

function set(service: Service, fields: { [Key in keyof Service]?: Service[Key] | undefined }): string {
  Object.assign(service, fields);
  return Object.entries(fields)
    .map(([field, value]) => (value === undefined ? `no ${field}` : `${field} ${value}`))
    .join(', ');
}

function add({ app, dice }: EditContext, prefix: string, fields: Partial<Service>): string {
  const key = newName(app, prefix);
  const stack = dice.pick([...app.services.map((other) => other.stack), app.services.length > 1 ? 'blog' : 'shop']);
  const service = { stack, key, image: `example/${key}:1`, ...fields };
  app.services.push(service);
  const { stack: _, key: _key, ...rest } = service;
  const volume = app.volumes[service.role?.data ?? ''];
  // The files of a new project often leave the volume of a server to its image.
  const isOnlyServer = service.role?.use === 'server' && prefix !== 'twin';
  if (app.isNewEntry && isOnlyServer && volume && !volume.isDirectory && app.names % 3 === 0)
    volume.key = imageVolumeKeyOf(key, service.role?.target ?? '');
  return `add ${nameOf(service)} ${JSON.stringify({ ...rest, volume })}`;
}

function newData({ app }: EditContext, volume: Partial<Volume> = {}): string {
  const data = newName(app, 'data');
  const isDirectory = app.format === 'Compose' && !volume.kind && !volume.bind && app.names % 3 === 1;
  app.volumes[data] = { key: data, device: `/export/${data}`, ...(isDirectory && { isDirectory }), ...volume };
  return data;
}

function addDatabase(context: EditContext, image: string): string {
  const { dice, app } = context;
  const known = databaseImageOf(image);
  const target = known?.volume ?? known?.directory.replace(/\/data$/, '') ?? '/var/lib/ledger';
  const place = known ? dice.pick(['volume', 'volume', 'volume', 'volume', 'volume', 'bind', 'nfs']) : 'volume';
  const data = newData(
    context,
    place === 'nfs' ? { kind: place } : place === 'bind' ? { bind: `/srv/db${app.names}` } : {},
  );
  return add(context, 'db', {
    ...{ image, role: { data, use: 'server', target }, isHome: place !== 'nfs' && dice.chance(0.6) },
    ...(!known && dice.chance(0.5) && { backup: 'stop' }),
  });
}

/** The only user of a new volume, with a constraint on its node. */
const addConstrained =
  (prefix: string, fields: Partial<Service>, use: 'server' | 'writer', target: string): Edit =>
  (context) =>
    context.hostnames.length === 0
      ? null
      : add(context, prefix, {
          ...fields,
          role: { data: newData(context), use, target },
          node: context.dice.pick(context.hostnames),
        });

/** Another user of a volume, in the stack of its owner. */
const addUser = (prefix: string, use: 'writer' | 'reader', modes: readonly Service['mode'][]): Edit =>
  onVolume(
    (service) => isOwner(service) && (use === 'reader' || service.role.use === 'writer'),
    ({ stack, key, role, isHome = false }, _, context) => {
      const mode = context.dice.pick(modes);
      return add(context, prefix, {
        ...{ stack, role: { data: role.data, use, target: '/files' }, ...(mode && { mode }) },
        ...(!mode && isHome && context.dice.chance(0.5) && { isHome }),
        ...(context.dice.chance(0.5) && { dependsOn: key }),
      });
    },
  );

/** Gives the volume its present name explicitly, so that it no longer depends on the key or the stack. */
function keepName(volume: Volume | undefined, stack: string): void {
  if (volume && !volume.bind) Object.assign(volume, { name: sourceOf(volume, stack), isDirectory: undefined });
}

function renameStack({ app, dice }: EditContext, keepsNames: boolean): string | null {
  if (app.services.length === 0) return null;
  const [from, to] = [dice.pick(app.services).stack, newName(app, 'store')];
  for (const service of app.services.filter(({ stack }) => stack === from)) {
    if (keepsNames) keepName(app.volumes[service.role?.data ?? ''], from);
    if (keepsNames) delete service.logs;
    service.stack = to;
  }
  return `rename stack ${from} to ${to}`;
}

const moveToStack = (keepsName: boolean): Edit =>
  onVolume(isOwner, ({ stack, role }, volume, { app, dice }) => {
    const to = dice.pick([...app.services.map((other) => other.stack), 'db'].filter((other) => other !== stack));
    if (to === undefined) return null;
    if (keepsName) keepName(volume, stack);
    for (const user of usersOf(app, role.data)) {
      if (keepsName) delete user.logs;
      user.stack = to;
    }
    return `move to stack ${to}`;
  });

const withImage = (applies: RegExp, next: (image: string, dice: Dice) => string): Edit =>
  onVolume(
    (service) => service.role.use === 'server' && applies.test(service.image),
    (service, _, { dice }) => set(service, { image: next(service.image, dice) }),
  );

function nextMajor(image: string): string {
  if (/mariadb/.test(image)) return image.replace(/:.*/, image.endsWith('10.11') ? ':11.4' : ':12.0');
  return image.replace(/(:|:pg)(\d+)(\.\d+)?/, (_, prefix, major) => `${prefix}${Number(major) + 1}`);
}

/** As the release notes of PostgreSQL 18 advise, the mount moves too. */
function upgrade(service: WithRole): string {
  const what = set(service, { image: nextMajor(service.image) });
  if (!service.pgdata) service.role.target = databaseImageOf(service.image)?.volume ?? service.role.target;
  return what;
}

function addAgain({ app, dice }: EditContext, change?: (service: WithRole) => string): string | null {
  const candidates = app.removed.filter(
    (service) => usersOf(app, service.role?.data).length === 0 && (!change || isKnownDatabase(service)),
  );
  if (candidates.length === 0) return null;
  const service = dice.pick(candidates);
  app.removed.splice(app.removed.indexOf(service), 1);
  app.services.push(service);
  return `add ${nameOf(service)} again${change ? ` with ${change(service as WithRole)}` : ''}`;
}

/** skep must deploy these without a hold. */
export const HARMLESS = {
  'add-postgres': (context) => addDatabase(context, context.dice.pick(['postgres:16', 'postgres:16', 'postgres:17'])),
  'add-database': (context) =>
    addDatabase(
      context,
      context.dice.pick([
        ...['postgres:18', 'postgres:16-alpine', 'pgvector/pgvector:pg16', 'mariadb:10.11'],
        ...['bitnami/mariadb:10.11', 'bitnami/postgresql:16', 'example/ledger:1'],
      ]),
    ),
  'add-redis': (context) =>
    add(context, 'kv', {
      ...{ image: 'redis:7', role: { data: newData(context), use: 'server', target: '/data' } },
      isHome: context.dice.chance(0.5),
    }),
  'add-bound-database': (context) =>
    add(context, 'db', {
      ...{ image: 'postgres:17', isHome: true },
      role: { data: newData(context, { kind: 'bound' }), use: 'server', target: PG_DIRECTORY },
    }),
  'add-global-database': addConstrained('db', { image: 'postgres:17', mode: 'global' }, 'server', PG_DIRECTORY),
  'add-lone-job': addConstrained('job', { mode: 'scheduled' }, 'writer', '/reports'),
  // Docker cannot change the mode of a service, so this needs a new name.
  'global-to-pinned': onVolume(isGlobalServer, (service) =>
    set(service, { key: service.key.replace('db', 'pinned'), mode: undefined, node: undefined, isHome: true }),
  ),
  // With `format: Compose`, a service with a volume is pinned to one node.
  'add-sampler': onVolume(
    (service, { kind, bind }, { app }) => isOwner(service) && !kind && !bind && app.format === 'Stack',
    ({ stack, role }, _, context) =>
      add(context, 'exporter', {
        stack,
        role: { ...role, use: 'sampler', target: '/files' },
        mode: 'one-per-node',
        replicas: 3,
      }),
  ),
  'add-files': (context) =>
    add(context, 'web', {
      ...{ role: { data: newData(context), use: 'writer', target: '/uploads' }, isHome: context.dice.chance(0.6) },
      ...(context.dice.chance(0.5) && { backup: 'files' }),
    }),
  'add-scratch': (context) => {
    const mode = context.dice.pick([undefined, 'global', 'one-per-node'] as const);
    const role = { data: newData(context, mode ? {} : { kind: 'discard' }), use: 'scratch', target: '/cache' } as const;
    return add(context, 'cache', { role, ...(mode && { mode }), ...(mode === 'one-per-node' && { replicas: 2 }) });
  },
  'add-stateless': (context) => add(context, 'api', { replicas: context.dice.pick([1, 2]) }),
  'add-client': (context) => add(context, 'psql', { image: 'postgres:17', mode: 'one-shot' }),
  'add-writer': addUser('worker', 'writer', [undefined]),
  'add-reader': addUser('proxy', 'reader', [undefined]),
  'add-job': addUser('job', 'writer', ['scheduled', 'one-shot']),
  'add-volume': onVolume(
    (service) => isOwner(service) && !service.logs,
    (service, _, { app }) => set(service, { logs: newName(app, 'logs'), logsName: undefined }),
  ),
  'change-variable': ({ app, dice }) => {
    const service = app.services.length > 0 && dice.pick(app.services);
    return service ? `${nameOf(service)}: ${set(service, { revision: ++app.names })}` : null;
  },
  'update-image': onVolume(
    ({ image }) => image.startsWith('example/'),
    (service, _, { app }) => set(service, { image: service.image.replace(/:.*/, `:${++app.names}`) }),
  ),
  'minor-version': withImage(/^postgres:\d/, (image, dice) =>
    image.replace(/(:\d+)(\.\d+)?/, `$1.${dice.between(2, 9)}`),
  ),
  'labelled-variant': onVolume(
    (service) => isKnownDatabase(service) && /^postgres:[\d.]+$/.test(service.image) && service.backup !== 'none',
    (service) =>
      set(service, { image: service.image.replace(/.*:(\d+).*/, 'pgvector/pgvector:pg$1'), backup: 'postgres' }),
  ),
  'rename-service': onVolume(
    () => true,
    (service, _, { app }) => set(service, { key: newName(app, service.key.replace(/\d+$/, '')) }),
  ),
  'rename-volume-keeping-name': onVolume(isOwner, ({ stack }, volume, { app }) => {
    keepName(volume, stack);
    volume.key = newName(app, 'volume');
    return `volume ${JSON.stringify(volume)}`;
  }),
  'rename-stack-keeping-names': (context) => renameStack(context, true)?.concat(', keeping its volumes') ?? null,
  'move-service-keeping-name': (context) => moveToStack(true)(context)?.concat(', keeping its volume') ?? null,
  'rename-scratch': onVolume(
    ({ role }) => role.use === 'scratch',
    (_, volume, { app }) => `volume ${Object.assign(volume, { key: newName(app, 'volume') }).key}`,
  ),
  'move-files': onVolume(
    ({ role }) => role.use === 'writer',
    ({ role }, _, { app }) => `mount at ${Object.assign(role, { target: newName(app, '/srv/files') }).target}`,
  ),
  'move-mount-and-pgdata': onVolume(
    (service) => isOldPostgres(service) && !service.pgdata && service.role.target === PG_DIRECTORY,
    (service) => {
      service.role.target = '/pgdata';
      return `mount at /pgdata, ${set(service, { pgdata: '/pgdata' })}`;
    },
  ),
  'start-first': onVolume(
    (service) => isKnownDatabase(service) || (service.role.use === 'writer' && !isJob(service)),
    (service) => set(service, { startsFirst: true }),
  ),
  'add-home': onVolume(
    (service, { kind }) => isOwner(service) && !service.isHome && kind !== 'nfs',
    (service) => set(service, { isHome: true }),
  ),
  'drop-home': onVolume(
    ({ isHome = false, replicas = 1 }) => isHome && replicas === 1,
    (service) => set(service, { isHome: undefined }),
  ),
  'end-backups': onVolume(isOwner, (service) => set(service, { backup: 'none' })),
  'constrain-to-data': onVolume(
    (service, { kind }, { nodeOf }) => isOwner(service) && kind !== 'nfs' && nodeOf(service.role.data) !== undefined,
    (service, _, { nodeOf }) => set(service, { node: nodeOf(service.role.data) }),
  ),
  remove: onVolume(isOwner, (service, _, { app }) => {
    const users = usersOf(app, service.role.data);
    app.services = app.services.filter((other) => !users.includes(other));
    app.removed.push(service);
    return 'remove, with the other users of its volume';
  }),
  'add-again': (context) => addAgain(context),
} satisfies Record<string, Edit>;

const renameVolume = (volume: Volume, app: Application): string => {
  Object.assign(volume, { key: newName(app, 'volume'), name: undefined, bind: undefined });
  return `volume ${volume.key}`;
};

/** These lose data or backups if they are deployed as they are, or make the deployment fail. */
export const HARMFUL = {
  'rename-volume': onVolume(isOwner, (_, volume, { app }) => renameVolume(volume, app)),
  'rename-service-and-volume': onVolume(
    isOwner,
    (service, volume, { app }) => `${set(service, { key: newName(app, 'main') })}, ${renameVolume(volume, app)}`,
  ),
  'rename-everything': onVolume(
    (service) => isOwner(service) && !isKnownDatabase(service),
    (service, volume, { app }) =>
      `${set(service, { key: newName(app, 'main'), image: `mirror.example/${service.image.replace(/^mirror\.example\//, '')}` })}, ${renameVolume(volume, app)}`,
  ),
  'rename-job-volume': onVolume(
    (service, _, { app }) => isJob(service) && usersOf(app, service.role.data).length === 1,
    (_, volume, { app }) => renameVolume(volume, app),
  ),
  'change-device': onVolume(
    (service, { bind, isDirectory }, { app }) =>
      isOwner(service) &&
      isKnownDatabase(service) &&
      !bind &&
      !isDirectory &&
      usersOf(app, service.role.data).every(({ stack }) => stack === service.stack),
    (_, volume, { app, dice }) => {
      const kind = volume.kind === 'nfs' ? dice.pick(['nfs', undefined] as const) : 'nfs';
      return `volume ${JSON.stringify(Object.assign(volume, { kind, device: newName(app, '/export/other') }))}`;
    },
  ),
  // Two servers whose constraints exclude each other are meant to have a copy each.
  'move-global': onVolume(
    (service, _, { app }) => isGlobalServer(service) && usersOf(app, service.role.data).length === 1,
    (service, _, { dice, hostnames }) => set(service, { node: dice.pick(hostnames) }),
  ),
  'second-redis': onVolume(
    ({ image }) => image.includes('redis'),
    ({ key: _, logs: _logs, ...service }, _volume, context) => add(context, 'twin', structuredClone(service)),
  ),
  // Another stack gives the same directory another volume name.
  'copy-to-staging': onVolume(
    (service, { kind, name }) =>
      isOwner(service) && !missesItsMount(service) && !name && (kind === 'nfs' || kind === 'bound'),
    ({ key: _, logs: _logs, ...service }, _volume, context) =>
      add(context, 'twin', { ...structuredClone(service), stack: 'staging' }),
  ),
  'rename-stack': (context) => renameStack(context, false),
  'move-service': moveToStack(false),
  'exchange-volumes': onVolume(isOwner, ({ stack, role }, volume, { app, dice }) => {
    const others = app.services.filter(
      (other) =>
        isOwner(other) && other.stack === stack && other.role?.use === role.use && other.role.data !== role.data,
    );
    const other = others.length > 0 ? dice.pick(others) : undefined;
    const [data = '', exchanged] = [other?.role?.data, app.volumes[other?.role?.data ?? '']];
    if (!other || !exchanged || exchanged.kind !== volume.kind) return null;
    Object.assign(app.volumes, { [role.data]: exchanged, [data]: volume });
    return `exchange volumes with ${nameOf(other)}`;
  }),
  'volume-to-bind': onVolume(
    (service, { kind }) => isKnownDatabase(service) && !kind,
    (_, volume, { app }) =>
      `bind ${Object.assign(volume, { bind: newName(app, '/srv/data'), isDirectory: undefined }).bind}`,
  ),
  'move-mount': onVolume(
    // A twin would keep writing the same data elsewhere.
    (service, _, { app }) =>
      isOwner(service) &&
      isOldPostgres(service) &&
      usersOf(app, service.role.data).filter(isKnownDatabase).length === 1,
    ({ role }) => {
      role.target = role.target === PG_DIRECTORY ? '/var/lib/postgresql' : PG_DIRECTORY;
      return `mount at ${role.target}`;
    },
  ),
  'change-pgdata': onVolume(isOldPostgres, (service, _, { app }) =>
    set(service, { pgdata: `${service.role.target}/${newName(app, 'pgdata')}` }),
  ),
  'major-version': onVolume(isKnownDatabase, upgrade),
  'rename-and-major-version': onVolume(
    isKnownDatabase,
    (service, _, { app }) => `${set(service, { key: newName(app, 'main') })}, ${upgrade(service)}`,
  ),
  'add-again-with-major-version': (context) => addAgain(context, upgrade),
  latest: withImage(/^postgres:1[67]/, () => 'postgres:latest'),
  alpine: withImage(/^postgres:\d/, (image) => (image.endsWith('-alpine') ? image.slice(0, -7) : `${image}-alpine`)),
  variant: withImage(/^postgres:[\d.]+$/, (image) => image.replace(/.*:(\d+).*/, 'pgvector/pgvector:pg$1')),
  'drop-backup-label': onVolume(
    ({ backup }) => backup !== undefined,
    (service) => set(service, { backup: undefined }),
  ),
  'second-replica': onVolume(
    (service) => isKnownDatabase(service) && service.isHome === true,
    (service) => set(service, { replicas: 2 }),
  ),
  'second-server': onVolume(
    (service) => isKnownDatabase(service) && !missesItsMount(service),
    ({ key: _, logs: _logs, ...service }, _volume, context) => add(context, 'twin', structuredClone(service)),
  ),
  'constrain-elsewhere': onVolume(
    (service, { kind }, { hostnames }) => isOwner(service) && kind !== 'nfs' && hostnames.length > 0,
    (service, _, { dice, hostnames }) => set(service, { node: dice.pick(hostnames) }),
  ),
  'add-failing': (context) => add(context, 'broken', { fails: 'pause' }),
  fail: onVolume(isOwner, (service, _, { dice }) => set(service, { fails: dice.pick(['pause', 'rollback'] as const) })),
} satisfies Record<string, Edit>;

/** Only the search of the gate alone draws these, so that the seeds of the full search keep their schedules. */
export const GATE_EDITS = {
  // The second commit of a rename.
  'add-again-renamed': ({ app, dice, wasAsked }) => {
    const candidates = app.removed.filter(
      ({ role }) => role && usersOf(app, role.data).length === 0 && !wasAsked?.(role.data),
    );
    const service = candidates.length > 0 && dice.pick(candidates);
    const volume = service && app.volumes[service.role?.data ?? ''];
    if (!service || !volume || volume.kind) return null;
    app.removed.splice(app.removed.indexOf(service), 1);
    app.services.push(service);
    return `add ${nameOf(service)} again with ${set(service, { key: newName(app, 'main') })}, ${renameVolume(volume, app)}`;
  },
  // The name of the volume for an image's `VOLUME` follows that of its service.
  'rename-service-on-image-volume': onVolume(
    (service, _, { app }) => usesImageVolume(service, app),
    (service, volume, { app }) => {
      const what = set(service, { key: newName(app, 'main') });
      volume.key = imageVolumeKeyOf(service.key, service.role.target);
      return what;
    },
  ),
} satisfies Record<string, Edit>;

export const EDITS: Readonly<Record<string, Edit>> = { ...HARMLESS, ...HARMFUL };
