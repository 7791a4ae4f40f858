import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CliError, EXIT } from '../../base/exit.ts';
import { ignoreState } from '../../controller/store/ignore-in-git.ts';
import { ownerToRunAs } from '../../controller/store/owner.ts';
import { removeKeys } from '../../install/managers/access.ts';
import { findCopies } from '../../install/managers/find-copies.ts';
import { lastManagersFile } from '../../install/managers/last-managers.ts';
import { onEach, runOnServer } from '../../install/managers/server-scripts.ts';
import type { ServerFacts } from '../../install/managers/survey.ts';
import { surveyWithFormerManagers } from '../../install/managers/survey-former.ts';
import {
  assertLeaseIdle,
  findStoredFiles,
  localChanges,
  removeLease,
  serversOutsideSpec,
} from '../../install/managers/uninstall-checks.ts';
import { SKEP } from '../../model/commands.ts';
import { MANAGERS } from '../../model/ids.ts';
import { keyComment, LEASE_CONFIG_NAME, runsOnManagers } from '../../model/installed/layout.ts';
import { isoTime } from '../../model/iso-time.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { importReleases } from '../../spec-files/delivery/local-release-store.ts';
import { withoutRunsOn } from '../../spec-files/runs-on.ts';
import { saveSpec } from '../../spec-files/save-spec.ts';
import { print, printStderr } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';
import { mirroredFromFile } from '../remote/misrouted-request.ts';
import { clearManagingController } from './cluster-record.ts';
import type { OpenServers } from './open-servers.ts';

export interface UninstallOptions {
  readonly skipUnreachable: boolean;
  readonly yesIKnow?: string | undefined;
}

export interface Uninstallation {
  readonly owner: string | null;
  readonly steps: readonly string[];
  /** The servers that keep whatever skep installed there. */
  readonly skipped: readonly string[];
  /** How the local files differ from those that the managers deploy. */
  readonly changes: readonly string[];
  /** Safe to repeat after an interruption. */
  run(): Promise<void>;
}

export async function uninstall(
  opened: OpenServers,
  options: UninstallOptions,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { cluster, spec, located } = opened;
  const { path, shown, text } = located.file;
  const { owner, steps, skipped, changes, run } = await planUninstall(opened, options, paths, context);
  const differences = [
    "Your files differ from the managers' files. A controller on this computer would apply these changes:",
    ...changes.map((line) => printable(`  ${line}`)),
  ];
  if (changes.length > 0) printStderr(context, differences.join('\n'));
  const edit = runsOnManagers(spec) ? [`remove spec.controller from ${shown}`] : [];
  await confirmSteps({ name: cluster, steps: [...steps, ...edit], confirmation: options.yesIKnow }, context);
  await run();
  await saveSpec({ path, shown, before: text, after: withoutRunsOn(text, cluster), name: cluster });
  const isOwnOwner = owner === null || owner === (await ownerToRunAs(undefined, paths, context));
  print(context, [
    `Uninstalled skep from ${cluster}. Its services keep running, but nothing heals, deploys or backs them up.`,
    ...(changes.length > 0 ? [...differences, "Merge the managers' files from the saved archive first."] : []),
    `To manage it from this computer: ${isOwnOwner ? SKEP.run() : SKEP.runAs(owner)}`,
  ]);
  if (skipped.length === 0) return EXIT.success;
  printStderr(
    context,
    `Not cleaned up: ${skipped.join(', ')}. When they are in the spec and reachable, run again: ${SKEP.uninstall(cluster)}`,
  );
  return EXIT.failure;
}

