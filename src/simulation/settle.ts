import { parseFile } from '../model/cluster-spec/parse.ts';
import { unpackCopies } from '../model/data/volumes.ts';
import { expand, specHashOf } from '../model/desired.ts';
import type { ClusterName } from '../model/ids.ts';
import type { StatusFile } from '../model/status/status.ts';
import type { World } from '../providers/simulated/world.ts';
import { isBusyLooping } from './busy-loop.ts';
import { DEFAULTS } from './controller.ts';
import { withServingHostsOnly } from './hosts/served.ts';
import type { SimulatedSpecs } from './simulated-specs.ts';
import { PATHS, type Simulation } from './simulation.ts';
import type { EndState } from './trace.ts';

/**
 * Twice skep's longest wait: three starts in ten minutes, a startup, an unhealthy node and a drain, each for several
 * nodes in sequence.
 */
const SETTLE_TIMEOUT_MS = 45 * 60_000;
const POLL_INTERVAL_MS = 5_000;
/** A hold counts as settled only if it outlasts a resync and a relist. */
const MIN_STABLE_MS = DEFAULTS.resyncMs * 1.1 + DEFAULTS.relistMs + POLL_INTERVAL_MS;

/** Advances time until every cluster has converged or settled in a hold, or until `patienceMs` elapses. */
export async function runUntilSettled(
  sim: Simulation,
  documents: SimulatedSpecs,
  patienceMs = SETTLE_TIMEOUT_MS,
): Promise<EndState> {
  const { clock, worlds } = sim;
  const deadline = clock.monotonic() + patienceMs;
  let stableSince = clock.monotonic();
  let previousState = '';
  while (clock.monotonic() < deadline && !isBusyLooping(sim.entries, clock.monotonic())) {
    const end = currentEndState(sim, documents);
    if (stableSince + POLL_INTERVAL_MS < clock.monotonic() && [...end.statuses.values()].every((s) => isDone(s, end)))
      return end;
    const currentState = JSON.stringify([
      [...end.statuses].map(([name, { status }]) => [name, status.phase, status.specHash, status.holds]),
      worlds.list().map((name) => worlds.read(name)?.revision),
    ]);
    const isVerifying = end.worlds.some((world) => isRolloutVerifying(world, clock.now()));
    if (currentState !== previousState || isVerifying || end.worlds.some(isDestinationJoining))
      stableSince = clock.monotonic();
    previousState = currentState;
    const isHeld = [...end.statuses.values()].every((s) => isDone(s, end) || isSettled(s));
    if (isHeld && clock.monotonic() - stableSince > MIN_STABLE_MS) return end;
    await clock.step(POLL_INTERVAL_MS);
  }
  return currentEndState(sim, documents);
}

/** A rollout's extra machine is removed only once it has joined, or `health.startupTimeout` has passed. */
const isDestinationJoining = ({ record, machines }: EndState['worlds'][number]): boolean =>
  record?.rollout?.surgeFor !== undefined && machines.some(({ joining }) => joining !== null);

function currentEndState({ clock, tree, worlds }: Simulation, documents: SimulatedSpecs): EndState {
  const declared = new Map<ClusterName, string | null>();
  for (const path of documents.paths()) {
    for (const { name, hash } of documentsIn(documents.text(path) ?? '')) {
      if (name !== null) declared.set(name, declared.has(name) ? null : hash);
    }
  }
  const clusters = worlds.list();
  const statuses = new Map<ClusterName, StatusFile>();
  for (const name of new Set([...clusters, ...declared.keys()])) {
    const text = tree.text(`${PATHS.status}/${name}.json`);
    if (text) statuses.set(name, statusIn(text));
  }
  return {
    at: clock.monotonic(),
    declared,
    statuses,
    worlds: clusters.flatMap((name) => withServingHostsOnly(worlds.read(name)) ?? []),
  };
}

/** Memoizes recent results, because the same few texts are parsed repeatedly. */
function memoizeRecent<T>(read: (text: string) => T): (text: string) => T {
  const cache = new Map<string, T>();
  return (text) => {
    const cached = cache.get(text);
    if (cached !== undefined) return cached;
    if (cache.size > 8) cache.clear();
    const value = read(text);
    cache.set(text, value);
    return value;
  };
}

const documentsIn = memoizeRecent((text) =>
  parseFile('end.yaml', text).documents.map(({ name, spec, errors: complaints }) => ({
    name,
    hash: spec !== null && complaints.length === 0 ? specHashOf(spec) : null,
  })),
);
const statusIn = memoizeRecent((text) => JSON.parse(text) as StatusFile);

/** A status that is stale because the last observations failed is not done. */
function isDone({ metadata, status }: StatusFile, { declared }: EndState): boolean {
  const hash = declared.get(metadata.name as ClusterName);
  if (status.staleSince !== null) return false;
  if (hash === undefined) return status.phase === 'Deleted';
  const isAsDeclared = status.phase === 'Ready' && status.observedSpecHash === hash && status.specHash === hash;
  return hash !== null && isAsDeclared && !(status.stacks ?? []).some(isStackProgressing);
}

/** Whether the stack is being deployed or removed, or is waiting for another stack. */
export const isStackProgressing = ({ state }: NonNullable<StatusFile['status']['stacks']>[number]): boolean =>
  ['Waiting', 'Deploying', 'Removing'].includes(state);

/** Whether nothing is in progress: the cluster is held, paused or orphaned. */
function isSettled({ status }: StatusFile): boolean {
  const isProgressing = (status.stacks ?? []).some((stack) => isStackProgressing(stack) && stack.state !== 'Waiting');
  return !isProgressing && !status.conditions.some(({ type }) => type === 'Reconciling');
}

/** Whether a rollout waits for moved services to start, or to run for long enough. A hold on another node hides that wait in the status. */
function isRolloutVerifying({ record }: World, now: number): boolean {
  if (!record?.rollout || !record.data) return false;
  if (record.backups?.move?.phase === 'aside') return true;
  const { pools } = expand(record.spec, record.source, record.sizes);
  const periodMs = Math.max(...pools.map(({ health }) => health.unhealthyAfterMs));
  return unpackCopies(record.data).some(({ unverified }) => unverified && now < unverified.since + periodMs);
}
