import { CliError } from '../../base/exit.ts';
import { bucketDestination } from '../../install/aws/bucket-files.ts';
import { readControllerState } from '../../install/aws/controller-state.ts';
import { findControllerStack, groupsOf, type Launcher, POLL_MS, resourcesOf } from '../../install/aws/launcher.ts';
import { remedyFor, withRemedy } from '../../install/aws/remedies.ts';
import { describeMissingController } from '../../install/aws/start-controller.ts';
import { tableOf } from '../../model/aws-controller.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { specHashOf } from '../../model/desired.ts';
import { evaluateWait } from '../../operations/wait/evaluate-wait.ts';
import { headlineOf } from '../../report/headline.ts';
import { expectedSpecOf } from '../../spec-files/delivery/parts/expected-spec.ts';
import { sentSpecHashOf } from '../../spec-files/delivery/parts/last-merge.ts';
import { fileSetReleaseStore } from '../../spec-files/delivery/release-store.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';

/**
 * Resolves once a running controller reports this version of the spec as Ready. Unlike `skep wait`, it also stops at a
 * launch that EC2 refuses, which Auto Scaling would retry for ever.
 */
export async function waitUntilReady(spec: ClusterSpec, timeoutMs: number, launcher: Launcher): Promise<void> {
  const { account, cluster, clock, signal, report } = launcher;
  const table = account.table(tableOf(spec).table);
  let specHash = await sentSpecHashOf(spec, launcher.paths);
  let lastReported = specHash;
  const startedAt = account.now();
  const deadline = clock.monotonic() + timeoutMs;
  function reportUnread(error: unknown): null {
    if (!(error instanceof CliError)) throw error;
    report(`Warning: cannot check whether another repository has changed the spec. ${error.message}`);
    return null;
  }
  for (; ; await clock.sleep(POLL_MS, signal)) {
    const { leader, status } = await readControllerState(table, cluster, account.now);
    const reported = status?.status.specHash ?? lastReported;
    if (reported !== specHash && reported !== lastReported)
      specHash = (await mergedHashOf(launcher).catch(reportUnread)) ?? specHash;
    lastReported = reported;
    const result = evaluateWait(status, { for: 'Ready', specHash });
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

/** Another repository may change its parts during the wait. Null if nothing is merged. */
async function mergedHashOf(launcher: Launcher): Promise<string | null> {
  const { account, cluster, clock, paths } = launcher;
  const { Bucket } = await resourcesOf(await findControllerStack(launcher), account);
  if (!Bucket) return null;
  const destination = bucketDestination(account.bucket(Bucket), clock);
  const files = await fileSetReleaseStore({ cluster, destination, paths }, launcher).read();
  const expected = await expectedSpecOf(await findClusterSpec(cluster, paths), files, 'lastRun', paths, launcher);
  return expected?.located.document.spec ? specHashOf(expected.located.document.spec) : null;
}
