import { canonicalJson, sha256 } from '../model/hash.ts';
import { isOneShot } from '../model/jobs/one-shot.ts';
import { scheduleOf } from '../model/jobs/schedule.ts';
import { withStopFirst } from '../model/policy/stop-first.ts';
import type { DeclaredStack, DesiredService, LiveSettings } from '../model/stack.ts';
import { LABEL } from '../model/swarm/labels.ts';
import { parseConfigOutput } from './config-output.ts';
import { jobDeploy } from './job-deploy.ts';
import { type ComposeVolume, dataOf, declaredStorageOf } from './service-data.ts';
import { startConditionsOf } from './service-needs.ts';
import { contentOf, fieldsOf, type WrittenService } from './written-fields.ts';

/** The fields of the `docker stack config` output that skep reads. All others are passed through unchanged. Pure. */
export interface StackFile {
  readonly services: Readonly<Record<string, ComposeService>>;
  readonly configs?: Readonly<Record<string, ComposeConfigOrSecret>>;
  readonly secrets?: Readonly<Record<string, ComposeConfigOrSecret>>;
  readonly networks?: Readonly<Record<string, ComposeNetwork | null>>;
  readonly volumes?: Readonly<Record<string, ComposeVolume | null>>;
}

export interface ComposeService {
  readonly image?: string;
  readonly environment?: Readonly<Record<string, string | null>>;
  readonly deploy?: ComposeDeploy;
  /** Container labels. */
  readonly labels?: Readonly<Record<string, string>>;
  readonly ulimits?: Readonly<Record<string, unknown>>;
  readonly healthcheck?: Readonly<Record<string, unknown>>;
  readonly networks?: Readonly<Record<string, unknown>>;
  readonly volumes?: readonly {
    readonly type: string;
    readonly source?: string;
    readonly target?: string;
    readonly read_only?: boolean;
    readonly bind?: { readonly propagation?: string };
  }[];
  readonly ports?: readonly {
    readonly target?: number;
    readonly published?: number;
    readonly protocol?: string;
    readonly mode?: string;
  }[];
  readonly [field: string]: unknown;
}

interface ComposeDeploy {
  readonly mode?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly placement?: { readonly constraints?: readonly string[] };
  readonly replicas?: number | string;
  readonly restart_policy?: { readonly condition?: string; readonly [field: string]: unknown };
  readonly [field: string]: unknown;
}

/** A config or a secret. */
export interface ComposeConfigOrSecret {
  readonly name?: string;
  /** Absolute. */
  readonly file?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly template_driver?: string;
  readonly [field: string]: unknown;
}

export interface ComposeNetwork {
  readonly name?: string;
  readonly external?: unknown;
  readonly driver?: string;
  readonly driver_opts?: Readonly<Record<string, string>>;
  readonly internal?: boolean;
  readonly attachable?: boolean;
  readonly ipam?: { readonly config?: readonly { readonly subnet?: string }[] };
}

/** Service → its definition in each Compose file. */
export type RawServices = Readonly<Record<string, readonly WrittenService[]>>;

/** Docker allows 64 characters in the name of a config. */
const MAX_CONFIG_NAME_LENGTH = 64;

/**
 * Drops the format version, because older versions do not support the names that skep gives to configs. Restores
 * ulimits of zero, which `docker stack config` omits but `docker stack deploy` needs.
 */
export const parseStackFile = (output: string, leadingNewlineStrings?: readonly string[]): StackFile => {
  const parsed = parseConfigOutput(output, leadingNewlineStrings) as Partial<StackFile> & { readonly version?: string };
  const { services = {}, version: _, ...rest } = parsed;
  const normalized = mapValues(services, ({ ulimits, ...service }) => ({
    ...service,
    ...(ulimits && { ulimits: mapValues(ulimits, normalizeUlimit) }),
  }));
  return { services: normalized, ...rest };
};

const normalizeUlimit = (limit: unknown): unknown =>
  typeof limit === 'object' && limit !== null ? { soft: 0, hard: 0, ...limit } : limit;

/** The source files of the configs and secrets. */
export const filesIn = ({ configs = {}, secrets = {} }: StackFile): readonly string[] =>
  [...Object.values(configs), ...Object.values(secrets)].flatMap(({ file }) => file ?? []);

/** The Docker names of the declared configs, secrets and networks. */
export const namesIn = (stack: string, { configs = {}, secrets = {}, networks = {} }: StackFile): ReadonlySet<string> =>
  new Set(
    [configs, secrets, networks].flatMap((resources) =>
      Object.entries(resources).map(([key, resource]) => resource?.name ?? `${stack}_${key}`),
    ),
  );

