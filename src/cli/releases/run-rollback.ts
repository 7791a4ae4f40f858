import { confirm } from '../../base/confirm.ts';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { limitedTo, risksOf, unservedRoutesOf } from '../../model/rollback-risks.ts';
import { unpassedCheckOf } from '../../model/sites/http-check.ts';
import { routeUrlOf } from '../../model/sites/route.ts';
import { rollbackRequestOf } from '../../model/stack.ts';
import { acceptsScopedRequests } from '../../model/status/scoped-requests.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import type { IntentRequest } from '../../operations/dialog.ts';
import { describeOlderController } from '../../report/older-controller.ts';
import { printable } from '../../report/printable.ts';
import { describeLastHealthy, describeTarget, revertAdvice, type StackStatus } from '../../report/releases.ts';
import { describeChanges, describeJobsSince, describeRisks } from '../../report/rollback-preview.ts';
import { timeOfDay } from '../../report/time.ts';
import { commitsToRevert } from '../../spec-files/stack-commits.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { queueIntent } from '../intents/submit-intent.ts';
import { expectStatus } from '../swarm/open-cluster.ts';
import { followStatus } from '../wait/follow-status.ts';
import { warnIfNoController } from '../wait/wait-for.ts';
import { assertNotRefused, chooseServices, chooseStack, chooseTarget } from './choose-rollback.ts';

const UNCHECKED = 'Its tasks are healthy. Without a route or HTTP check, skep has not checked that clients reach them.';

export interface RollbackRequest {
  readonly cluster: string;
  readonly stack: string | undefined;
  readonly to: string | undefined;
  readonly services: readonly string[] | undefined;
  readonly isCancel: boolean;
  /** The value of `--yes-i-know`. */
  readonly confirmation: string | undefined;
  readonly timeoutMs: number;
}

/** The fields of the intent that skep 0.7 does not know. */
type Scope = Pick<IntentRequest, 'release' | 'services' | 'agreed' | 'cancel'>;

/** Requests a rollback or its cancellation, and succeeds once the status shows that it is complete. */
export async function runRollback(request: RollbackRequest, paths: Paths, context: CliContext): Promise<number> {
  const { cluster, to, services, isCancel, confirmation } = request;
  if (confirmation !== undefined && confirmation !== cluster)
    throw badInput(`--yes-i-know ${confirmation} does not match ${cluster}. Nothing was done.`);
  const { status } = await expectStatus(cluster, paths);
  const option = isCancel ? '--cancel' : to !== undefined ? '--to' : services && '--service';
  if (option && !acceptsScopedRequests(status))
    throw new CliError(await describeOlderController(cluster, option, paths.status));
  const isRolledBack = ({ rollback }: StackStatus): boolean => rollback !== undefined;
  const stack = chooseStack(cluster, status.stacks ?? [], request.stack, isCancel ? isRolledBack : undefined);
  if (isCancel ? !stack.rollback : !stack.lastHealthy) {
    const problem = isCancel ? 'is not rolled back' : 'has no earlier healthy deployment to return to';
    throw new CliError(printable(`${stack.name} ${problem}. It is ${stack.state}: ${stack.because}`));
  }
  if (status.phase === 'Paused')
    throw new CliError(`${cluster} is paused, so skep cannot roll back. First run: ${SKEP.resume(cluster)}`);
  const scope = await (isCancel
    ? reviewCancel(request, stack, status, context)
    : review(request, stack, status, context));
  const intent = { kind: 'rollback', reason: null, until: null, change: rollbackRequestOf(stack), ...scope } as const;
  const id = scope && (await queueIntent(cluster, intent, paths, context));
  const { file, stack: result } = await follow(
    request,
    stack,
    acceptsScopedRequests(status) ? id : null,
    paths,
    context,
  );
  if (isCancel) {
    print(context, printable(`${cluster}: ${stack.name} runs its files again.`));
    return EXIT.success;
  }
  const limit = result.rollback?.services;
  const summary = `${cluster}: ${limit?.join(', ') ?? stack.name} runs ${describeLastHealthy(result)}, and stays there until its files change.`;
  const advice = limit
    ? [`To make this permanent, undo the change to ${limit.join(', ')} in the files.`]
    : revertAdvice(file.status, result, await commitsToRevert(paths.specs, file, result, context));
  const undo = undoAdvice(cluster, stack.name);
  // Docker can report a task as healthy while the other nodes lack its DNS record.
  const isChecked = file.status.httpChecks?.some((check) => check.stack === stack.name);
  print(
    context,
    [summary, ...(isChecked ? [] : [UNCHECKED]), ...(acceptsScopedRequests(status) ? [undo] : []), ...advice].map(
      printable,
    ),
  );
  return EXIT.success;
}

const undoAdvice = (cluster: string, stack: string): string =>
  `To undo the rollback: ${SKEP.rollback(cluster, stack, { cancel: true })}`;

