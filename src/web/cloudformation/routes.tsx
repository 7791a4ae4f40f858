import type { Hono } from 'hono';
import { describeError } from '../../base/events.ts';
import { withTimeout } from '../../base/limit.ts';
import { fail, ok } from '../../base/result.ts';
import type { ClusterName } from '../../model/ids.ts';
import { describeProblem } from '../../model/problem.ts';
import { printable, printableDeep } from '../../report/printable.ts';
import { readStatus } from '../../report/status-files.ts';
import { CLUSTER_NAME } from '../api-schema.ts';
import type { WebDependencies, WebEnv } from '../dependencies.ts';
import { htmlOf, NoSuchPage } from '../parts.tsx';
import { READ_TIMEOUT_MS } from '../service/live-services.ts';
import { createRecentValues } from '../service/recent-values.ts';
import { ClusterStackPage, type StackReading } from './cluster-stack-page.tsx';

/** The read-only page of a cluster's CloudFormation stack. */
export function addCloudFormationPages(app: Hono<WebEnv>, dependencies: WebDependencies, closed: AbortSignal): void {
  const { clock, paths, fleet, describeStack } = dependencies;
  // Pages refresh every two seconds, and share AWS's rate limit with reconciliation.
  const sharedFor = (reuseMs: number) =>
    createRecentValues<StackReading>(clock, { reuseMs, waitMs: 3_000, maxAgeMs: reuseMs + READ_TIMEOUT_MS });
  const duringOperation = sharedFor(10_000);
  const atRest = sharedFor(60_000);

  async function read(cluster: ClusterName, stack: string): Promise<StackReading> {
    if (!describeStack) return fail('this controller has no connection to AWS');
    try {
      const result = await withTimeout(clock, READ_TIMEOUT_MS, closed, (signal) =>
        describeStack({ cluster }, stack, signal),
      );
      return result.ok ? ok({ ...result.value, readAt: clock.now() }) : fail(describeProblem(result.problem));
    } catch (error) {
      return fail(describeError(error));
    }
  }

  app.get('/clusters/:name/cloudformation/:stack', async (c) => {
    const { name: cluster, stack } = c.req.param();
    const file = CLUSTER_NAME.test(cluster) ? await readStatus(paths.status, cluster) : null;
    // No request for an arbitrary name reaches AWS.
    const summary = file?.status.infrastructure?.stacks?.find(({ name }) => name === stack);
    if (!file || !summary) {
      const why = printable(`Cluster ${cluster} has no CloudFormation stack named ${stack}.`);
      return c.html(htmlOf(<NoSuchPage path={c.req.path} why={why} />, fleet), 404);
    }
    const { mayAct, byToken } = c.get('asker');
    const recent = summary.status.endsWith('_IN_PROGRESS') ? duringOperation : atRest;
    // With the summary as the key, the page never lags behind the status.
    const reading = mayAct
      ? await recent(JSON.stringify(summary), () => read(cluster as ClusterName, stack))
      : undefined;
    const { drift, holds } = file.status;
    const page = (
      <ClusterStackPage
        {...printableDeep({ cluster, summary, drift: drift.filter((entry) => entry.stack === stack) })}
        isHeld={holds.length > 0}
        reading={reading}
        viewer={{ mayAct, byToken, now: clock.now() }}
      />
    );
    return c.html(htmlOf(page, fleet), mayAct ? 200 : 403, { 'Cache-Control': 'no-store' });
  });
}