/** Returns the file with the source paths of configs and secrets replaced. */
export async function withFiles(file: StackFile, mapPath: (path: string) => Promise<string>): Promise<StackFile> {
  async function mapResources(resources: StackFile['configs'] = {}) {
    const entries = Object.entries(resources).map(
      async ([key, resource]) =>
        [key, resource.file === undefined ? resource : { ...resource, file: await mapPath(resource.file) }] as const,
    );
    return Object.fromEntries(await Promise.all(entries));
  }
  return { ...file, configs: await mapResources(file.configs), secrets: await mapResources(file.secrets) };
}

/**
 * Configs and secrets are immutable in Docker, so each name gets its content digest as a suffix, and a changed file
 * creates a new object. An explicit name is preserved, and the digest goes in a label.
 */
export function withDigests(stack: string, file: StackFile, digests: ReadonlyMap<string, string>): StackFile {
  const withDigestNames = (resources: StackFile['configs'] = {}) =>
    mapValues(resources, (resource, key) => {
      const contentDigest = resource.file === undefined ? undefined : digests.get(resource.file);
      if (contentDigest === undefined) return resource;
      if (resource.name !== undefined)
        return { ...resource, labels: { ...resource.labels, [LABEL.content]: contentDigest } };
      return {
        ...resource,
        name: `${`${stack}_${key}`.slice(0, MAX_CONFIG_NAME_LENGTH - contentDigest.length - 1)}-${contentDigest}`,
      };
    });
  return { ...file, configs: withDigestNames(file.configs), secrets: withDigestNames(file.secrets) };
}

/**
 * @param written omit if the changed fields of a service need not be reported
 * @param declared the file before its images were pinned to digests
 */
export function desiredFrom(stack: string, file: StackFile, written?: RawServices, declared = file): DeclaredStack {
  const services = Object.entries(file.services).map(([key, service]): DesiredService => {
    const hash = digest({ service, uses: usedBy(service, file) });
    const image = declared.services[key]?.image;
    const { fields, renamed } = contentOf(service, file);
    const data = dataOf(stack, service, file);
    const storage = declaredStorageOf(stack, service, file.volumes, written?.[key]);
    const job = scheduleOf(service.deploy?.labels ?? {});
    return {
      name: `${stack}_${key}`,
      hash,
      ports: portsOf(service),
      isLive: isLive(service),
      ...(image && { image }),
      ...(job && { job: { text: job.text, isCronjobs: job.isCronjobs } }),
      ...(isOneShot(service.deploy ?? {}) && { isOneShot: true }),
      ...startConditionsOf(stack, service),
      ...(data && { data }),
      ...(storage && { storage }),
      ...mountPointsOf(stack, service, file),
      ...(written && { fields: { ...fieldsOf(written[key] ?? []), ...fields } }),
      ...(renamed.length > 0 && { renamed }),
    };
  });
  services.sort((a, b) => (a.name < b.name ? -1 : 1));
  return { hash: digest(services.map(({ name, hash }) => [name, hash])), services };
}

function mountPointsOf(
  stack: string,
  { volumes = [] }: ComposeService,
  file: StackFile,
): Pick<DesiredService, 'mountPoints'> {
  const mountPoints = volumes.flatMap(({ type, source, target = '' }) => {
    if (!source || type !== 'volume') return source && type === 'bind' ? { source, target } : [];
    const { name, external }: ComposeVolume & { readonly external?: unknown } = file.volumes?.[source] ?? {};
    return external
      ? { source: name ?? source, target, isExternal: true as const }
      : { source: name ?? `${stack}_${source}`, target };
  });
  return mountPoints.length > 0 ? { mountPoints } : {};
}

const digest = (value: unknown): string => sha256(canonicalJson(value)).slice(0, 16);

const isLive = ({ deploy }: ComposeService): boolean => deploy?.labels?.[LABEL.replicas] === 'live';

