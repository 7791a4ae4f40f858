import { missingEnvWarnings } from '../../operations/deploy/build/incomplete-checkout.ts';
import type { DeploySession, PreparedDeployment } from '../../operations/deploy/deploy.ts';
import type { DeployContext } from '../../operations/deploy/deploy-context.ts';
import { gitAddOf } from '../../operations/deploy/git-add.ts';
import { whyReplaced } from '../../operations/deploy/release/publish.ts';
import { reportPorts } from '../../operations/deploy/report-ports.ts';
import { annotateDifferences } from '../annotate.ts';
import type { CliContext } from '../context.ts';
import { awaitStack } from './await-stack.ts';
import { deliverFiles } from './deliver-files.ts';
import { describeSecretResults, describeUnsentParts } from './describe-release.ts';
import { describeResult } from './describe-result.ts';
import { reportFailure } from './report-failure.ts';
import { serviceResultsOf } from './service-results.ts';
import { readSlowStarts } from './slow-starts.ts';

/** Waits for the controller. Returns whether the stack is deployed. */
export async function reportOutcome(
  { plan, preview, published }: PreparedDeployment,
  timeoutMs: number,
  { store, redactor }: DeploySession,
  context: DeployContext,
  cli: CliContext,
): Promise<boolean> {
  // Nobody commits the entry of a preview.
  const gitAdd = plan.release?.spec.merge?.isBranchJob ? null : gitAddOf(plan, context.cwd);
  if (gitAdd !== null) context.print(`skep commits nothing. To keep this version: ${gitAdd}`);
  annotateDifferences(describeUnsentParts(plan).map(redactor.redactCredentials), cli);
  if (!(await deliverFiles(plan, cli))) return false;
  const findReplacement = published ? () => whyReplaced(plan, published, store) : undefined;
  const startedAt = cli.clock.monotonic();
  const { result, file } = await awaitStack(plan, { timeoutMs, findReplacement }, cli);
  const services = serviceResultsOf(plan, preview, file);
  const isDeployed = result.kind === 'done';
  await reportPorts(plan, isDeployed, context);
  if (isDeployed) {
    const slowStarts = await readSlowStarts(plan, services, cli.clock.monotonic() - startedAt, cli);
    context.print(await describeResult(plan, services, slowStarts));
  } else {
    context.warn([...missingEnvWarnings(plan).map((warning) => `Warning: ${warning}`), ...describeSecretResults(plan)]);
    await reportFailure(plan, { result, file, services, timeoutMs }, redactor, cli);
  }
  return isDeployed;
}
