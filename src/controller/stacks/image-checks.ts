import type { RunProgram } from '../../base/run-program.ts';
import type { ImageCheck, ObservedImageCheck } from '../../model/data/image-check.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { PulledImages } from '../../model/stack.ts';
import type { Provider } from '../../providers/provider.ts';
import { pullSimulatedImages } from './execute-simulated.ts';

/** Checks the images of a move in the background. Results are kept in memory only: a new controller checks again. */
export interface ImageChecks {
  start(cluster: ClusterName, provider: Provider, check: ImageCheck, signal: AbortSignal): void;
  observe(cluster: ClusterName): ObservedImageCheck | null;
}

/** The service still runs during the pull, but no backup does. */
const PULL_TIMEOUT_MS = 15 * 60_000;

export function createImageChecks(
  { run, env }: { readonly run: RunProgram; readonly env: Readonly<Record<string, string | undefined>> },
  closed: AbortSignal,
): ImageChecks {
  const byCluster = new Map<ClusterName, ObservedImageCheck>();

  async function pull(
    cluster: ClusterName,
    provider: Provider,
    { pulls, source }: ImageCheck,
    signal: AbortSignal,
  ): Promise<PulledImages> {
    if (provider.stacks) return pullSimulatedImages(pulls, provider.stacks, signal);
    // Loaded lazily, as for deployments.
    const [{ pullImages }, { createLogins }] = await Promise.all([
      import('./pull-images.ts'),
      import('./registry/registry-logins.ts'),
    ]);
    const withLogin = pulls.flatMap(({ image, hasLogin }) => (hasLogin ? image : []));
    const logins = withLogin.length > 0 ? await createLogins(run, env)(withLogin, signal) : {};
    return pullImages(pulls, { cluster, provider, logins, limitMs: PULL_TIMEOUT_MS, sameAs: source }, signal);
  }

  return {
    observe: (cluster) => byCluster.get(cluster) ?? null,
    start(cluster, provider, check, callerSignal) {
      const signal = AbortSignal.any([callerSignal, closed]);
      const running = { id: check.id, failures: null };
      byCluster.set(cluster, running);
      void pull(cluster, provider, check, signal)
        .catch(({ message: problem }: Error) => ({
          failures: check.pulls.flatMap(({ service, nodes }) =>
            nodes.map(({ hostname }) => ({ service, hostname, problem, isUnknown: true as const })),
          ),
        }))
        .then(({ failures }) => {
          if (byCluster.get(cluster) !== running) return;
          // A check that was canceled says nothing about the images.
          if (signal.aborted) byCluster.delete(cluster);
          else byCluster.set(cluster, { id: check.id, failures });
        });
    },
  };
}
