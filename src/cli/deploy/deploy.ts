import { relative } from 'node:path';
import { confirm } from '../../base/confirm.ts';
import { CliError, EXIT } from '../../base/exit.ts';
import type { Paths } from '../../model/paths.ts';
import { type DeploySession, runDeployment } from '../../operations/deploy/deploy.ts';
import type { DeployRequest } from '../../operations/deploy/deploy-plan.ts';
import { findValidSpec } from '../../operations/deploy/draft-deployment.ts';
import type { Operator } from '../../operations/deploy/operator.ts';
import { createRedactor, type Redactor } from '../../operations/deploy/redaction.ts';
import { assertRealAddress, describeStrayDomains } from '../../operations/deploy/route-mistakes.ts';
import type { CliContext } from '../context.ts';
import { withReleaseStore } from '../install/open-release-store.ts';
import { withDeployContext } from './deploy-context.ts';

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
  try {
    const located = await findValidSpec(request.cluster, paths);
    assertRealAddress(request.acmeEmail, located.document.spec);
    return await withStore(located, paths, cli, (store) =>
      withDeployContext(request.cluster, paths, cli, async (context) => {
        const session: DeploySession = {
          store,
          operator,
          redactor,
          onBuilding: () => void loadReports().catch(() => {}), // reported by the next call
          async showPlan(plan, preview) {
            const [{ describePlan }] = await loadReports();
            const domains = cli.resolveHost ? await describeStrayDomains(plan, cli.resolveHost) : [];
            const lines = describePlan(plan, preview, show, context.isTerminal);
            context.print([...lines, ...domains].map(redactor.redactCredentials));
          },
        };
        const deployment = await runDeployment(request, paths, session, context);
        const [, { reportOutcome }] = await loadReports();
        return (await reportOutcome(deployment, timeoutMs, session, context, cli)) ? EXIT.success : EXIT.failure;
      }),
    );
  } catch (error) {
    if (error instanceof CliError) error.message = redactor.redact(error.message);
    throw error;
  }
}

/** Asks each question once, although a run may draft its deployment again. */
function operatorAt(cli: CliContext, { isPrompted }: DeployRequest, { conceal }: Redactor): Operator {
  const confirmations = new Map<string, boolean>();
  const secrets = new Map<string, string | null>();
  return {
    async confirm(question) {
      if (!isPrompted || !cli.isStdinTTY) return null;
      const answer = confirmations.get(question) ?? (await confirm(cli, question)) === 'confirmed';
      cli.signal.throwIfAborted();
      confirmations.set(question, answer);
      return answer;
    },
    async askSecret(name) {
      if (!secrets.has(name)) secrets.set(name, await cli.ask(`Value of ${name}: `, { isHidden: true }));
      return secrets.get(name) ?? null;
    },
    conceal,
  };
}
