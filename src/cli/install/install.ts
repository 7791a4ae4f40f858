import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { confirm } from '../../base/confirm.ts';
import { CliError, EXIT } from '../../base/exit.ts';
import { authorizeKeys, type ManagerKey, verifyLogins } from '../../install/managers/access.ts';
import { setUpCopy, uploadRelease } from '../../install/managers/add-copies.ts';
import { findCopies, type ManagerCopy, type Managers } from '../../install/managers/find-copies.ts';
import { managerDestination } from '../../install/managers/manager-files.ts';
import { leaseWarnings } from '../../install/managers/prerequisites.ts';
import { deliverQueuedRequests, isTakeover, queuedRequests } from '../../install/managers/queued-requests.ts';
import { versionOfRelease } from '../../install/managers/release-source.ts';
import { restoreCurrentFiles } from '../../install/managers/restore-files.ts';
import { routeFiles } from '../../install/managers/routes.ts';
import { onEach, runOnServer } from '../../install/managers/server-scripts.ts';
import { needsUpgrade, upgrade } from '../../install/managers/upgrade.ts';
import { ON_SERVER, SKEP } from '../../model/commands.ts';
import { type ClusterName, MANAGERS } from '../../model/ids.ts';
import { LEASE_CONFIG_NAME } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { plural } from '../../report/words.ts';
import { specsPath } from '../../spec-files/delivery/cluster-files.ts';
import { hostKeyStep } from '../../spec-files/delivery/git/source.ts';
import { publishPlannedFiles } from '../../spec-files/delivery/plan-files.ts';
import { saveSpec } from '../../spec-files/save-spec.ts';
import { print, printStderr } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';
import { operatorOf } from '../operator.ts';
import type { OpenServers } from './open-servers.ts';
import { type InstallPlan, type InstallRequest, planInstall } from './plan-install.ts';

export interface InstallOptions extends InstallRequest {
  readonly minReadyMs: number;
  readonly isBackupPasswordSaved: boolean;
  readonly yesIKnow: string | undefined;
}

/** Covers a start on a busy server, and the wait for a lease that an earlier installation left. */
const HEALTH_TIMEOUT_MS = 240_000;
const POLL_MS = 1_000;

