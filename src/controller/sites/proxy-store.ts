import { z } from 'zod';
import { timeoutSignal } from '../../base/limit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { ignoreStatus } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { EngineError } from '../../docker/engine-error.ts';
import { pullImage } from '../../docker/pull.ts';
import { listServicesCall, updateServiceCall } from '../../docker/service-calls.ts';
import { sha256 } from '../../model/hash.ts';
import { digestAmong, hasDigest } from '../../model/image-reference.ts';
import { LOADER_SERVICE, PROXY_KIND, PROXY_SERVICE, PROXY_VOLUME } from '../../model/sites/route.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ProxyFiles } from './proxy-service.ts';

/**
 * What skep stores in the swarm for its routes, where every leader finds it. Each object is described by one label. Names
 * are unique in a swarm, so of two controllers that create the same object, one fails.
 */

const factsSchema = z.discriminatedUnion('type', [
  /** A config with the ACME account key. */
  z.object({ type: z.literal('account') }),
  /** A config with Caddy's configuration. */
  z.object({ type: z.literal('config') }),
  /** A secret with a certificate chain and its key. `issuer` is an ACME directory, or null for the user's own. */
  z.object({
    type: z.literal('certificate'),
    host: z.string(),
    issuer: z.string().nullable(),
    fingerprint: z.string(),
    validFrom: z.number(),
    validTo: z.number(),
  }),
  /** A config that is written before an order starts, so that the order counts even if the controller dies. */
  z.object({
    type: z.literal('order'),
    host: z.string(),
    issuer: z.string(),
    number: z.int(),
    at: z.number(),
    error: z.string().optional(),
    /** From the authority's Retry-After. */
    notBefore: z.number().optional(),
  }),
]);
type Facts = z.output<typeof factsSchema>;

export type StoredObject<T extends Facts['type'] = Facts['type']> = Extract<Facts, { type: T }> & {
  readonly id: string;
  readonly name: string;
  /** Empty for a secret, which Docker does not return. */
  readonly data: string;
};

interface ApiObject {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: { readonly Name: string; readonly Labels?: Readonly<Record<string, string>>; readonly Data?: string };
}

interface ApiTaskSpec {
  readonly ContainerSpec?: ProxyFiles & {
    readonly Image?: string;
    readonly Mounts?: readonly { readonly Source?: string }[];
    readonly Healthcheck?: { readonly Interval?: number };
  };
  readonly Networks?: readonly { readonly Target: string }[];
}

export interface ProxyApiTask {
  readonly ServiceID: string;
  readonly NodeID?: string;
  readonly Status: { readonly State: string };
  readonly Spec: ApiTaskSpec;
}

export interface ProxyApiService extends ApiObject {
  readonly CreatedAt: string;
  readonly UpdatedAt: string;
  readonly UpdateStatus?: { readonly State?: string; readonly StartedAt?: string };
  readonly PreviousSpec?: { readonly TaskTemplate?: ApiTaskSpec };
  readonly Spec: ApiObject['Spec'] & {
    readonly TaskTemplate: ApiTaskSpec;
    readonly Mode?: { readonly Replicated?: { readonly Replicas?: number } };
    readonly UpdateConfig?: { readonly Delay?: number; readonly Parallelism?: number };
    readonly EndpointSpec?: {
      readonly Ports?: readonly { readonly PublishedPort?: number; readonly Protocol?: string }[];
    };
  };
}

export interface ProxyApiNetwork {
  readonly Id: string;
  readonly Internal?: boolean;
  readonly Labels?: Readonly<Record<string, string>> | null;
  readonly Options?: Readonly<Record<string, string>> | null;
}

interface ApiImage {
  readonly Id: string;
  readonly RepoDigests?: readonly string[] | null;
}

export interface ProxyState {
  readonly services: readonly ProxyApiService[];
  /** The running tasks of the proxy and its loader. Empty unless one of them has the volume. */
  readonly tasks: readonly ProxyApiTask[];
  /** The overlay networks. */
  readonly networks: readonly ProxyApiNetwork[];
  readonly objects: readonly StoredObject[];
}

