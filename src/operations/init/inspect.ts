import { badInput, CliError } from '../../base/exit.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import { probeReachability } from '../../install/managers/access.ts';
import { type CandidateServer, inspectServer } from '../../install/managers/inspect-server.ts';
import { readFileSet } from '../../install/managers/manager-files.ts';
import { whyNoRelease } from '../../install/managers/release-source.ts';
import { failuresOf, type ServerAccess } from '../../install/managers/server-scripts.ts';
import { targetFor } from '../../install/managers/survey.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import { clusterNameSchema } from '../../model/cluster-spec/schema.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import { SKEP } from '../../model/commands.ts';
import { type ClusterName, MANAGERS, type MachineId } from '../../model/ids.ts';
import { filesOf } from '../../model/installed/file-set.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import { detailOf } from '../../model/problem.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import { DEFAULT_DOCKER_SERIES } from '../../model/swarm/engine-releases.ts';
import type { EngineOffers } from '../../providers/provider.ts';
import type { ClusterDocument } from '../../providers/refs.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import { allLocatedSpecs, type LocatedSpec, readSpecDirectory } from '../../spec-files/spec-files.ts';
import { clusterVersionOf } from './choose-engine.ts';
import { documentFor, type InitDeps } from './connect.ts';
import { type InitFacts, type Replacement, refusal, stayingEntries } from './facts.ts';
import { inspectLostServer } from './inspect-lost-server.ts';
import { readController } from './installed-controller.ts';
import { REBUILD_ADVICE } from './judge-lost-server.ts';
import { onlyWorkerOf } from './promotion.ts';

export interface InitRequest {
  readonly destinations: readonly string[];
  readonly name: string | undefined;
  /** With absolute paths. A cluster that has a spec uses the settings in that spec. */
  readonly ssh: SshSettings;
  /** The name of the lost server whose place the only destination takes. */
  readonly replace: string | undefined;
  readonly dockerVersion: string | undefined;
  /** Absolute. */
  readonly archives: readonly string[];
}

const DEFAULT_NAME = 'prod';

/** Finds the cluster that the servers are for. `located` is null if it has no spec yet. */
async function findCluster(
  requested: string | undefined,
  paths: Paths,
): Promise<{ readonly name: string; readonly located: LocatedSpec | null }> {
  const files = await readSpecDirectory(paths.specs);
  const all = allLocatedSpecs(files);
  // After a syntax error, a document may have no name, and its cluster would look new.
  const broken = files.find(
    ({ errors, documents, text }) =>
      errors.length > 0 || (text.includes('ClusterSpec') && documents.some(({ kind }) => kind === 'unsure')),
  );
  if (broken) throw badInput(`${broken.shown} has errors: ${SKEP.validate(broken.path)}`);
  const names = all.flatMap(({ document: { name, spec } }) =>
    name !== null && (spec === null || usesExistingMachines(spec.spec.provider)) ? [name as string] : [],
  );
  if (requested === undefined && names.length > 1)
    throw badInput(`Specify the cluster with --name: ${names.join(', ')}, or a new name.`);
  const name = requested ?? names[0] ?? DEFAULT_NAME;
  const invalid = clusterNameSchema.safeParse(name).error?.issues[0];
  if (invalid) throw badInput(`--name ${name}: ${invalid.message}`);
  if (all.every(({ document }) => document.name !== name)) return { name, located: null };
  const located = await findClusterSpec(name, paths);
  const { spec } = located.document;
  if (spec === null) throw badInput(`the spec of ${name} has errors: ${SKEP.validate(located.file.path)}`);
  if (!spec.spec.hosts) throw badInput(`${name} has provider ${spec.spec.provider}. Choose another name with --name.`);
  return { name, located };
}

