import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { z } from 'zod';
import { IMAGES, LOCATIONS, PRICING, SERVER_TYPES, SNAPSHOT } from './catalogue.ts';
import { ATTACHMENT, BODIES, isSelected, QUERIES, SUBNET } from './requests.ts';

/** A project at Hetzner Cloud, as the published description of its API has it. It refuses whatever that does not allow. */

export const TOKEN = 'LRK9DAWQ1ZAEFSrCNEEzLCUwhYX1U3g7wMg4dTlkkDC96fyDuyJ39nVbVjCKSDfj';

/** What happens to one request: an error, or no answer. `lost`: it takes effect all the same. */
export type Fault = readonly [status: number, code: string] | 'silent' | 'lost';

interface Server {
  readonly id: number;
  readonly name: string;
  status: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly user_data: string;
  readonly [field: string]: unknown;
}

interface CloudResource {
  readonly id: number;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly [field: string]: unknown;
}

export interface StandIn {
  /** What HCLOUD_ENDPOINT is. */
  readonly endpoint: string;
  readonly servers: Server[];
  readonly networks: CloudResource[];
  readonly firewalls: CloudResource[];
  readonly placement_groups: CloudResource[];
  /** Such as `POST /servers`. */
  readonly asked: string[];
  /** Says what goes wrong with a request. Null: nothing. */
  fault: (request: string) => Fault | null;
  close(): Promise<void>;
}

/** Containers may be the servers. They get an address each. */
export interface Host {
  make(server: { readonly name: string; readonly userData: string }): Promise<string>;
  remove(name: string): Promise<void>;
}

