import { KeyObject, webcrypto } from 'node:crypto';
import { Readable } from 'node:stream';
import { cryptoProvider, SubjectAlternativeNameExtension, X509CertificateGenerator } from '@peculiar/x509';
import { describeEvent } from '../../../src/base/events.ts';
import { fail, ok } from '../../../src/base/result.ts';
import type { orderCertificate } from '../../../src/controller/sites/acme.ts';
import { readCaddyConfig } from '../../../src/controller/sites/caddy-config.ts';
import type { loaderServiceOf, proxyServiceOf } from '../../../src/controller/sites/proxy-service.ts';
import { createProxyStore, type ProxyApiNetwork } from '../../../src/controller/sites/proxy-store.ts';
import { type RouteSyncResult, type SyncDeps, syncRoutes } from '../../../src/controller/sites/sync-routes.ts';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import { STACK_LABEL } from '../../../src/model/stack.ts';

export const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];

export async function issue(host: string, from: number, days = 90): Promise<string> {
  cryptoProvider.set(webcrypto as never);
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
  const keys = await webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const certificate = await X509CertificateGenerator.createSelfSigned({
    name: `CN=${host}`,
    notBefore: new Date(from),
    notAfter: new Date(from + days * DAY),
    keys: keys as never,
    signingAlgorithm: algorithm,
    extensions: [new SubjectAlternativeNameExtension([{ type: 'dns', value: host }])],
  });
  return `${certificate.toString()}\n${KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' })}`;
}

type Deps = Omit<SyncDeps, 'loadAcme'> & { readonly order: typeof orderCertificate };

interface Resource {
  readonly ID: string;
  Spec: { readonly Name: string } & Record<string, unknown>;
  PreviousSpec?: unknown;
  UpdatedAt?: string;
  UpdateStatus?: { readonly State: string; readonly StartedAt: string } | undefined;
}

type LoaderTask = ReturnType<typeof loaderServiceOf>['TaskTemplate'];

const aNode = (hostname: string) => ({
  ...{ id: hostname, hostname, state: 'ready' as const, engineVersion: '28.5.2' },
  availability: 'active' as 'active' | 'pause',
  runsProxy: true,
  /** True: its proxy is still that of skep 0.12, without the volume. */
  hasOldProxy: false,
  canStartLoader: true,
  /** The spec of its running loader. */
  loader: undefined as LoaderTask | undefined,
});

/** How long Docker takes to find that a loader's health check never passes. */
const UNHEALTHY_MS = 67_000;

