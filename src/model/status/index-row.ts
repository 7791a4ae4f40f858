import { problemsOf } from '../problems/collect.ts';
import { alertReasonsOf } from './alert-reasons.ts';
import { countReadyNodes } from './count-ready-nodes.ts';
import type { IndexFile } from './fleet-status.ts';
import { headlineProblemOf } from './health.ts';
import { indexProblemsOf } from './index-problems.ts';
import type { StatusFile } from './status.ts';
import { isReleased, summaryOf } from './summary.ts';

/** The entry of a cluster in `index.json`. */
export function indexRowOf({ metadata: { name }, status }: StatusFile): IndexFile['clusters'][number] {
  const signs = status.nodes.flatMap(({ name: node, signs = [] }) => signs.map((sign) => ({ node, sign })));
  const nodeFaults = (status.unreached ?? []).flatMap(({ nodes, kind }) => nodes.map((node) => ({ node, kind })));
  const data = (status.backups ?? []).flatMap(({ service, lastGoodAt, restore }) =>
    lastGoodAt === null && !restore
      ? []
      : [{ service, ...(lastGoodAt !== null && { lastGoodAt }), ...(restore && { restoredAt: restore.at }) }],
  );
  const networkFaults = [...new Map(nodeFaults.map((fault) => [`${fault.kind} ${fault.node}`, fault])).values()];
  const failingPorts = (status.ports ?? []).flatMap(({ port, service, failing }) =>
    failing.map((entry) => ({ ...entry, port, service })),
  );
  const skippedChecks = status.nodes.flatMap(({ name: node, skippedChecks = [] }) =>
    skippedChecks.map((entry) => ({ node, ...entry })),
  );
  const all = problemsOf(status);
  const problem = headlineProblemOf(status, all);
  const problems = indexProblemsOf(status, all, name);
  return {
    name,
    phase: status.phase,
    provider: status.provider,
    simulated: status.simulated === true,
    declared: status.pools.reduce((sum, pool) => sum + pool.declared, 0),
    ready: countReadyNodes(status.pools),
    because: summaryOf(status),
    ...(status.summary !== undefined && { summary: status.summary }),
    ...(isReleased(status) && { released: true as const }),
    ...(problem && { problem: { reason: problem.reason, message: problem.message } }),
    outdated: status.pools.reduce((sum, pool) => sum + pool.outdated, 0),
    margin: status.managers?.margin ?? null,
    troubles: [
      ...alertReasonsOf(
        status,
        all.filter(({ isMuted }) => !isMuted),
      ),
    ],
    ...(problems.length > 0 && { problems: [...problems] }),
    ...(status.httpChecks && {
      httpChecks: status.httpChecks.map(
        ({
          route,
          because,
          responseStatus,
          verdict,
          cause,
          nextSteps,
          upstream,
          since,
          checkedAt,
          passedAt,
          ...shown
        }) => shown,
      ),
    }),
    ...(status.alerts && { alertDelayMs: status.alerts.delayMs }),
    ...(signs.length > 0 ? { signs } : {}),
    ...(networkFaults.length > 0 ? { networkFaults } : {}),
    ...(failingPorts.length > 0 ? { failingPorts } : {}),
    ...(skippedChecks.length > 0 ? { skippedChecks } : {}),
    ...(data.length > 0 ? { data } : {}),
    ...(status.deletesAt ? { deletesAt: status.deletesAt } : {}),
    ...(status.staleSince ? { staleSince: status.staleSince } : {}),
  };
}
