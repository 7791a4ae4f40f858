import type { Finding } from '../../model/finding.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import { describeProblem } from '../../model/problem.ts';
import { ASSUMPTIONS, type CheckResult } from '../../model/self-test.ts';
import type { ClusterDocument } from '../../providers/provider.ts';
import { readStatus } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';
import { ownerOf } from '../files/owner.ts';

const LEVEL = { passed: 'ok', failed: 'trouble', 'not-checked': 'warning' } as const;
const PREFIX = { passed: '', failed: 'failed: ', 'not-checked': 'not checked: ' } as const;

/** Checks skep's assumptions about AWS on a cluster. Changes nothing. */
export async function runSelfTest(
  document: ClusterDocument,
  paths: Paths,
  context: CliContext,
): Promise<readonly Finding[]> {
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

const findingOf = ({ id, outcome, detail, instance }: CheckResult, cluster: string): Finding => ({
  check: 'aws',
  level: LEVEL[outcome],
  cluster,
  saw: `${id}${instance ? ` on ${instance}` : ''}: ${PREFIX[outcome]}${ASSUMPTIONS[id]}${detail && ` (${detail})`}`,
  cure: outcome === 'failed' ? `see ${id} in docs/reference/aws-reference.md#self-test` : null,
  assumption: { id, outcome },
});
