import { declaredMethod } from '../model/data/backup-method.ts';
import { databaseImageOf } from '../model/data/database-image.ts';
import { type Mount, type Storage, type StorageFacts, storageOf } from '../model/data/storage.ts';
import { isBind } from '../model/data/volumes.ts';
import { isOneShot } from '../model/jobs/one-shot.ts';
import { isScheduled } from '../model/jobs/schedule.ts';
import { type DeclaredData, FORMAT_FIELD } from '../model/stack.ts';
import { LABEL } from '../model/swarm/labels.ts';
import { isDiscarded } from '../model/swarm/local-data-item.ts';
import { needsOf } from './service-needs.ts';
import type { WrittenService } from './written-fields.ts';

/** Determines from a stack's files which data its services store on their nodes. Pure. */

export interface ComposeVolume {
  readonly name?: string;
  readonly driver?: string;
  readonly driver_opts?: Readonly<Record<string, string>>;
  readonly labels?: Readonly<Record<string, string>>;
}
type Volumes = Readonly<Record<string, ComposeVolume | null>>;

/** The relevant fields of a service. */
interface Service {
  readonly image?: string;
  readonly environment?: Readonly<Record<string, string | null>>;
  readonly volumes?: readonly {
    readonly type: string;
    readonly source?: string;
    readonly target?: string;
    readonly read_only?: boolean;
  }[];
  readonly deploy?: {
    readonly labels?: Readonly<Record<string, string>>;
    readonly mode?: string;
    readonly replicas?: number | string;
    readonly placement?: { readonly constraints?: readonly string[]; readonly max_replicas_per_node?: number };
    readonly update_config?: { readonly order?: string; readonly failure_action?: string };
  };
  readonly ports?: readonly { readonly published?: number; readonly mode?: string }[];
}

/** The Docker names of the service's volumes and writable host directories on its node, unless they are discardable. */
export const localSourcesIn = ({ localData, anonymousData = [], discardedData = [] }: Storage): readonly string[] =>
  localData
    .filter((source) => !anonymousData.includes(source) && !discardedData.includes(source))
    .toSorted((a, b) => Number(isBind(a)) - Number(isBind(b)));

/**
 * Returns null if the service has no local data, its data is discardable, or it is global and so has data on every
 * node.
 */
export function dataOf(
  stack: string,
  service: Service,
  { volumes: declared }: { readonly volumes?: Volumes },
): DeclaredData | null {
  const { labels, mode, placement, replicas = 1, update_config: update } = service.deploy ?? {};
  if (isDiscarded(labels) || mode === 'global' || mode === 'global-job') return null;
  const storage = storageFactsOf(stack, service, declared);
  const { pluginData = [], discardedData = [] } = storage;
  const sources = [...localSourcesIn(storage), ...pluginData.filter((source) => !discardedData.includes(source))];
  if (sources.length === 0) return null;
  const isOnePerNode =
    placement?.max_replicas_per_node === 1 || service.ports?.some((port) => port.mode === 'host' && port.published);
  return {
    sources,
    constraints: placement?.constraints ?? [],
    ...(declaredMethod(labels ?? {}, service.image) && { isBackedUp: true }),
    ...(declaredMethod(labels ?? {}, service.image)?.way === 'postgres' && {
      database: layoutOf(storage, service),
    }),
    ...(labels?.[LABEL.data] === 'home' && { hasHome: true }),
    ...(Number(replicas) !== 1 && { replicas: Number(replicas) }),
    ...(update?.failure_action === 'rollback' && { rollsBack: true }),
    ...(update?.order === 'start-first' && isOnePerNode && { needsSpareNode: true }),
  };
}

/** What the live service will store. Null if it has no mount, is no database, and has no label about its data. */
export function declaredStorageOf(
  stack: string,
  service: Service,
  declared: Volumes = {},
  written: readonly WrittenService[] = [],
): StorageFacts | null {
  const { image = '', volumes = [], deploy: { labels = {} } = {} } = service;
  const isLabelled = LABEL.backup in labels || LABEL.data in labels;
  if (volumes.length === 0 && databaseImageOf(image) === null && !isLabelled) return null;
  return storageFactsOf(stack, service, declared, written);
}

