import { relative } from 'node:path';
import { confirm } from '../../base/confirm.ts';
import { CliError, EXIT } from '../../base/exit.ts';
import type { Paths } from '../../model/paths.ts';
import { type DeploySession, type PreparedDeployment, runDeployment } from '../../operations/deploy/deploy.ts';
import type { DeployContext } from '../../operations/deploy/deploy-context.ts';
import type { DeployRequest } from '../../operations/deploy/deploy-plan.ts';
import { findValidSpec } from '../../operations/deploy/draft-deployment.ts';
import { gitAddOf } from '../../operations/deploy/git-add.ts';
import type { Operator } from '../../operations/deploy/operator.ts';
import { createRedactor, type Redactor } from '../../operations/deploy/redaction.ts';
import { whyReplaced } from '../../operations/deploy/release/publish.ts';
import { reportPorts } from '../../operations/deploy/report-ports.ts';
import type { CliContext } from '../context.ts';
import { withReleaseStore } from '../install/open-release-store.ts';
import { awaitStack } from './await-stack.ts';
import { deliverFiles } from './deliver-files.ts';
import { withDeployContext } from './deploy-context.ts';
import { describePlan } from './describe-plan.ts';
import { describeResult } from './describe-result.ts';
import { reportFailure } from './report-failure.ts';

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
    return await withStore(await findValidSpec(request.cluster, paths), paths, cli, (store) =>
      withDeployContext(request.cluster, paths, cli, async (context) => {
        const session: DeploySession = {
          store,
          operator,
          redactor,
          showPlan: (plan, preview) => context.print(describePlan(plan, preview, show)),
        };
        const deployment = await runDeployment(request, paths, session, context);
        return (await reportOutcome(deployment, timeoutMs, session, context, cli)) ? EXIT.success : EXIT.failure;
      }),
    );
  } catch (error) {
    if (error instanceof CliError) error.message = redactor.redact(error.message);
    throw error;
  }
}

/** Waits for the controller. Returns whether the stack is deployed. */
async function reportOutcome(
  { plan, published }: PreparedDeployment,
  timeoutMs: number,
  { store, redactor }: DeploySession,
  context: DeployContext,
  cli: CliContext,
): Promise<boolean> {
  const gitAdd = gitAddOf(plan, context.cwd);
  if (gitAdd !== null) context.print(`skep commits nothing. To keep this version: ${gitAdd}`);
  if (!(await deliverFiles(plan, cli))) return false;
  const findReplacement = published ? () => whyReplaced(plan, published, store) : undefined;
  const isDeployed = await awaitStack(plan, { timeoutMs, findReplacement }, cli);
  await reportPorts(plan, isDeployed, context);
  if (isDeployed) context.print(await describeResult(plan));
  else await reportFailure(plan, redactor, cli);
  return isDeployed;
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
