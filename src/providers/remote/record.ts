import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import { hedge } from '../../base/hedge.ts';
import { withTimeout } from '../../base/limit.ts';
import type { Random } from '../../base/random.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import { ignoreStatus } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { isInNoSwarm, isWorkerError, tryEngineCall } from '../../docker/problems.ts';
import { managedByOther } from '../../model/another-owner.ts';
import { SKEP } from '../../model/commands.ts';
import { commandStep, type Diagnosis, diagnosed } from '../../model/diagnosis.ts';
import { lostManagersIn } from '../../model/hosts/lost.ts';
import { parseSshMachines, type SshMachines } from '../../model/hosts/ssh-machines.ts';
import { type ClusterName, MANAGERS, type MachineId } from '../../model/ids.ts';
import { type Problem, refused } from '../../model/problem.ts';
import { readRecord } from '../../model/read-record.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { FoundRecord, Records } from '../records.ts';
import type { Info } from '../swarm/engine-view.ts';
import { send } from '../swarm/send.ts';
import type { RemoteConnections } from './connections.ts';
import { ForeignRecordError, type RecordCopy } from './copies.ts';
import type { EnsureEngine } from './engine/ensure-engine.ts';
import type { HostStore } from './host-store.ts';
import type { Inventory } from './inventory.ts';
import { type Config, labelsOf, readRecordConfig, removeSavedReleases, writeLabelsCall } from './record-config.ts';
import { createRecordCopies } from './record-copies.ts';
import { NoEngine } from './ssh/open-tunnel.ts';

/** Delay before a hedged request goes to the next manager: ten times the usual response time. */
const HEDGE_DELAY_MS = 500;
/** Timeout per cluster in a listing. The controller reads no specs meanwhile, and the next listing retries. */
const LIST_TIMEOUT_MS = 3_000;

/** The record config as read through one manager. */
interface RecordConfig {
  readonly engine: Engine;
  readonly machine: MachineId;
  readonly config: Config | null;
}

export interface HostRecords extends Records {
  /** Excludes a host, for every skep that manages this cluster. */
  exclude(cluster: ClusterName, machine: MachineId, signal: AbortSignal): Promise<Result<void, Problem>>;
}

export interface RecordsOptions {
  readonly declare: Inventory['declare'];
  readonly owner: string;
  readonly sshMachines: SshMachines;
  readonly store: HostStore;
  readonly connections: RemoteConnections;
  readonly ensureEngine: EnsureEngine;
  readonly clock: Clock;
  readonly random: Random;
  readonly failpoint: Failpoint;
}

/**
 * Stores the record as labels of a config in the cluster's own swarm. Any manager can serve it, and the swarm checks
 * the version on each write. The record follows the swarm, including through `--force-new-cluster`. If the swarm is
 * unavailable, the copies on the managers' engines are used instead.
 */