/** Installs or upgrades skep on all managers. Every step is safe to repeat, so a second run finishes an interrupted one. */
export async function install(
  opened: OpenServers,
  options: InstallOptions,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { cluster, spec, located } = opened;
  const work = await mkdtemp(join(tmpdir(), 'skep-install-'));
  try {
    printStderr(context, `Checking the servers of ${cluster}`);
    const plan = await planInstall(opened, options, work, paths, context);
    for (const reason of plan.skipped) printStderr(context, printable(`Skipping ${reason}`));
    for (const warning of leaseWarnings(plan.targets.map(({ server }) => server)))
      printStderr(context, printable(`Warning: ${warning}`));
    if (options.git)
      printStderr(
        context,
        'The managers can read the whole repository, including the files of other clusters, and whoever can push to the branch has root on every server.',
      );
    if (plan.isFirst && spec.spec.backups && !options.isBackupPasswordSaved) await confirmBackupPassword(context);
    const stale = (await queuedRequests(cluster, paths)).filter((pending) => !isTakeover(pending));
    const kinds = stale.map(({ intent }) => intent.kind).join(', ');
    const discard = kinds === '' ? [] : [`discard the requests that still wait for a local controller: ${kinds}`];
    const steps = [...describeSteps(opened, plan, options), ...discard];
    await confirmSteps({ name: cluster, steps, confirmation: options.yesIKnow }, context);
    const leader = await applyPlan(opened, plan, options, paths, context).catch((error: unknown) => {
      throw withResumeHint(error);
    });
    // Records the managers in this directory, whose next edit may delete their entries.
    await findCopies(opened, context);
    // A manager that has left the spec is about to lose its copy.
    const standbys = plan.targets
      .map(({ server }) => server.name)
      .filter((name) => name !== leader.machine && opened.machines.some((each) => each.name === name));
    const others = standbys.length === 0 ? 'there is no standby' : `standby: ${standbys.join(', ')}`;
    print(context, [
      `✓ skep ${leader.report?.version} manages ${cluster} from ${leader.machine} (${others}). You can switch this computer off.`,
      ...(plan.files.git === null ? [`After you edit a file: ${SKEP.push(cluster)}`] : []),
      ...(plan.files.git && plan.specText !== located.file.text
        ? [`Commit and push ${located.file.shown}, which now sets spec.controller.`]
        : []),
    ]);
    return EXIT.success;
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

const RESUME_HINT = '\nFix the cause and run the same command again: it continues from here.';

/** For the failure of a step that is safe to repeat. */
export const withResumeHint = (error: unknown): unknown =>
  error instanceof CliError && !error.message.endsWith(RESUME_HINT)
    ? new CliError(error.message.replace(/\sNothing was changed\.$/, '') + RESUME_HINT)
    : error;

async function confirmBackupPassword(context: CliContext): Promise<void> {
  const answer = await confirm(
    context,
    'If the managers are lost, the backups open only with RESTIC_PASSWORD. Is it stored somewhere else too, such as in a password manager? Type yes if so',
    'yes',
  );
  if (answer === 'confirmed') return;
  const how = answer === 'no-terminal' ? ' Then pass --backup-password-saved.' : '';
  throw new CliError(
    `Store the backup password (RESTIC_PASSWORD) somewhere other than the managers first.${how} Nothing was changed.`,
  );
}

function describeSteps(
  { located }: OpenServers,
  plan: InstallPlan,
  { settings, git }: InstallOptions,
): readonly string[] {
  const { targets, files, reached } = plan;
  const namesOf = (some: InstallPlan['targets']): string => some.map(({ server }) => server.name).join(', ');
  const added = targets.filter(({ server }) => !server.copy?.current);
  const upgraded = targets.filter(needsUpgrade);
  const version = targets[0]?.release.version;
  const old = [...new Set(upgraded.map(({ server }) => versionOfRelease(server.copy?.current ?? '')))].join(', ');
  const sent = [...Object.keys(files.project ?? {}).map(specsPath), ...settings.descriptions];
  return [
    added.length > 0 &&
      `copy skep ${version} to ${namesOf(added)}, and run it as the systemd unit and user skep-controller`,
    `authorize each manager's own SSH key on ${plural(reached.length, 'server')}, as ${[...new Set(reached.map(({ user }) => user))].join(' or ')}`,
    upgraded.length > 0 &&
      `replace skep ${old} with ${version} on ${namesOf(upgraded)}: one at a time, the leader last, with a rollback if it fails`,
    sent.length > 0 && `send to the managers: ${sent.join(', ')}`,
    files.remote && `let the managers deploy every commit on the branch ${files.git?.branch} of ${files.git?.url}`,
    git && files.git && hostKeyStep(files.git),
    plan.specText !== located.file.text && `set spec.controller.runsOn: Managers in ${located.file.shown}`,
  ].flatMap((step) => step || []);
}

/** Returns the leader, once every copy is healthy. */
async function applyPlan(
  opened: OpenServers,
  plan: InstallPlan,
  { minReadyMs }: InstallOptions,
  paths: Paths,
  context: CliContext,
): Promise<ManagerCopy> {
  const { cluster, located } = opened;
  const { targets, reached } = plan;
  const names = targets.map(({ server }) => server.name);
  const withNames = (some: readonly string[]): Managers => ({
    ...opened,
    machines: some.map((name) => ({ name, pool: null })),
  });
  const managers = withNames(names);
  // As soon as a declared manager runs a working copy, the controller may demote the others and remove theirs.
  const declared = names.filter((name) =>
    opened.machines.some((each) => each.name === name && (each.pool ?? MANAGERS) === MANAGERS),
  );
  const staying = declared.length > 0 ? declared : names;
  const awaited = {
    required: withNames(staying),
    retiring: withNames(names.filter((name) => !staying.includes(name))),
  };

  printStderr(context, 'Copying the release');
  await onEach(targets, ({ server, release }) => uploadRelease(opened, server, release));
  printStderr(context, 'Creating users and SSH keys');
  const config = { format: 1, cluster: cluster as ClusterName, owner: plan.owner, specs: '.' } as const;
  const keys: ManagerKey[] = [];
  await onEach(targets, async ({ server }) => keys.push(await setUpCopy(opened, server, config, plan.routes)));
  keys.sort((a, b) => names.indexOf(a.route.name) - names.indexOf(b.route.name));
  printStderr(context, 'Authorizing the keys');
  const failures = await authorizeKeys(opened, keys, reached, plan.reachability);
  if (failures.length > 0) throw new CliError(failures.join('\n'));
  if (plan.isFirst) await verifyLogins(opened, names, reached);

  printStderr(context, 'Starting the units');
  // An interrupted uninstallation or a restored swarm backup leaves a lease that names files which no manager has.
  if (targets.every(({ server }) => !server.copy?.current))
    await runOnServer(opened, names[0] ?? '', 'remove-lease', { NAME: LEASE_CONFIG_NAME });
  await onEach(targets, ({ server, release }) => runOnServer(opened, server.name, 'start', { RELEASE: release.id }));
  // From now on, commands on this computer go to the managers, and a local controller leaves the cluster alone.
  const { path, shown, text } = located.file;
  await saveSpec({ path, shown, before: text, after: plan.specText, name: cluster });
  const isUpgrade = targets.some(needsUpgrade);
  // An upgrade needs a leader, and no copy leads without the current files.
  if (!plan.isFirst) await restoreCurrentFiles(opened, null, context);
  // The upgrade goes first, because it may be the repair of a release that does not run.
  const upgradeContext = { ...context, onProgress: (line: string) => printStderr(context, line) };
  if (isUpgrade && !plan.isFirst) await upgrade(managers, targets, minReadyMs, upgradeContext);

  printStderr(context, 'Sending the files');
  const running = await waitForCopies(awaited, context, ({ report }) => (report ? null : 'skep is not running'));
  const receiver = running.copies.find(
    ({ machine, report }) =>
      staying.includes(machine) && report?.files?.sequence === running.best.report?.files?.sequence,
  );
  await publishFiles(opened, (receiver ?? running.best).machine, plan, paths, context);
  if (isUpgrade && plan.isFirst) await upgrade(managers, targets, minReadyMs, upgradeContext);
  const remaining = reached.filter(({ name }) => opened.machines.some((each) => each.name === name));
  if (!plan.isFirst) await verifyLogins(opened, staying, remaining);
  printStderr(context, 'Waiting for the leader');
  const { best: leader } = await waitForCopies(awaited, context, problemOf);
  await deliverQueuedRequests(opened, leader.machine, paths, context);
  return leader;
}

export async function publishFiles(
  opened: OpenServers,
  machine: string,
  { files: planned, routes, isFirst }: Pick<InstallPlan, 'files' | 'routes' | 'isFirst'>,
  paths: Paths,
  context: CliContext,
): Promise<void> {
  const publication = { cluster: opened.cluster, planned, extra: routeFiles(routes), isFirst, by: operatorOf(context) };
  await publishPlannedFiles(managerDestination(opened, machine), publication, paths, context);
}

/** Waits until every server in the manager pool runs a working leader or standby. The leader may first have to install them. */
export async function waitForControllers(managers: Managers, timeoutMs: number, context: CliContext): Promise<void> {
  await waitForCopies({ required: managers }, context, problemOf, Math.max(timeoutMs, HEALTH_TIMEOUT_MS)).catch(
    (error: unknown) => {
      throw withResumeHint(error);
    },
  );
}

/** Why a copy is not yet a working leader or standby. */
function problemOf({ report, machine, hasCurrentStatus }: ManagerCopy, leader: ManagerCopy | null): string | null {
  if (report === null) return 'skep is not running';
  if (report.problem !== null) return report.problem;
  if (report.role !== 'leader' && report.role !== 'standby') return `skep has the role ${report.role}`;
  if (leader === null || report.leader !== leader.machine) return 'skep sees no leader';
  return machine === leader.machine && !hasCurrentStatus ? 'the leader has not completed a reconciliation' : null;
}

/** Waits until `check` finds no problem with any required copy. `best` is the leader, or else another copy. */
async function waitForCopies(
  { required, retiring }: { readonly required: Managers; readonly retiring?: Managers },
  context: CliContext,
  check: (copy: ManagerCopy, leader: ManagerCopy | null) => string | null,
  timeoutMs = HEALTH_TIMEOUT_MS,
): Promise<{ readonly best: ManagerCopy; readonly copies: readonly ManagerCopy[] }> {
  const { clock, signal } = context;
  const deadline = clock.monotonic() + timeoutMs;
  for (;;) {
    const { copies, failures, ...found } = await findCopies(required, context, { all: true });
    const leader = found.leader ?? (retiring ? (await findCopies(retiring, context, { all: true })).leader : null);
    const best = leader ?? found.best;
    const problems = [
      ...failures,
      ...copies.flatMap((copy) => {
        const problem = check(copy, leader);
        return problem === null ? [] : [`${copy.machine}: ${problem}`];
      }),
    ];
    if (best && problems.length === 0) return { best, copies };
    if (clock.monotonic() >= deadline)
      throw new CliError(
        [
          `After ${Math.round(timeoutMs / 60_000)} minutes, not every manager runs a working controller:`,
          ...problems,
          `For details, run on those managers and on the leader: ${ON_SERVER.showControllerLog()}`,
        ].join('\n'),
      );
    await clock.sleep(POLL_MS, signal);
  }
}
