#!/usr/bin/env node
// Servers of Hetzner Cloud: a program for `provider: cloud`. docs/guides/clouds.md has the protocol, https://docs.hetzner.cloud the API.
//
// The token of a project is in HCLOUD_TOKEN, or in the file that HCLOUD_TOKEN_FILE names.
//   machine: {type: cx33, image: debian-13, keys: [ada]}
// An image of your own goes by its id, such as 4711.
// keys are names of ssh keys of the project. Without one Hetzner mails a password for each server.
import { readFileSync } from 'node:fs';
import { json } from 'node:stream/consumers';

/** skep's fetch uses the environment's HTTP proxy, also on Node 20. A copy of this plugin in another directory uses Node's own. */
const { fetch } = await import('../dist/base/http/fetch.js').catch(() => globalThis);

const API = process.env.HCLOUD_ENDPOINT || 'https://api.hetzner.cloud/v1';
/** Neither Docker nor skep takes addresses from here. */
const NETWORK = '172.16.0.0/16';
const EVERYBODY = ['0.0.0.0/0', '::/0'];

class PluginError extends Error {
  constructor(kind, message, code) {
    super(message);
    this.kind = kind;
    this.code = code;
  }
}

/** Errors of the API that are no refusal. A project may ask once a second on average. */
const KINDS = {
  ...{ unauthorized: 'denied', token_readonly: 'denied', forbidden: 'denied' },
  ...{ resource_unavailable: 'full', placement_error: 'full' },
  ...{ conflict: 'busy', locked: 'busy', maintenance: 'busy', rate_limit_exceeded: 'busy', resource_in_use: 'busy' },
};
const WAIT = { rate_limit_exceeded: 60 };

function token() {
  try {
    const said = process.env.HCLOUD_TOKEN || readFileSync(process.env.HCLOUD_TOKEN_FILE ?? '', 'utf8');
    if (/^\w+$/.test(said.trim())) return said.trim();
  } catch {
    // The message below says where a token belongs.
  }
  throw new PluginError('denied', 'no API token: set HCLOUD_TOKEN, or HCLOUD_TOKEN_FILE to a file that contains it');
}

/** Asks the API. Throws its errors. */
async function call(method, path, body) {
  const headers = { authorization: `Bearer ${token()}`, 'content-type': 'application/json' };
  const request = { method, headers, body: JSON.stringify(body), signal: AbortSignal.timeout(25_000) };
  const [status, said] = await fetch(`${API}/${path}`, request)
    .then(async (answer) => [answer.status, answer.status === 204 ? {} : await answer.json()])
    .catch(({ message, code, cause }) => {
      throw new PluginError('busy', `no response from ${API}: ${cause?.message || message || code}`);
    });
  if (status < 300) return said;
  const { code = status, message = 'no reason given' } = said.error ?? {};
  throw new PluginError(KINDS[code] ?? (status < 500 ? 'refused' : 'busy'), `${message} (${code})`, code);
}

/** What has these labels. What is made meanwhile comes first, and hides nothing on the next page. */
const labelled = (kind, labels) => all(kind, { label_selector: labels, sort: 'id:desc' });

/** The resources of one kind, from all pages. */
async function all(kind, query) {
  const found = new Map();
  let total;
  for (let page = 1; page !== null;) {
    const paging = new URLSearchParams({ ...query, per_page: 50, page });
    const { [kind]: resources, meta } = await call('GET', `${kind}?${paging}`);
    // One was deleted, so another has moved to a page that was read before.
    if (meta.pagination.total_entries < total) return all(kind, query);
    for (const resource of resources) found.set(resource.id, resource);
    total = meta.pagination.total_entries;
    page = meta.pagination.next_page;
  }
  return [...found.values()];
}

/** Creates a resource, unless the owner already has it. Its name is unique in the project. */
async function ensure(kind, body) {
  const look = async () => (await call('GET', `${kind}?name=${body.name}`))[kind][0];
  const make = async () => (await call('POST', kind, body))[kind.slice(0, -1)];
  const there =
    (await look()) ??
    (await make().catch(async (error) => {
      // Another process requested the same resource at the same time.
      const other = error.code === 'uniqueness_error' && (await look());
      if (other) return other;
      throw error;
    }));
  if (there.labels['skep-owner'] === body.labels['skep-owner']) return there;
  throw new PluginError('refused', `the name ${body.name} is used by another owner among the ${kind} of this project`);
}

/** Undefined: there is no such server. Refuses one of another owner. */
async function serverOf(owner, { id }) {
  const { server } = await call('GET', `servers/${id}`).catch(unlessGone);
  if (server && server.labels['skep-owner'] !== owner) throw new PluginError('refused', 'it belongs to another owner');
  return server;
}

function unlessGone(error) {
  if (error.code === 'not_found') return {};
  throw error;
}

/** Where servers go for which a document names no zone. */
const LOCATION = 'fsn1';

const STATES = {
  initializing: 'starting',
  starting: 'starting',
  stopping: 'stopped',
  off: 'stopped',
  deleting: 'deleting',
};

const machineOf = ({ id, name, status, created, location, server_type, public_net, private_net, labels }) => ({
  id: String(id),
  name,
  state: STATES[status] ?? 'running',
  zone: location.name,
  size: server_type.name,
  address: public_net.ipv4?.ip,
  // Somebody may have put it into other networks too.
  private: private_net.find(({ ip }) => ip.startsWith('172.16.'))?.ip,
  createdAt: created,
  tags: labels,
});

