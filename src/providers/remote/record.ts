import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import { hedge } from '../../base/hedge.ts';
import { withLimit } from '../../base/limit.ts';
import type { Random } from '../../base/random.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import { ignoreStatus } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import { isInNoSwarm, tryEngineCall } from '../../docker/problems.ts';
import { otherOwnerMessage } from '../../model/another-owner.ts';
import { SKEP } from '../../model/commands.ts';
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
import type { Connections } from './connections.ts';
import { type Copy, ForeignRecordError } from './copies.ts';
import type { EnsureEngine } from './engine/ensure-engine.ts';
import type { HostStore } from './host-store.ts';
import type { Inventory } from './inventory.ts';
import { type Config, labelsOf, readRecordConfig, writeLabelsCall } from './record-config.ts';
import { createRecordCopies } from './record-copies.ts';
import { NoEngine } from './ssh/open-tunnel.ts';

/** Delay before a hedged request goes to the next manager: ten times the usual response time. */
const HEDGE_DELAY_MS = 500;
/** Timeout per cluster in a listing. The controller reads no specs meanwhile, and the next listing retries. */
const LIST_TIMEOUT_MS = 3_000;

/** The record config as read through one manager. */
interface RecordConfig {
  readonly through: Engine;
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
  readonly places: SshMachines;
  readonly store: HostStore;
  readonly connections: Connections;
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
  const { declare, owner, places, store, connections, ensureEngine, clock, random, failpoint } = options;
  const what = (cluster: ClusterName): string => `the cluster record of ${cluster}`;

  /**
   * The lost managers, according to the newest record that skep has read. They hold a stale record that may appear
   * current.
   */
  const lost = new Map<ClusterName, ReadonlySet<string>>();
  const noteLost = (cluster: ClusterName, record: ClusterRecord): void =>
    void lost.set(cluster, new Set(lostManagersIn(record).map(({ machine }) => machine)));

  /** The machines that may have a record: the managers, or all machines if the spec names no managers. */
  function keepersOf(cluster: ClusterName): readonly MachineId[] {
    const all = places.of(cluster).filter(({ line }) => !lost.get(cluster)?.has(line.name));
    const managers = all.filter(({ line }) => line.pool === MANAGERS);
    return (managers.length > 0 ? managers : all).map(({ line }) => line.name as MachineId);
  }

  const copies = createRecordCopies({ owner, places, store, connections, random, keepersOf });

  /** Loads the persisted state, before any host is contacted. */
  async function recall(cluster: ClusterName): Promise<void> {
    await store.recall(cluster);
    if (lost.has(cluster)) return;
    const copy = await copies.notedCopy(cluster);
    const record = copy && readRecord(cluster, copy.text);
    if (record?.ok) noteLost(cluster, record.value);
  }

  /**
   * Returns the first manager whose swarm has the record. Otherwise, once all have responded, returns a manager of any
   * swarm, or null if no host is in a swarm. While a host is unreachable, skep cannot conclude that there is no record.
   */
  async function ask(cluster: ClusterName, signal: AbortSignal): Promise<Result<RecordConfig | null, Problem>> {
    const asked = keepersOf(cluster);
    const found = await hedge(
      clock,
      asked,
      HEDGE_DELAY_MS,
      (machine, inner) => keptBy(cluster, machine, inner),
      signal,
    );
    if (found.ok) return found;
    const troubles = found.problem.filter((miss): miss is Problem => miss !== 'no swarm' && 'kind' in miss);
    const trouble = troubles.find(({ kind }) => kind === 'no-leader') ?? troubles[0];
    const others = found.problem.filter((miss): miss is RecordConfig => miss !== 'no swarm' && 'config' in miss);
    if (!trouble) return ok(others[0] ?? null);
    // Reporting the swarm's owner is more useful than reporting an unreachable or partitioned manager.
    const theirs = others.find(({ config }) => config !== null);
    if (theirs) return refused(whoseSwarm(theirs), places.words.field);
    const [led] = others;
    if (led === undefined || trouble.kind !== 'no-leader') return fail(trouble);
    // A partitioned manager reports no leader although the swarm has one.
    const detail = `one manager reports no leader, but ${led.machine} reaches the leader: check the network between the managers`;
    return fail({ kind: 'unreachable', what: 'a manager', detail, isAnswer: true });
  }

  async function keptBy(
    cluster: ClusterName,
    machine: MachineId,
    signal: AbortSignal,
  ): Promise<Result<RecordConfig, Problem | RecordConfig | 'no swarm'>> {
    const through = connections.to(cluster, machine);
    let isOutside = false;
    const config = await tryEngineCall(
      machine,
      signal,
      () => readRecordConfig(through, signal),
      (error) => {
        // A host that never ran an engine has no record.
        isOutside = isInNoSwarm(error) || (error instanceof NoEngine && error.engine === 'bare');
        return null;
      },
    );
    if (isOutside) return fail('no swarm');
    if (!config.ok) return config;
    const kept = { through, machine, config: config.value };
    return isMine(kept.config, cluster) ? ok(kept) : fail(kept);
  }

