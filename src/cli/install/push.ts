import { confirm } from '../../base/confirm.ts';
import { badInput, CliError } from '../../base/exit.ts';
import { isNewerMinor } from '../../base/versions.ts';
import { managerDestination } from '../../install/managers/manager-files.ts';
import { deliverQueuedRequests } from '../../install/managers/queued-requests.ts';
import { restoreCurrentFiles } from '../../install/managers/restore-files.ts';
import { routeFiles, routesIn } from '../../install/managers/routes.ts';
import { updateRoutes } from '../../install/managers/update-routes.ts';
import { SKEP } from '../../model/commands.ts';
import type { CopyReport } from '../../model/installed/copy-report.ts';
import type { Files } from '../../model/installed/file-set.ts';
import { VERSION_PROBATION_MS } from '../../model/installed/writer-version.ts';
import type { Paths } from '../../model/paths.ts';
import { hasPathsOrRedirects } from '../../model/sites/route.ts';
import { printable } from '../../report/printable.ts';
import { differingParts } from '../../spec-files/delivery/parts/spec-parts.ts';
import { type PushResult, pushFiles } from '../../spec-files/delivery/push.ts';
import type { Settings } from '../../spec-files/delivery/settings.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { annotateDifferences } from '../annotate.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { describePushedRoutes } from '../describe-proxy.ts';
import { operatorOf } from '../operator.ts';
import { waitForCopy } from '../remote/find-leader.ts';
import { handoverCheck } from './check-handover.ts';
import { firewallReminder } from './firewall-reminder.ts';
import type { OpenServers } from './open-servers.ts';

export interface PushOptions {
  readonly settings: Settings;
  /** Replace files that were pushed from another computer. */
  readonly force: boolean;
  /** The parts of the spec that must not be outdated. */
  readonly needed?: readonly string[];
}

/** Asks once before a push removes entries that may belong to other repositories. A script is not asked. */
export function removalQuestion(context: CliContext): (stacks: readonly string[]) => Promise<void> {
  let confirmed: readonly string[] = [];
  return async (stacks) => {
    if (!context.isStdinTTY || stacks.every((stack) => confirmed.includes(stack))) return;
    const question = `This removes the entries and routes of ${stacks.join(', ')} from the controller's spec. Push anyway?`;
    if ((await confirm(context, printable(question))) === 'declined') throw new CliError('Nothing was sent.');
    confirmed = stacks;
  };
}

/** During the probation of an upgrade, a copy of the record's older version can still take over. */
function assertReadsRoutes({ cluster, located }: OpenServers, report: CopyReport | null): void {
  const older = [report?.version, report?.writer].find((version) => version && isNewerMinor('0.13', version));
  if (older && located.document.spec && hasPathsOrRedirects(located.document.spec))
    throw badInput(
      `A route with a path or a redirect needs skep 0.13, and skep ${older} can still lead ${cluster}. Upgrade the controller as docs/guides/upgrading.md describes, and wait until every manager has run the new version for ${VERSION_PROBATION_MS / 60_000} minutes. Nothing was sent.`,
    );
}

/** Sends a cluster's files to its managers. Returns false if the managers still lack access to a server. */
export async function push(
  opened: OpenServers,
  { settings, ...options }: PushOptions,
  paths: Paths,
  context: CliContext,
): Promise<boolean> {
  const { cluster } = opened;
  const { machine, report } = await waitForCopy(opened, context);
  assertReadsRoutes(opened, report);
  if (report?.role === 'observer') await restoreCurrentFiles(opened, machine, context);
  const checkHandover = handoverCheck(opened, machine, context);
  let failures: readonly string[] = [];
  let reminder: readonly string[] = [];
  async function extra(before: Files, sent: LocatedSpec): Promise<Files> {
    // Another repository has changed the servers, and this one does not know them.
    if (differingParts(opened.located, sent).includes('hosts')) return {};
    await checkHandover(before, sent);
    const updated = await updateRoutes(opened, routesIn(before), machine, context);
    failures = updated.failures;
    reminder = await firewallReminder(opened, machine, { before: routesIn(before), after: updated.routes });
    return routeFiles(updated.routes);
  }
  const request = {
    cluster,
    located: opened.located,
    settings: settings.files,
    ...options,
    confirmRemoval: removalQuestion(context),
    by: operatorOf(context),
    extra,
  };
  const result = await pushFiles(managerDestination(opened, machine), request, paths, context);
  await deliverQueuedRequests(opened, machine, paths, context);
  printRouteChanges(result, options, context);
  printPushResult(cluster, result, context);
  if (reminder.length > 0) print(context, reminder);
  for (const failure of failures) printStderr(context, printable(failure));
  if (failures.length > 0)
    printStderr(context, `The managers cannot use these servers yet. Retry with: ${SKEP.push(cluster)}`);
  return failures.length === 0;
}

/** `skep deploy`, which sets `needed`, has said this in its plan. */
export function printRouteChanges(
  { specs }: PushResult,
  { needed }: Pick<PushOptions, 'needed'>,
  context: CliContext,
): void {
  const lines = specs && !needed ? describePushedRoutes(specs.after, specs.before) : [];
  if (lines.length > 0) print(context, ['Routes:', ...lines.map((line) => printable(`  ${line}`))]);
}

export function printPushResult(
  cluster: string,
  { changes, notes, git, overridden, retained }: PushResult,
  context: CliContext,
  unchanged = 'the managers already have',
): void {
  print(context, [
    ...changes.map((line) => printable(`  ${line}`)),
    changes.length === 0
      ? `${cluster}: ${unchanged} these files.`
      : `${cluster}: pushed. To wait for the result: ${SKEP.waitUntilDeployed(cluster)}`,
  ]);
  for (const note of notes) printStderr(context, printable(note));
  annotateDifferences(notes, context);
  if (git)
    printStderr(
      context,
      printable(
        `Only files that git ignores are sent. To deploy a change to any other file, commit it and push it to the branch ${git.branch} of ${git.url}.`,
      ),
    );
  for (const stack of retained)
    printStderr(
      context,
      `The services of ${stack} keep running, because deletionPolicy is Retain. Its volumes stay in any case: see docs/guides/several-applications.md. To remove the services, once the status says that the stack is no longer in the spec: ${SKEP.docker(cluster, `stack rm ${stack}`)}`,
    );
  for (const file of overridden)
    printStderr(context, printable(`${file} is not in effect, because that branch tracks a file with the same path.`));
}
