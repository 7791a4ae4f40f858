import { join } from 'node:path';
import process from 'node:process';
import { describeError, type EventSink } from '../../base/events.ts';
import { runGrantedTerm } from '../../controller/loop/controller.ts';
import { PLANNER } from '../../controller/reconcile.ts';
import type { FileSetStore } from '../../controller/store/file-sets.ts';
import { controllerRoles, trackSuccession } from '../../install/copy/controller-roles.ts';
import { copyNotices } from '../../install/copy/copy-notices.ts';
import type { ControllerRun } from '../../install/copy/copy-options.ts';
import { createKeyFence, createRevocationCheck, type RevokeKeys } from '../../install/copy/key-fence.ts';
import { declaredFor, limitedPlanner, ownClusterOnly } from '../../install/copy/mode-limits.ts';
import type { ObserverAlerts } from '../../install/copy/observer-alerts.ts';
import { type FileSet, fileSetId } from '../../model/installed/file-set.ts';
import { SWARM_LEASE_PLACE } from '../../model/installed/layout.ts';
import { PUSHED_PATHS } from '../../model/installed/routes.ts';
import type { RunOptions } from '../../model/run-options.ts';
import type { Notice } from '../../model/status/status.ts';
import { readReceivers } from '../../notify/receivers.ts';
import { targetOn } from '../../providers/hosts/installed/other-managers.ts';
import { checkRevokedScript, KEY_REVOKED, revokeKeysScript } from '../../providers/hosts/installed/revoke-keys.ts';
import type { Tunnels } from '../../providers/remote/ssh/tunnels.ts';
import { fileSetTarget } from '../../spec-files/delivery/git/file-set-target.ts';
import { createGitFollower } from '../../spec-files/delivery/git/follow.ts';
import type { Metrics } from '../../web/metrics.ts';
import { withControllerParts } from '../manage-clusters.ts';
import { buildProvider } from '../providers.ts';
import type { RunDeps } from '../run-skep.ts';
import type { Installation } from './environment.ts';
import type { LeaderContext } from './leader-tasks.ts';
import { manageCopies } from './manage-copies.ts';

const REVOKE_TIMEOUT_MS = 15_000;
/** Short, because a reconciliation waits for the check, and only a connection that is already open matters. */
const REVOCATION_CHECK_TIMEOUT_MS = 3_000;

export interface ControllerRunDeps extends RunDeps, Installation {
  readonly options: RunOptions;
  readonly id: string;
  readonly files: FileSetStore;
  readonly alerts: ObserverAlerts;
  readonly tunnels: Tunnels;
  readonly sink: EventSink;
  readonly metrics: Metrics | null;
}