  const isMine = (config: Config | null, cluster: ClusterName): boolean =>
    labelsOf(config)[LABEL.owner] === owner && labelsOf(config)[LABEL.cluster] === cluster;

  function whoseSwarm({ machine, config }: RecordConfig): string {
    const { [LABEL.owner]: whose = 'nobody', [LABEL.cluster]: name = '' } = labelsOf(config);
    return `${machine} is in a swarm: ${otherOwnerMessage({ owner: whose, cluster: name })}`;
  }

  /** The current record, from any source. `kept` is the swarm that stores it, or null. */
  interface Standing extends Copy {
    readonly kept: RecordConfig | null;
  }

  async function standing(
    cluster: ClusterName,
    signal: AbortSignal,
  ): Promise<Result<Standing | RecordConfig | null, Problem>> {
    const kept = await ask(cluster, signal);
    if (kept.ok && kept.value && isMine(kept.value.config, cluster)) {
      const labels = labelsOf(kept.value.config);
      places.recall(cluster, parseSshMachines(labels[LABEL.hosts] ?? '') ?? []);
      const text = labels[LABEL.record] ?? '';
      if (text === '') return ok(kept.value);
      const own = { text, revision: Number(labels[LABEL.revision]) };
      return ok({ ...(await copies.newerThan(own, kept.value.machine, cluster, signal)), kept: kept.value });
    }
    const copy = await copies.newestCopy(cluster, signal);
    if (copy === null) {
      const other = kept.ok || kept.problem.kind === 'refused' ? null : await copies.otherOwner(cluster);
      return other ? refused(otherOwnerMessage(other), places.words.field) : kept;
    }
    if (!kept.ok || kept.value === null) return ok({ ...copy, kept: null });
    // This swarm has no record. It is the cluster's own if skep has just initialized it on the founder that the copy
    // names. Otherwise it is foreign.
    const record = readRecord(cluster, copy.text);
    const isFounded = record.ok && record.value.swarmId === null && record.value.founder === kept.value.machine;
    return ok(isFounded ? { ...copy, kept: kept.value } : kept.value);
  }

  async function read(cluster: ClusterName, signal: AbortSignal): Promise<Result<ClusterRecord | null, Problem>> {
    signal.throwIfAborted();
    await recall(cluster);
    const found = await standing(cluster, signal);
    if (!found.ok) return found;
    if (found.value === null || !('text' in found.value)) {
      // An operator released the cluster. A host that was unreachable then still has a copy, which must not be used if
      // the swarm later loses its leader.
      if (lost.delete(cluster)) places.forget(cluster);
      return ok(null);
    }
    const record = readRecord(cluster, found.value.text);
    if (record.ok) {
      pardon(cluster, record.value);
      noteLost(cluster, record.value);
      await noteFirst(cluster, found.value);
    }
    return record;
  }

  const noted = new Set<ClusterName>();

  /**
   * A controller that takes over from another computer has no host store entry, which local commands need to find the
   * hosts.
   */
  async function noteFirst(cluster: ClusterName, { revision, text }: Copy): Promise<void> {
    if (noted.has(cluster)) return;
    noted.add(cluster);
    // If this fails, the next write stores it.
    if ((await store.copyOf(cluster)) === null) await store.note(cluster, { revision, text }).catch(() => {});
  }

  function pardon(cluster: ClusterName, record: ClusterRecord | null): void {
    const retries = (record?.intents ?? []).filter(({ kind }) => kind === 'retry');
    if (retries.length > 0) places.pardon(cluster, Math.max(...retries.map(({ at }) => at)));
  }

  /** Returns why this swarm can never store the record, even on retry, or null if it can. */
  async function objection(
    { machine, through, config }: RecordConfig,
    cluster: ClusterName,
    next: ClusterRecord | null,
    signal: AbortSignal,
  ): Promise<string | null> {
    if (config !== null && !isMine(config, cluster)) return whoseSwarm({ machine, through, config });
    if (next === null || config !== null) return null;
    const { Swarm } = await through.call<Info>({ method: 'GET', path: '/info' }, signal);
    if (next.swarmId === Swarm.Cluster?.ID) return null;
    const { line, ssh } = places.find(cluster, machine) ?? {};
    return `${machine} is in a swarm that skep does not manage. To adopt it, run: ${SKEP.adopt(line?.ssh ?? machine, cluster, ssh)}`;
  }