/** Shows the rollback, and asks about its risks. Returns null if the stack has this rollback already. */
async function review(
  request: RollbackRequest,
  stack: StackStatus,
  status: ClusterStatus,
  context: CliContext,
): Promise<Scope | null> {
  const { rollback } = stack;
  const whole = chooseTarget(stack, request.to, status.deployments);
  if (!whole) {
    if (rollback) return null;
    const jobs = (stack.lastHealthy?.changedJobs ?? []).map((name) => ({ name }));
    printStderr(context, 'The controller is too old to report what the rollback changes.');
    await askAboutRisks(describeRisks({ steps: [], jobs }), request, context);
    return {};
  }
  const services = request.services && chooseServices(stack, whole, request.services);
  const isCovered = !rollback?.services || services?.every((name) => rollback.services?.includes(name));
  // A rollback that is held may be repeated with a confirmation, or for fewer services.
  if (rollback?.to === whole.id && isCovered && (stack.state !== 'Held' || !acceptsScopedRequests(status))) return null;
  const target = limitedTo(whole, services);
  assertNotRefused(request.cluster, stack, target);
  const steps = describeChanges(target, status.imageLabels).map((change) => `  ${change}`);
  const heading = `Rolling ${stack.name} back to ${describeTarget(stack, target)}${steps.length > 0 ? ':' : ' changes no service.'}`;
  printStderr(context, [heading, ...steps, ...describeJobsSince(request.cluster, target)].map(printable));
  const hasAgreed = await askAboutRisks(describeRisks(target), request, context);
  if (!acceptsScopedRequests(status)) return {};
  // Only the risk that was shown counts as accepted.
  const reimaged = target.steps.filter(({ hasData, from, to }) => hasData && to !== undefined && to !== from);
  const agreed = hasAgreed ? reimaged.map(({ service }) => service) : [];
  return { release: target.id, ...(services && { services }), ...(agreed.length > 0 && { agreed }) };
}

async function reviewCancel(
  request: RollbackRequest,
  { name, rollback }: StackStatus,
  { imageLabels }: ClusterStatus,
  context: CliContext,
): Promise<Scope> {
  const steps = rollback?.cancelSteps ?? [];
  const heading = `Returning ${name} to its files${steps.length > 0 ? ':' : ' changes no service.'}`;
  printStderr(
    context,
    [heading, ...describeChanges({ steps }, imageLabels).map((change) => `  ${change}`)].map(printable),
  );
  if (risksOf({ steps }).length > 0) await askAboutRisks(describeRisks({ steps }), request, context);
  return { cancel: true };
}

/** Returns whether the operator has accepted the risks. A script that did not say so is warned, and continues. */
async function askAboutRisks(
  risks: readonly string[],
  { confirmation }: RollbackRequest,
  context: CliContext,
): Promise<boolean> {
  if (risks.length === 0) return false;
  printStderr(context, risks.map(printable));
  if (confirmation !== undefined || !context.isStdinTTY) return confirmation !== undefined;
  if ((await confirm(context, 'Type yes to continue', 'yes')) === 'confirmed') return true;
  throw new CliError('You did not answer yes. Nothing was done.');
}

/** @param id the request, if the status reports its outcome */
async function follow(
  { cluster, isCancel, timeoutMs }: RollbackRequest,
  chosen: StackStatus,
  id: string | null,
  paths: Paths,
  context: CliContext,
): Promise<{ readonly file: StatusFile; readonly stack: StackStatus }> {
  const { clock } = context;
  let lastProgress = '';
  const onNoController = () => warnIfNoController(paths.status, context);
  const outcome = await followStatus(
    { cluster, statusDir: paths.status, timeoutMs, onNoController },
    context,
    (file) => {
      if (file === null) throw new CliError(`${cluster} no longer has a status in ${paths.status}.`, EXIT.badInput);
      const stack = file.status.stacks?.find((other) => other.name === chosen.name);
      if (stack?.hash !== chosen.hash)
        throw new CliError(`The files of ${chosen.name} changed, which ends the rollback.`);
      const { name, state, because, rollback, rollbackRequest: handled } = stack;
      if (id !== null && handled?.id !== id) {
        if (lastProgress !== '') throw new CliError(`A later request for ${name} has replaced this one.`);
        return undefined;
      }
      if (id !== null && handled?.refusal) throw new CliError(printable(`${name} was not changed: ${handled.refusal}`));
      const isComplete = isCancel ? !rollback && state === 'Healthy' : rollback?.isComplete;
      // A rollback whose tasks are healthy is complete once its routes' checks have passed.
      const target = stack.rollbackTargets?.find((one) => one.id === rollback?.to);
      const unserved = unservedRoutesOf(target, rollback?.services).map(routeUrlOf);
      const checks = file.status.httpChecks?.filter(({ url }) => !unserved.includes(url));
      const check = isComplete || (!isCancel && state === 'RolledBack') ? unpassedCheckOf(checks, [stack]) : undefined;
      if (check?.hasFailed) {
        const undo = isCancel ? [] : [undoAdvice(cluster, name)];
        throw new CliError(
          [`The services of ${name} are running, but ${check.message}`, ...undo].map(printable).join('\n'),
        );
      }
      if (isComplete && !file.status.staleSince && !check) return { file, stack };
      // While the stack waits for the swarm or for a backup, its status says nothing about the rollback.
      const hasStarted = lastProgress !== '' || stack.lastHealthy?.at !== chosen.lastHealthy?.at;
      if (!isCancel && !rollback && hasStarted && state !== 'Waiting')
        throw new CliError(printable(`${name} was not rolled back: ${stack.notices?.at(-1) ?? because}`));
      if (!isCancel && !rollback) return undefined;
      if (state === 'Held' || state === 'Failed' || (isCancel && (state === 'RolledBack' || rollback)))
        throw new CliError(printable(`${name} is ${state}: ${because}`));
      const progress = check?.message ?? because;
      if (progress !== lastProgress)
        printStderr(context, `${timeOfDay(clock.now())} ${printable(`${name}  ${progress}`)}`);
      lastProgress = progress;
      return undefined;
    },
  );
  if (outcome.end === 'done') return outcome.value;
  const waited = outcome.end === 'interrupted' ? 'yet' : `after ${describeDuration(timeoutMs)}`;
  const subject = `The ${isCancel ? 'deployment' : 'rollback'} of ${chosen.name}`;
  throw new CliError(`${subject} is not complete ${waited}. To follow it: ${SKEP.status(cluster)}`);
}
