import { relative } from 'node:path';
import { CliError, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { type DeploySession, runDeployment } from '../../operations/deploy/deploy.ts';
import type { DeployRequest } from '../../operations/deploy/deploy-plan.ts';
import { findValidSpec } from '../../operations/deploy/draft-deployment.ts';
import { createRedactor } from '../../operations/deploy/redaction.ts';
import { assertRealAddress, describeStrayDomains } from '../../operations/deploy/route-mistakes.ts';
import type { CliContext } from '../context.ts';
import { withReleaseStore } from '../install/open-release-store.ts';
import { withDeployContext } from './deploy-context.ts';
import { operatorAt } from './terminal-operator.ts';

/** Loaded lazily, so that a build starts sooner. */
const loadReports = () => Promise.all([import('./describe-plan.ts'), import('./report-outcome.ts')]);

/** Runs `skep deploy`, and prints its plan and its result. Returns the exit code. */
export async function deploy(
  request: DeployRequest,
  timeoutMs: number,
  paths: Paths,
  cli: CliContext,
  withStore = withReleaseStore,
): Promise<number> {
  const redactor = createRedactor();
  const operator = operatorAt(cli, request, redactor);
  const show = (path: string): string => relative(cli.cwd, path) || '.';
  let interruption = 'Interrupted. Nothing was released.';
  try {
    const located = await findValidSpec(request.cluster, paths);
    assertRealAddress(request.acmeEmail, located.document.spec);
    return await withStore(located, paths, cli, (store) =>
      withDeployContext(request.cluster, paths, cli, async (context) => {
        const session: DeploySession = {
          store,
          operator,
          redactor,
          timeoutMs,
          random: cli.random,
          onBuilding: () => void loadReports().catch(() => {}), // reported by the next call
          onPublishing() {
            interruption = `Interrupted, but the controller may already have this release. To find out: ${SKEP.status(request.cluster)}`;
          },
          async showPlan(plan, preview) {
            const [{ describePlan }] = await loadReports();
            const domains = cli.resolveHost ? await describeStrayDomains(plan, cli.resolveHost) : [];
            const lines = describePlan(plan, preview, show, context.isTerminal);
            const suggestion = operator.suggestion()?.afterPlan(plan.release !== null) ?? [];
            context.print([lines, domains, suggestion].flat().map(redactor.redactCredentials));
          },
        };
        const deployment = await runDeployment(request, paths, session, context).catch((error: unknown) => {
          const suggestion = operator.suggestion();
          // A refusal may end with lines to copy into a file.
          if (error instanceof CliError && suggestion) error.message += `\n\n${suggestion.afterRefusal}`;
          throw error;
        });
        if (deployment.published)
          interruption = `Interrupted, but the release continues. To undo it: ${SKEP.rollback(request.cluster, deployment.plan.stack.name)}`;
        const [, { reportOutcome }] = await loadReports();
        return (await reportOutcome(deployment, timeoutMs, session, context, cli)) ? EXIT.success : EXIT.failure;
      }),
    );
  } catch (error) {
    if (error instanceof CliError) error.message = redactor.redact(error.message);
    if (cli.signal.aborted)
      throw error instanceof CliError
        ? Object.assign(error, { message: `${error.message}\n${interruption}` })
        : new CliError(interruption);
    throw error;
  }
}