/** The networks, volumes, configs and secrets that a service references, without the paths of their source files. */
function usedBy(service: ComposeService, { networks = {}, volumes = {}, configs = {}, secrets = {} }: StackFile) {
  const sourcesOf = (kind: 'configs' | 'secrets') =>
    ((service[kind] ?? []) as readonly { readonly source: string }[]).map(({ source }) => source);
  const pick = (resources: Readonly<Record<string, unknown>>, keys: readonly string[]) =>
    keys.map((key) => [key, resources[key] ?? null]);
  const withoutPaths = (resources: Readonly<Record<string, ComposeConfigOrSecret>>) =>
    mapValues(resources, ({ file: _, ...rest }) => rest);
  return [
    pick(networks, Object.keys(service.networks ?? { default: null })),
    pick(
      volumes,
      (service.volumes ?? []).flatMap(({ type, source }) => (type === 'volume' && source ? [source] : [])),
    ),
    pick(withoutPaths(configs), sourcesOf('configs')),
    pick(withoutPaths(secrets), sourcesOf('secrets')),
  ];
}

const portsOf = ({ ports = [] }: ComposeService): readonly string[] =>
  ports.flatMap(({ published, protocol, mode }) =>
    published && mode !== 'host' ? [`${published}/${protocol ?? 'tcp'}`] : [],
  );

/**
 * Builds the file for `docker stack deploy`. Each service gets labels that record what was declared.
 * @param names the Docker names of the services to include. Docker leaves the others unchanged.
 * @param images image overrides, by service name
 * @param desired the hashes and fields for the labels
 */
export function fileToDeploy(
  stack: string,
  file: StackFile,
  liveSettings: LiveSettings,
  names: readonly string[],
  images: Readonly<Record<string, string>> = {},
  desired: DeclaredStack = desiredFrom(stack, file),
): string {
  const selected = Object.entries(file.services).filter(([key]) => names.includes(`${stack}_${key}`));
  const services = mapValues(Object.fromEntries(selected), (service, key) => {
    const name = `${stack}_${key}`;
    const { replicas, constraints = [], labels = {}, isStopFirst } = liveSettings[name] ?? {};
    const deploy = jobDeploy(isStopFirst ? stopFirstDeploy(service.deploy ?? {}) : (service.deploy ?? {}));
    const image = images[name];
    const placement = { ...deploy.placement, constraints: [...(deploy.placement?.constraints ?? []), ...constraints] };
    const { hash, fields } = desired.services.find((candidate) => candidate.name === name) ?? {};
    return {
      ...service,
      ...(image && { image }),
      deploy: {
        ...deploy,
        ...(replicas !== undefined && { replicas }),
        labels: {
          ...deploy.labels,
          ...labels,
          ...(hash && { [LABEL.deployed]: hash }),
          ...(fields && { [LABEL.fields]: JSON.stringify(fields) }),
          ...(image && service.image && { [LABEL.image]: service.image }),
        },
        ...(placement.constraints.length > 0 && { placement }),
      },
    };
  });
  return serializeStackFile({ ...file, services });
}

/** The `deploy` section with `start-first` overridden, and the label that lets skep restore it. */
function stopFirstDeploy(deploy: ComposeDeploy): ComposeDeploy {
  const configOf = (key: string) => deploy[key] as { readonly order?: string } | undefined;
  const update = configOf('update_config');
  const rollback = configOf('rollback_config');
  const { Labels, UpdateConfig, RollbackConfig } = withStopFirst({
    Labels: deploy.labels ?? {},
    UpdateConfig: { Order: update?.order ?? '' },
    RollbackConfig: { Order: rollback?.order ?? '' },
  });
  return {
    ...deploy,
    labels: Labels,
    ...(update?.order && { update_config: { ...update, order: UpdateConfig.Order } }),
    ...(rollback?.order && { rollback_config: { ...rollback, order: RollbackConfig.Order } }),
  };
}

/**
 * Serializes the file as JSON, which the Docker CLI parses as YAML. Escapes each `$` to prevent a second interpolation,
 * and drops `env_file`, whose values are already inlined.
 */
export function serializeStackFile(file: StackFile): string {
  const services = mapValues(file.services, ({ env_file: _, ...service }) => service);
  return JSON.stringify(escapeDollars({ ...file, services })).replace(ESCAPED_IN_YAML, escapeChar);
}

/** JSON leaves these characters unescaped, but YAML rejects them or treats them as line breaks. */
const ESCAPED_IN_YAML = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;
const escapeChar = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;

function escapeDollars(value: unknown): unknown {
  if (typeof value === 'string') return value.replaceAll('$', '$$$$');
  if (Array.isArray(value)) return value.map(escapeDollars);
  return value !== null && typeof value === 'object' ? mapValues({ ...value }, escapeDollars) : value;
}

const mapValues = <T, U>(
  record: Readonly<Record<string, T>>,
  transform: (value: T, key: string) => U,
): Record<string, U> => Object.fromEntries(Object.entries(record).map(([key, value]) => [key, transform(value, key)]));