/** A swarm's services, configs and secrets in memory, and an authority. A pass knows only the result of the last one. */
export function aSwarm(...hosts: string[]) {
  const Labels = { [STACK_LABEL]: 'shop' };
  const web = { ID: 'web', Spec: { Name: 'shop_web', Labels, TaskTemplate: { Networks: [{ Target: 'net' }] } } };
  const lists: Record<string, Resource[]> = { services: [web], configs: [], secrets: [] };
  const world = {
    now: Date.UTC(2026, 0, 1),
    orders: [] as { host: string; at: number }[],
    writes: 0,
    diesAtWrite: -1,
    serviceLists: 0,
    /** Caddy rejects a configuration with this host. */ invalidHost: 'none',
    isProxyUp: true,
    securityOptions: ['name=apparmor', 'name=seccomp,profile=builtin', 'name=cgroupns'],
  };
  const members = [aNode('m1'), aNode('w1')] as const;
  const networks: ProxyApiNetwork[] = [{ Id: 'net' }];
  const events: string[] = [];
  /**
   * `digest` is what a pull of a tag gives; without one, every pull fails. `pulled` is the digest of the manager's tag, which
   * a loaded image lacks. `running` is that of the manager's container.
   */
  const image: Partial<Record<'digest' | 'pulled' | 'running', string | undefined>> & { isPresent: boolean } = {
    isPresent: true,
  };
  async function stream({ query }: EngineCall) {
    if (image.digest && !String(query?.fromImage).includes('@'))
      Object.assign(image, { pulled: image.digest, isPresent: true });
    return Readable.from([image.digest ? '{}' : '{"error": "no such host"}']);
  }
  function inspectImage(name = '') {
    if (!image.isPresent) throw new EngineError(404, 'no such image');
    const digest = name === 'sha256:running' ? image.running : image.pulled;
    return { Id: 'sha256:id', RepoDigests: ['mirror.test/caddy@sha256:other', ...(digest ? [`caddy@${digest}`] : [])] };
  }
  function callNetworks({ method, path, body }: EngineCall) {
    if (method === 'GET') return [...networks];
    if (method === 'DELETE')
      return networks.splice(
        networks.findIndex(({ Id }) => path.endsWith(Id)),
        1,
      );
    networks.push({ Id: 'own', ...(body as object) });
    return { Id: 'own' };
  }
  const serviceNamed = (name: string) => lists.services?.find(({ Spec }) => Spec.Name === name);
  const configOf = (task: unknown): string => {
    const id = (task as LoaderTask | undefined)?.ContainerSpec.Configs[0]?.ConfigID;
    return atob(String(lists.configs?.find(({ ID }) => ID === id)?.Spec.Data ?? btoa('{}')));
  };
  /** Docker replaces the loader's task on each active node, and rolls an update back that fails on all of them. */
  function runLoaders(): void {
    const loader = serviceNamed('skep-edge-config');
    const ageMs = world.now - Date.parse(loader?.UpdatedAt ?? '');
    const task = loader?.Spec.TaskTemplate as LoaderTask | undefined;
    const isValid = ageMs > 0 && world.isProxyUp && !configOf(task).includes(`"${world.invalidHost}"`);
    const active = members.filter(({ availability }) => availability === 'active');
    for (const node of active)
      if (!node.canStartLoader || JSON.stringify(node.loader) !== JSON.stringify(task))
        node.loader = isValid && node.runsProxy && !node.hasOldProxy && node.canStartLoader ? task : undefined;
    if (loader?.UpdateStatus?.State !== 'updating') return;
    const { StartedAt } = loader.UpdateStatus;
    if (active.some((node) => node.loader)) loader.UpdateStatus = { State: 'completed', StartedAt };
    else if (ageMs >= UNHEALTHY_MS) {
      const UpdatedAt = new Date(Date.parse(StartedAt) + UNHEALTHY_MS - 1).toISOString();
      const UpdateStatus = { State: 'rollback_completed', StartedAt };
      Object.assign(loader, { Spec: loader.PreviousSpec, PreviousSpec: undefined, UpdatedAt, UpdateStatus });
      runLoaders();
    }
  }
  function tasks() {
    const running = (name: string, NodeID: string, Spec: unknown) =>
      Spec ? { ServiceID: serviceNamed(name)?.ID, NodeID, Spec, Status: { State: 'running' } } : [];
    return members.flatMap(({ id, runsProxy, hasOldProxy, loader }) =>
      [
        running('skep-edge', id, world.isProxyUp && runsProxy && (hasOldProxy ? {} : proxy()?.TaskTemplate)),
        running('skep-edge-config', id, loader),
      ].flat(),
    );
  }
  async function call({ method, path, body }: EngineCall) {
    const [, kind = '', id] = path.split('/');
    if (kind === 'networks') return callNetworks({ method, path, body } as EngineCall);
    if (kind === 'tasks') return tasks();
    if (kind === 'info') return { SecurityOptions: world.securityOptions };
    if (kind === 'services' && method === 'GET' && ++world.serviceLists) runLoaders();
    if (kind === 'images') return inspectImage(id);
    if (kind === 'containers') return image.running ? [{ ImageID: 'sha256:running' }] : [];
    const list = lists[kind] ?? [];
    const found = list.find(({ ID }) => ID === id);
    const shown = (one: Resource) => ({ ...structuredClone(one), Version: { Index: 1 }, CreatedAt: '2026-01-01' });
    if (method === 'GET') return found ? shown(found) : list.map(shown);
    const Spec = body as Resource['Spec'];
    if (id === 'create' && list.some((one) => one.Spec.Name === Spec.Name)) throw new EngineError(409, 'it exists');
    const ID = `id${++world.writes}`;
    if (id === 'create') list.push({ ID, Spec });
    else if (found && method === 'POST') Object.assign(found, { Spec, PreviousSpec: found.Spec });
    else if (found) list.splice(list.indexOf(found), 1);
    const loader = Spec?.Name === 'skep-edge-config' && serviceNamed(Spec.Name);
    const StartedAt = new Date(world.now).toISOString();
    if (loader)
      Object.assign(loader, { UpdatedAt: StartedAt, UpdateStatus: found && { State: 'updating', StartedAt } });
    return { ID };
  }
  const { signal } = new AbortController();
  const deps: Deps = {
    cluster: 'prod',
    routes: hosts.map((host) => ({ stack: 'shop', host, service: 'shop_web', port: 80 })),
    stacks: ['shop'],
    image: undefined,
    acme: { email: 'ops@shop.test', directory: 'https://acme.test/', selfCheck: true },
    trustedProxies: [],
    topology: 'severalNodes',
    isWindowOpen: true,
    runsEverywhere: true,
    isProxyUp: true,
    mayAddLoader: true,
    members,
    interruptedServices: [],
    previous: [],
    sink: { emit: (code, data) => void events.push(describeEvent(code, data)) },
    intents: [],
    clock: { now: () => world.now, monotonic: () => world.now, sleep: () => new Promise(() => {}) },
    store: createProxyStore({ call, stream } as unknown as Engine, () => world.writes !== world.diesAtWrite, signal),
    nodes: [],
    waitingNodes: [],
    readFile: async () => fail('no file'),
    selfCheck: async () => null,
    order: async (host) => ok(await issue(host, world.now)),
  };
  let last: RouteSyncResult | undefined;
  async function pass(more: Partial<Deps> = {}) {
    world.isProxyUp = more.isProxyUp ?? true;
    const order: Deps['order'] = (...args) => {
      world.orders.push({ host: args[0], at: world.now });
      return (more.order ?? deps.order)(...args);
    };
    const known = { previous: last?.routes ?? [], ...last?.times };
    last = await syncRoutes(
      { ...deps, ...known, ...more, loadAcme: async () => ({ orderCertificate: order }) },
      signal,
    );
    return last;
  }
  async function run(ms: number, stepMs: number, more: Partial<Deps> = {}) {
    for (const end = world.now + ms; world.now < end; world.now += stepMs) await pass(more);
    return (await pass(more)).routes;
  }
  const proxy = () =>
    lists.services?.find(({ Spec }) => Spec.Name === 'skep-edge')?.Spec as unknown as ReturnType<typeof proxyServiceOf>;
  const restarts = () => events.filter((event) => event.startsWith('proxy restarts'));
  const reloads = () => events.filter((event) => event.startsWith('proxy reloads'));
  const loader = () => serviceNamed('skep-edge-config')?.Spec as ReturnType<typeof loaderServiceOf> | undefined;
  /** The configuration that the first node serves. */
  const served = () => readCaddyConfig(configOf(members[0].loader ?? proxy().TaskTemplate));
  /** What that node serves after a boot. */
  const booted = () => readCaddyConfig(configOf(proxy().TaskTemplate));
  return {
    served,
    booted,
    reloads,
    loader,
    members,
    serviceNamed,
    call,
    lists,
    networks,
    image,
    events,
    world,
    deps,
    pass,
    run,
    proxy,
    restarts,
  };
}
