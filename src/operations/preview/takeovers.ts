import { ok } from '../../base/result.ts';
import { runProgram } from '../../base/run-program.ts';
import { createRenderer } from '../../compose/render.ts';
import { createSopsDecryptor } from '../../compose/sops.ts';
import type { ObservedStack } from '../../model/stack.ts';
import { composeNameOf } from '../../model/swarm/spec-fields.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import { dryRunRendered } from '../adopt/stacks/dry-run.ts';
import { fetchLiveSwarm } from '../adopt/stacks/live-swarm.ts';
import { specDifferences } from '../adopt/stacks/spec-differences.ts';
import type { PreviewDeps } from './deps.ts';

/**
 * Determines which task fields would change when skep takes over stacks that it did not deploy. Uses a dry run against
 * a fake copy of the swarm. If the dry run fails, the stack is returned unchanged and its plan reports the effect as
 * unknown.
 * @param foreignStacks the stacks that have not been taken over yet
 */
export async function withTakeovers(
  stacks: readonly ObservedStack[],
  foreignStacks: readonly string[],
  ref: ClusterRef,
  provider: Pick<Provider, 'dial'>,
  specs: string,
  { clock, env, signal }: PreviewDeps,
): Promise<readonly ObservedStack[]> {
  const liveSwarm = await fetchLiveSwarm(ref.cluster, provider, clock, signal).catch(() => null);
  const renderer = createRenderer(specs, runProgram, createSopsDecryptor(runProgram, env));
  const withDifferences = async (observed: ObservedStack): Promise<ObservedStack> => {
    const { name, desired } = observed;
    const stack = ref.spec.spec.stacks?.find((declaration) => declaration.name === name);
    // Only the controller resolves followed tags.
    if (!liveSwarm || !stack || stack.images === 'Follow' || !desired?.ok || !foreignStacks.includes(name))
      return observed;
    const render = () => renderer.render(name, stack, ref.path, signal);
    const dryRun = await dryRunRendered(name, render, liveSwarm, ref, runProgram, signal).catch(() => null);
    if (!dryRun?.ok) return observed;
    const services = desired.value.services.map((service) => {
      const before = liveSwarm.services.find(({ Spec }) => Spec.Name === service.name)?.Spec;
      const next = dryRun.value.services.get(service.name);
      if (!before || !next) return service;
      const changedFields = specDifferences(before, next, liveSwarm.networks).flatMap(({ field }) =>
        composeFieldOf(field),
      );
      return { ...service, otherwise: [...new Set(changedFields)].sort() };
    });
    return { ...observed, desired: ok({ ...desired.value, services }) };
  };
  const results: ObservedStack[] = [];
  for (const observed of stacks) results.push(await withDifferences(observed));
  return results;
}

/**
 * The compose name of an API field, or empty if changing it restarts no task. Reports only the first segment, since
 * later ones may be user-chosen names.
 */
function composeFieldOf(field: string): readonly string[] {
  const [, name] = /^(?:TaskTemplate\.(?:ContainerSpec\.)?|(?=EndpointSpec))(\w+)/.exec(field) ?? [];
  return name === undefined ? [] : [composeNameOf(name)];
}