/** Inspects the named servers, and the managers that the cluster already has. Changes nothing. */
export async function inspect(request: InitRequest, paths: Paths, context: InitDeps): Promise<InitFacts> {
  const { signal } = context;
  const cluster = { ...(await findCluster(request.name, paths)), ssh: request.ssh };
  const spec = cluster.located?.document.spec ?? null;
  if (spec && Object.values(request.ssh).some((value) => value !== null))
    context.printStderr(`The spec of ${cluster.name} has its own SSH settings, so -i, -F and -J are not used.`);
  const owner = await ownerOf(null, paths, context);
  const [destination = ''] = request.destinations;
  const replacement =
    request.replace === undefined
      ? null
      : await inspectLostServer({ cluster: { ...cluster, owner }, name: request.replace, destination, paths, context });
  const declared = stayingEntries({ ...cluster, replacement });
  const unknown = [...new Set(request.destinations)].filter((ssh) => declared.every((entry) => entry.ssh !== ssh));
  const newKey = replacement?.pending?.newKey;
  const contacts = newKey
    ? unknown.map((machine) => ({ machine, key: newKey }))
    : await contactServers(unknown, { document: documentFor(cluster, [], paths), owner, paths }, context);
  // Until a server has reported its host name, its destination stands for it.
  const added = contacts.map(({ machine, key }) => ({ name: machine, ssh: machine, hostKey: key, address: null }));
  const known = declared.filter(
    ({ name, pool, ssh }) =>
      (pool === MANAGERS && !replacement?.unreachable.includes(name)) || request.destinations.includes(ssh),
  );
  const worker = spec && added.length === 1 && !replacement ? onlyWorkerOf(spec) : undefined;
  const machines = [...known, ...added];
  const document = documentFor(cluster, machines, paths);
  const servers = await context.servers(document);
  try {
    const access = { cluster: cluster.name, servers, signal };
    const found = new Map<string, CandidateServer>();
    const failures = await failuresOf(machines, async (machine) => {
      found.set(machine.ssh, withoutLostNode(await inspectServer(access, machine), replacement));
    });
    const working = known.filter(({ ssh }) => found.has(ssh));
    const failed = known.filter(({ ssh }) => !found.has(ssh));
    if (failures.length > 0) throw refusal([...failures, ...replacementHints(request, declared, failed, working)]);
    const all = machines.flatMap(({ ssh }) => found.get(ssh) ?? []);
    const isSame = (a: CandidateServer, b: CandidateServer): boolean =>
      a.name === b.name && a.route.address === b.route.address;
    const inspected = all.filter((server, i) => all.findIndex((other) => isSame(server, other)) === i);
    const manager = inspected.find(({ members }) => members.length > 0) ?? inspected[0];
    const via = machines.find(({ ssh }) => ssh === manager?.route.ssh)?.name;
    if (!manager || !via) throw new CliError('no server was inspected');
    const others = inspected.filter((server) => server !== manager);
    const requestedVersion = request.dockerVersion ?? null;
    const want = clusterVersionOf({ ...cluster, manager, others, requestedVersion }) ?? DEFAULT_DOCKER_SERIES;
    const bare = machines.filter(({ ssh }) =>
      inspected.some((each) => each.route.ssh === ssh && each.needsEngine && each.hasApt),
    );
    const isRebuild = Boolean(replacement?.rebuild);
    const controller =
      spec && runsOnManagers(spec) && !isRebuild ? await readController({ ...access, machines: known }, context) : null;
    // The search for a controller would also ask the lost server.
    const own = isRebuild && manager.copy?.current ? await readFileSet(access, via) : null;
    const fileSet = controller?.fileSet ?? (own?.pushed ? own : null);
    return {
      ...cluster,
      owner,
      manager,
      others,
      requestedVersion,
      offers: await findOffers(bare, want, { document, owner, paths }, context),
      releaseProblems: findReleaseProblems(manager, request.archives),
      sources: await probeAddresses(access, via, others),
      files: fileSet && filesOf(fileSet),
      fileSet,
      controllerVersion: controller?.version ?? null,
      worker: worker ? await inspectWorker(access, worker) : null,
      replacement,
    };
  } finally {
    await servers.close();
  }
}

interface ProviderAccess {
  readonly document: ClusterDocument;
  readonly owner: string;
  readonly paths: Paths;
}