/** A service of the file in the form of a live one, for `userOf` and the other rules for data. */
export function serviceFactsOf(
  stack: string,
  key: string,
  { services, volumes }: { readonly services: Readonly<Record<string, Service>>; readonly volumes?: Volumes },
): StorageFacts & { readonly name: string; readonly image: string } {
  const service = services[key] ?? {};
  return { ...storageFactsOf(stack, service, volumes), name: `${stack}_${key}`, image: service.image ?? '' };
}

export function storageFactsOf(
  stack: string,
  service: Service,
  declared: Volumes = {},
  written: readonly WrittenService[] = [],
): StorageFacts {
  const { image = '', environment = {}, volumes = [], deploy = {} } = service;
  const { labels = {}, mode = 'replicated', replicas = 1, placement } = deploy;
  const mounts = volumes.map(({ type, source, target = '', read_only: isReadOnly }): Mount => {
    if (type !== 'volume' || !source) return { type, source, target, isReadOnly };
    const { name = `${stack}_${source}`, driver, driver_opts: options, labels: ownLabels } = declared[source] ?? {};
    return { type, source: name, target, isReadOnly, driver, options, labels: ownLabels };
  });
  const env = Object.entries(environment).map(([name, value]) => `${name}=${value ?? ''}`);
  const isJob = isOneShot(deploy) || isScheduled(labels);
  const named = volumes.flatMap(({ type, source = '' }) => {
    const name = type === 'volume' ? declared[source]?.name : undefined;
    return name === undefined ? [] : [[name, source] as const];
  });
  const isGlobal = mode.startsWith('global');
  return {
    ...storageOf({ image, env, mounts, labels }),
    ...(named.length > 0 && { volumeKeys: Object.fromEntries(named) }),
    ...(written.some((one) => FORMAT_FIELD in one) && translatedFactsOf(volumes, mounts, written)),
    // Other labels may contain passwords.
    labels: Object.fromEntries(Object.entries(labels).filter(([name]) => STORAGE_LABELS.includes(name))),
    mode: isGlobal ? (isJob ? 'global-job' : 'global') : isJob ? 'replicated-job' : 'replicated',
    replicas: isGlobal ? null : Number(replicas),
    constraints: placement?.constraints ?? [],
    maxReplicasPerNode: placement?.max_replicas_per_node ?? 0,
    hostPorts: needsOf(service).hostPorts,
  };
}

/** What the translation of `format: Compose` has added to the service, which an edit of the user's files cannot name. */
function translatedFactsOf(
  volumes: NonNullable<Service['volumes']>,
  mounts: readonly Mount[],
  written: readonly WrittenService[],
): Pick<StorageFacts, 'generatedVolumes' | 'isHomeImplied'> {
  const keys = written
    .flatMap(({ volumes: list }) => (Array.isArray(list) ? list : []))
    .map((mount) => (typeof mount === 'string' ? mount.split(':')[0] : mount?.source));
  const generatedVolumes = volumes.flatMap(({ type, source }, i) =>
    type === 'volume' && !keys.includes(source) ? (mounts[i]?.source ?? []) : [],
  );
  const isLabelled = written.some(({ deploy }) => JSON.stringify(deploy ?? null).includes(LABEL.data));
  return { ...(generatedVolumes.length > 0 && { generatedVolumes }), ...(!isLabelled && { isHomeImplied: true }) };
}

const STORAGE_LABELS: readonly string[] = [
  LABEL.data,
  LABEL.backup,
  LABEL.database,
  LABEL.plainFiles,
  LABEL.backwardCompatible,
];

function layoutOf({ database }: Storage, { environment }: Service): NonNullable<DeclaredData['database']> {
  const targets = Object.entries(database?.targets ?? {}).map(([source, to]) => [source, to.replace(/(.)\/+$/, '$1')]);
  const dataDirectory = environment?.PGDATA;
  return { targets: Object.fromEntries(targets), ...(dataDirectory && { dataDirectory }) };
}
