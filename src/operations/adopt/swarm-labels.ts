import type { TimedCaller } from '../../base/caller.ts';
import { CliError } from '../../base/exit.ts';
import { ok, type Result } from '../../base/result.ts';
import type { SetNode } from '../../controller/plan/set-node.ts';
import type { Desired } from '../../model/desired.ts';
import type { Observed } from '../../model/observed.ts';
import { describeProblem, type Problem } from '../../model/problem.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';

/** A swarm that is being adopted or released. */
export interface AdoptedSwarm {
  readonly ref: ClusterRef;
  readonly desired: Desired;
}

/** A node may change while skep labels it, so several attempts may be needed. */
const MAX_ATTEMPTS = 5;

/** Observes the swarm and applies label changes until none remain. */
export async function changeLabels(
  provider: Provider,
  adopted: AdoptedSwarm,
  stepsFor: (observed: Observed) => readonly SetNode[],
  context: TimedCaller,
): Promise<void> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const observed = await observeOrThrow(provider, adopted.ref, null, context);
    const steps = stepsFor(observed);
    if (steps.length === 0) return;
    const through = valueOrThrow(observed.swarm)?.through;
    if (through === undefined) return;
    for (const { node: id, version, availability, labels } of steps) {
      const update = { availability, labels };
      const result = await provider.swarm.setNode(adopted.ref, through, { id, version }, update, context.signal);
      if (!result.ok && result.problem.kind !== 'conflict') valueOrThrow(result);
    }
  }
  throw new CliError('Something else keeps changing the node labels. Stop it, then try again.');
}

/** Observes the cluster. Throws if its infrastructure or its swarm cannot be observed. */
export async function observeOrThrow(
  provider: Provider,
  ref: ClusterRef,
  record: ClusterRecord | null,
  { clock, signal }: TimedCaller,
): Promise<Observed> {
  const { observe } = await import('../../controller/observe.ts');
  const observed = await observe(ref, ok(record), provider, clock, signal);
  valueOrThrow(observed.infrastructure);
  valueOrThrow(observed.swarm);
  return observed;
}

export function valueOrThrow<T>(result: Result<T, Problem>): T {
  if (result.ok) return result.value;
  throw new CliError(describeProblem(result.problem));
}