export function createRecords(options: RecordsOptions): HostRecords {
  const { declare, owner, sshMachines, store, connections, ensureEngine, clock, random, failpoint } = options;
  const describeRecord = (cluster: ClusterName): string => `the cluster record of ${cluster}`;

  /**
   * The lost managers, according to the newest record that skep has read. They hold a stale record that may appear
   * current.
   */
  const lost = new Map<ClusterName, ReadonlySet<string>>();
  const updateLostManagers = (cluster: ClusterName, record: ClusterRecord): void =>
    void lost.set(cluster, new Set(lostManagersIn(record).map(({ machine }) => machine)));

  /** The machines that may have a record: the managers, or all machines if the spec names no managers. */
  function copyHoldersOf(cluster: ClusterName): readonly MachineId[] {
    const machines = sshMachines.of(cluster).filter(({ line }) => !lost.get(cluster)?.has(line.name));
    const managers = machines.filter(({ line }) => line.pool === MANAGERS);
    return (managers.length > 0 ? managers : machines).map(({ line }) => line.name as MachineId);
  }

  const copies = createRecordCopies({ owner, sshMachines, store, connections, random, copyHoldersOf });

  /** Loads the persisted state, before any host is contacted. */
  async function loadState(cluster: ClusterName): Promise<void> {
    await store.load(cluster);
    if (lost.has(cluster)) return;
    const copy = await copies.storedCopy(cluster);
    const record = copy && readRecord(cluster, copy.text);
    if (record?.ok) updateLostManagers(cluster, record.value);
  }

  async function hadSwarm(cluster: ClusterName): Promise<boolean> {
    const copy = await copies.storedCopy(cluster);
    const record = copy && readRecord(cluster, copy.text);
    return record?.ok === true && record.value.swarmId !== null;
  }

  /**
   * Returns the first manager whose swarm has the record. Otherwise, once all have responded, returns a manager of any
   * swarm, or null if no host is in a swarm. While a host is unreachable, skep cannot conclude that there is no record.
   */
  async function findRecordConfig(
    cluster: ClusterName,
    signal: AbortSignal,
  ): Promise<Result<RecordConfig | null, Problem>> {
    const holders = copyHoldersOf(cluster);
    const workers: MachineId[] = [];
    const askAll = (machines: readonly MachineId[]) =>
      hedge(
        clock,
        machines,
        HEDGE_DELAY_MS,
        (machine, innerSignal) => readConfigFrom(cluster, machine, () => workers.push(machine), innerSignal),
        signal,
      );
    const found = await askAll(holders);
    if (found.ok) return found;
    // An edit has moved all managers to other pools, and their successors are still workers, or have not joined yet.
    const rest = sshMachines
      .of(cluster)
      .flatMap(({ line: { name } }) => (lost.get(cluster)?.has(name) ? [] : (name as MachineId)))
      .filter((machine) => !holders.includes(machine));
    const isOutside = found.problem.every((miss) => miss === 'no swarm');
    const mayHaveMoved = rest.length > 0 && (workers.length > 0 || (isOutside && (await hadSwarm(cluster))));
    const moved = mayHaveMoved ? await askAll(rest) : null;
    if (moved?.ok) return moved;
    const problems = found.problem.filter((miss): miss is Problem => miss !== 'no swarm' && 'kind' in miss);
    const problem = problems.find(({ kind }) => kind === 'no-leader') ?? problems[0];
    const others = found.problem.filter((miss): miss is RecordConfig => miss !== 'no swarm' && 'config' in miss);
    if (!problem) return ok(others[0] ?? null);
    // Reporting the swarm's owner is more useful than reporting an unreachable or partitioned manager.
    const foreign = others.find(({ config }) => config !== null);
    if (foreign) return refused(describeForeignSwarm(foreign), sshMachines.messages.field);
    const [withLeader] = others;
    if (withLeader === undefined || problem.kind !== 'no-leader') return fail(problem);
    // A partitioned manager reports no leader although the swarm has one.
    const detail = `one manager reports no leader, but ${withLeader.machine} reaches the leader: check the network between the managers`;
    return fail({ kind: 'unreachable', what: 'a manager', detail, isAnswer: true });
  }

  async function readConfigFrom(
    cluster: ClusterName,
    machine: MachineId,
    onWorker: () => void,
    signal: AbortSignal,
  ): Promise<Result<RecordConfig, Problem | RecordConfig | 'no swarm'>> {
    const engine = connections.to(cluster, machine);
    let isOutside = false;
    const config = await tryEngineCall(
      machine,
      signal,
      () => readRecordConfig(engine, signal),
      (error) => {
        if (isWorkerError(error)) onWorker();
        // A host that never ran an engine has no record.
        isOutside = isInNoSwarm(error) || (error instanceof NoEngine && error.engine === 'bare');
        return null;
      },
    );
    if (isOutside) return fail('no swarm');
    if (!config.ok) return config;
    const recordConfig = { engine, machine, config: config.value };
    return isOwnConfig(recordConfig.config, cluster) ? ok(recordConfig) : fail(recordConfig);
  }

  const isOwnConfig = (config: Config | null, cluster: ClusterName): boolean =>
    labelsOf(config)[LABEL.owner] === owner && labelsOf(config)[LABEL.cluster] === cluster;

  function describeForeignSwarm({ machine, config }: RecordConfig): Diagnosis {
    const { [LABEL.owner]: otherOwner = 'nobody', [LABEL.cluster]: name = '' } = labelsOf(config);
    return managedByOther({ owner: otherOwner, cluster: name }, `${machine} is in a swarm: `);
  }

  /** The current record, from any source. `recordConfig` is the swarm config that stores it, or null. */
  interface CurrentRecord extends RecordCopy {
    readonly recordConfig: RecordConfig | null;
  }

  async function findCurrentRecord(
    cluster: ClusterName,
    signal: AbortSignal,
  ): Promise<Result<CurrentRecord | RecordConfig | null, Problem>> {
    const recordConfig = await findRecordConfig(cluster, signal);
    if (recordConfig.ok && recordConfig.value && isOwnConfig(recordConfig.value.config, cluster)) {
      const labels = labelsOf(recordConfig.value.config);
      sshMachines.mergePersisted(cluster, parseSshMachines(labels[LABEL.hosts] ?? '') ?? []);
      const text = labels[LABEL.record] ?? '';
      if (text === '') return ok(recordConfig.value);
      const swarmCopy = { text, revision: Number(labels[LABEL.revision]) };
      return ok({
        ...(await copies.newerThan(swarmCopy, recordConfig.value.machine, cluster, signal)),
        recordConfig: recordConfig.value,
      });
    }
    const copy = await copies.newestCopy(cluster, signal);
    if (copy === null) {
      const other =
        recordConfig.ok || recordConfig.problem.kind === 'refused' ? null : await copies.otherOwner(cluster);
      return other ? refused(managedByOther(other), sshMachines.messages.field) : recordConfig;
    }
    if (!recordConfig.ok || recordConfig.value === null) return ok({ ...copy, recordConfig: null });
    // This swarm has no record. It is the cluster's own if skep has just initialized it on the founder that the copy
    // names. Otherwise it is foreign.
    const record = readRecord(cluster, copy.text);
    const isFounded = record.ok && record.value.swarmId === null && record.value.founder === recordConfig.value.machine;
    return ok(isFounded ? { ...copy, recordConfig: recordConfig.value } : recordConfig.value);
  }

  async function read(cluster: ClusterName, signal: AbortSignal): Promise<Result<ClusterRecord | null, Problem>> {
    signal.throwIfAborted();
    await loadState(cluster);
    const found = await findCurrentRecord(cluster, signal);
    if (!found.ok) return found;
    if (found.value === null || !('text' in found.value)) {
      // An operator released the cluster. A host that was unreachable then still has a copy, which must not be used if
      // the swarm later loses its leader.
      if (lost.delete(cluster)) sshMachines.forget(cluster);
      return ok(null);
    }
    const record = readRecord(cluster, found.value.text);
    if (record.ok) {
      sshMachines.applyRetries(cluster, record.value?.intents ?? []);
      updateLostManagers(cluster, record.value);
      await saveIfMissing(cluster, found.value);
    }
    return record;
  }

  const savedClusters = new Set<ClusterName>();

  /**
   * A controller that takes over from another computer has no host store entry, which local commands need to find the
   * hosts.
   */
  async function saveIfMissing(cluster: ClusterName, { revision, text }: RecordCopy): Promise<void> {
    if (savedClusters.has(cluster)) return;
    savedClusters.add(cluster);
    // If this fails, the next write stores it.
    if ((await store.copyOf(cluster)) === null) await store.save(cluster, { revision, text }).catch(() => {});
  }

  /** Returns why this swarm can never store the record, even on retry, or null if it can. */
  async function reasonCannotStore(
    { machine, engine, config }: RecordConfig,
    cluster: ClusterName,
    next: ClusterRecord | null,
    signal: AbortSignal,
  ): Promise<Diagnosis | null> {
    if (config !== null && !isOwnConfig(config, cluster)) return describeForeignSwarm({ machine, engine, config });
    if (next === null || config !== null) return null;
    const { Swarm } = await engine.call<Info>({ method: 'GET', path: '/info' }, signal);
    if (next.swarmId === Swarm.Cluster?.ID) return null;
    const { line, ssh } = sshMachines.find(cluster, machine) ?? {};
    return diagnosed(
      `${machine} is in a swarm that skep does not manage`,
      commandStep('to adopt it, run: ', SKEP.adopt(line?.ssh ?? machine, cluster, ssh)),
    );
  }

  async function write(
    { engine, config }: RecordConfig,
    cluster: ClusterName,
    next: ClusterRecord | null,
    revision: number,
    signal: AbortSignal,
  ): Promise<void> {
    const Labels = {
      [LABEL.owner]: owner,
      [LABEL.cluster]: cluster,
      [LABEL.revision]: String(revision),
      [LABEL.record]: next === null ? '' : JSON.stringify(next),
      [LABEL.hosts]: JSON.stringify(sshMachines.of(cluster)),
    };
    const kind = next === null ? 'forget-record' : 'write-record';
    await send(failpoint, kind, engine, writeLabelsCall(config, Labels), signal);
    if (next !== null || config === null) return;
    // A delete has no version check, so the update above arbitrated between writers.
    await removeSavedReleases(engine, signal);
    await engine.call({ method: 'DELETE', path: `/configs/${config.ID}` }, signal).catch(ignoreStatus(404));
  }

  async function swap(
    cluster: ClusterName,
    expectedRevision: number | null,
    next: ClusterRecord | null,
    signal: AbortSignal,
  ): Promise<Result<void, Problem>> {
    const revision = (expectedRevision ?? 0) + 1;
    if (next && next.revision !== revision)
      throw new Error(`revision ${next.revision} does not follow ${expectedRevision}`);
    await loadState(cluster);
    if (next) declare({ spec: next.spec, path: next.source.path });
    const found = await findCurrentRecord(cluster, signal);
    if (!found.ok) return found;
    // The stored record that was just read still lists the excluded hosts.
    sshMachines.applyRetries(cluster, next?.intents ?? []);
    const current = found.value && 'text' in found.value ? found.value : null;
    const recordConfig = current ? current.recordConfig : (found.value as RecordConfig | null);
    // skep may always write to a swarm that it initialized itself.
    const detail = recordConfig && !current && (await reasonCannotStore(recordConfig, cluster, next, signal));
    if (detail) return refused(detail, sshMachines.messages.field);
    const conflict = fail({ kind: 'conflict', what: describeRecord(cluster) } as const);
    if ((current?.revision ?? null) !== expectedRevision) return conflict;
    if (expectedRevision === null && next === null) return ok(undefined);
    if (recordConfig === null && next !== null) {
      // Until there is a swarm, the managers' engines store the record, so they must be installed first.
      const ensured = await Promise.all(
        copyHoldersOf(cluster).map((id) => ensureEngine(cluster, next.spec, id, signal)),
      );
      const refusal = ensured.find((result) => !result.ok && result.problem.kind === 'refused');
      if (refusal) return refusal;
    }
    let isOnlyCopy = false;
    if (recordConfig) {
      await write(recordConfig, cluster, next, revision, signal);
      // The swarm has the record, so failures of the copies are ignored.
      await (next ? copies.copyToAll(cluster, next, signal) : copies.dropAll(cluster, signal)).catch(() => {});
    } else if (next === null) await copies.dropAll(cluster, signal);
    else {
      const isFirst = await copies.copyFirst(cluster, next, signal);
      if (isFirst === false) return conflict;
      isOnlyCopy = isFirst === null;
    }
    if (next === null) sshMachines.forget(cluster);
    if (next === null) lost.delete(cluster);
    else updateLostManagers(cluster, next);
    const saving = store.save(cluster, next && { revision, text: JSON.stringify(next) });
    // If other copies exist, a failure here is harmless, and the next write stores the record.
    await (isOnlyCopy ? saving : saving.catch(() => {}));
    return ok(undefined);
  }

  async function exclude(
    cluster: ClusterName,
    machine: MachineId,
    signal: AbortSignal,
  ): Promise<Result<void, Problem>> {
    const recordConfig = await findRecordConfig(cluster, signal);
    if (!recordConfig.ok) return recordConfig;
    const { config = null, engine } = recordConfig.value ?? {};
    if (!engine || !isOwnConfig(config, cluster) || config === null)
      return fail({ kind: 'gone', what: describeRecord(cluster) });
    sshMachines.exclude(cluster, machine, clock.now());
    const Labels = { ...labelsOf(config), [LABEL.hosts]: JSON.stringify(sshMachines.of(cluster)) };
    return tryEngineCall(describeRecord(cluster), signal, () =>
      engine.call<void>(writeLabelsCall(config, Labels), signal),
    );
  }

  return {
    exclude,
    async list(signal) {
      signal.throwIfAborted();
      const loaded = await tryEngineCall('the saved host connection details', signal, () => store.loadAll());
      if (!loaded.ok) return loaded;
      const records = await Promise.all(
        sshMachines.clusters().map(async (cluster): Promise<readonly FoundRecord[]> => {
          const readWithTimeout = () =>
            withTimeout(clock, LIST_TIMEOUT_MS, signal, (innerSignal) => read(cluster, innerSignal));
          const result = await tryEngineCall(describeRecord(cluster), signal, readWithTimeout);
          const record = result.ok ? result.value : result;
          return record.ok && record.value === null ? [] : [{ cluster, record: record as FoundRecord['record'] }];
        }),
      );
      return ok(records.flat());
    },
    async read(cluster, signal) {
      const result = await tryEngineCall(describeRecord(cluster), signal, () => read(cluster, signal));
      return result.ok ? result.value : result;
    },
    async swap(cluster, expectedRevision, next, signal) {
      const result = await tryEngineCall(
        describeRecord(cluster),
        signal,
        () => swap(cluster, expectedRevision, next, signal),
        (error) =>
          error instanceof ForeignRecordError
            ? { kind: 'refused', field: sshMachines.messages.field, detail: error.message }
            : null,
      );
      return result.ok ? result.value : result;
    },
  };
}
