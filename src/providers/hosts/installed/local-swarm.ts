import { fail, ok } from '../../../base/result.ts';
import type { Engine } from '../../../docker/engine.ts';
import { EngineError } from '../../../docker/engine-error.ts';
import { isInNoSwarm, isWorkerError, toProblem, tryEngineCall } from '../../../docker/problems.ts';
import type { HostEntry } from '../../../model/cluster-spec/hosts-schema.ts';
import { parseSshMachines, type SshMachine } from '../../../model/hosts/ssh-machines.ts';
import { LEASE_CONFIG_NAME } from '../../../model/installed/layout.ts';
import { type SharedState, sharedStateSchema } from '../../../model/installed/shared-state.ts';
import { readRecord } from '../../../model/read-record.ts';
import { compareRecordVersions } from '../../../model/record.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { type LocalSwarm, NotAManagerError } from '../../installed.ts';
import { type RecordOwner, readCopy } from '../../remote/copies.ts';
import type { HostStore } from '../../remote/host-store.ts';
import { type Config, labelsOf, readRecordConfig } from '../../remote/record-config.ts';

const STATE_LABEL = 'skep.lease';
/** Shown by `docker config inspect`. A config's data is immutable, but its labels are not. */
const CONTENT = 'The labels of this config elect the leader among the copies of skep on the managers.\n';

interface Node {
  readonly Description?: { readonly Hostname?: string };
  /** Present only for raft members. */
  readonly ManagerStatus?: unknown;
}

/**
 * The shared state is a label of a swarm config. Raft compares the config's version on each update.
 * @param store has the record as this copy last wrote it, for a start while the engine is down
 */
export function createLocalSwarm(
  engine: Engine,
  whose: RecordOwner,
  store: Pick<HostStore, 'copyOf'>,
): LocalSwarm & { lastEntryOf(machine: string): HostEntry | undefined } {
  /** The swarm stores the last entry of every server beside the record, also after the server has left the spec. */
  let servers: readonly SshMachine[] = [];

  async function findConfig(signal: AbortSignal): Promise<Config | null> {
    const query = { filters: { name: [LEASE_CONFIG_NAME] } };
    try {
      const found = await engine.call<readonly Config[]>({ method: 'GET', path: '/configs', query }, signal);
      return found.find(({ Spec }) => Spec.Name === LEASE_CONFIG_NAME) ?? null;
    } catch (error) {
      const isWorker = isWorkerError(error);
      throw isWorker || isInNoSwarm(error) ? new NotAManagerError(isWorker) : error;
    }
  }

  async function replace(config: Config | null, next: SharedState, signal: AbortSignal): Promise<boolean> {
    const Labels = { ...labelsOf(config), [STATE_LABEL]: JSON.stringify(next) };
    const spec = config?.Spec ?? { Name: LEASE_CONFIG_NAME, Data: Buffer.from(CONTENT).toString('base64') };
    const target = config
      ? { path: `/configs/${config.ID}/update`, query: { version: config.Version.Index } }
      : { path: '/configs/create' };
    try {
      await engine.call({ method: 'POST', ...target, body: { ...spec, Labels } }, signal);
      return true;
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      if (error.status === 409 || ['conflict', 'gone'].includes(toProblem(error, LEASE_CONFIG_NAME).kind)) return false;
      throw error;
    }
  }

  async function storedRecord(signal: AbortSignal): Promise<string | null> {
    const labels = labelsOf(await readRecordConfig(engine, signal));
    const isOwn = labels[LABEL.owner] === whose.owner && labels[LABEL.cluster] === whose.cluster;
    if (isOwn) servers = parseSshMachines(labels[LABEL.hosts] ?? '') ?? servers;
    return (isOwn && labels[LABEL.record]) || null;
  }

  return {
    lastEntryOf: (machine) => servers.find(({ line }) => line.name === machine)?.line,
    async read(signal) {
      const config = await findConfig(signal);
      return { state: config && stateIn(config), replace: (next, inner) => replace(config, next, inner) };
    },
    async managers(signal) {
      const nodes = await engine.call<readonly Node[]>({ method: 'GET', path: '/nodes' }, signal);
      return nodes.flatMap(({ Description, ManagerStatus }) => (ManagerStatus ? (Description?.Hostname ?? '') : []));
    },
    async record(hasQuorum, signal) {
      const what = `the cluster record of ${whose.cluster}`;
      const [stored, copied] = await Promise.all([
        hasQuorum ? tryEngineCall(what, signal, () => storedRecord(signal)) : ok(null),
        tryEngineCall(what, signal, async () => (await readCopy(engine, whose, signal))?.text ?? null),
      ]);
      const parsed = [stored, copied].flatMap((text) =>
        text.ok && text.value !== null ? readRecord(whose.cluster, text.value) : [],
      );
      const unreadable = parsed.find((record) => !record.ok);
      if (unreadable) return unreadable;
      const records = parsed.flatMap((record) => (record.ok ? record.value : []));
      const newest = records.sort(compareRecordVersions).at(-1);
      if (newest) return ok(newest);
      if (copied.ok) return ok(null);
      const own = await store.copyOf(whose.cluster);
      return own ? readRecord(whose.cluster, own.text) : fail(copied.problem);
    },
  };
}

function stateIn(config: Config): SharedState {
  try {
    return sharedStateSchema.parse(JSON.parse(labelsOf(config)[STATE_LABEL] ?? ''));
  } catch {
    throw new Error(`the swarm config ${LEASE_CONFIG_NAME} is invalid; skep recreates it after you remove it`);
  }
}
