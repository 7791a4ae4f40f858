import { runProgram } from '../../base/run-program.ts';
import { createBackupStores } from '../../controller/backup-stores.ts';
import type { Listing } from '../../model/data/data-work.ts';
import type { MachineId } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import { describeProblem } from '../../model/problem.ts';
import type { CliContext } from '../context.ts';
import { badInput, Refusal } from '../exit.ts';
import { type ClusterSession, withCluster } from '../intents/with-cluster.ts';

/** One node may lack the restic image or a route to the repository. Each attempt can take a minute. */
const MAX_NODES = 2;

export interface RepositoryListing extends Listing {
  /** The repository address. */
  readonly to: string;
  /** The ID of the cluster's current swarm. */
  readonly swarm: string | null;
}

/**
 * Lists snapshots from the repository of cluster `name`, through one of its nodes. Needs no controller.
 * @param of the cluster that created the snapshots
 */
export function listSnapshots(name: string, of: string, paths: Paths, context: CliContext): Promise<RepositoryListing> {
  return withCluster(name, paths, context, (opened) => listThrough(opened, of, context), { isReadOnly: true });
}

async function listThrough(
  opened: ClusterSession,
  of: string,
  { env, signal }: CliContext,
): Promise<RepositoryListing> {
  const { name, paths, provider, ref, seen } = opened;
  if (!ref.spec.spec.backups) throw badInput(`${name} has no spec.backups. See docs/guides/backups.md`);
  if (!provider.data) throw new Refusal(`skep cannot reach the Docker engines of ${name}, so it cannot list backups`);
  const store = await createBackupStores({ specs: paths.specs, env, run: runProgram }).read(ref, signal);
  if (!store.ok) throw badInput(`Cannot read the repository credentials: ${store.problem}`);
  const { to, warnings = [] } = store.value;
  const errors: string[] = [];
  for (const machine of candidates(opened).slice(0, MAX_NODES)) {
    const listing = await provider.data.list(ref, machine, of, store.value, signal);
    if (listing.ok) return { ...listing.value, to, swarm: seen.record.swarmId };
    errors.push(`  on ${machine}: ${describeProblem(listing.problem)}`);
  }
  if (errors.length === 0) errors.push('  no node is reachable');
  throw new Refusal([`Cannot list the backups in ${to}:`, ...errors, ...warnings].join('\n'));
}

/** Nodes that hold backed-up data come first, because they already have the restic image. */
function candidates({ seen, status }: ClusterSession): readonly MachineId[] {
  const holders = new Set(status.status.backups?.map(({ node }) => node));
  const reachable = seen.infrastructure.machines.filter(({ engine }) => engine !== null).map(({ id }) => id);
  return [...reachable.filter((id) => holders.has(id)), ...reachable.filter((id) => !holders.has(id))];
}
