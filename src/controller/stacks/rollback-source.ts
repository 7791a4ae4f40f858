import type { RenderedStack } from '../../compose/render.ts';
import type { ClusterName } from '../../model/ids.ts';
import { describeProblem } from '../../model/problem.ts';
import type { ObservedStack } from '../../model/stack.ts';
import type { Provider } from '../../providers/provider.ts';
import { decodeRelease } from './saved-release.ts';

export type ReleaseResult = { readonly rendered: RenderedStack } | NonNullable<ObservedStack['rollback']>;

/** Reads a saved release from the swarm, in the form of rendered files. Never rejects. */
export async function loadRelease(
  cluster: ClusterName,
  provider: Provider,
  { stack, hash }: { readonly stack: string; readonly hash: string },
  signal: AbortSignal,
): Promise<ReleaseResult> {
  try {
    const data = await readData();
    const release = data === null ? null : decodeRelease(stack, data);
    if (release === null) return { problem: 'the swarm no longer has a usable copy of it', isGone: true };
    // A hash of its own keeps a rollback apart from a deployment of the reverted files, which includes the jobs.
    return { rendered: { ...release, desired: { ...release.desired, hash: `back${hash}` }, notices: [], values: {} } };
  } catch (error) {
    return { problem: (error as Error).message };
  }

  async function readData(): Promise<string | null> {
    if (!provider.stacks)
      return (await import('./release-configs.ts')).fetchRelease(cluster, provider, { stack, hash }, signal);
    const result = await provider.stacks.readRelease(cluster, stack, hash, signal);
    if (!result.ok) throw new Error(describeProblem(result.problem));
    return result.value;
  }
}
