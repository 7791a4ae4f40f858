import type { Clock } from '../../base/clock.ts';
import { ok, type Result } from '../../base/result.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { CloudBlock } from '../../model/cluster-spec/cloud-schema.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { type AsyncResult, detailOf, type Problem } from '../../model/problem.ts';
import type { ClusterRef } from '../refs.ts';
import type { ClaimStore } from './claim-store.ts';
import type { NodeMembership } from './classify-machines.ts';
import type { Cloud } from './cloud.ts';
import { MAX_LISTING_LAG_MS, type StoredClaims } from './machine-claim.ts';
import type { MachineListing, PluginMachine } from './program/protocol.ts';
import { type TrackedMachines, trackMachines } from './track-machines.ts';

/** A cluster's machines, according to its claims and the cloud's listing. */
export interface ClusterMachines {
  readonly tracked: TrackedMachines;
  readonly stored: StoredClaims | null;
  readonly listing: MachineListing;
  /** Changes whenever the listing of the cluster's machines changes. */
  readonly fingerprint: string;
}

export interface TrackerOptions {
  readonly owner: string;
  readonly cloud: Cloud;
  readonly claimStore: ClaimStore;
  readonly retriedAt: (cluster: ClusterName) => number;
  readonly onHint: (cluster: ClusterName) => void;
  readonly clock: Clock;
}

/** An operation on a machine. */
export type MachineOperation = 'create' | 'install' | 'start' | 'delete';

/** In-memory state about machines, in addition to claims and listings. Losing it costs only time. */
export interface Tracker {
  /** @param isNew require a fresh listing */
  read(ref: ClusterRef, signal: AbortSignal, isNew?: boolean): Promise<Result<ClusterMachines, Problem>>;
  /** The operation in progress on the machine, or null. */
  operationOn(cluster: ClusterName, machine: MachineId): MachineOperation | null;
  /** Records a machine's own response, if the cloud has another machine with its name. */
  recordMembership(id: string, membership: NodeMembership): void;
  /** Whether the machine was just created, so that the listing may lack it. */
  isNew(cluster: ClusterName, machine: MachineId): boolean;
  /** Why the machine's last request failed (null if it did not), and whether the cloud refused it. */
  lastFailureOf(
    cluster: ClusterName,
    machine: MachineId,
  ): { readonly lastError: string | null; readonly isRefused: boolean };
  /**
   * Runs an operation on a machine, then triggers a reconciliation. Joins the same operation if it is in progress, and
   * waits for a different one to finish.
   */
  runExclusive(cluster: ClusterName, machine: MachineId, kind: MachineOperation, work: () => AsyncResult): AsyncResult;
  /** Deletes a machine and all its resources. */
  discard(ref: ClusterRef, machine: Pick<PluginMachine, 'id' | 'name'>): AsyncResult;
}

export function createTracker(options: TrackerOptions): Tracker {
  const { owner, cloud, claimStore, retriedAt, onHint, clock } = options;
  /** The operations in progress and the results of the last ones, by machine key. */
  const running = new Map<string, { readonly kind: MachineOperation; readonly done: AsyncResult }>();
  const finished = new Map<string, { readonly at: number; readonly problem: Problem | null }>();
  /** Deletion times by machine ID. */
  const deleted = new Map<string, number>();
  /** IDs of machines that have been listed. */
  const listedBefore = new Map<ClusterName, ReadonlySet<string>>();
  /** The machines' responses and their times, by ID. */
  const memberships = new Map<string, { readonly membership: NodeMembership; readonly at: number }>();
  const keyOf = (cluster: ClusterName, machine: string): string => `${cluster}/${machine}`;
  const isRecent = (at: number): boolean => clock.monotonic() - at < MAX_LISTING_LAG_MS;

  return {
    async read(ref, signal, isNew = false) {
      const { cluster, spec } = ref;
      const listed = await cloud.list(spec.spec.cloud as CloudBlock, signal, isNew);
      if (!listed.ok) return listed;
      const stored = await tryEngineCall(`the persisted machine state of ${cluster}`, signal, () =>
        claimStore.read(cluster),
      );
      if (!stored.ok) return stored;
      for (const [id, at] of deleted) if (!isRecent(at)) deleted.delete(id);
      // Expire old responses, so that an unreachable machine is queried again.
      for (const [id, { at }] of memberships) if (!isRecent(at)) memberships.delete(id);
      const tracked = trackMachines({
        owner,
        cluster,
        stored: stored.value,
        listing: listed.value,
        deleted: new Set(deleted.keys()),
        listedBefore: listedBefore.get(cluster) ?? new Set(),
        answers: new Map([...memberships].map(([id, { membership: kind }]) => [id, kind])),
        hasPendingRequest: (name) => running.has(keyOf(cluster, name)),
        retriedAt: retriedAt(cluster),
        now: clock.now(),
      });
      const claimed = new Set(stored.value?.claims.map(({ id }) => id));
      const last = [...(listedBefore.get(cluster) ?? [])].filter((id) => claimed.has(id));
      listedBefore.set(cluster, new Set([...last, ...tracked.machines.flatMap((machine) => machine.listed?.id ?? [])]));
      const listedNow = [...tracked.machines.flatMap((machine) => machine.listed ?? []), ...tracked.duplicates];
      const fingerprint = JSON.stringify(listedNow.map(({ id, state, address }) => [id, state, address]));
      return ok({ tracked, stored: stored.value, listing: listed.value, fingerprint });
    },
    operationOn: (cluster, machine) => running.get(keyOf(cluster, machine))?.kind ?? null,
    recordMembership: (id, membership) => void memberships.set(id, { membership, at: clock.monotonic() }),
    isNew(cluster, machine) {
      const last = finished.get(keyOf(cluster, machine));
      return last !== undefined && last.problem === null && isRecent(last.at);
    },
    lastFailureOf(cluster, machine) {
      const problem = finished.get(keyOf(cluster, machine))?.problem ?? null;
      const isRefused = problem?.kind === 'no-capacity' || problem?.kind === 'refused';
      return { lastError: problem && detailOf(problem), isRefused };
    },
    runExclusive(cluster, machine, kind, work) {
      const key = keyOf(cluster, machine);
      const previous = running.get(key);
      if (previous?.kind === kind) return previous.done;
      const run = async (): AsyncResult => {
        await previous?.done.catch(() => {}); // its own caller gets the error
        try {
          const result = await work();
          finished.set(key, { at: clock.monotonic(), problem: result.ok ? null : result.problem });
          return result;
        } finally {
          if (running.get(key) === operation) running.delete(key);
          onHint(cluster);
        }
      };
      const operation = { kind, done: Promise.resolve().then(run) };
      running.set(key, operation);
      return operation.done;
    },
    async discard({ spec }, { id, name }) {
      const block = spec.spec.cloud as CloudBlock;
      const result = await cloud.mutate(block, { do: 'delete', machine: { id, name } });
      if (!result.ok) return result;
      deleted.set(id, clock.monotonic());
      return ok(undefined);
    },
  };
}