/** Changes nothing until `run` is called. */
export async function planUninstall(
  opened: OpenServers,
  { skipUnreachable }: UninstallOptions,
  paths: Paths,
  context: CliContext,
): Promise<Uninstallation> {
  const { cluster, machines } = opened;
  const { reached, unreachable, unreachableFormer } = await surveyWithFormerManagers(opened);
  const isManager = (name: string): boolean => machines.some((each) => each.name === name && each.pool === MANAGERS);
  const silent = unreachable.map(
    ({ name, reason }) => `${reason}${isManager(name) ? ' (skep may still run there)' : ''}`,
  );
  const skip = `${SKEP.uninstall(cluster)} --skip-unreachable`;
  const unreachableError = (advice: string): CliError =>
    new CliError([...silent, `Nothing was changed. ${advice}`].join('\n'));
  if (reached.length === 0)
    throw unreachableError(
      `No server responds, so nothing can be saved or removed. Restore SSH access, and run this command again. If the servers are permanently lost, no uninstallation is needed: to bring ${cluster} back, see docs/guides/disaster-recovery.md`,
    );
  const copies = reached.filter(({ copy }) => copy !== null && (copy.config?.cluster ?? cluster) === cluster);
  const rootless = copies.filter(({ hasRoot }) => !hasRoot).map(({ name }) => name);
  if (rootless.length > 0)
    throw new CliError(`Root access is required on ${rootless.join(', ')}, or sudo without a password.`);
  // Only a manager with a quorum can read the record.
  const manager = reached.find(({ recordOwner }) => recordOwner !== null);
  const owner = manager?.recordOwner ?? copies.find(({ copy }) => copy?.config)?.copy?.config?.owner ?? null;
  const names = copies.map(({ name }) => name).join(', ');
  const found = copies.length === 0 ? null : await findCopies(opened, context);
  // The leader has the whole history, so it is preferred to another copy with the same files.
  const isBest = ({ name }: ServerFacts): number => Number(name === found?.best?.machine);
  // An interrupted uninstallation leaves incomplete copies, and has already saved their files.
  const complete = copies.filter(({ copy }) => copy?.current);
  const candidates = complete.sort((a, b) => isBest(b) - isBest(a)).map(({ name }) => name);
  const { fileSet, missing } = await findStoredFiles(opened, candidates, manager?.name);
  const outside = serversOutsideSpec(
    [...machines, ...reached].map(({ name }) => name),
    fileSet,
    found?.copies ?? [],
  );
  const absent = [...new Set([...unreachable, ...unreachableFormer].map(({ name }) => name).concat(outside.inUse))];
  // Without a quorum, the swarm cannot say which files are current. An empty copy certainly lacks them.
  const isLoss = missing !== null ? candidates.length + absent.length > 0 : !manager && !fileSet && absent.length > 0;
  const lost = `the cluster's current files, releases and secrets${missing?.pushed ? `, which ${missing.pushed.by} pushed last` : ''}`;
  if (isLoss && !skipUnreachable)
    throw new CliError(
      [
        `No server that responds has ${lost}, so skep cannot save them. Nothing was changed.`,
        ...silent,
        ...unreachableFormer.map(({ reason }) => reason),
        `Make the manager that has them reachable${absent.length > 0 ? ` (${absent.join(' or ')})` : ''}, restore its entry if the spec lacks it, and run this command again.`,
        `Only if that manager is permanently lost, confirm the loss of those files: ${skip}`,
      ].join('\n'),
    );
  if (!skipUnreachable && unreachable.length > 0) throw unreachableError(`To continue without these servers: ${skip}`);
  if (outside.inUse.length > 0 && !skipUnreachable)
    throw new CliError(
      `The managers also use ${outside.inUse.join(', ')}, which ${opened.located.file.shown} does not list. Nothing was changed. Update the spec. To continue without these servers: ${skip}`,
    );
  return {
    owner,
    skipped: [...unreachable.map(({ name }) => name), ...outside.inUse],
    changes: localChanges(fileSet, opened.located, paths),
    steps: [
      ...(isLoss ? [`continue WITHOUT saving ${lost}: no server that responds has them`] : []),
      ...(copies.length === 0
        ? []
        : [
            `stop skep on ${names}, and save the cluster's files and history in ${paths.state}`,
            `remove its unit, program, user, SSH key and files from ${names}`,
          ]),
      `remove the managers' keys from authorized_keys on ${reached.map(({ name }) => name).join(', ')}`,
      ...(manager ? [`remove the lease (the config ${LEASE_CONFIG_NAME}) from the swarm`] : []),
    ],
    async run() {
      const leader = copies.length === 0 ? undefined : (await findCopies(opened, context)).best?.machine;
      // No copy may be running once the first is removed, or the leader would install it again.
      const standbys = copies.filter(({ name }) => name !== leader);
      await onEach(standbys, ({ name }) => runOnServer(opened, name, 'stop'));
      if (leader !== undefined) await runOnServer(opened, leader, 'stop');
      if (manager) await assertLeaseIdle(opened, manager.name, context);
      // Read again, because a release may have arrived since the plan.
      const last = await findStoredFiles(opened, candidates, manager?.name);
      if (last.missing && candidates.length > 0 && !isLoss)
        throw new CliError(
          `The current files cannot be read any more, so skep was stopped but not removed. Run this command again, or restart the units: ${SKEP.install(cluster)}`,
        );
      const source =
        copies.find(({ name }) => name === (last.source ?? leader)) ?? copies.find(({ copy }) => copy?.current);
      if (source) await saveFilesAndHistory(opened, source, paths, context);
      await importReleases(last.fileSet?.pushed?.files ?? {}, cluster, paths);
      await onEach(reached, ({ name }) => removeKeys(opened, name, 'all'));
      await onEach(copies, ({ name }) => runOnServer(opened, name, 'remove', { UNLESS_MANAGER: '' }));
      await rm(mirroredFromFile(cluster, paths), { force: true });
      // A later run cleans up a former manager that is unreachable now.
      if (unreachableFormer.length === 0) await rm(lastManagersFile(cluster, paths), { force: true });
      if (outside.removed.length > 0)
        printStderr(
          context,
          `Not checked, because they have left the spec: ${outside.removed.join(', ')}. If their authorized_keys still has lines with the comment ${keyComment(cluster, 'MANAGER')}, delete those.`,
        );
      if (manager && owner !== null) {
        // In this order, because a controller recreates the lease for as long as the record names the managers.
        await clearManagingController(opened, owner, paths, context);
        await removeLease(opened, manager.name, context);
      } else
        printStderr(
          context,
          `No manager could read the cluster record, so the lease may remain. When the swarm has a quorum, run again: ${SKEP.uninstall(cluster)}`,
        );
    },
  };
}

/** The managers may have the only copy of a secret that a colleague pushed. */
async function saveFilesAndHistory(
  opened: OpenServers,
  { name }: ServerFacts,
  paths: Paths,
  context: CliContext,
): Promise<void> {
  const archive = (await runOnServer(opened, name, 'export')).value('archive');
  if (archive === '') return;
  const time = isoTime(context.clock.now()).replaceAll(/[-:]|\.\d+/g, '');
  const file = join(paths.state, `uninstalled-${opened.cluster}-${time}.tgz`);
  await mkdir(paths.state, { recursive: true });
  ignoreState(paths);
  await writeFile(file, Buffer.from(archive, 'base64'), { mode: 0o600, flush: true });
  printStderr(context, printable(`Saved the files and history of ${name} in ${file}`));
}