const DO = {
  /** Prices have the taxes of the project's owner, and that of an IPv4 address. */
  async about() {
    const { pricing } = await call('GET', 'pricing');
    const { locations } = await call('GET', 'locations?per_page=50');
    const addresses = pricing.primary_ips.find(({ type }) => type === 'ipv4').prices;
    const sizes = (await all('server_types')).flatMap(({ name, cores, memory, prices, locations: places }) =>
      prices.flatMap(({ location, price_hourly, price_monthly }) => {
        const address = addresses.find((each) => each.location === location);
        const { deprecation, available } = places.find((place) => place.name === location) ?? {};
        if (!address || Date.parse(deprecation?.unavailable_after) < Date.now()) return [];
        return {
          ...{ name, zone: location, cpus: cores, memoryGiB: memory, currency: pricing.currency, available },
          perHour: Number(price_hourly.gross) + Number(address.price_hourly.gross),
          perMonth: Number(price_monthly.gross) + Number(address.price_monthly.gross),
        };
      }),
    );
    const networks = [...new Set(locations.map(({ network_zone }) => network_zone))].map((network) =>
      locations.filter(({ network_zone }) => network_zone === network).map(({ name }) => name),
    );
    // An image of one's own has no name, and goes by its id. One that is deprecated can still be had for a while.
    const images = (await all('images', { include_deprecated: true })).map(({ id, name }) => name ?? String(id));
    const places = { zones: networks.flat(), zone: LOCATION, networks };
    return { sizeIn: 'type', sizes, imageIn: 'image', images: [...new Set(images)], ...places };
  },

  /** Every server with the tag skep-owner, whoever the owner is. */
  async list() {
    return { machines: (await labelled('servers', 'skep-owner')).map(machineOf) };
  },

  /** Makes the network and the firewall of the cluster with its first server. */
  async create({ owner, settings, machine: { name, zone, userData, tags } }) {
    const { type, image, keys, ...others } = settings;
    for (const [key, value] of Object.entries({ type, image }))
      if (!['string', 'number'].includes(typeof value))
        throw new PluginError('refused', `spec.cloud.machine.${key} is missing`);
    for (const key of Object.keys(others))
      throw new PluginError('refused', `spec.cloud.machine.${key} is unknown (allowed: type, image, keys)`);
    const location = zone ?? LOCATION;
    const { locations } = await call('GET', `locations?name=${location}`);
    if (locations.length === 0) throw new PluginError('refused', `location ${location} does not exist`);
    const cluster = tags['skep-cluster'];
    const shared = { name: `skep-${cluster}`, labels: { 'skep-owner': owner, 'skep-cluster': cluster } };
    const subnet = { type: 'cloud', ip_range: NETWORK, network_zone: locations[0].network_zone };
    const network = await ensure('networks', { ...shared, ip_range: NETWORK, subnets: [subnet] });
    const firewall = await ensure('firewalls', {
      ...shared,
      rules: [
        { direction: 'in', protocol: 'tcp', port: '22', source_ips: EVERYBODY },
        { direction: 'in', protocol: 'icmp', source_ips: EVERYBODY },
      ],
    });
    // No two managers of a location share a host.
    const group =
      tags['skep-pool'] === 'managers' &&
      (await ensure('placement_groups', { ...shared, name: `${shared.name}-${location}`, type: 'spread' }));
    const server = {
      ...{ name, location, server_type: type, image: String(image), ssh_keys: keys, user_data: userData, labels: tags },
      ...{ networks: [network.id], firewalls: [{ firewall: firewall.id }] },
      ...(group && { placement_group: group.id }),
    };
    const { id } = await ensure('servers', server).catch((error) => {
      // Not every type is sold in every location, and the code does not tell that from other faults.
      const kind = /unsupported location/i.test(error.message) ? 'full' : error.kind;
      throw new PluginError(kind, `${type} in ${location}: ${error.message}`, error.code);
    });
    return { id: String(id) };
  },

  /** Removes this server with its disk and addresses. A success also if it is gone. */
  async delete({ owner, machine }) {
    const server = await serverOf(owner, machine);
    if (server && server.status !== 'deleting') await call('DELETE', `servers/${server.id}`).catch(unlessGone);
    return {};
  },

  /** Switches a stopped server on. */
  async start({ owner, machine }) {
    const server = await serverOf(owner, machine);
    if (!server) throw new PluginError('refused', 'server not found');
    await call('POST', `servers/${server.id}/actions/poweron`);
    return {};
  },

  /** Removes what `create` made for the whole cluster. */
  async end({ owner, cluster }) {
    for (const kind of ['firewalls', 'placement_groups', 'networks'])
      for (const { id, name, servers = [], load_balancers = [] } of await labelled(
        kind,
        `skep-owner==${owner},skep-cluster==${cluster}`,
      )) {
        // Whatever else is in the network would lose it without a word.
        if (servers.length + load_balancers.length > 0) throw new PluginError('busy', `${name} is still in use`);
        await call('DELETE', `${kind}/${id}`).catch(unlessGone);
      }
    return {};
  },
};

async function answer(request) {
  if (request.v !== 1 || !Object.hasOwn(DO, request.do))
    return { error: { kind: 'unsupported', message: `unknown request (supported: ${Object.keys(DO).join(', ')})` } };
  try {
    return await DO[request.do](request);
  } catch (error) {
    if (!(error instanceof PluginError)) throw error;
    return { error: { kind: error.kind, message: error.message, retryAfter: WAIT[error.code] } };
  }
}

process.stdout.write(`${JSON.stringify(await answer(await json(process.stdin)))}\n`);
