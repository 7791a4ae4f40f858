import { CliError } from '../../base/exit.ts';
import type { InspectedServer } from '../../install/managers/inspect-server.ts';
import { missingPrerequisites, snapServers } from '../../install/managers/prerequisites.ts';
import { routesIn } from '../../install/managers/routes.ts';
import { overlap, parseNetwork } from '../../model/cluster-spec/network.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import { DISABLE_LIVE_RESTORE, ON_SERVER, SKEP } from '../../model/commands.ts';
import { engineVersionMismatch } from '../../model/hosts/stale-engine.ts';
import { MANAGERS } from '../../model/ids.ts';
import type { Files } from '../../model/installed/file-set.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import { printable } from '../../report/printable.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';

/** Decides what `skep init` does. Pure, and based only on what exists now, so that a second run finishes the first. */

export interface InitFacts {
  readonly name: string;
  /** Null if the cluster has no spec yet. */
  readonly located: LocatedSpec | null;
  readonly ssh: SshSettings;
  /** The owner ID of this directory. */
  readonly owner: string;
  /** A manager of the swarm, or else the server that creates it. */
  readonly manager: InspectedServer;
  readonly others: readonly InspectedServer[];
  /** Each address of the others that the manager reaches → the manager's address on that path, or empty if unknown. */
  readonly sources: ReadonlyMap<string, string>;
  /** The files of the installed controller. Null if there is none yet. */
  readonly files: Files | null;
}

/** A server with its address in the swarm. */
export interface PlacedServer extends InspectedServer {
  readonly address: string;
}

export interface InitPlan {
  readonly version: string;
  /** The manager comes first. */
  readonly servers: readonly [PlacedServer, ...PlacedServer[]];
  /** The address pool of a new swarm. Null if the swarm exists. */
  readonly addressPool: string | null;
  readonly isAdopting: boolean;
  readonly isInstalling: boolean;
  /** The servers that get an entry in the spec after the adoption. */
  readonly added: readonly { readonly server: PlacedServer; readonly pool: string }[];
  /** The controller adds only unused servers, so these are joined from here. */
  readonly busy: readonly PlacedServer[];
  readonly isPushing: boolean;
  /** The addresses of all nodes afterwards. */
  readonly addresses: readonly string[];
}

/** The version that skep's tests install. */
const DEFAULT_DOCKER_VERSION = '28.5.2';
export const WORKERS = 'workers';
/** skep's default comes first. */
const ADDRESS_POOLS = ['10.200.0.0/16', '10.201.0.0/16', '172.29.0.0/16', '192.168.128.0/17'];

export const refusal = (problems: readonly string[]): CliError =>
  new CliError(
    ['Cannot set up the cluster:', ...problems.map((line) => printable(`  ${line}`)), 'Nothing was changed.'].join(
      '\n',
    ),
  );

function assertNone(problems: readonly string[]): void {
  if (problems.length > 0) throw refusal(problems);
}

