import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { OWN_ROOT, OWN_TARGET, releaseInDirectory } from '../../install/managers/release-source.ts';
import { type ReusedServers, reuseServers } from '../../install/managers/reused-servers.ts';
import { routesIn } from '../../install/managers/routes.ts';
import { type CopySyncResult, type SyncOptions, syncCopies } from '../../install/managers/sync-copies.ts';
import { destinationText } from '../../model/cluster-spec/ssh-destination.ts';
import { SKEP } from '../../model/commands.ts';
import { commandStep, remediedBy } from '../../model/diagnosis.ts';
import { filesOf } from '../../model/installed/file-set.ts';
import { createServers } from '../../providers/hosts/servers.ts';
import { readStatus } from '../../report/status-files.ts';
import { usesSops } from '../../spec-files/delivery/cluster-files.ts';
import { gitSourceIn } from '../../spec-files/delivery/git/source.ts';
import type { LeaderContext, LeaderTask } from './leader-tasks.ts';

/** Checking for a change reads only local state. */
const CHECK_MS = 5_000;
const RETRY_MS = 60_000;
/** Repairs what changed without skep noticing, such as a key that was deleted by hand. */
const RESYNC_MS = 3_600_000;

type Wanted = Omit<SyncOptions, 'release' | 'target'>;

/** Installs skep on new managers and removes it from demoted ones, whenever the roles or the servers change. */
export const manageCopies: LeaderTask = async (context, signal) => {
  const { layout, clock } = context;
  const ssh = { user: null, jump: null, config: layout.sshConfig, identityFile: layout.sshKey };
  const connections = reuseServers((machines) => createServers(machines, ssh, clock), clock);
  await syncOnChanges(context, connections, signal).finally(connections.close);
};

async function syncOnChanges(context: LeaderContext, connections: ReusedServers, signal: AbortSignal): Promise<void> {
  const { config, clock, sink } = context;
  const { cluster } = config;
  const retired = new Set<string>();
  let last = { key: '', dueAt: 0, problem: '' };
  for (;;) {
    await clock.sleep(CHECK_MS, signal);
    await connections.closeIfIdle();
    const state = await readWanted(context, retired);
    if (state === null || !context.mayStart()) continue;
    const key = JSON.stringify(state);
    if (key === last.key && clock.monotonic() < last.dueAt) continue;
    const result = await sync(state, connections, signal).catch((error: Error): CopySyncResult => {
      signal.throwIfAborted();
      return {
        installed: [],
        notInstalled: {},
        removed: [],
        retired: [],
        failures: [error.message],
        isComplete: false,
      };
    });
    for (const what of result.installed) sink.emit('SKP521', { cluster, what });
    for (const what of result.removed) sink.emit('SKP522', { cluster, what });
    for (const { name, removedAt } of state.wanted.routes)
      if (result.retired.includes(name)) retired.add(`${name} ${removedAt}`);
    context.reportInstallFailures(result.notInstalled);
    const problem = result.failures.join('; ');
    if (problem !== '' && problem !== last.problem) sink.emit('SKP523', { cluster, what: problem });
    const what = `skep cannot update its copies on the managers: ${problem}`;
    context.notice(
      'copies',
      problem === '' ? null : { what, ...remediedBy(commandStep('fix the cause, then run ', SKEP.install(cluster))) },
    );
    last = { key, problem, dueAt: clock.monotonic() + (problem === '' && result.isComplete ? RESYNC_MS : RETRY_MS) };
  }
}

/** Null until the leader has files, a record and a status. `absent` only triggers a synchronization when it changes. */
async function readWanted(context: LeaderContext, retired: ReadonlySet<string>) {
  const { config, layout } = context;
  const [fileSet, record, status] = await Promise.all([
    context.fileSet(),
    context.record(),
    readStatus(layout.status, config.cluster),
  ]);
  if (!fileSet || !record || !status) return null;
  const files = filesOf(fileSet);
  const { stacks = [], hosts } = record.spec.spec;
  const wanted: Wanted = {
    config,
    routes: routesIn(files).filter(({ name, removedAt }) => !retired.has(`${name} ${removedAt}`)),
    lost: (record.lost ?? []).map(({ machine }) => machine),
    inUse: [...(hosts?.machines ?? []), ...status.status.nodes].map(({ name }) => name),
    declaredManagers: status.status.nodes.filter(({ role }) => role === 'manager').map(({ name }) => name),
    needs: {
      cluster: config.cluster,
      hasStacks: stacks.length > 0,
      usesSops: usesSops(files),
      usesGit: gitSourceIn(files) !== null,
    },
  };
  const absent = context.peers().flatMap(({ machine, error }) => (error === null ? [] : machine));
  // The operator may have accepted a new host key in a commit, which does not update the routes.
  const hostKeys = Object.fromEntries((hosts?.machines ?? []).map(({ name, hostKey }) => [name, hostKey]));
  return { wanted, hostKeys, absent };
}

async function sync(
  { wanted, hostKeys }: { readonly wanted: Wanted; readonly hostKeys: Readonly<Record<string, string | null>> },
  connections: ReusedServers,
  signal: AbortSignal,
): Promise<CopySyncResult> {
  const machines = wanted.routes.map(({ name, user, address, port }) => {
    return { name, ssh: destinationText({ user, host: address, port: String(port) }), hostKey: hostKeys[name] ?? null };
  });
  const work = await mkdtemp(join(tmpdir(), 'skep-release-'));
  try {
    const release = await releaseInDirectory(OWN_ROOT, work, signal, basename(OWN_ROOT));
    return await connections.use(machines, (servers) =>
      syncCopies({ cluster: wanted.config.cluster, servers, signal }, { ...wanted, release, target: OWN_TARGET }),
    );
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}