/** Logs in for the first time, and returns the host keys that known_hosts lacks. */
async function contactServers(
  destinations: readonly string[],
  { document, owner, paths }: ProviderAccess,
  context: InitDeps,
) {
  const provider = await context.provider('hosts', owner, paths);
  const contacts =
    (await provider.contactServers?.(document, destinations, context.signal).finally(() => provider.close())) ?? [];
  const errors = contacts.flatMap(({ machine, error }) => {
    if (error === null) return [];
    // ssh starts some messages with the destination.
    return error.startsWith(`${machine}: `) ? error : `${machine}: ${error}`;
  });
  if (errors.length > 0) throw refusal(errors);
  return contacts;
}

/** The command that would replace each of these servers with the one that the operator named. */
function replacementHints(
  request: InitRequest,
  declared: readonly HostEntry[],
  failed: readonly HostEntry[],
  working: readonly HostEntry[],
): readonly string[] {
  if (request.replace !== undefined || failed.length === 0) return [];
  if (working.length === 0 && declared.length > 1) return [`If all managers are permanently lost, ${REBUILD_ADVICE}`];
  const server = request.destinations.find((ssh) => working.every((entry) => entry.ssh !== ssh)) ?? 'root@NEW';
  return failed.map(
    ({ name }) => `If ${name} is permanently lost, replace it: ${SKEP.replaceServer(server, name, request.name)}`,
  );
}

/** The lost node must not reserve its name, its address or its Docker version. */
const withoutLostNode = (manager: CandidateServer, replacement: Replacement | null): CandidateServer => ({
  ...manager,
  members: manager.members.filter(({ name, state }) => name !== replacement?.name || state !== 'down'),
});

/** A worker that is down does not keep the operator from adding a server. */
function inspectWorker(access: ServerAccess, entry: HostEntry): Promise<CandidateServer | null> {
  access.servers.add(entry);
  return inspectServer(access, entry).catch((error: unknown) => {
    if (error instanceof CliError) return null;
    throw error;
  });
}

/** The controller is installed on all managers of an existing swarm, including those that the operator did not name. */
function findReleaseProblems(manager: CandidateServer, archives: readonly string[]): readonly string[] {
  const others = manager.members.filter(({ id, role }) => role === 'manager' && id !== manager.engine?.nodeId);
  return [manager, ...others].flatMap(({ name, processor }) => {
    const target = targetFor(processor);
    const problem = target ? whyNoRelease(target, archives) : `skep has no release for the processor ${processor}`;
    return problem === null ? [] : `${name}: ${problem}`;
  });
}

async function findOffers(
  bare: readonly Pick<HostEntry, 'name' | 'ssh'>[],
  want: string,
  { document, owner, paths }: ProviderAccess,
  context: InitDeps,
): Promise<InitFacts['offers']> {
  const offers = new Map<string, EngineOffers>();
  if (bare.length === 0) return offers;
  context.printStderr(`Asking apt on ${bare.map(({ name }) => name).join(', ')} which Docker versions it offers`);
  const cluster = document.spec.metadata.name as ClusterName;
  const provider = await context.provider('hosts', owner, paths);
  provider.registerSpec?.(document);
  const failures = await failuresOf(bare, async ({ name, ssh }) => {
    if (!provider.bareServers) throw new Error('this provider cannot install Docker');
    const found = await provider.bareServers.engineOffers(cluster, name as MachineId, want, context.signal);
    if (!found.ok) throw new CliError(`${name}: ${detailOf(found.problem)}`);
    offers.set(ssh, found.value);
  }).finally(() => provider.close());
  if (failures.length > 0) throw refusal(failures);
  return offers;
}

/** Tests from the manager at which of their addresses the other servers respond. */
async function probeAddresses(
  access: ServerAccess,
  manager: string,
  others: readonly CandidateServer[],
): Promise<InitFacts['sources']> {
  const targets = others.flatMap(({ route, addresses }) =>
    addresses.map((address) => ({ ...route, name: address, address })),
  );
  if (targets.length === 0) return new Map();
  return (await probeReachability(access, [manager], targets)).get(manager) ?? new Map();
}
