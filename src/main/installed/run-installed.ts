import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { type EventSink, fanOut } from '../../base/events.ts';
import { badInput } from '../../base/exit.ts';
import { writeAtomic } from '../../base/write-atomic.ts';
import { createBufferedDisk } from '../../controller/store/buffered-disk.ts';
import { realDisk } from '../../controller/store/disk.ts';
import { createDiskCheck } from '../../controller/store/disk-check.ts';
import { openFileSets } from '../../controller/store/file-sets.ts';
import { createHistory } from '../../controller/store/history.ts';
import { assertSqliteLoads } from '../../controller/store/need-sqlite.ts';
import { readEvents } from '../../controller/store/read-history.ts';
import { COPY_REPORT_FILE, createStateReplica } from '../../controller/store/state-replica.ts';
import { createStatusFiles } from '../../controller/store/status-files.ts';
import { createInstalledCopy, type InstalledCopy } from '../../install/copy/copy.ts';
import { openObserverAlerts } from '../../install/copy/observer-alerts.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../model/hosts/inventory.ts';
import { createSshMachines } from '../../model/hosts/ssh-machines.ts';
import type { CopyReport } from '../../model/installed/copy-report.ts';
import { describeSubmitFailure, type SubmitResult } from '../../model/installed/protocol.ts';
import { copyId } from '../../model/installed/shared-state.ts';
import type { RunOptions } from '../../model/run-options.ts';
import { createLocalSwarm } from '../../providers/hosts/installed/local-swarm.ts';
import { createOtherManagers } from '../../providers/hosts/installed/other-managers.ts';
import { withOwnKey } from '../../providers/hosts/installed/own-key.ts';
import { createHostEngine } from '../../providers/local/host.ts';
import { createDirectoryStore, createHostStore } from '../../providers/remote/host-store.ts';
import { DOCKER_SOCKET } from '../../providers/remote/ssh/ssh-args.ts';
import { createTunnels } from '../../providers/remote/ssh/tunnels.ts';
import type { WebDependencies } from '../../web/dependencies.ts';
import { openLog, serve } from '../run-outputs.ts';
import type { RunDeps } from '../run-skep.ts';
import { serveCopy } from './copy-socket.ts';
import type { Installation } from './environment.ts';
import { installedServices } from './installed-services.ts';
import { createFileFlag, createWipeCheck, lockInstallation } from './local-state.ts';

/** The report file is rewritten when it changes, and at this interval to show that the copy is alive. */
const REPORT_INTERVAL_MS = 5_000;

