import type { CandidateServer } from '../../install/managers/inspect-server.ts';
import { snapServers } from '../../install/managers/prerequisites.ts';
import { routesIn } from '../../install/managers/routes.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import { overlap, parseNetwork } from '../../model/cluster-spec/network.ts';
import { DISABLE_LIVE_RESTORE, ON_SERVER, SKEP } from '../../model/commands.ts';
import { MANAGERS } from '../../model/ids.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { SshRoute } from '../../model/installed/routes.ts';
import { isSameJson } from '../../model/same-json.ts';
import { chooseEngine, type EngineChoice } from './choose-engine.ts';
import { chooseMtu, type MtuPlan } from './choose-mtu.ts';
import {
  assertNone,
  controllerObstaclesOf,
  entryOf,
  type InitFacts,
  type PlacedServer,
  refusal,
  stayingEntries,
} from './facts.ts';
import { findPromotion, type Promotion } from './promotion.ts';

/** Decides what `skep init` does. Pure, and based only on what exists now, so that a second run finishes the first. */

export interface InitPlan {
  readonly engine: EngineChoice;
  readonly mtu: MtuPlan;
  /** The manager comes first. */
  readonly servers: readonly [PlacedServer, ...PlacedServer[]];
  /** The address pools of a new swarm. Null if the swarm exists. */
  readonly addressPools: readonly string[] | null;
  readonly isAdopting: boolean;
  readonly isInstalling: boolean;
  /** The servers that get an entry in the spec after the adoption. */
  readonly added: readonly { readonly server: PlacedServer; readonly pool: string }[];
  /** The server that takes the place of a lost one. Null without `--replace`. */
  readonly successor: PlacedServer | null;
  /** The lost server's entry has yet to be given to `successor`. */
  readonly isExchanging: boolean;
  /** Null unless the run adds the third server to one manager and one worker. */
  readonly promotion: Promotion | null;
  /** The operator has accepted `promotion`. */
  readonly isPromoting: boolean;
  /** The controller adds only unused servers, so these are joined from here. */
  readonly busy: readonly PlacedServer[];
  readonly isPushing: boolean;
  /** The addresses of all nodes afterwards. */
  readonly addresses: readonly string[];
}

export const WORKERS = 'workers';
/** skep's default comes first. */
const ADDRESS_POOLS = ['10.200.0.0/16', '10.201.0.0/16', '172.29.0.0/16', '192.168.128.0/17'];

/** Throws with all reasons if the servers cannot form the cluster. */
export function planInit(facts: InitFacts): InitPlan {
  const { name, located, manager, others, files, replacement } = facts;
  const declared = stayingEntries(facts);
  const all = [manager, ...others];
  const spec = located?.document.spec?.spec;
  // A server may have joined just after the manager listed its nodes.
  const isMember = ({ engine }: CandidateServer): boolean =>
    manager.members.some(({ id }) => id === engine?.nodeId || engine?.managerIds.includes(id));
  const isDeclared = (server: CandidateServer): boolean =>
    spec ? declared.some(({ ssh }) => ssh === server.route.ssh) : isMember(server);
  // The controller repeats a join that has failed.
  const isJoining = (server: CandidateServer): boolean =>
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
  const engine = chooseEngine(facts);
  const servers = placeServers(facts);
  const newcomers = servers.slice(1).filter((server) => !isDeclared(server));

  const successor = servers.find(({ route }) => route.ssh === replacement?.destination) ?? null;
  if (replacement && !successor) throw refusal([`${replacement.destination} is already a server of ${name}`]);
  const managerCount =
    spec?.managers.count ?? Math.max(1, manager.members.filter(({ role }) => role === 'manager').length);
  const addsManagers = replacement?.pending?.entry.pool === MANAGERS || (managerCount === 1 && newcomers.length >= 2);
  const promoted = addsManagers ? newcomers.slice(0, 2) : [];
  const routes = routesIn(files ?? {}).filter(({ removedAt }) => removedAt === undefined);
  assertNone([
    ...[...(files ? [] : [manager]), ...promoted].flatMap((server) => controllerObstaclesOf(server, facts)),
    ...processorProblems(facts, promoted),
    ...newcomers
      .filter(({ role }) => role === 'manager')
      .map((server) =>
        routes.some((route) => route.name === server.name)
          ? `${server.name} is a manager, and the controller already has it. Pull the spec from whoever added it`
          : `${server.name} is a manager, but is not in the spec: add it to spec.hosts.machines`,
      ),
  ]);
  const isUnsent = (server: CandidateServer): boolean =>
    routes.every(
      (route) => route.name !== server.name || (server.name === replacement?.name && !isRouteTo(server, route)),
    );
  const isExchanging =
    successor !== null &&
    newcomers.includes(successor) &&
    !spec?.hosts?.machines.some((entry) => isEntryOf(successor, entry));
  // Such a run can only wait for an exchange that an earlier one has sent.
  if (
    successor &&
    successor.name === replacement?.name &&
    !replacement.pending &&
    (successor.needsEngine || isBusy(successor) || isUnsent(successor))
  )
    throw refusal([
      `${successor.name} responds with its recorded host key, so it is not lost. If it was reinstalled, run ${SKEP.init(successor.route.ssh)}, and then ${SKEP.install(name)}`,
    ]);
  const added = replacement ? [] : newcomers;
  // A lost server remains a node until its data is restored.
  const members = manager.members.filter(
    (member) => !spec || member.state !== 'down' || declared.some((entry) => entry.name === member.name),
  );
  return {
    engine,
    mtu: chooseMtu(servers, engine.version),
    servers,
    addressPools: manager.members.length > 0 ? null : [chooseAddressPool(all)],
    isAdopting: !spec || manager.record === null,
    isInstalling: files === null,
    successor,
    isExchanging,
    promotion: findPromotion(facts, newcomers),
    isPromoting: false,
    added: added.map((server) => ({ server, pool: promoted.includes(server) ? MANAGERS : WORKERS })),
    busy: servers.slice(1).filter(isBusy),
    isPushing: added.length > 0 || isExchanging || (files !== null && all.some(isUnsent)),
    addresses: [...new Set([...members, ...servers].map(({ address }) => address))],
  };
}

