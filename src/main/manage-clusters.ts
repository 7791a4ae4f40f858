import { mkdir } from 'node:fs/promises';
import process from 'node:process';
import { type EventSink, fanOut } from '../base/events.ts';
import { runProgram } from '../base/run-program.ts';
import { minorOf } from '../base/versions.ts';
import { createBackupListings } from '../controller/backup-listings.ts';
import { createBackupStores } from '../controller/backup-stores.ts';
import { type ControllerEnd, type ControllerOptions, runController } from '../controller/loop/controller.ts';
import { realFiles } from '../controller/loop/file-access.ts';
import { type FileLedger, withCheckedSpec } from '../controller/loop/file-ledger.ts';
import { type AncestryOf, gitAncestry } from '../controller/loop/git-ancestry.ts';
import { gitAuthor } from '../controller/loop/git-author.ts';
import type { LeaseTimes } from '../controller/loop/lease-times.ts';
import { createParser } from '../controller/loop/parse-worker.ts';
import { createSource } from '../controller/loop/source.ts';
import { watchFiles } from '../controller/loop/watch-files.ts';
import type { Outcome } from '../controller/loop/workers.ts';
import { type Planner, reconcile } from '../controller/reconcile.ts';
import type { ReconcileContext, ReconcileDeps } from '../controller/reconcile-context.ts';
import { createRecordsReader } from '../controller/records-reader.ts';
import { createHttpChecks } from '../controller/sites/http-checks.ts';
import { createRoutes } from '../controller/sites/routes.ts';
import { forwardPacedHints } from '../controller/stacks/paced-hints.ts';
import { createFollowedImages } from '../controller/stacks/registry/followed-images.ts';
import { resolveTag } from '../controller/stacks/registry/registry-api.ts';
import { createLogins, loginsFingerprint } from '../controller/stacks/registry/registry-logins.ts';
import { createStacks } from '../controller/stacks/stacks.ts';
import { localReleaseDirectories } from '../controller/store/release-files.ts';
import type { StatusStore } from '../controller/store/status-files.ts';
import { ownClusterOnly } from '../install/copy/mode-limits.ts';
import type { ClusterName, ProviderKind } from '../model/ids.ts';
import { commitOf, type FileSetHead } from '../model/installed/file-set.ts';
import { isoTime } from '../model/iso-time.ts';
import type { RunOptions } from '../model/run-options.ts';
import type { ObserverAlert } from '../model/status/fleet-status.ts';
import { createWatchdog } from '../notify/watchdog.ts';
import type { Provider } from '../providers/provider.ts';
import type { GitFollower } from '../spec-files/delivery/git/follow.ts';
import type { Metrics } from '../web/metrics.ts';
import type { OpenState } from './open-state.ts';
import { controllerId } from './owner.ts';
import type { ProviderDeps } from './provider-needs.ts';

/** The parser thread is terminated if one file takes longer than this. */
const PARSE_TIMEOUT_MS = 1_000;
/**
 * Interval for listing the specs directory, because hints may be lost. It fits twice into the default deletion grace
 * period.
 */
const RELIST_MS = 10_000;
/** Heartbeats continue this long after a reconciliation was due, because a step such as an upgrade takes minutes. */
const MAX_RECONCILE_DELAY_MS = 5 * 60_000;

export interface ManageClustersDeps extends Pick<ProviderDeps, 'clock' | 'random' | 'failpoint'> {
  readonly version: string;
  readonly pid: number;
  readonly lease: LeaseTimes;
  readonly providers: Readonly<Record<ProviderKind, Provider>>;
  readonly state: OpenState;
  readonly log: EventSink;
  /** Null if metrics are not served. */
  readonly metrics: Pick<Metrics, 'trackLeadership' | 'observeReconcile'> | null;
  /** An installed controller always has a path for the notify file, but may have no such file. */
  readonly isInstalled?: boolean;
  /** The specs of all other clusters are ignored. */
  readonly onlyCluster?: ClusterName;
  /** Its state and problems appear in the status files. The caller runs it. */
  readonly git?: Pick<GitFollower, 'status' | 'notices' | 'onChange'> | undefined;
  /** Default: the ancestry according to git. */
  readonly ancestryOf?: AncestryOf;
  /** The file set that is unpacked in the specs directory, if the files arrive that way. */
  readonly activeFiles?: () => FileSetHead | null;
  /** Runs while this controller leads. Must return soon after `signal` aborts, and never reject. */
  readonly whileLeading?: ((signal: AbortSignal) => Promise<void>) | undefined;
}