/** Runs the controller until this copy loses its role. A standby never loads this module, nor the planner and provider that it needs. */
export async function runController(run: ControllerRun, deps: ControllerRunDeps): Promise<void> {
  const { options, config, layout, files, tunnels, clock, sink } = deps;
  const { leadership } = run;
  const { owner, paths, notifyFile } = options;
  const isObserver = run.mode() === 'observe';
  const provider = await buildProvider('hosts', { ...deps, ...paths, owner, stateTable: undefined }, sink);
  const known = run.record();
  if (known) provider.registerSpec?.({ spec: known.spec, path: known.source.path });
  const taskNotices = new Map<string, Notice>();
  const revoke: RevokeKeys = async (machine, lost, record) => {
    if (!leadership.mayStart()) throw new Error('this copy no longer leads');
    const script = revokeKeysScript(config.cluster, lost);
    return tunnels.runAsUser(targetOn(machine, record), script, REVOKE_TIMEOUT_MS, leadership.signal);
  };
  const fenceKeys = createKeyFence(revoke, clock, sink);
  const findRevoker = createRevocationCheck(async (machine, record) => {
    const script = checkRevokedScript(config.cluster, config.machine);
    const output = await tunnels.runAsUser(
      targetOn(machine, record),
      script,
      REVOCATION_CHECK_TIMEOUT_MS,
      leadership.signal,
    );
    return output.includes(KEY_REVOKED);
  }, clock);
  const planner = limitedPlanner(PLANNER, run, config.machine);
  const succession = trackSuccession(run, config.machine);
  let installFailures: Readonly<Record<string, string>> = {};

  async function notices(): Promise<Notice[]> {
    const hasHeartbeat = notifyFile !== undefined && (await readReceivers(notifyFile)).heartbeats.length > 0;
    return [...copyNotices(run, config, hasHeartbeat), ...taskNotices.values()];
  }

  async function fileSet(): Promise<FileSet | null> {
    const active = files.active();
    return active && files.get(fileSetId(active));
  }
  const destination = { name: config.machine, read: fileSet, publish: run.publish };
  const target = fileSetTarget({
    cluster: config.cluster,
    destination,
    directory: join(layout.home, 'git'),
    key: join(layout.currentFiles, PUSHED_PATHS.gitKey),
    status: layout.status,
    env: process.env,
  });
  const git = createGitFollower({ target, cluster: config.cluster, clock, sink });

  /** Background work that runs while a copy manages the cluster, but not while it observes or recovers it. */
  async function runLeaderTasks(signal: AbortSignal): Promise<void> {
    if (run.mode() !== 'manage') return;
    const context: LeaderContext = {
      ...deps,
      provider,
      mayStart: () => leadership.mayStart() && run.mode() === 'manage',
      record: run.record,
      peers: run.peers,
      fileSet,
      async runScript(machine, script, limitMs, input) {
        const record = run.record();
        if (record === null) throw new Error('the cluster record is not known yet');
        return tunnels.run(targetOn(machine, record), script, limitMs, signal, input);
      },
      reportInstallFailures(failures) {
        installFailures = failures;
      },
      notice(key, notice) {
        if (notice)
          taskNotices.set(key, { kind: 'ControllerTask', subject: { kind: 'Controller', name: key }, ...notice });
        else taskNotices.delete(key);
      },
    };
    const crashed = (error: unknown): void =>
      void (signal.aborted || sink.emit('SKP412', { what: describeError(error) }));
    await Promise.all([manageCopies(context, signal).catch(crashed), git.run(signal)]);
  }

  const shared = {
    ...deps,
    providers: { [provider.kind]: provider },
    isInstalled: true,
    diskProblem: run.diskProblem,
    git,
    activeFiles: files.active,
    whileLeading: runLeaderTasks,
    sendsHeartbeats: !isObserver,
    statuses: deps.alerts.statusesFor(isObserver),
    ...(!isObserver && { observerAlerts: deps.alerts.pending }),
  };
  try {
    await withControllerParts(options, { ...shared, metrics: isObserver ? null : deps.metrics }, (parts) => {
      return runGrantedTerm(
        {
          ...parts.loop,
          source: ownClusterOnly(parts.loop.source, config.cluster),
          inbox: run.inbox,
          lease: { storeId: () => SWARM_LEASE_PLACE },
          async reconcile(cluster, context) {
            const record = run.record();
            if (record && !isObserver) {
              const revoker = await findRevoker(
                record,
                run.peers().some(({ report }) => report === null),
              );
              if (revoker !== null)
                throw new Error(`${config.machine} was declared lost: ${revoker} has revoked its key`);
              await fenceKeys(record);
            }
            const pass = {
              ...context,
              writer: run.writer(),
              notices: await notices(),
              controllers: controllerRoles(run, config.machine),
              ...(run.mode() === 'manage' && { succession: succession(clock.now(), installFailures) }),
              declared: async (read) => declaredFor(run, await context.declared(read), read),
              onRecordRead(found) {
                if (found) run.rememberRecord(found);
                context.onRecordRead?.(found);
              },
              onRecordResult(left) {
                if (left) run.rememberRecord(left);
                context.onRecordResult(left);
              },
            } satisfies Parameters<typeof parts.reconcile>[1];
            return parts.reconcile(cluster, pass, planner);
          },
        },
        leadership,
        isObserver ? 'standby' : 'leading',
      );
    });
  } finally {
    await provider.close();
  }
}
