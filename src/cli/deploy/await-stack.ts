import { isDeepStrictEqual } from 'node:util';
import { Command } from 'commander';
import { EXIT } from '../../base/exit.ts';
import { specHashOf } from '../../model/desired.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import { retriedAt } from '../../model/retry.ts';
import { filesHashOf } from '../../model/stack.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { observedRecord } from '../../operations/deploy/observed-stack.ts';
import type { WaitTarget } from '../../operations/wait/evaluate-wait.ts';
import { lendTerminal } from '../../report/output.ts';
import { readStatus } from '../../report/status-files.ts';
import { checkedOutCommit } from '../../spec-files/delivery/local-version.ts';
import type { CliContext } from '../context.ts';
import { requestRetry } from '../intents/request-retry.ts';
import { forwardCommand } from '../remote/forward-command.ts';
import { type WaitOptions, waitFor } from '../wait/wait-for.ts';

/** The controller checks the cause of a hold every 5 s, and a check takes a moment. */
const RECHECK_MS = 8_000;
/** A reconciliation that has already started may wait for an unreachable node. */
const RECONCILE_MS = 30_000;
const POLL_MS = 250;
/** A step of a routine release that ends sooner is not worth a line. */
const QUIET_MS = 3_000;

/** Waits until the plan's stack is deployed, whatever other stacks do. Returns false if it is not. */
export async function awaitStack(
  plan: DeployPlan,
  options: Pick<WaitOptions, 'timeoutMs' | 'findReplacement'>,
  context: CliContext,
): Promise<boolean> {
  const { request, paths, stack } = plan;
  const target = await targetOf(plan);
  await retryFailure(plan, target, context);
  // An operator may have removed the cause of a hold just now, as with `docker compose down`.
  await pollStatus(plan, RECHECK_MS, context, (file) => stackIn(file, stack.name)?.state !== 'Held');
  const code = await waitFor(
    { name: request.cluster, target, statusDir: paths.status, quietMs: QUIET_MS, ...options },
    context,
  );
  return code === EXIT.success;
}

async function targetOf({
  request,
  located,
  spec,
  current,
  status,
  project,
  stack,
  ports,
  rendered,
}: DeployPlan): Promise<WaitTarget> {
  const checkedOut = await checkedOutCommit(located.file.path);
  // On AWS, a port opens through a change of the cluster.
  const { aws } = spec.spec;
  const needsCluster = request.open.length > 0 || !isDeepStrictEqual(aws?.network, current.spec.aws?.network);
  const needsBalancer = Boolean(aws?.balancer) && ports.length + (stack.routes?.length ?? 0) > 0;
  const routes = (stack.routes ?? []).map((route) => ({ ...route, service: `${stack.name}_${route.service}` }));
  const served = status?.status.routes?.filter((route) => route.stack === stack.name) ?? [];
  const keepsRoutes =
    isDeepStrictEqual(project.existing?.routes, stack.routes) && served.every(({ isUpdating }) => !isUpdating);
  const successor = { earlierHash: status?.status.specHash ?? null, routes };
  return {
    for: 'Deployed',
    specHash: specHashOf(spec),
    needsController: true,
    ...(checkedOut && { checkedOut }),
    stacks: { [stack.name]: filesHashOf(rendered.desired) },
    only: { stack: stack.name, after: stack.after, needsCluster, keepsRoutes },
    needsBalancer,
    // The status does not show whether another version has this one's changes of the cluster.
    ...(!needsCluster && !needsBalancer && { successor }),
  };
}

const stackIn = (file: StatusFile | null, stack: string) => file?.status.stacks?.find(({ name }) => name === stack);

/**
 * A failed pull or a withdrawn version may have had a cause outside the files, such as a registry login. Once that has been
 * corrected, the controller has nothing new to deploy.
 */
async function retryFailure(plan: DeployPlan, target: WaitTarget, context: CliContext): Promise<void> {
  const { request, paths, located, spec, stack } = plan;
  function mayRetry(file: StatusFile | null): boolean {
    const { hash, state, deployment, rollback, isRetryable } = stackIn(file, stack.name) ?? {};
    const causes = file?.status.services
      ?.filter((service) => service.stack === stack.name)
      .map(({ cause }) => cause?.reason);
    const isRefused = state === 'Failed' && deployment?.phase === 'check';
    const isWithdrawn = rollback?.by === null && isRetryable === true;
    return (
      hash === target.stacks?.[stack.name] &&
      (isRefused || isWithdrawn || causes?.includes('ImageUnavailable') === true)
    );
  }
  if (!mayRetry(plan.status)) return;
  // A retry before that would still lack a new `registryAuth`.
  const seen = await pollStatus(
    plan,
    RECONCILE_MS,
    context,
    (file) => file?.status.observedSpecHash === target.specHash,
  );
  if (!mayRetry(seen) || context.signal.aborted) return;
  const subject = `stack/${stack.name}` as const;
  const lastRetryIn = (file: StatusFile | null): number => retriedAt(observedRecord(file)?.intents ?? [], subject);
  const installed = { name: request.cluster, document: { spec, path: located.file.path } };
  await (runsOnManagers(spec)
    ? lendTerminal(context.stderr, () =>
        forwardCommand(installed, new Command('retry'), ['retry', request.cluster, '--stack', stack.name], context),
      )
    : requestRetry(request.cluster, subject, paths, context));
  await pollStatus(plan, RECONCILE_MS, context, (file) => lastRetryIn(file) > lastRetryIn(seen));
}

/** Returns the last status, also if it is not done after `limitMs` or an interrupt, which the wait that follows reports. */
async function pollStatus(
  { request, paths }: DeployPlan,
  limitMs: number,
  { clock, signal }: CliContext,
  isDone: (file: StatusFile | null) => boolean,
): Promise<StatusFile | null> {
  const deadline = clock.monotonic() + limitMs;
  for (;;) {
    const file = await readStatus(paths.status, request.cluster);
    if (isDone(file) || signal.aborted || clock.monotonic() >= deadline) return file;
    await clock.sleep(POLL_MS, signal).catch(() => {});
  }
}
