import { withName } from '../../model/commands.ts';
import type { Plan } from '../../model/plan.ts';

/** Inserts the cluster name into every command that the plan suggests. */
export function withClusterName(plan: Plan, cluster: string): Plan {
  const { sizes, stacks, jobs } = plan;
  return {
    ...plan,
    ...(sizes && {
      sizes: Object.fromEntries(Object.entries(sizes).map(([pool, status]) => [pool, withName(status, cluster)])),
    }),
    ...(stacks && {
      stacks: stacks.map(({ because, dataHold, ...stack }) => ({
        ...stack,
        because: withName(because, cluster),
        ...(dataHold && { dataHold: { ...dataHold, advice: dataHold.advice.map((text) => withName(text, cluster)) } }),
      })),
    }),
    ...(jobs && { jobs: jobs.map((job) => ({ ...job, because: withName(job.because, cluster) })) }),
    holds: plan.holds.map((hold) => ({ ...hold, release: withName(hold.release, cluster) })),
    waits: plan.waits.map((wait) => ({ ...wait, what: withName(wait.what, cluster) })),
    differences: plan.differences.map((difference) => ({
      ...difference,
      change: withName(difference.change, cluster),
    })),
    ...(plan.unreached && {
      unreached: plan.unreached.map((outage) => ({ ...outage, answer: withName(outage.answer, cluster) })),
    }),
    drift: plan.drift.map((drift) => ({ ...drift, answer: withName(drift.answer, cluster) })),
  };
}