  async function write(
    { through, config }: RecordConfig,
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
      [LABEL.hosts]: JSON.stringify(places.of(cluster)),
    };
    const kind = next === null ? 'forget-record' : 'write-record';
    await send(failpoint, kind, through, writeLabelsCall(config, Labels), signal);
    if (next !== null || config === null) return;
    // A delete has no version check, so the update above arbitrated between writers.
    await through.call({ method: 'DELETE', path: `/configs/${config.ID}` }, signal).catch(ignoreStatus(404));
  }

  async function swap(
    cluster: ClusterName,
    seen: number | null,
    next: ClusterRecord | null,
    signal: AbortSignal,
  ): Promise<Result<void, Problem>> {
    const revision = (seen ?? 0) + 1;
    if (next && next.revision !== revision) throw new Error(`revision ${next.revision} does not follow ${seen}`);
    await recall(cluster);
    if (next) declare({ spec: next.spec, path: next.source.path });
    const found = await standing(cluster, signal);
    if (!found.ok) return found;
    // The stored record that was just read still lists the excluded hosts.
    pardon(cluster, next);
    const stands = found.value && 'text' in found.value ? found.value : null;
    const kept = stands ? stands.kept : (found.value as RecordConfig | null);
    // skep may always write to a swarm that it initialized itself.
    const detail = kept && !stands && (await objection(kept, cluster, next, signal));
    if (detail) return refused(detail, places.words.field);
    const conflict = fail({ kind: 'conflict', what: what(cluster) } as const);
    if ((stands?.revision ?? null) !== seen) return conflict;
    if (seen === null && next === null) return ok(undefined);
    if (kept === null && next !== null) {
      // Until there is a swarm, the managers' engines store the record, so they must be installed first.
      const ensured = await Promise.all(keepersOf(cluster).map((id) => ensureEngine(cluster, next.spec, id, signal)));
      const trouble = ensured.find((each) => !each.ok && each.problem.kind === 'refused');
      if (trouble) return trouble;
    }
    let isAlone = false;
    if (kept) {
      await write(kept, cluster, next, revision, signal);
      // The swarm has the record, so failures of the copies are ignored.
      await (next ? copies.copyToAll(cluster, next, signal) : copies.dropAll(cluster, signal)).catch(() => {});
    } else if (next === null) await copies.dropAll(cluster, signal);
    else {
      const isFirst = await copies.copyFirst(cluster, next, signal);
      if (isFirst === false) return conflict;
      isAlone = isFirst === null;
    }
    if (next === null) places.forget(cluster);
    if (next === null) lost.delete(cluster);
    else noteLost(cluster, next);
    const noted = store.note(cluster, next && { revision, text: JSON.stringify(next) });
    // If other copies exist, a failure here is harmless, and the next write stores the record.
    await (isAlone ? noted : noted.catch(() => {}));
    return ok(undefined);
  }

  async function exclude(
    cluster: ClusterName,
    machine: MachineId,
    signal: AbortSignal,
  ): Promise<Result<void, Problem>> {
    const kept = await ask(cluster, signal);
    if (!kept.ok) return kept;
    const { config = null, through } = kept.value ?? {};
    if (!through || !isMine(config, cluster) || config === null) return fail({ kind: 'gone', what: what(cluster) });
    places.exclude(cluster, machine, clock.now());
    const Labels = { ...labelsOf(config), [LABEL.hosts]: JSON.stringify(places.of(cluster)) };
    return tryEngineCall(what(cluster), signal, () => through.call<void>(writeLabelsCall(config, Labels), signal));
  }

  return {
    exclude,
    async list(signal) {
      signal.throwIfAborted();
      const recalled = await tryEngineCall('the saved host connection details', signal, () => store.recallAll());
      if (!recalled.ok) return recalled;
      const all = await Promise.all(
        places.clusters().map(async (cluster): Promise<readonly FoundRecord[]> => {
          const look = () => withLimit(clock, LIST_TIMEOUT_MS, signal, (inner) => read(cluster, inner));
          const said = await tryEngineCall(what(cluster), signal, look);
          const record = said.ok ? said.value : said;
          return record.ok && record.value === null ? [] : [{ cluster, record: record as FoundRecord['record'] }];
        }),
      );
      return ok(all.flat());
    },
    async read(cluster, signal) {
      const said = await tryEngineCall(what(cluster), signal, () => read(cluster, signal));
      return said.ok ? said.value : said;
    },
    async swap(cluster, seen, next, signal) {
      const done = await tryEngineCall(
        what(cluster),
        signal,
        () => swap(cluster, seen, next, signal),
        (error) =>
          error instanceof ForeignRecordError
            ? { kind: 'refused', field: places.words.field, detail: error.message }
            : null,
      );
      return done.ok ? done.value : done;
    },
  };
}
