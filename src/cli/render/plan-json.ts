import { isSimulated } from '../../model/provider-traits.ts';
import type { PlanList } from '../../model/status/plan-list.ts';
import { describeDoing } from '../../model/step.ts';
import { isPending, type Planned } from '../plan/planned.ts';
import { summarise, sumSummaries } from './summary.ts';

export function planJson(plans: readonly Planned[]): PlanList {
  return {
    apiVersion: 'skep/v1alpha1',
    kind: 'PlanList',
    pending: plans.some(isPending),
    summary: sumSummaries(plans.map(({ forecast }) => summarise(forecast))),
    plans: plans.map((plan) => ({
      name: plan.name,
      provider: plan.provider,
      simulated: isSimulated(plan.provider),
      place: plan.place,
      pending: isPending(plan),
      summary: summarise(plan.forecast),
      differences: [...plan.forecast.differences],
      batches: plan.forecast.batches.map((batch) =>
        batch.map((step) => ({
          kind: step.kind,
          what: describeDoing(step),
          why: step.why,
          ...step.note,
          blinks: [...step.note.blinks],
        })),
      ),
      isCut: plan.forecast.isCut,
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
      couldNotLook: [...plan.blind],
      digest: plan.forecast.digest,
      observedAt: new Date(plan.observedAt).toISOString(),
    })),
  };
}
