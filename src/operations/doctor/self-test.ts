import { ownerOf } from '../../controller/store/owner.ts';
import type { DoctorFinding } from '../../model/finding.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import { describeProblem } from '../../model/problem.ts';
import { ASSUMPTIONS, type CheckResult } from '../../model/self-test.ts';
import type { ClusterDocument } from '../../providers/refs.ts';
import { readStatus } from '../../report/status-files.ts';
import type { PreviewDeps } from '../preview/deps.ts';

const LEVEL = { passed: 'ok', failed: 'trouble', 'not-checked': 'warning' } as const;

function describe({ id, outcome, detail }: CheckResult): string {
  if (outcome === 'passed') return `${ASSUMPTIONS[id]}${detail && ` (${detail})`}`;
  return outcome === 'failed'
    ? `expected that ${ASSUMPTIONS[id]}. Found: ${detail}`
    : `not checked whether ${ASSUMPTIONS[id]}: ${detail}`;
}

/** Checks skep's assumptions about AWS on a cluster. Changes nothing. */
export async function runSelfTest(
  document: ClusterDocument,
  paths: Paths,
  context: PreviewDeps,
): Promise<readonly DoctorFinding[]> {
  const cluster = document.spec.metadata.name as ClusterName;
  const provider = await context.provider(
    'aws',
    await ownerOf(await readStatus(paths.status, cluster), paths, context),
    paths,
  );
  try {
    const results = await provider.selfTest?.({ ...document, cluster }, context.signal);
    if (results?.ok !== false) return (results?.value ?? []).map((result) => findingOf(result, cluster));
    return [
      {
        check: 'aws',
        level: 'trouble',
        cluster,
        saw: `the self-test could not start: ${describeProblem(results.problem)}`,
        cure: null,
      },
    ];
  } finally {
    await provider.close();
  }
}

const findingOf = ({ instance, ...result }: CheckResult, cluster: string): DoctorFinding => ({
  check: 'aws',
  level: LEVEL[result.outcome],
  cluster,
  saw: `${result.id}${instance ? ` on ${instance}` : ''}: ${describe(result)}`,
  cure: result.outcome === 'failed' ? `see ${result.id} in docs/reference/aws-reference.md#self-test` : null,
  assumption: { id: result.id, outcome: result.outcome },
});
