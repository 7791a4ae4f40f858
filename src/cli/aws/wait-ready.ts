import { CliError } from '../../base/exit.ts';
import { readControllerState } from '../../install/aws/controller-state.ts';
import { groupsOf, type Launcher, POLL_MS } from '../../install/aws/launcher.ts';
import { remedyFor, withRemedy } from '../../install/aws/remedies.ts';
import { describeMissingController } from '../../install/aws/start-controller.ts';
import { tableOf } from '../../model/aws-controller.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { evaluateWait } from '../../operations/wait/evaluate-wait.ts';
import { headlineOf } from '../../report/headline.ts';
import { sentSpecHashOf } from '../../spec-files/delivery/parts/last-merge.ts';

/**
 * Resolves once a running controller reports this version of the spec as Ready. Unlike `skep wait`, it also stops at a
 * launch that EC2 refuses, which Auto Scaling would retry for ever.
 */
export async function waitUntilReady(spec: ClusterSpec, timeoutMs: number, launcher: Launcher): Promise<void> {
  const { account, cluster, clock, signal, report } = launcher;
  const table = account.table(tableOf(spec).table);
  const target = { for: 'Ready', specHash: await sentSpecHashOf(spec, launcher.paths) } as const;
  const startedAt = account.now();
  const deadline = clock.monotonic() + timeoutMs;
  for (; ; await clock.sleep(POLL_MS, signal)) {
    const { leader, status } = await readControllerState(table, cluster, account.now);
    const result = evaluateWait(status, target);
    if (result.kind === 'done' && leader) return;
    const reason = result.kind === 'done' || !leader ? 'the controller is not responding' : result.reason;
    if (result.kind === 'failed')
      throw new CliError(withRemedy(`${cluster} will not be Ready without intervention: ${result.reason}`, cluster));
    report(`${cluster}  ${status ? headlineOf(status.status).label : 'waiting'}  ${reason}`);
    for (const { name, launchFailure } of await groupsOf(launcher))
      if (launchFailure && launchFailure.at >= startedAt && remedyFor(launchFailure.message))
        throw new CliError(
          withRemedy(`EC2 refused to launch an instance of ${name}: ${launchFailure.message}`, cluster),
        );
    if (clock.monotonic() < deadline) continue;
    if (!leader) throw new CliError(await describeMissingController(table, cluster));
    throw new CliError(`${cluster} is not Ready after ${describeDuration(timeoutMs)}: ${reason}.`);
  }
}