/** Throws with all reasons if the servers cannot form the cluster. */
export function planInit(facts: InitFacts, requestedVersion: string | undefined): InitPlan {
  const { name, located, manager, others, files } = facts;
  const all = [manager, ...others];
  const spec = located?.document.spec?.spec;
  // A server may have joined just after the manager listed its nodes.
  const isMember = ({ engine }: InspectedServer): boolean =>
    manager.members.some(({ id }) => id === engine?.nodeId || engine?.managerIds.includes(id));
  const isDeclared = (server: InspectedServer): boolean =>
    spec ? (spec.hosts?.machines.some(({ ssh }) => ssh === server.route.ssh) ?? false) : isMember(server);
  // The controller repeats a join that has failed.
  const isJoining = (server: InspectedServer): boolean =>
    server !== manager && isDeclared(server) && ['pending', 'error'].includes(server.engine?.swarm ?? '');
  assertNone([
    ...snapServers(all),
    ...all.flatMap((server) => engineProblems(server, isMember(server) || isJoining(server), manager)),
    ...ownershipProblems(facts),
    ...duplicateNames(
      facts,
      others.filter((server) => !isDeclared(server)),
      isMember,
    ),
  ]);
  const version = chooseVersion(facts, requestedVersion);
  const servers = placeServers(facts);
  const newcomers = servers.slice(1).filter((server) => !isDeclared(server));

  // Changing the pool of an existing node would drain it, so only new servers become managers.
  const managerCount =
    spec?.managers.count ?? Math.max(1, manager.members.filter(({ role }) => role === 'manager').length);
  const promoted = managerCount === 1 && newcomers.length >= 2 ? newcomers.slice(0, 2) : [];
  const needs = { cluster: name, usesSops: false, usesGit: false };
  assertNone([
    ...[...(files ? [] : [manager]), ...promoted].flatMap((server) =>
      missingPrerequisites(server, { ...needs, hasStacks: !server.needsEngine }),
    ),
    ...newcomers
      .filter(({ role }) => role === 'manager')
      .map((server) => `${server.name} is a manager, but is not in the spec: add it to spec.hosts.machines`),
  ]);
  const routes = routesIn(files ?? {}).filter(({ removedAt }) => removedAt === undefined);
  const isUnsent = (server: InspectedServer): boolean => routes.every((route) => route.name !== server.name);
  return {
    version,
    servers,
    addressPool: manager.members.length > 0 ? null : chooseAddressPool(all),
    isAdopting: !spec || manager.record === null,
    isInstalling: files === null,
    added: newcomers.map((server) => ({ server, pool: promoted.includes(server) ? MANAGERS : WORKERS })),
    busy: servers.slice(1).filter(({ engine }) => engine?.swarm === 'inactive' && engine.containers > 0),
    isPushing: newcomers.length > 0 || (files !== null && all.some(isUnsent)),
    addresses: [...new Set([...manager.members, ...servers].map(({ address }) => address))],
  };
}

function engineProblems(server: InspectedServer, isMember: boolean, manager: InspectedServer): readonly string[] {
  const { name, engine, needsEngine, hasApt, hasSystemd, role } = server;
  if (needsEngine && !(hasApt && hasSystemd))
    return [`${name} has no Docker, and skep installs it only on Debian and Ubuntu with systemd: install it yourself`];
  if (engine === null)
    return needsEngine ? [] : [`${name}: Docker does not respond. To start it, run there: ${ON_SERVER.startEngine()}`];
  if (engine.isLiveRestoring) return [`${name}: Swarm does not support live-restore: ${DISABLE_LIVE_RESTORE}`];
  if (engine.swarm === 'inactive' || isMember) return [];
  if (manager.members.length > 0) return [`${name} belongs to another swarm than ${manager.name}`];
  return role === 'worker'
    ? [`${name} is a worker of a swarm: to manage that swarm, name one of its managers`]
    : [`${name} belongs to a swarm that is locked or has no leader (its state is ${engine.swarm})`];
}

function ownershipProblems({ name, located, owner, manager }: InitFacts): readonly string[] {
  const { record, members } = manager;
  const isDeclared = located?.document.spec?.spec.hosts?.machines.some(({ ssh }) => ssh === manager.route.ssh);
  if (located && !(members.length > 0 && isDeclared))
    return [
      `${located.file.shown} declares ${name}, but none of its managers is in a working swarm. To create that swarm, run ${SKEP.runOnce()}. For a new cluster, pass another --name`,
    ];
  const spec = located?.document.spec;
  // Such a spec is not from an interrupted run, and its controller may run on another computer.
  if (spec && record && !runsOnManagers(spec) && (spec.spec.stacks?.length || spec.spec.backups))
    return [
      `the controller of ${name} does not run on its managers: add servers to spec.hosts.machines yourself, or first run ${SKEP.install(name)}`,
    ];
  if (record === null || (record.cluster === name && (located || record.owner === owner))) return [];
  return [
    record.owner === owner
      ? `${manager.name} belongs to the cluster ${record.cluster}: pass --name ${record.cluster}`
      : `${manager.name} belongs to the cluster ${record.cluster}, whose spec is in another directory or on another computer: run this command there`,
  ];
}

