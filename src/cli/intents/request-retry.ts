import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { RETRY_EFFECTS, type RetrySubject } from '../../model/retry.ts';
import { acceptsScopedRequests } from '../../model/status/scoped-requests.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { describeOlderController } from '../../report/older-controller.ts';
import { printable } from '../../report/printable.ts';
import { print } from '../command.ts';
import type { CliContext } from '../context.ts';
import type { RerunOptions } from '../releases/rerun-job.ts';
import { expectStatus } from '../swarm/open-cluster.ts';
import { assertClusterKnown, submitIntent } from './submit-intent.ts';

/**
 * @param subject if undefined, the request applies to everything
 * @param rerun allows the subject to be a completed job
 */
export async function requestRetry(
  cluster: string,
  subject: RetrySubject | undefined,
  paths: Paths,
  context: CliContext,
  rerun?: RerunOptions,
): Promise<number> {
  await assertClusterKnown(cluster, paths);
  const [kind, ...name] = subject?.split('/') ?? [];
  if (subject) {
    const { status } = await expectStatus(cluster, paths);
    if (!acceptsScopedRequests(status))
      throw new CliError(await describeOlderController(cluster, `--${kind}`, paths.status));
    const job = name.join('/');
    if (rerun && kind === 'job' && status.services?.some((service) => service.name === job && service.isCompleted)) {
      const { rerunJob } = await import('../releases/rerun-job.ts');
      return rerunJob({ cluster, job, status }, rerun, paths, context);
    }
    assertExists(cluster, kind, job, status);
  }
  await submitIntent(
    cluster,
    { kind: 'retry', reason: null, until: null, ...(subject && { subject }) },
    paths,
    context,
  );
  const [, effect] = RETRY_EFFECTS.find(([option]) => option === `--${kind}`) ?? [];
  const all = RETRY_EFFECTS.map(([option, text]) => `  ${option.padEnd(20)}${text}`);
  print(
    context,
    effect
      ? `${cluster}: retry requested${name.length > 0 ? ` for ${kind} ${name}` : ''}. skep ${effect}.${kind === 'stack' ? ` For the result: ${SKEP.status(cluster)}` : ''}`
      : [`${cluster}: retry requested. Without an option, it has all of these effects:`, ...all],
  );
  return EXIT.success;
}

function assertExists(cluster: string, kind: string | undefined, name: string, status: ClusterStatus): void {
  if (kind !== 'stack' && kind !== 'job') return;
  const { stacks = [], jobs = [], services = [] } = status;
  const known = kind === 'stack' ? stacks.map((stack) => stack.name) : jobs.map(({ service }) => service);
  if (known.includes(name)) return;
  const stack = services.find((service) => service.name === name)?.stack;
  if (kind === 'job' && stack && stacks.some((one) => one.jobs?.some((job) => job.name === name)))
    throw badInput(
      printable(
        `Job ${name} has not completed. If it has failed, run it again with ${SKEP.retry(cluster, `stack/${stack}`)}`,
      ),
    );
  const hint = stack
    ? `It is a service of a stack: ${SKEP.retry(cluster, `stack/${stack}`)}`
    : `It has: ${known.join(', ') || 'none'}`;
  throw badInput(
    printable(`${cluster} has no ${kind === 'job' ? 'scheduled or completed job' : kind} ${name}. ${hint}`),
  );
}
