import { confirm } from '../../base/confirm.ts';
import { SKEP } from '../../model/commands.ts';
import { MANAGERS } from '../../model/ids.ts';
import { type InitPlan, withPromotion } from '../../operations/init/plan.ts';
import type { InitRun } from '../../operations/init/steps.ts';
import { printable } from '../../report/printable.ts';
import type { CliContext } from '../context.ts';

/** Asks whether the third server should make three managers. Without a terminal, the plan stays as it is. */
export async function offerPromotion(plan: InitPlan, context: CliContext): Promise<InitPlan> {
  const { promotion } = plan;
  if (!promotion || promotion.obstacles.length > 0) return plan;
  const question = `With three managers, the swarm and the controller survive the loss of any one server. Make ${promotion.worker.name} and ${promotion.newcomer} managers? No task is restarted.`;
  return (await confirm(context, printable(question))) === 'confirmed' ? withPromotion(plan) : plan;
}

/** Why the cluster keeps its single manager, or how to get three later. */
export function describeSkippedPromotion({ facts, plan: { promotion, isPromoting } }: InitRun): readonly string[] {
  if (!promotion || isPromoting) return [];
  const { worker, newcomer, obstacles } = promotion;
  if (obstacles.length > 0)
    return [`${worker.name} and ${newcomer} cannot become managers:`, ...obstacles.map((obstacle) => `  ${obstacle}`)];
  return [
    `${facts.name} keeps one manager. For three, later set pool: ${MANAGERS} in the entries of ${worker.name} and ${newcomer}, spec.managers.count to 3 and the workers' count to 0, and run ${SKEP.push(facts.name)}.`,
  ];
}