/** The plan in which the third server and the existing worker become managers. */
export const withPromotion = (plan: InitPlan): InitPlan => ({
  ...plan,
  isPromoting: true,
  added: plan.added.map(({ server }) => ({ server, pool: MANAGERS })),
});

export const isEntryOf = (server: PlacedServer, { name, ssh, address, hostKey }: HostEntry): boolean =>
  isSameJson(entryOf(server), { name, ssh, address, hostKey });

/** A server with a lost one's name has another destination, or other keys. */
const isRouteTo = ({ route }: CandidateServer, { ssh, hostKeys }: SshRoute): boolean =>
  ssh === route.ssh && hostKeys.some((key) => route.hostKeys.includes(key));

/** The containers of a removed Docker may start with the new one. */
const isBusy = ({ engine, oldData }: CandidateServer): boolean =>
  engine ? engine.swarm === 'inactive' && engine.containers > 0 : (oldData?.containers ?? 0) > 0;

export function engineProblems(
  server: CandidateServer,
  isMember: boolean,
  manager: CandidateServer,
): readonly string[] {
  const { name, engine, needsEngine, hasApt, hasSystemd, role, oldData } = server;
  if (needsEngine && !(hasApt && hasSystemd))
    return [`${name} has no Docker, and skep installs it only on Debian and Ubuntu with systemd: install it yourself`];
  if (oldData?.isInSwarm)
    return [
      `${name} has no Docker, but a new one would rejoin the swarm whose state is in ${oldData.directory}/swarm: move that directory away, or install Docker yourself to keep that swarm`,
    ];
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
  const spec = located?.document.spec;
  const [only, ...more] = spec?.spec.hosts?.machines ?? [];
  const create =
    spec && runsOnManagers(spec) && only && more.length === 0
      ? `If ${only.name} was reinstalled, or replaces a lost server, run ${SKEP.replaceServer(only.ssh, only.name, name)}`
      : `To create that swarm, run ${SKEP.runOnce()}`;
  if (located && !(members.length > 0 && isDeclared))
    return [
      `${located.file.shown} declares ${name}, but none of its managers is in a working swarm. ${create}. For a new cluster, pass another --name`,
    ];
  // Such a spec is not from an interrupted run, and its controller may run on another computer.
  if (spec && record && !runsOnManagers(spec) && (spec.spec.stacks?.length || spec.spec.backups))
    return [
      `the controller of ${name} does not run on its managers: add servers to spec.hosts.machines yourself, or first run ${SKEP.install(name)}`,
    ];
  if (record === null || (record.cluster === name && (located || record.owner === owner))) return [];
  return [
    record.owner === owner
      ? `${manager.name} belongs to the cluster ${record.cluster}: pass --name ${record.cluster}`
      : `${manager.name} belongs to the cluster ${record.cluster}, whose spec is in another directory or on another computer: to deploy this project to it, copy that spec here (docs/guides/several-applications.md), and to change its servers, run this command there`,
  ];
}

function duplicateNames(
  facts: InitFacts,
  newcomers: readonly CandidateServer[],
  isMember: (server: CandidateServer) => boolean,
): readonly string[] {
  const { manager, files } = facts;
  const declared = stayingEntries(facts);
  return newcomers.flatMap((server, i) => {
    const taken = [...declared, ...newcomers.slice(0, i), ...(isMember(server) ? [] : [manager, ...manager.members])];
    const isDown =
      files !== null && manager.members.some(({ name, state }) => name === server.name && state === 'down');
    const ifLost = isDown
      ? ` If it replaces that server, run ${SKEP.replaceServer(server.route.ssh, server.name, facts.name)}.`
      : '';
    return taken.some(({ name }) => name === server.name)
      ? `${server.route.ssh} has the host name ${server.name}, which the cluster already uses.${ifLost} If it is another server, run there: ${ON_SERVER.rename(`${server.name}-${i + 2}`)}`
      : [];
  });
}

/** The first controller comes from this computer, and copies its own release to new managers. */
function processorProblems(
  { manager, files, releaseProblems, replacement }: InitFacts,
  promoted: readonly PlacedServer[],
): readonly string[] {
  return [
    ...(files === null ? releaseProblems : []),
    ...promoted
      .filter(({ target }) => target !== null && target !== manager.target)
      .map(
        ({ name, processor }) =>
          `${name} would become a manager, but the controller's release is for the processor of ${manager.name} (${manager.processor}), not for ${processor}: ${replacement ? 'choose a server with that processor' : `add ${name} in a run of its own, as a worker`}`,
      ),
  ];
}

/** Chooses the best of the manager's addresses from which it reaches every other server. */
function placeServers(facts: InitFacts): InitPlan['servers'] {
  const { manager, others, sources } = facts;
  const declared = stayingEntries(facts);
  const fixedAddressOf = ({ engine, route }: CandidateServer): string | undefined =>
    manager.members.find(({ id }) => id === engine?.nodeId)?.address ??
    declared.find(({ ssh }) => ssh === route.ssh)?.address ??
    undefined;
  const addressOf = (server: CandidateServer, source: string): string | undefined =>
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
function chooseAddressPool(servers: readonly CandidateServer[]): string {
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
