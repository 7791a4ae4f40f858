import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { readStartingOutput } from '../../operations/services/logs.ts';
import { printable } from '../../report/printable.ts';
import { readStatus } from '../../report/status-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { withService } from '../services/with-service.ts';

/** After a failed deployment, prints why new tasks did not pass their health checks. The status has no such output. */
export async function reportHealthChecks({ request, paths, stack }: DeployPlan, context: CliContext): Promise<void> {
  const { cluster } = request;
  const { stacks = [] } = (await readStatus(paths.status, cluster))?.status ?? {};
  const { deployment, rollback } = stacks.find(({ name }) => name === stack.name) ?? {};
  const failed = [
    ...(deployment?.services ?? []).flatMap(({ name, failure }) => (failure ? name : [])),
    ...(rollback?.cancelSteps ?? []).flatMap(({ service, hasFailed }) => (hasFailed ? service : [])),
  ];
  for (const service of new Set(failed))
    await withService({ cluster, service, paths }, context, async (details, access) => {
      const output = await readStartingOutput(access, details, context.signal);
      if (output !== null) printStderr(context, printable(`Last output of the health check of ${service}: ${output}`));
      return 0;
    }).catch(() => {}); // the failure has been reported, with the command that shows this output
}
