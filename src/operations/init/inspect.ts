import { join } from 'node:path';
import { badInput, CliError } from '../../base/exit.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import { probeReachability } from '../../install/managers/access.ts';
import { findCopies, type Managers } from '../../install/managers/find-copies.ts';
import { type CandidateServer, inspectServer } from '../../install/managers/inspect-server.ts';
import { readFileSet } from '../../install/managers/manager-files.ts';
import { whyNoRelease } from '../../install/managers/release-source.ts';
import { failuresOf, type ServerAccess } from '../../install/managers/server-scripts.ts';
import { targetFor } from '../../install/managers/survey.ts';
import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import { clusterNameSchema, clusterSpecSchema } from '../../model/cluster-spec/schema.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import { SKEP } from '../../model/commands.ts';
import { type ClusterName, MANAGERS, type MachineId } from '../../model/ids.ts';
import { type FileSet, filesOf } from '../../model/installed/file-set.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import { detailOf } from '../../model/problem.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import { DEFAULT_DOCKER_SERIES } from '../../model/swarm/engine-releases.ts';
import type { EngineOffers } from '../../providers/provider.ts';
import type { ClusterDocument } from '../../providers/refs.ts';
import type { Servers } from '../../providers/servers.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import { allLocatedSpecs, type LocatedSpec, readSpecDirectory } from '../../spec-files/spec-files.ts';
import type { DialogDeps } from '../dialog.ts';
import { clusterVersionOf } from './choose-engine.ts';
import { type InitFacts, refusal } from './facts.ts';

export interface InitDeps extends DialogDeps {
  servers(document: ClusterDocument): Promise<Servers>;
}

export interface InitRequest {
  readonly destinations: readonly string[];
  readonly name: string | undefined;
  /** With absolute paths. A cluster that has a spec uses the settings in that spec. */
  readonly ssh: SshSettings;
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

/** A document through which skep reaches servers that no spec lists yet. It is never stored. */
export function documentFor(
  { name, located, ssh }: Pick<InitFacts, 'name' | 'located' | 'ssh'>,
  machines: readonly Pick<HostEntry, 'name' | 'ssh' | 'hostKey' | 'address'>[],
  paths: Paths,
): ClusterDocument {
  const { spec, ...header } = clusterSpecSchema.parse({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name },
    spec: { provider: 'hosts', managers: { count: 1 } },
  });
  const hosts = {
    ssh: located?.document.spec?.spec.hosts?.ssh ?? ssh,
    machines: machines.map((machine) => ({ ...machine, pool: null, zone: 'default' })),
  };
  return {
    spec: { ...header, spec: { ...spec, hosts } },
    path: located?.file.path ?? join(paths.specs, `${name}.yaml`),
  };
}

/** Inspects the named servers, and the managers that the cluster already has. Changes nothing. */
export async function inspect(request: InitRequest, paths: Paths, context: InitDeps): Promise<InitFacts> {
  const { signal } = context;
  const cluster = { ...(await findCluster(request.name, paths)), ssh: request.ssh };
  const spec = cluster.located?.document.spec ?? null;
  if (spec && Object.values(request.ssh).some((value) => value !== null))
    context.printStderr(`The spec of ${cluster.name} has its own SSH settings, so -i, -F and -J are not used.`);
  const declared = spec?.spec.hosts?.machines ?? [];
  const owner = await ownerOf(null, paths, context);
  const unknown = [...new Set(request.destinations)].filter((ssh) => declared.every((entry) => entry.ssh !== ssh));
  const provider = await context.provider('hosts', owner, paths);
  const contacts = await provider
    .contactServers?.(documentFor(cluster, [], paths), unknown, signal)
    .finally(() => provider.close());
  const errors = (contacts ?? []).flatMap(({ machine, error }) => {
    if (error === null) return [];
    // ssh starts some messages with the destination.
    return error.startsWith(`${machine}: `) ? error : `${machine}: ${error}`;
  });
  if (errors.length > 0) throw refusal(errors);

  // Until a server has reported its host name, its destination stands for it.
  const added = (contacts ?? []).map(({ machine, key }) => ({
    name: machine,
    ssh: machine,
    hostKey: key,
    address: null,
  }));
  const known = declared.filter(({ pool, ssh }) => pool === MANAGERS || request.destinations.includes(ssh));
  const machines = [...known, ...added];
  const document = documentFor(cluster, machines, paths);
  const servers = await context.servers(document);
  try {
    const access = { cluster: cluster.name, servers, signal };
    const found = new Map<string, CandidateServer>();
    const failures = await failuresOf(machines, async (machine) => {
      found.set(machine.ssh, await inspectServer(access, machine));
    });
    if (failures.length > 0) throw refusal(failures);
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
    const fileSet = spec && runsOnManagers(spec) ? await installedFiles({ ...access, machines: known }, context) : null;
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
    };
  } finally {
    await servers.close();
  }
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
  { document, owner, paths }: { readonly document: ClusterDocument; readonly owner: string; readonly paths: Paths },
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

/** Null unless an installation has come as far as sending them. There is no leader during an election or a restart. */
async function installedFiles(managers: Managers, context: InitDeps): Promise<FileSet | null> {
  const { copies, failures, leader } = await findCopies(managers, context);
  if (!leader && failures.length > 0) throw refusal(failures);
  for (const { machine } of copies) {
    const fileSet = await readFileSet(managers, machine);
    if (fileSet?.pushed) return fileSet;
  }
  return null;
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