/** Runs the controller with these providers and this state until it exits. */
export async function manageClusters(
  options: RunOptions,
  { state, log, ...deps }: ManageClustersDeps,
  signal: AbortSignal,
): Promise<ControllerEnd> {
  const { statuses, inbox, lease, onStandby, fileLedger } = state;
  const id = controllerId(deps.pid, deps.random.id(4));
  const sink = fanOut([log, state.history]);
  return withControllerParts(options, { ...deps, statuses, id, sink, fileLedger }, async ({ loop, isFirstStart }) => {
    // Create the specs directory only if no cluster exists. After a lost mount, an empty directory would look as if all
    // specs were deleted. An unreachable provider may still have clusters.
    const isFirst = isFirstStart && (await hasNoRecords(loop.records, signal));
    const isDirectoryNew = isFirst && (await mkdir(options.paths.specs, { recursive: true })) !== undefined;
    const source = deps.onlyCluster ? ownClusterOnly(loop.source, deps.onlyCluster) : loop.source;
    return runController({ ...loop, source, isDirectoryNew, inbox, lease, onStandby, leaseTimes: deps.lease }, signal);
  });
}

interface PartsDeps extends Omit<ManageClustersDeps, 'state' | 'log' | 'lease' | 'providers'> {
  readonly providers: ReconcileDeps['providers'];
  readonly statuses: StatusStore;
  readonly id: string;
  readonly sink: EventSink;
  readonly fileLedger?: FileLedger | undefined;
  /** See `createWatchdog`. */
  readonly diskProblem?: () => string | null;
  /** Default: true. */
  readonly sendsHeartbeats?: boolean;
  /** Set for an installed leader. See `notify`. */
  readonly observerAlerts?: () => readonly ObserverAlert[];
}

interface ControllerParts {
  /** The controller's options, except for those about its lease and inbox. */
  readonly loop: Omit<ControllerOptions, 'lease' | 'inbox'>;
  readonly reconcile: (
    cluster: ClusterName,
    context: ReconcileContext & { readonly writer?: string },
    planner?: Planner,
  ) => Promise<Outcome>;
  /** True if there are no statuses. */
  readonly isFirstStart: boolean;
}