function duplicateNames(
  { located, manager }: InitFacts,
  newcomers: readonly InspectedServer[],
  isMember: (server: InspectedServer) => boolean,
): readonly string[] {
  const declared = located?.document.spec?.spec.hosts?.machines ?? [];
  return newcomers.flatMap((server, i) => {
    const taken = [...declared, ...newcomers.slice(0, i), ...(isMember(server) ? [] : [manager, ...manager.members])];
    return taken.some(({ name }) => name === server.name)
      ? `${server.route.ssh} has the host name ${server.name}, which the cluster already uses. If it is another server, run there: ${ON_SERVER.rename(`${server.name}-${i + 2}`)}`
      : [];
  });
}

/** The controller upgrades an engine that differs from the spec, so every running engine must have this version. */
function chooseVersion({ located, manager, others }: InitFacts, requested: string | undefined): string {
  const named = [manager, ...others].flatMap(({ name, engine }) => (engine ? { name, version: engine.version } : []));
  const running = [...named, ...manager.members.filter(({ name }) => named.every((each) => each.name !== name))];
  const declared = located?.document.spec?.spec.engine.version ?? null;
  const version = declared ?? running[0]?.version ?? requested ?? DEFAULT_DOCKER_VERSION;
  const isRequested = requested === undefined || engineVersionMismatch({ version }, requested) === null;
  if (isRequested && running.every((engine) => engineVersionMismatch(engine, version) === null)) return version;
  const versions = [
    ...running.map((engine) => `${engine.version} on ${engine.name}`),
    ...(declared ? [`${declared} in the spec`] : []),
    ...(requested ? [`${requested} in --docker-version`] : []),
  ];
  throw refusal([
    `Docker versions differ (${versions.join(', ')}), and this command changes no running engine: install the same version on all servers`,
  ]);
}

/** Chooses the best of the manager's addresses from which it reaches every other server. */
function placeServers({ located, manager, others, sources }: InitFacts): InitPlan['servers'] {
  const declared = located?.document.spec?.spec.hosts?.machines ?? [];
  const fixedAddressOf = ({ engine, route }: InspectedServer): string | undefined =>
    manager.members.find(({ id }) => id === engine?.nodeId)?.address ??
    declared.find(({ ssh }) => ssh === route.ssh)?.address ??
    undefined;
  const addressOf = (server: InspectedServer, source: string): string | undefined =>
    fixedAddressOf(server) ??
    server.addresses.find(
      (address) => !manager.addresses.includes(address) && [source, ''].includes(sources.get(address) ?? 'none'),
    );
  const fixed = fixedAddressOf(manager);
  const candidates = fixed ? [fixed] : manager.addresses;
  for (const address of candidates) {
    const placed = others.flatMap((server) => {
      const own = addressOf(server, address);
      return own ? { ...server, address: own } : [];
    });
    if (placed.length === others.length) return [{ ...manager, address }, ...placed];
  }
  const [source] = candidates;
  if (source === undefined) throw refusal([`${manager.name} has no IPv4 address, which skep needs for a swarm`]);
  throw refusal(
    others
      .filter((server) => !addressOf(server, source))
      .map(
        ({ name, addresses, route }) =>
          `${manager.name} (${source}) cannot reach the SSH server of ${name} (${addresses.join(', ')}, port ${route.port}): connect both to the same network, and check their firewalls`,
      ),
  );
}

/** An overlay network hides the addresses that it overlaps from its containers. */
function chooseAddressPool(servers: readonly InspectedServer[]): string {
  const used = servers
    .flatMap(({ networks, addresses }) => [...networks, ...addresses])
    .flatMap((text) => parseNetwork(text.includes('/') ? text : `${text}/32`) ?? []);
  const pool = ADDRESS_POOLS.find((text) => {
    const network = parseNetwork(text);
    return network && !used.some((other) => overlap(network, other));
  });
  if (pool) return pool;
  throw refusal([
    `the servers have routes to each of ${ADDRESS_POOLS.join(', ')}. Create the swarm yourself, with a free network: ${ON_SERVER.initSwarm()} --default-addr-pool NETWORK`,
  ]);
}
