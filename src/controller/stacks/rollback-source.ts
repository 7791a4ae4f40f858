import type { RenderedStack } from '../../compose/render.ts';
import type { ClusterName } from '../../model/ids.ts';
import { describeProblem } from '../../model/problem.ts';
import type { ObservedStack } from '../../model/stack.ts';
import type { Provider } from '../../providers/provider.ts';
import { decodeRelease } from './saved-release.ts';

export type ReleaseResult = { readonly rendered: RenderedStack } | NonNullable<ObservedStack['rollback']>;

/**
 * Reads a saved release from the swarm, in the form of rendered files. Never rejects.
 * @param service if given, `hash` is that of its version, and any saved deployment with that version will do
 */
export async function loadRelease(
  cluster: ClusterName,
  provider: Provider,
  { stack, hash, service }: { readonly stack: string; readonly hash: string; readonly service?: string | undefined },
  signal: AbortSignal,
): Promise<ReleaseResult> {
  try {
    const release = (await readData())
      .flatMap((data) => decodeRelease(stack, data) ?? [])
      .find(({ desired }) => !service || desired.services.some((one) => one.name === service && one.hash === hash));
    if (!release) return { problem: 'the swarm no longer has a usable copy of it', isGone: true };
    // A hash of its own keeps a rollback apart from a deployment of the reverted files, which includes the jobs.
    return { rendered: { ...release, desired: { ...release.desired, hash: `back${hash}` }, notices: [], values: {} } };
  } catch (error) {
    return { problem: (error as Error).message };
  }

  async function readData(): Promise<readonly string[]> {
    const wanted = { stack, hash: service ? null : hash };
    if (!provider.stacks)
      return (await import('./release-configs.ts')).fetchReleases(cluster, provider, wanted, signal);
    const result = await provider.stacks.readReleases(cluster, stack, signal);
    if (!result.ok) throw new Error(describeProblem(result.problem));
    return Object.entries(result.value).flatMap(([other, data]) => (other === (wanted.hash ?? other) ? data : []));
  }
}