/** `skep run` on a manager on which skep is installed. Returns the exit code. */
export async function runInstalled(
  options: RunOptions,
  deps: RunDeps & Installation,
  signal: AbortSignal,
): Promise<number> {
  const { config, layout, clock, random, version } = deps;
  const { paths } = options;
  if (options.once) throw badInput('An installed skep runs continuously, so it does not support --once.');
  assertSqliteLoads();
  for (const path of [paths.status, paths.state]) await mkdir(path, { recursive: true });
  const unlock = lockInstallation(join(paths.state, 'copy.lock'));
  const fleet = options.fleet ? { fleet: options.fleet } : {};
  const statusDisk = createBufferedDisk(realDisk);
  const statuses = createStatusFiles(paths.status, statusDisk);
  const own = openLog(options, deps);
  const metrics = options.web && (await import('../../web/metrics.ts')).createMetrics({ ...deps, ...fleet, statuses });
  const log = metrics ? fanOut([own, metrics]) : own;
  const history = createHistory(join(paths.state, 'history.sqlite'), clock, own);
  const sink = fanOut([log, history]);
  // All copies share one history. It gets the changes of leader and the restarts, but not what each standby does.
  const copySink: EventSink = { emit: (code, data) => (SHARED_EVENTS.includes(code) ? sink : log).emit(code, data) };
  const engine = createHostEngine(undefined, clock);
  const tunnels = withOwnKey(createTunnels(clock), layout);
  const files = await openFileSets(layout.files);
  const hostTexts = createDirectoryStore(join(paths.state, 'hosts'));
  const hostStore = createHostStore(hostTexts, createSshMachines(SPEC_INVENTORY_MESSAGES));
  const swarm = createLocalSwarm(engine, config, hostStore);
  const others = createOtherManagers(tunnels, layout, swarm.lastEntryOf, clock);
  const id = copyId(config.machine, deps.pid, random.id(4));
  const alerts = await openObserverAlerts(join(paths.state, 'observer-alerts.json'), statuses);
  const checkDisk = createDiskCheck(layout.home);
  const findWiped = createWipeCheck(layout);
  const wiped = new AbortController();
  const copy = createInstalledCopy({
    ...config,
    id,
    version,
    swarm,
    others,
    files,
    replica: alerts.extend(createStateReplica(paths, history)),
    isSole: createFileFlag(join(paths.state, 'sole-manager')),
    checkDisk() {
      const missing = findWiped();
      if (missing !== undefined && !wiped.signal.aborted) {
        log.emit('SKP428', { what: `${missing} is missing` });
        wiped.abort();
      }
      return checkDisk();
    },
    async work(run) {
      const { runController } = await import('./run-controller.ts');
      await runController(run, { ...deps, options, id, files, alerts, tunnels, sink, metrics }).finally(
        statusDisk.discard,
      );
    },
    onReport: reportWriter(join(paths.status, COPY_REPORT_FILE), deps),
    clock,
    random,
    sink: copySink,
  });
  const socket = await serveCopy(copy, layout, DOCKER_SOCKET);
  const { services, close: closeServices } = installedServices(copy, {
    ...deps,
    ...paths,
    owner: options.owner,
    stateTable: undefined,
  });
  const webDeps = { ...deps, ...fleet, sink: copySink, services, ...forWeb(copy, options, signal) };
  const web = metrics && (await serve(options, { ...webDeps, metrics }));
  log.emit('SKP407', { id, owner: config.owner });
  try {
    // systemd restarts a wiped copy. It then fetches what it lacks, or fails until the leader has set it up again.
    await copy.run(AbortSignal.any([signal, wiped.signal]));
    log.emit('SKP408', { id });
    return wiped.signal.aborted ? 1 : 0;
  } finally {
    others.close();
    engine.close();
    await Promise.all([socket.close(), web?.close(), closeServices(), tunnels.close()]);
    history.close();
    unlock();
  }
}

const SHARED_EVENTS: readonly string[] = [
  'SKP401',
  'SKP403',
  'SKP405',
  'SKP412',
  'SKP420',
  'SKP421',
  'SKP422',
  'SKP507',
  'SKP508',
  'SKP509',
];

function forWeb(
  copy: InstalledCopy,
  { paths }: RunOptions,
  signal: AbortSignal,
): Pick<WebDependencies, 'queueIntent' | 'isWaiting' | 'events'> {
  return {
    async queueIntent(pending) {
      const result = (await copy.handle({ kind: 'submit', ...pending }, signal)) as SubmitResult;
      if (result.kind !== 'accepted') throw new Error(describeSubmitFailure(result, pending.cluster));
    },
    isWaiting: async () => false,
    events: async ({ cluster, ...query }) =>
      readEvents(join(paths.state, 'history.sqlite'), { ...query, ...(cluster !== null && { cluster }) }),
  };
}

function reportWriter(path: string, { clock }: RunDeps): (report: CopyReport) => void {
  let last = { text: '', at: Number.NEGATIVE_INFINITY };
  let isWriting = false;
  return (report) => {
    const text = JSON.stringify({ ...report, uptimeMs: 0 });
    const now = clock.monotonic();
    if (isWriting || (text === last.text && now - last.at < REPORT_INTERVAL_MS)) return;
    last = { text, at: now };
    isWriting = true;
    // Readers notice a failure by the time in the file.
    void writeAtomic(path, `${JSON.stringify({ ...report, at: clock.now() }, null, 2)}\n`)
      .catch(() => {})
      .then(() => {
        isWriting = false;
      });
  };
}