/** Builds what the controller needs to reconcile, and closes it after `use`. */
export async function withControllerParts<T>(
  options: RunOptions,
  {
    providers,
    statuses: unwatchedStatuses,
    id,
    sink,
    metrics,
    fileLedger,
    isInstalled = false,
    sendsHeartbeats = true,
    observerAlerts,
    ...deps
  }: PartsDeps,
  use: (parts: ControllerParts) => Promise<T>,
): Promise<T> {
  const { paths, owner, maxDeletions } = options;
  const { clock, random, version, pid, failpoint } = deps;
  const watchdog = createWatchdog(clock, options.resyncMs + MAX_RECONCILE_DELAY_MS, deps.diskProblem);
  const statuses = watchdog.watch(unwatchedStatuses);
  const providerList: readonly Provider[] = Object.values(providers);
  const knownProviders = await statuses.list(({ status }) => status.provider ?? '');
  const parser = createParser({ timeoutMs: PARSE_TIMEOUT_MS, clock });
  const writer = minorOf(version);
  const followedImages = createFollowedImages(resolveTag, createLogins(runProgram, process.env), {
    clock,
    random: random.next,
    stampOfLogins: () => loginsFingerprint(process.env),
  });
  const stacks = createStacks({
    specs: paths.specs,
    state: paths.state,
    env: process.env,
    run: runProgram,
    followed: followedImages,
    scratch: paths.state,
    checkFile: fileLedger?.check,
  });
  const stores = createBackupStores({
    specs: paths.specs,
    env: process.env,
    run: runProgram,
    checkFile: fileLedger?.check,
  });
  const listings = createBackupListings(stores, clock);
  const routes = createRoutes(
    { specs: paths.specs, env: process.env, run: runProgram, checkFile: fileLedger?.check },
    clock,
  );
  const httpChecks = createHttpChecks(clock);
  const shared = {
    stacks,
    httpChecks,
    routes,
    stores,
    listings,
    providers,
    statuses,
    maxDeletions,
    owner,
    id,
    writer,
    clock,
    failpoint,
  };
  const { git, activeFiles } = deps;
  const history = { ancestryOf: deps.ancestryOf ?? gitAncestry, authorOf: gitAuthor };
  const commit = activeFiles && { commit: () => commitOf(activeFiles()) };
  const sourceOptions = { directory: paths.specs, files: realFiles, parser, ...history, ...commit, clock };

  const reconcileOne: ControllerParts['reconcile'] = async (cluster, context, planner) => {
    const startedAt = clock.monotonic();
    const checked = fileLedger ? withCheckedSpec(context, fileLedger, paths.specs) : context;
    const notices = [...(context.notices ?? []), ...(git?.notices() ?? []), ...watchdog.notices()];
    // Read before the files, so that old files never appear under a new push.
    const pushed = activeFiles?.()?.pushed;
    const lastPush = pushed ? { digest: pushed.digest, at: isoTime(pushed.at) } : undefined;
    const outcome = await reconcile(cluster, { ...shared, ...checked, notices, lastPush }, planner);
    watchdog.onReconciled();
    metrics?.observeReconcile(clock.monotonic() - startedAt);
    return outcome;
  };

  async function sendNotifications(leading: AbortSignal): Promise<void> {
    if (options.notifyFile === undefined || options.once) return;
    const [{ notify }, { sendHeartbeats }] = await Promise.all([
      import('../notify/notify.ts'),
      import('../notify/heartbeat.ts'),
    ]);
    const { notifyFile: file, fleet = {} } = options;
    const { onDeliveries } = watchdog;
    await Promise.all([
      notify(
        { file, isOptional: isInstalled, fleet, statuses, observerAlerts, onDeliveries, clock, random, sink },
        leading,
      ),
      sendsHeartbeats && sendHeartbeats({ file, watchdog, clock, sink }, leading),
    ]);
  }

  const loop: ControllerParts['loop'] = {
    ...options,
    id,
    pid,
    version,
    specsDirectory: paths.specs,
    source: createSource({ ...sourceOptions, extraPaths: () => localReleaseDirectories(paths) }),
    watch: watchFiles(sink),
    statuses,
    gitStatus: () => git?.status() ?? null,
    async whileLeading(depth, leading) {
      metrics?.trackLeadership(depth, leading);
      await Promise.all([deps.whileLeading?.(leading), sendNotifications(leading)]);
    },
    records: createRecordsReader(providerList, new Set(knownProviders)),
    hints: (onHint, stop) => {
      forwardPacedHints(providerList, stacks, onHint, stop);
      httpChecks.hints(onHint, stop);
      routes.hints(onHint, stop);
      git?.onChange(() => void statuses.list(({ metadata }) => onHint(metadata.name as ClusterName)), stop);
    },
    changedStacks: stacks.changed,
    relistMs: RELIST_MS,
    clock,
    random,
    sink,
    reconcile: reconcileOne,
  };
  try {
    return await use({ loop, reconcile: reconcileOne, isFirstStart: knownProviders.length === 0 });
  } finally {
    await stacks.close();
    await httpChecks.close();
    await routes.close();
    await parser.close();
  }
}

async function hasNoRecords(
  readRecords: ReturnType<typeof createRecordsReader>,
  signal: AbortSignal,
): Promise<boolean> {
  const { records, unreadable } = await readRecords(signal);
  return records.length === 0 && unreadable.length === 0;
}