export const objectsOf = <T extends Facts['type']>({ objects }: Pick<ProxyState, 'objects'>, type: T) =>
  objects.filter((object) => object.type === type) as unknown as readonly StoredObject<T>[];

export const hasVolume = (service: { readonly Spec: ProxyApiService['PreviousSpec'] } | undefined): boolean =>
  service?.Spec?.TaskTemplate?.ContainerSpec?.Mounts?.some(({ Source }) => Source === PROXY_VOLUME) ?? false;

const pathOf = ({ type }: Facts): string => (type === 'certificate' ? '/secrets' : '/configs');
const labelsOf = (facts: Facts) => ({
  [LABEL.kind]: PROXY_KIND.object,
  [LABEL.proxy]: JSON.stringify(factsSchema.parse(facts)),
});

function nameOf(facts: Facts, data: string): string {
  if (facts.type === 'account') return `${PROXY_SERVICE}-account`;
  const identity = facts.type === 'config' ? data : `${facts.host} ${facts.issuer}`;
  const prefix = `${PROXY_SERVICE}-${facts.type}-${sha256(identity).slice(0, 12)}`;
  if (facts.type === 'config') return prefix;
  return `${prefix}-${facts.type === 'order' ? facts.number : facts.fingerprint}`;
}

/** No route changes during a pull. */
const PULL_MS = { start: 30_000, total: 300_000 } as const;
const NETWORK_OPTIONS = ['com.docker.network.driver.mtu', 'encrypted'];

/**
 * The security options of an engine with which no loader can work. A remapped root cannot write to the tmpfs volume, and
 * SELinux lets no container connect to the socket of another.
 */
const ISOLATING_OPTIONS = new Map([
  ['name=userns', 'userns-remap'],
  ['name=selinux', 'SELinux'],
]);

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof EngineError)) throw error;
}

export type ProxyStore = ReturnType<typeof createProxyStore>;

