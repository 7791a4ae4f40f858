import type { Result } from '../../base/result.ts';
import { parseImageName } from '../../model/image-reference.ts';
import { describeProblem, type Problem } from '../../model/problem.ts';
import type { ImagePull, PulledImages, WorkResult } from '../../model/stack.ts';
import type { StackStep } from '../../model/step.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import type { Stacks } from '../../providers/stacks.ts';
import type { StackStepExecutorOptions } from './execute.ts';
import { encodeRelease, isSavedFirst } from './saved-release.ts';
import { stackServices } from './stack-services.ts';
import { failed, renderedAs } from './step-result.ts';

/** Executes a stack step in a simulated swarm. */
export async function executeSimulatedStackStep(
  ref: ClusterRef,
  stacks: Stacks,
  step: StackStep,
  render: StackStepExecutorOptions['render'],
  signal: AbortSignal,
): Promise<WorkResult> {
  const { cluster } = ref;
  if (step.kind === 'renew-login') return { problem: null };
  if (step.kind === 'unpin-services') return resultOf(await stacks.unpin(cluster, step.versions, signal));
  if (step.kind === 'remove-deployment') return resultOf(await stacks.remove(cluster, step.stack, null, signal));
  const rendered = renderedAs(step.hash, await render(ref, step.stack, signal));
  if (!rendered.ok) return failed(rendered.problem);
  if (step.kind === 'check-deployment')
    return { problem: null, pulled: await pullSimulatedImages(step.pulls, stacks, signal) };
  const save = async (keep?: readonly string[], hash = step.hash) => {
    const data = encodeRelease(step.stack, rendered.value);
    return resultOf(
      await stacks.saveRelease(cluster, { stack: step.stack, hash, data, ...(keep && { keep }) }, signal),
    );
  };
  if (step.kind === 'save-release') return save([]);
  if (step.kind === 'clean-deployment') {
    const removed = await stacks.remove(cluster, step.stack, step.services, signal);
    return removed.ok ? save(step.keep, step.release) : resultOf(removed);
  }
  const saved = isSavedFirst(step, ref.spec) ? await save() : null;
  if (saved?.problem) return saved;
  const removedFirst = await stacks.remove(cluster, step.stack, step.first, signal);
  if (!removedFirst.ok) return resultOf(removedFirst);
  return resultOf(await stacks.deploy(cluster, stackServices(rendered.value, step), signal));
}

const resultOf = (result: Result<void, Problem>): WorkResult => ({
  problem: result.ok ? null : describeProblem(result.problem),
});

/** Simulated registries have every tag except `no-image`. */
export async function pullSimulatedImages(
  pulls: readonly ImagePull[],
  stacks: Stacks,
  signal: AbortSignal,
): Promise<PulledImages> {
  const checks = pulls.flatMap(({ service, image, nodes }) =>
    nodes.map(({ hostname }) => ({ service, image, hostname })),
  );
  const isMissing = ({ image }: { readonly image: string }): boolean => parseImageName(image).tag === 'no-image';
  const env: Record<string, PulledImages['env'][string]> = {};
  for (const { service, image, current } of pulls.filter((one) => one.nodes.length > 0 && !isMissing(one))) {
    const pulled = await stacks.imageVariables(image, signal);
    const running = current === undefined ? undefined : await stacks.imageVariables(current, signal);
    env[service] = { ...(pulled.ok && { pulled: pulled.value }), ...(running?.ok && { current: running.value }) };
  }
  return {
    successes: checks.filter((check) => !isMissing(check)),
    failures: checks
      .filter(isMissing)
      .map(({ image, ...rest }) => ({ ...rest, problem: `manifest for ${image} not found` })),
    env,
  };
}
