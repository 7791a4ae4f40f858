import { isDeepStrictEqual } from 'node:util';
import { managerDestination } from '../../install/managers/manager-files.ts';
import { routeFiles, routesIn } from '../../install/managers/routes.ts';
import { updateRoutes } from '../../install/managers/update-routes.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import type { Files } from '../../model/installed/file-set.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { fileSetReleaseStore, type ReleaseStore } from '../../spec-files/delivery/release-store.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { waitForCopy } from '../remote/find-leader.ts';
import { handoverCheck } from './check-handover.ts';
import { firewallReminder } from './firewall-reminder.ts';
import { withServers } from './open-servers.ts';

/** Opens the releases of the controller that the local spec names: on the managers, on AWS, or on this computer. */
export async function withReleaseStore<T>(
  located: LocatedSpec,
  paths: Paths,
  context: CliContext,
  use: (store: ReleaseStore) => Promise<T>,
): Promise<T> {
  const { spec } = located.document;
  const cluster = located.document.name ?? '';
  if (spec && runsOnInstance(spec)) {
    const { withBucket } = await import('../aws/push.ts');
    return withBucket(located, paths, context, (destination) =>
      use(fileSetReleaseStore({ cluster, destination, paths }, context)),
    );
  }
  if (!spec || !runsOnManagers(spec)) {
    const { localReleaseStore } = await import('../../spec-files/delivery/local-release-store.ts');
    return use(localReleaseStore(cluster, paths));
  }
  return withServers(cluster, paths, context, async (opened) => {
    const known = opened.machines.find(({ name }) => name === context.mirror?.leaderOf(cluster));
    const machine = known?.name ?? (await waitForCopy(opened, context)).machine;
    let reminder: readonly string[] = [];
    const checkHandover = handoverCheck(opened, machine, context);
    /** The spec may add a server, to which the managers need access. */
    async function extra(before: Files, sent: LocatedSpec | null): Promise<Files> {
      // A clone that is behind sends the controller's spec, and does not know which servers that lists.
      if (!isDeepStrictEqual(sent?.document.spec?.spec.hosts?.machines, opened.machines)) return {};
      if (sent) await checkHandover(before, sent);
      const { routes, failures } = await updateRoutes(opened, routesIn(before), machine, context);
      reminder = await firewallReminder(opened, machine, { before: routesIn(before), after: routes });
      for (const failure of failures) printStderr(context, printable(failure));
      if (failures.length > 0)
        printStderr(context, `The managers cannot use these servers yet. Retry with: ${SKEP.push(cluster)}`);
      return routeFiles(routes);
    }
    const store = fileSetReleaseStore(
      { cluster, destination: managerDestination(opened, machine), paths, extra },
      context,
    );
    return use({
      ...store,
      async publish(base, publication) {
        reminder = [];
        const result = await store.publish(base, publication);
        if (result === 'published') for (const line of reminder) printStderr(context, line);
        return result;
      },
    });
  });
}
