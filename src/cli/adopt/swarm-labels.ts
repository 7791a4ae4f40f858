import { ok, type Result } from '../../base/result.ts';
import type { SetNode } from '../../controller/plan/set-node.ts';
import type { Desired } from '../../model/desired.ts';
import type { Observed } from '../../model/observed.ts';
import { describeProblem, type Problem } from '../../model/problem.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { ClusterRef, Provider } from '../../providers/provider.ts';
import type { CliContext } from '../context.ts';
import { Refusal } from '../exit.ts';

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
  found: AdoptedSwarm,
  stepsFor: (seen: Observed) => readonly SetNode[],
  context: CliContext,
): Promise<void> {
  for (let round = 0; round < MAX_ATTEMPTS; round++) {
    const seen = await observeOrThrow(provider, found.ref, null, context);
    const steps = stepsFor(seen);
    if (steps.length === 0) return;
    const through = valueOrThrow(seen.swarm)?.through;
    if (through === undefined) return;
    for (const { node: id, version, availability, labels } of steps) {
      const set = { availability, labels };
      const done = await provider.swarm.setNode(found.ref, through, { id, version }, set, context.signal);
      if (!done.ok && done.problem.kind !== 'conflict') valueOrThrow(done);
    }
  }
  throw new Refusal('Something else keeps changing the node labels. Stop it, then try again.');
}

/** Observes the cluster. Throws if its infrastructure or its swarm cannot be observed. */
export async function observeOrThrow(
  provider: Provider,
  ref: ClusterRef,
  record: ClusterRecord | null,
  { clock, signal }: CliContext,
): Promise<Observed> {
  const { observe } = await import('../../controller/observe.ts');
  const seen = await observe(ref, ok(record), provider, clock, signal);
  valueOrThrow(seen.infrastructure);
  valueOrThrow(seen.swarm);
  return seen;
}

export function valueOrThrow<T>(result: Result<T, Problem>): T {
  if (result.ok) return result.value;
  throw new Refusal(describeProblem(result.problem));
}
