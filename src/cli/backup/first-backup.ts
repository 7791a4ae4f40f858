import { basename, relative } from 'node:path';
import type { Command } from 'commander';
import { gitStatesOf, realPathOf } from '../../base/ask-git.ts';
import { confirm } from '../../base/confirm.ts';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import { backupsSchema } from '../../model/cluster-spec/backups-schema.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { ON_CONTROLLER_HOST, SKEP } from '../../model/commands.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { backedUpServices } from '../../report/service-backup.ts';
import { readStatus } from '../../report/status-files.ts';
import { findBackupCredentials, storeBackupCredentials } from '../../spec-files/backup-credentials.ts';
import { changeSpec } from '../../spec-files/change-spec.ts';
import { addressErrorOf } from '../../spec-files/check-backup-settings.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { print, printStderr } from '../command.ts';
import { pushCluster } from '../commands/push.ts';
import { nameTarget } from '../commands/wait.ts';
import type { CliContext } from '../context.ts';
import { withCluster } from '../intents/with-cluster.ts';
import { forwardCommand } from '../remote/forward-command.ts';
import { pollTarget } from '../wait/wait-for.ts';
import { listRepository } from './list-snapshots.ts';
import { saveService } from './save-service.ts';

interface FirstBackup {
  readonly name: string;
  readonly repository: string;
  readonly isPasswordSaved: boolean;
  /** For each backup. */
  readonly timeoutMs: number | undefined;
  /** `skep backup`, which runs on the leader if the controller is installed on the managers. */
  readonly command: Command;
}

/** How long the controller may take to apply the spec. */
const APPLY_TIMEOUT_MS = 300_000;

/** Gives a cluster its repository, and backs up every service. A second run continues an interrupted one. */
export async function takeFirstBackup(request: FirstBackup, paths: Paths, context: CliContext): Promise<number> {
  const { name, repository, timeoutMs, command } = request;
  const located = await findClusterSpec(name, paths);
  const { spec } = located.document;
  if (spec === null) throw badInput(`the spec of ${name} has errors: ${SKEP.validate(located.file.path)}`);
  // The message omits the address, which may contain a password.
  const invalid = backupsSchema.shape.to.safeParse(repository).error?.issues[0]?.message ?? addressErrorOf(repository);
  if (invalid) throw badInput(`Invalid --to: ${invalid}`);
  const { backups } = spec.spec;
  if (backups && backups.to !== repository)
    throw badInput(`${name} already backs up to ${backups.to}. To change that, edit ${located.file.shown}.`);
  if (!backups) await declareRepository(request, located, spec, paths, context);

  if (runsOnManagers(spec) || runsOnInstance(spec)) {
    const code = await pushCluster(name, { settings: { files: {}, descriptions: [] }, force: false }, paths, context);
    if (code !== EXIT.success) return code;
  }
  const { target, nextSpecHash } = await nameTarget(
    name,
    { for: 'Ready', timeout: 0, specs: paths.specs },
    paths,
    context,
  );
  const { result } = await pollTarget(
    {
      name,
      target: { ...target, needsOnlySpec: true },
      nextSpecHash,
      statusDir: paths.status,
      timeoutMs: APPLY_TIMEOUT_MS,
    },
    context,
  );
  if (result.kind !== 'done')
    throw new CliError(
      `${printable(`${name}: ${result.reason}`)}\nNo backup was taken. Fix the cause and run the same command again: it continues from here.`,
    );
  const status = (await readStatus(paths.status, name))?.status;
  // Dumps precede files, so that restored rows have their uploads.
  const services = (status ? backedUpServices(status) : [])
    .toSorted((a, b) => Number(a.way === 'files') - Number(b.way === 'files'))
    .map(({ service }) => service);
  const omitted = (status?.backups ?? []).flatMap(({ service }) => (services.includes(service) ? [] : service));
  if (omitted.length > 0) printStderr(context, printable(`Skipping ${omitted.join(', ')}: no backup method is set.`));
  const codes: number[] = [];
  const installed = { name, document: { spec, path: located.file.path } };
  const limit = timeoutMs === undefined ? [] : [`--timeout=${Math.ceil(timeoutMs / 1_000)}s`];
  for (const service of services)
    codes.push(
      runsOnManagers(spec)
        ? await forwardCommand(installed, command, ['backup', name, service, ...limit], paths, context)
        : await saveService(name, service, { wait: true, ...(timeoutMs && { timeout: timeoutMs }) }, paths, context),
    );
  if (omitted.length > 0)
    printStderr(
      context,
      printable(
        `Not backed up: ${omitted.join(', ')}. For each volume, give one service that mounts it the label skep.backup (docs/guides/backups.md), deploy, and run this command again.`,
      ),
    );
  else if (services.length === 0) print(context, 'No service has data yet. skep backs it up once one does.');
  return omitted.length === 0 && codes.every((code) => code === EXIT.success) ? EXIT.success : EXIT.failure;
}

/** A second password would open none of the existing backups, so every place that may know one is checked first. */
async function declareRepository(
  { name, repository: to, isPasswordSaved }: FirstBackup,
  located: LocatedSpec,
  spec: ClusterSpec,
  paths: Paths,
  context: CliContext,
): Promise<void> {
  const credentials = await findBackupCredentials(located, to, context);
  const { env, path, source } = credentials;
  const shown = relative(context.cwd, path);
  printStderr(context, printable(`Checking ${to} from a node`));
  const options = { isReadOnly: true, document: { spec, path: located.file.path } };
  await withCluster(
    name,
    paths,
    context,
    async (session) => {
      const current = session.ref.spec.spec.backups;
      if (current)
        throw new CliError(
          `The controller of ${name} already backs up to ${current.to}, but ${located.file.shown} has no spec.backups. Update your checkout. Nothing was changed.`,
        );
      const { image } = backupsSchema.parse({ to, env: shown });
      const hint =
        source === 'file'
          ? `Nothing was changed. The password and the credentials are those in ${shown}.`
          : "Nothing was changed. The repository's credentials come from this shell's variables. If it exists already, also set RESTIC_PASSWORD.";
      // Only a repository that is not initialized accepts a new password.
      await listRepository(session, name, { to, env, image, warnings: [hint] }, context.signal);
    },
    options,
  );
  await storeBackupCredentials(credentials);
  if (source === 'file') {
    if ((await gitStatesOf([realPathOf(path)], context)).tracked.size > 0)
      printStderr(context, `Warning: git tracks ${shown}. To stop that: ${ON_CONTROLLER_HOST.untrack(path)}`);
  } else {
    const names = Object.keys(env).map((key) => (key === 'RESTIC_PASSWORD' ? `${key} (${source})` : key));
    print(context, `Wrote ${names.join(', ')} to ${shown}. Only you can read that file, and git ignores it.`);
  }
  const answer = isPasswordSaved
    ? 'confirmed'
    : await confirm(
        context,
        `Nobody can read the backups without RESTIC_PASSWORD. Copy ${shown} to a place that outlasts this computer and the servers, such as a password manager. Type yes once it is there`,
        'yes',
      );
  if (answer !== 'confirmed')
    throw new CliError(
      `Backups are not set up yet. Store a copy of ${shown} elsewhere, and run this again${answer === 'no-terminal' ? ' with --backup-password-saved' : ''}.`,
    );
  const { lines } = await changeSpec(located, [{ path: 'spec.backups', value: { to, env: basename(path) } }]);
  print(context, lines.map(printable));
}