class Refusal extends Error {
  readonly status: number;
  readonly code: string;
  constructor(status: number, code: string, message: string = code) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

const invalid = (message: string): Refusal => new Refusal(422, 'invalid_input', message);
const ACTION = {
  ...{ id: 1, command: 'create_server', status: 'running', started: new Date(0).toISOString(), finished: null },
  ...{ progress: 0, resources: [], error: null },
};

function parse<T extends z.ZodType>(schema: T, input: unknown): z.output<T> {
  const parsed = schema.safeParse(input);
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  throw invalid(`invalid input in field '${issue?.path.join('.') ?? ''}': ${issue?.message}`);
}

/** Names and ids are the same to the API, and an id may be a text. */
const isNamed = (
  { id, name }: { readonly id: number; readonly name: string | null },
  given: string | number,
): boolean => name === given || String(id) === String(given);

const isKind = (kind: string): kind is keyof typeof BODIES => kind in BODIES;

export async function startHetzner(host?: Host): Promise<StandIn> {
  const resources: { [K in keyof typeof BODIES]: CloudResource[] } = {
    servers: [],
    networks: [],
    firewalls: [],
    placement_groups: [],
  };
  let lastId = 4_000;

  /** Whether all of the resources are there. */
  const known = (kind: keyof typeof BODIES, ids: readonly number[]): CloudResource[] =>
    ids.map((id) => {
      const found = resources[kind].find((resource) => resource.id === id);
      if (!found) throw invalid(`${kind} ${id} not found`);
      return found;
    });

  async function makeServer(body: z.output<typeof BODIES.servers>): Promise<object> {
    const location = LOCATIONS.find(({ name }) => name === (body.location ?? 'fsn1'));
    const type = SERVER_TYPES.find((each) => isNamed(each, body.server_type));
    if (!location) throw invalid(`location ${body.location} not found`);
    if (!type) throw invalid(`server type ${body.server_type} not found`);
    if (!type.locations.some(({ id }) => id === location.id)) throw invalid('unsupported location for server type');
    if (![...IMAGES, SNAPSHOT].some((each) => isNamed(each, body.image)))
      throw invalid(`image ${body.image} not found`);
    known(
      'firewalls',
      body.firewalls.map(({ firewall }) => firewall),
    );
    const networks = known('networks', body.networks);
    for (const { subnets } of networks)
      if (!(subnets as { network_zone: string }[]).some(({ network_zone }) => network_zone === location.network_zone))
        throw invalid('network has no subnet in the network zone of the location');
    const [group] = known('placement_groups', body.placement_group ? [body.placement_group] : []);
    const isMember = ({ placement_group }: CloudResource) =>
      (placement_group as CloudResource | null)?.id === group?.id;
    if (group && resources.servers.filter(isMember).length >= 10) throw new Refusal(422, 'placement_error');
    const id = ++lastId;
    const address = await host?.make({ name: body.name, userData: body.user_data });
    const number = id % 250;
    return {
      ...{ id, name: body.name, status: 'running', created: new Date().toISOString(), labels: body.labels },
      public_net: {
        ipv4: { id: id + 1e6, ip: address ?? `203.0.113.${number}`, blocked: false, dns_ptr: 'static.example.com' },
        ...{
          ipv6: null,
          floating_ips: [],
          firewalls: body.firewalls.map((each) => ({ id: each.firewall, status: 'applied' })),
        },
      },
      private_net: networks.map(({ id: network }) => ({
        ...{ network, ip: address ?? `172.16.0.${number}`, alias_ips: [], mac_address: '86:00:ff:2a:7d:e1' },
      })),
      ...{ server_type: type, location, placement_group: group ?? null, image: null, iso: null, rescue_enabled: false },
      ...{ locked: false, backup_window: null, outgoing_traffic: 0, ingoing_traffic: 0, included_traffic: 654_321 },
      ...{ protection: { delete: false, rebuild: false }, volumes: [], load_balancers: [], primary_disk_size: 80 },
      user_data: body.user_data, // the API never tells it
    };
  }

  function thingOf(body: object): object {
    const common = { created: new Date().toISOString(), protection: { delete: false }, servers: [] };
    if ('subnets' in body) {
      const subnets = (body.subnets as object[]).map((subnet) => ({ ...subnet, gateway: '172.16.0.1' }));
      return { ...common, ...body, subnets, routes: [], load_balancers: [], expose_routes_to_vswitch: false };
    }
    if (!('rules' in body)) return { ...common, ...body };
    const rules = (body.rules as object[]).map((rule) => ({ port: null, destination_ips: [], ...rule }));
    return { ...common, ...body, rules, applied_to: [] };
  }

  async function make(kind: keyof typeof BODIES, given: unknown): Promise<object> {
    const body = parse(BODIES[kind], given);
    const checkName = (): void => {
      if (resources[kind].some(({ name }) => name === body.name))
        throw new Refusal(409, 'uniqueness_error', 'name is already used');
    };
    checkName();
    const made = (
      kind === 'servers' ? await makeServer(body as never) : { id: ++lastId, ...thingOf(body) }
    ) as CloudResource;
    checkName();
    resources[kind].push(made);
    const more = {
      servers: { action: ACTION, next_actions: [], root_password: 'secret-of-root' },
      firewalls: { actions: [] },
    };
    return { [kind.slice(0, -1)]: shown(made), ...more[kind as 'servers'] };
  }

  /** What a resource looks like now. */
  function shown({ user_data: _, ...resource }: CloudResource): object {
    const uses = (server: CloudResource) => JSON.stringify(server.private_net).includes(`"network":${resource.id},`);
    return 'ip_range' in resource
      ? { ...resource, servers: resources.servers.filter(uses).map(({ id }) => id) }
      : resource;
  }

  function list(kind: keyof typeof QUERIES, query: unknown): object {
    const { page, per_page, name, ...more } = parse(QUERIES[kind], query) as z.output<typeof QUERIES.servers>;
    const catalogue: Partial<Record<keyof typeof QUERIES, readonly object[]>> = {
      locations: LOCATIONS,
      server_types: SERVER_TYPES,
      images: [...IMAGES, SNAPSHOT],
    };
    const found = ((catalogue[kind] ?? resources[kind as 'servers']) as readonly CloudResource[]).filter(
      (resource) => (name === undefined || resource.name === name) && isSelected(resource.labels, more.label_selector),
    );
    const sorted = more.sort === 'id:desc' ? found.toReversed() : found;
    const last = Math.max(1, Math.ceil(found.length / per_page));
    const pagination = {
      ...{ page, per_page, previous_page: page > 1 ? page - 1 : null, next_page: page < last ? page + 1 : null },
      ...{ last_page: last, total_entries: found.length },
    };
    return { [kind]: sorted.slice((page - 1) * per_page, page * per_page).map(shown), meta: { pagination } };
  }

  async function remove(kind: keyof typeof BODIES, resource: CloudResource): Promise<object | null> {
    const isApplied = ({ public_net }: CloudResource) =>
      JSON.stringify(public_net).includes(`"id":${resource.id},"status"`);
    if (kind === 'firewalls' && resources.servers.some(isApplied)) throw new Refusal(422, 'resource_in_use');
    if (kind === 'servers') await host?.remove(resource.name);
    resources[kind].splice(resources[kind].indexOf(resource), 1);
    return kind === 'servers' ? { action: { ...ACTION, command: 'delete_server' } } : null;
  }

  async function act(method: string, url: URL, body: string): Promise<[status: number, said: object | null]> {
    const [, version, kind = '', id, ...rest] = url.pathname.split('/');
    const what = `${method} ${rest.join('/')}`;
    if (version !== 'v1') throw new Refusal(404, 'not_found');
    if (method === 'GET' && kind === 'pricing') return [200, { pricing: PRICING }];
    if (method === 'GET' && kind === 'actions') {
      const done = url.searchParams.getAll('id').map((each) => ({ ...ACTION, id: Number(each), status: 'success' }));
      return [200, { actions: done, meta: { pagination: null } }];
    }
    if (method === 'GET' && kind in QUERIES && id === undefined)
      return [200, list(kind as keyof typeof QUERIES, Object.fromEntries(url.searchParams))];
    if (!isKind(kind)) throw new Refusal(404, 'not_found');
    if (method === 'POST' && id === undefined) return [201, await make(kind, read(body))];
    const resource = resources[kind].find((each) => String(each.id) === id);
    if (!resource) throw new Refusal(404, 'not_found', `${kind} with ID '${id}' not found`);
    if (what === 'GET ') return [200, { [kind.slice(0, -1)]: shown(resource) }];
    if (what === 'DELETE ') {
      const said = await remove(kind, resource);
      return [said ? 200 : 204, said];
    }
    if (kind === 'servers' && what === 'POST actions/poweron') {
      (resource as Server).status = 'running';
      return [201, { action: { ...ACTION, command: 'start_server' } }];
    }
    if (kind === 'networks' && what === 'POST actions/add_subnet') {
      (resource.subnets as object[]).push({ ...parse(SUBNET, read(body)), gateway: '172.16.0.1' });
      return [201, { action: { ...ACTION, command: 'add_subnet' } }];
    }
    if (kind === 'servers' && what === 'POST actions/attach_to_network') {
      const { network, ip_range } = parse(ATTACHMENT, read(body));
      known('networks', [network]);
      const ip = `${ip_range?.replace(/\.\d+\/.*/, '') ?? '172.16.0'}.${resource.id % 250}`;
      (resource.private_net as object[]).push({ network, ip, alias_ips: [], mac_address: '86:00:ff:2a:7d:e1' });
      return [201, { action: { ...ACTION, command: 'attach_to_network' } }];
    }
    throw new Refusal(405, 'method_not_allowed');
  }

  const standIn = { ...resources, asked: [] as string[], fault: (_: string): Fault | null => null };

  async function handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(request.url ?? '', 'http://stand-in');
    const asked = `${request.method} ${url.pathname.replace('/v1', '')}`;
    const body = await text(request);
    standIn.asked.push(asked);
    const fault = standIn.fault(asked);
    if (fault === 'silent') return void request.socket.destroy();
    const { status, said } = await answer();
    if (fault === 'lost') return void request.socket.destroy();
    response.writeHead(status, { 'content-type': 'application/json', 'ratelimit-limit': 3_600 });
    response.end(said === null ? undefined : JSON.stringify(said));

    async function answer(): Promise<{ status: number; said: object | null }> {
      try {
        if (request.headers.authorization !== `Bearer ${TOKEN}`)
          throw new Refusal(401, 'unauthorized', 'unable to authenticate');
        if (Array.isArray(fault)) throw new Refusal(fault[0], fault[1]);
        const [done, result] = await act(request.method ?? '', url, body);
        return { status: done, said: result };
      } catch (error) {
        if (!(error instanceof Refusal)) throw error;
        const { code, message } = error;
        return { status: error.status, said: { error: { code, message, details: null } } };
      }
    }
  }

  const server = createServer((request, response) => {
    handle(request, response).catch(() => request.socket.destroy()); // whoever asked has gone
  });
  await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready));
  return Object.assign(standIn, {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`,
    async close() {
      server.closeAllConnections();
      await new Promise((done) => server.close(done));
    },
  }) as StandIn;
}

function read(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    throw new Refusal(400, 'json_error');
  }
}
