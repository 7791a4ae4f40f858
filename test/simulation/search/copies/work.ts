import type { Clock } from '../../../../src/base/clock.ts';
import { fail, ok } from '../../../../src/base/result.ts';
import { sleepUnlessAborted } from '../../../../src/controller/loop/lease-times.ts';
import { persistIntents } from '../../../../src/controller/persist-intents.ts';
import { stamp } from '../../../../src/controller/plan/record.ts';
import type { Reconciliation } from '../../../../src/controller/reconcile-context.ts';
import type { FileSetStore } from '../../../../src/controller/store/file-sets.ts';
import type { ControllerRun } from '../../../../src/install/copy/copy-options.ts';
import { createKeyFence } from '../../../../src/install/copy/key-fence.ts';
import type { SwarmId } from '../../../../src/model/ids.ts';
import { type ClusterRecord, compareRecordVersions } from '../../../../src/model/record.ts';
import type { Provider } from '../../../../src/providers/provider.ts';
import type { SimulatedProcess } from '../../../../src/simulation/process.ts';
import type { Checker } from './checker.ts';
import type { Server, World } from './world.ts';

export interface WorkDeps {
  readonly world: World;
  readonly server: Server;
  readonly process: SimulatedProcess;
  readonly files: FileSetStore;
  readonly checker: Checker;
  readonly revokesKeys: boolean;
  readonly clock: Clock;
}

const RECONCILE_MS = 2_000;
const sink = { emit: () => {} };

/**
 * Stands in for the controller. It accepts requests and revokes keys with the code that ships, and otherwise only
 * takes a step every two seconds.
 */
export async function work(run: ControllerRun, deps: WorkDeps): Promise<void> {
  const { world, server, process, files, checker, clock } = deps;
  const { leadership, inbox } = run;
  const { signal, term, mayStart } = leadership;
  const writer = { term, writer: '0.7', owner: 'ops', keeper: { place: 'swarm', controller: process.id } };
  const fenceKeys = createKeyFence(
    async (machine, lost) => {
      if (deps.revokesKeys) world.serverOf(machine).revoked = lost;
    },
    clock,
    sink,
  );
  const current = (): ClusterRecord => {
    const { raft, recordCopy } = server;
    return world.hasQuorum(server) && compareRecordVersions(raft.record, recordCopy) > 0 ? raft.record : recordCopy;
  };
  const request = <T>(act: () => T): Promise<T | null> =>
    process.through('record', () => world.deliver(server, act)).catch(() => null);

  const write = (seen: number, next: ClusterRecord): Promise<boolean | null> =>
    request(() => {
      const [before, hasQuorum] = [current(), world.hasQuorum(server)];
      if (before.revision !== seen || !(hasQuorum || run.mode() === 'recover')) return false;
      for (const { id } of next.intents.slice(before.intents.length)) checker.stored(id);
      if (hasQuorum) server.raft.record = next;
      world.copyRecord(server, next);
      return true;
    });
  const swap: Provider['records']['swap'] = async (_, seen, next) =>
    (await write(seen ?? 0, next as ClusterRecord)) ? ok(undefined) : fail({ kind: 'conflict', what: 'the record' });

  async function recover(record: ClusterRecord): Promise<void> {
    const removes = record.intents.find(({ kind }) => kind === 'recover')?.recovery?.removes;
    const update = (change: Partial<ClusterRecord>) => write(record.revision, stamp({ ...record, ...change }, writer));
    if (removes === undefined) {
      if (world.hasQuorum(server)) run.markRecovered();
      return;
    }
    checker.step(process.id, term, null);
    const lost = removes.map((machine) => ({ machine, swarm: 'old' as SwarmId }));
    if (record.lost === undefined) await update({ lost, recoveries: 1 });
    else if (!world.hasQuorum(server)) world.forceNewCluster(server);
    else if (await update({ intents: [] })) checker.counts.recoveries += 1;
  }

  async function reconcile(): Promise<void> {
    const intents = await inbox.list();
    const known = run.record();
    if (known) await fenceKeys(known);
    const read = await request(current);
    if (read === null) return;
    run.rememberRecord(read);
    const context = { ...writer, intents, mayStart, sink, signal, takesOver: true };
    const inboxCalls = { claimIntent: inbox.claim, intentDone: inbox.remove };
    const reconciliation = { ...context, ...inboxCalls } as unknown as Reconciliation;
    const stored = await persistIntents(
      read.cluster,
      { records: { swap } } as Provider,
      ok(read),
      reconciliation,
      true,
    );
    if (!stored.ok || stored.value === null || !mayStart()) return;
    const record = stored.value;
    if (run.mode() === 'recover') return recover(record);
    // A step does not wait for the record: Docker's own requests are not fenced by it.
    checker.step(process.id, term, files.active()?.sequence ?? 0);
    if (record.term < term) await write(record.revision, stamp(record, writer));
  }

  while (!signal.aborted) {
    if (run.mode() === 'observe') checker.reported();
    else await reconcile();
    await sleepUnlessAborted(clock, RECONCILE_MS, signal);
  }
}
