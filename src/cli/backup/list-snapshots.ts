import { badInput, CliError } from '../../base/exit.ts';
import { runProgram } from '../../base/run-program.ts';
import { createBackupStores } from '../../controller/backup-stores.ts';
import type { SnapshotListing } from '../../model/data/data-work.ts';
import type { MachineId } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import { describeProblem } from '../../model/problem.ts';
import type { ClusterSession } from '../../operations/cluster-session.ts';
import type { BackupRepository } from '../../providers/service-data.ts';
import type { CliContext } from '../context.ts';
import { withCluster } from '../intents/with-cluster.ts';

/** One node may lack the restic image or a route to the repository. Each attempt can take a minute. */
const MAX_NODES = 2;

export interface RepositoryListing extends SnapshotListing {
  /** The repository address. */
  readonly repository: string;
  /** The ID of the cluster's current swarm. */
  readonly swarm: string | null;
}

/**
 * Lists snapshots from the repository of cluster `name`, through one of its nodes. Needs no controller.
 * @param sourceCluster the cluster that created the snapshots
 */
export function listSnapshots(
  name: string,
  sourceCluster: string,
  paths: Paths,
  context: CliContext,
): Promise<RepositoryListing> {
  return withCluster(name, paths, context, (session) => listViaNodes(session, sourceCluster, context), {
    isReadOnly: true,
  });
}

async function listViaNodes(
  session: ClusterSession,
  sourceCluster: string,
  { env, signal }: CliContext,
): Promise<RepositoryListing> {
  const { name, paths, ref } = session;
  if (!ref.spec.spec.backups) throw badInput(`${name} has no spec.backups. See docs/guides/backups.md`);
  const repository = await createBackupStores({ specs: paths.specs, env, run: runProgram }).read(ref, signal);
  if (!repository.ok) throw badInput(`Cannot read the repository credentials: ${repository.problem}`);
  return listRepository(session, sourceCluster, repository.value, signal);
}

/** Rejects unless a node can open the repository, or finds that none is initialized at its address. */
export async function listRepository(
  session: ClusterSession,
  sourceCluster: string,
  repository: BackupRepository,
  signal: AbortSignal,
): Promise<RepositoryListing> {
  const { name, provider, ref, view } = session;
  if (!provider.data) throw new CliError(`skep cannot reach the Docker engines of ${name}, so it cannot list backups`);
  const { to, warnings = [] } = repository;
  const errors: string[] = [];
  for (const machine of candidates(session).slice(0, MAX_NODES)) {
    const listing = await provider.data.list(ref, machine, sourceCluster, repository, signal);
    if (listing.ok) return { ...listing.value, repository: to, swarm: view.record.swarmId };
    errors.push(`  on ${machine}: ${describeProblem(listing.problem)}`);
  }
  if (errors.length === 0) errors.push('  no node is reachable');
  throw new CliError([`Cannot list the backups in ${to}:`, ...errors, ...warnings].join('\n'));
}

/** Nodes that hold backed-up data come first, because they already have the restic image. */
function candidates({ view, status }: ClusterSession): readonly MachineId[] {
  const dataNodes = new Set(status.status.backups?.map(({ node }) => node));
  const reachable = view.infrastructure.machines.filter(({ engine }) => engine !== null).map(({ id }) => id);
  return [...reachable.filter((id) => dataNodes.has(id)), ...reachable.filter((id) => !dataNodes.has(id))];
}