/** @param mayWrite whether this controller still holds the lease */
export function createProxyStore(engine: Engine, mayWrite: () => boolean, signal: AbortSignal) {
  const get = <T>(path: string, filters?: object) =>
    engine.call<T>({ method: 'GET', path, ...(filters && { query: { filters } }) }, signal);
  let writeCount = 0;
  async function write<T>(call: Parameters<Engine['call']>[0]): Promise<T> {
    writeCount += 1;
    if (!mayWrite()) throw new Error('this controller is no longer the leader');
    return engine.call<T>(call, signal);
  }
  return {
    /** Includes the writes that failed, because they may have taken effect. */
    writeCount: (): number => writeCount,
    async read(): Promise<ProxyState> {
      const own = { label: [`${LABEL.kind}=${PROXY_KIND.object}`] };
      const [services, networks, ...lists] = await Promise.all([
        engine.call<readonly ProxyApiService[]>(listServicesCall(), signal),
        get<readonly ProxyApiNetwork[]>('/networks', { driver: ['overlay'] }),
        get<readonly ApiObject[]>('/configs', own),
        get<readonly ApiObject[]>('/secrets', own),
      ]);
      const objects = lists.flat().flatMap(({ ID: id, Spec: { Name: name, Labels = {}, Data = '' } }) => {
        const facts = parseJson(factsSchema, Labels[LABEL.proxy] ?? '');
        return facts ? { ...facts, id, name, data: Buffer.from(Data, 'base64').toString() } : [];
      });
      const service = services.flatMap((one) =>
        [PROXY_SERVICE, LOADER_SERVICE].includes(one.Spec.Name) && hasVolume(one) ? one.ID : [],
      );
      const desired =
        service.length > 0
          ? await get<readonly ProxyApiTask[]>('/tasks', { service, 'desired-state': ['running'] })
          : [];
      return { services, tasks: desired.filter(({ Status }) => Status.State === 'running'), networks, objects };
    },
    async create<T extends Facts>(facts: T, data: string, isTemplate = false) {
      const name = nameOf(facts, data);
      const body = {
        Name: name,
        Labels: labelsOf(facts),
        Data: Buffer.from(data).toString('base64'),
        ...(isTemplate && { Templating: { Name: 'golang' } }),
      };
      const { ID: id } = await write<{ ID: string }>({ method: 'POST', path: `${pathOf(facts)}/create`, body });
      return { ...facts, id, name, data: facts.type === 'certificate' ? '' : data };
    },
    async updateOrder(order: StoredObject<'order'>): Promise<void> {
      const path = `/configs/${order.id}`;
      const { Version, Spec } = await get<ApiObject>(path);
      const body = { ...Spec, Labels: labelsOf(order) };
      await write({ method: 'POST', path: `${path}/update`, query: { version: Version.Index }, body });
    },
    /** An object that is still in use stays. */
    remove: (object: StoredObject): Promise<void> =>
      write<void>({ method: 'DELETE', path: `${pathOf(object)}/${object.id}` }).catch(ignoreRefusal),
    /** Creates the proxy's own network, with the MTU and encryption of `like`, and returns its ID. */
    async createNetwork(like: ProxyApiNetwork): Promise<string> {
      const options = Object.entries(like.Options ?? {}).filter(([key]) => NETWORK_OPTIONS.includes(key));
      const body = {
        Name: `${PROXY_SERVICE}-ports`,
        Driver: 'overlay',
        CheckDuplicate: true,
        Labels: { [LABEL.kind]: PROXY_KIND.object },
        Options: Object.fromEntries(options),
      };
      return (await write<{ Id: string }>({ method: 'POST', path: '/networks/create', body })).Id;
    },
    /** A network that is still in use stays. */
    removeNetwork: ({ Id }: ProxyApiNetwork): Promise<void> =>
      write<void>({ method: 'DELETE', path: `/networks/${Id}` }).catch(ignoreRefusal),
    /** Pulls the image to the manager, and returns the error if that fails. */
    pullImage(image: string): Promise<Error | undefined> {
      const limit = timeoutSignal(signal, PULL_MS.total);
      return pullImage(engine, image, limit, { limitMs: PULL_MS.start }).catch((error) => error);
    },
    /**
     * A name of the manager's image for which Docker contacts no registry when a task starts: one with a digest, or the ID
     * of an image that was loaded. Null if the manager does not have the image.
     * @param id the image that had this name, if the tag may have moved since
     */
    async pinnedNameOf(image: string, id = image): Promise<string | null> {
      const local = await get<ApiImage>(`/images/${id}/json`).catch(ignoreStatus(404));
      if (!local) return null;
      if (hasDigest(image)) return image;
      const digest = digestAmong(local.RepoDigests ?? [], image);
      return digest ? `${image}@${digest}` : local.Id;
    },
    /** The ID of the image of the proxy's container on the manager. Undefined if none runs there. */
    async runningImageId(): Promise<string | undefined> {
      const label = [`com.docker.swarm.service.name=${PROXY_SERVICE}`];
      return (await get<readonly { readonly ImageID: string }[]>('/containers/json', { label }))[0]?.ImageID;
    },
    /** The feature of this engine with which no loader can work, if it uses one. */
    async isolatingFeature(): Promise<string | undefined> {
      const { SecurityOptions } = await get<{ readonly SecurityOptions?: readonly string[] | null }>('/info');
      return SecurityOptions?.map((option) => ISOLATING_OPTIONS.get(option)).find(Boolean);
    },
    /** Docker rejects the update if the service has changed since it was read. */
    submitService: (
      body: Readonly<Record<string, unknown>>,
      existing: ProxyApiService | undefined,
    ): Promise<unknown> =>
      existing
        ? write(updateServiceCall(existing.ID, existing.Version.Index, body))
        : write({ method: 'POST', path: '/services/create', body }),
    removeService: ({ ID }: ProxyApiService): Promise<void> =>
      write<void>({ method: 'DELETE', path: `/services/${ID}` }).catch(ignoreStatus(404)),
  };
}
