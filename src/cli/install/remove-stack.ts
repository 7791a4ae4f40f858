import { confirm } from '../../base/confirm.ts';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { ON_SERVER, SKEP } from '../../model/commands.ts';
import { offerCommand } from '../../model/destructive-commands.ts';
import type { Paths } from '../../model/paths.ts';
import { predatesPush } from '../../operations/wait/evaluate-wait.ts';
import { printable } from '../../report/printable.ts';
import { entryIn } from '../../spec-files/delivery/releases.ts';
import { type EntryRemoval, planEntryRemoval, removeEntry } from '../../spec-files/delivery/remove-entry.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { operatorOf } from '../operator.ts';
import { expectStatus } from '../swarm/open-cluster.ts';
import { awaitRemoval, servicesOf } from './await-removal.ts';
import { withRemovalAccess } from './removal-access.ts';

interface RemovalRequest {
  readonly cluster: string;
  readonly stack: string;
  readonly yesIKnow?: string | undefined;
}

/** Runs `skep push --remove-stack`. Each step first looks for its result, so the command can be repeated. Returns the exit code. */
export async function removeStack(
  request: RemovalRequest,
  paths: Paths,
  context: CliContext,
  withAccess = withRemovalAccess,
): Promise<number> {
  const { cluster, stack, yesIKnow } = request;
  if (yesIKnow !== undefined && yesIKnow !== cluster)
    throw badInput(`--yes-i-know ${yesIKnow} does not match ${cluster}. Nothing was changed.`);
  const local = await findClusterSpec(cluster, paths);
  return withAccess(local, paths, context, async (access) => {
    const removal = await planEntryRemoval(access.destination, local, stack, paths);
    const { status } = await expectStatus(cluster, paths);
    const isReported = status.stacks?.some(({ name }) => name === stack) === true;
    const isManaged = removal.wasDeclared || isReported;
    const services = servicesOf(stack, status);
    if (!isManaged && services.length > 0)
      throw badInput(
        `Stack ${stack} has no entry, and skep has no record of deploying it. Nothing was changed. To remove its services: ${SKEP.docker(cluster, `stack rm ${stack}`)}`,
      );
    const mayRun = isReported || services.length > 0 || (removal.wasDeclared && predatesPush(status, removal.pushed));
    if (removal.next === removal.remote && !mayRun && !entryIn(local, stack)) {
      const names = removal.remote.document.spec?.spec.stacks?.map(({ name }) => name).join(', ') || 'none';
      const leftovers = isManaged ? describeLeftovers(cluster, removal) : [];
      print(
        context,
        [`${cluster} has no stack ${stack}, so nothing was removed. Its stacks: ${names}`, ...leftovers].map(printable),
      );
      return EXIT.success;
    }
    print(context, describeRemoval(cluster, removal, services).map(printable));
    if (yesIKnow === undefined) await askForName(request, context);

    const { sent, push, localEntry } = await removeEntry(
      access.destination,
      { local, stack, by: operatorOf(context) },
      paths,
      context,
    );
    if (localEntry === 'deleted')
      print(context, printable(`Deleted the entry from ${local.file.shown}. Commit that change.`));
    if (localEntry === 'anchored')
      printStderr(
        context,
        printable(`Warning: delete the entry from ${local.file.shown} yourself, because other lines use its anchor.`),
      );
    const wasRetained = removal.next === removal.remote && !isReported && services.length > 0;
    if (isManaged) await awaitRemoval({ stack, sent, push, wasRetained }, access, paths, context);
    const lines = [`${cluster}: removed stack ${stack}.`, ...describeLeftovers(cluster, removal)];
    print(context, lines.map(printable));
    return EXIT.success;
  });
}

function describeRemoval(cluster: string, { stack, remote, removedFiles }: EntryRemoval, services: readonly string[]) {
  const hosts = [...new Set(entryIn(remote, stack)?.routes?.map(({ host }) => host))];
  const listed = (title: string, items: readonly string[]) =>
    items.length > 0 ? [`  ${title}: ${items.join(', ')}`] : [];
  return [
    `This removes stack ${stack} from ${cluster}. Its volumes and backups stay.`,
    ...listed('Services', services),
    ...listed('Routes, whose removal restarts the proxy of all sites', hosts),
    ...listed("The controller's copy of its files, including any secrets in them", removedFiles),
  ];
}

async function askForName({ cluster, stack }: RemovalRequest, context: CliContext): Promise<void> {
  const answer = await confirm(context, printable(`To remove ${stack}, type its name`), stack);
  if (answer === 'no-terminal')
    throw new CliError(
      `Nothing was changed, because no terminal can confirm this. In a script, pass --yes-i-know ${cluster}.`,
    );
  if (answer === 'declined') throw new CliError(`You did not type ${stack}. Nothing was changed.`);
}

function describeLeftovers(cluster: string, { stack, remote, hasRelease }: EntryRemoval): readonly string[] {
  const volumes = `Its volumes stay, and ${SKEP.listVolumes(cluster)} lists them with their nodes, except those with skep.data: discard.`;
  return [
    `${volumes} ${offerCommand('To delete one on its node', ON_SERVER.removeVolume('VOLUME'))}`,
    ...(remote.document.spec?.spec.backups
      ? [
          `Its backups stay, and ${SKEP.listBackups(cluster)} lists their IDs. To delete them permanently, run restic forget --prune with those IDs.`,
        ]
      : []),
    ...(hasRelease ? [`Its secrets stay. ${offerCommand('To delete them', SKEP.purgeSecrets(cluster, stack))}`] : []),
    `The next release of ${stack} brings it back, and so can a push or a release from a repository that lists it. Delete its release workflow and its entry there.`,
  ];
}
