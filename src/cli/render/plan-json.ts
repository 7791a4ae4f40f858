import { isSimulated } from '../../model/provider-traits.ts';
import type { PlanList } from '../../model/status/plan-list.ts';
import { describeStepPresent, publishedKindOf } from '../../model/step.ts';
import { isPending, type Planned } from '../../operations/preview/planned.ts';
import { deviationsOf } from './forecast-impact.ts';
import { summarize, sumSummaries } from './summary.ts';

export function planJson(plans: readonly Planned[]): PlanList {
  return {
    apiVersion: 'skep/v1alpha1',
    kind: 'PlanList',
    pending: plans.some(isPending),
    summary: sumSummaries(plans.map(({ forecast }) => summarize(forecast))),
    plans: plans.map((plan) => ({
      name: plan.name,
      provider: plan.provider,
      simulated: isSimulated(plan.provider),
      place: plan.location,
      pending: isPending(plan),
      summary: summarize(plan.forecast),
      specChanges: [...plan.specChanges],
      differences: plan.forecast.differences.map(({ sign, subject, change }) => ({ sign, subject, change })),
      batches: plan.forecast.batches.map((batch) =>
        batch.map((step) => ({
          kind: publishedKindOf(step),
          what: describeStepPresent(step),
          why: step.why,
          ...step.impact,
          blinks: [...step.impact.blinks],
        })),
      ),
      isCut: plan.forecast.isCut,
      ...(plan.forecast.stop && {
        stop: { waits: [...plan.forecast.stop.waits], remainingNodes: [...plan.forecast.stop.remainingNodes] },
      }),
      estimate: plan.forecast.estimate,
      holds: plan.forecast.holds.map(({ reason, what, why, release, change, ask }) => ({
        reason,
        what,
        why,
        release,
        ...(change && { change }),
        ...(ask && { ask }),
      })),
      ...(plan.cost && { cost: plan.cost }),
      ...(plan.changeSets && { changeSets: [...plan.changeSets] }),
      warnings: [...plan.warnings],
      couldNotLook: [...plan.observationErrors],
      notCompared: [...plan.notCompared],
      deviations: [...deviationsOf(plan.forecast)],
      digest: plan.forecast.digest,
      observedAt: new Date(plan.observedAt).toISOString(),
    })),
  };
}
