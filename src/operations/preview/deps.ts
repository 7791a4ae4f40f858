import type { Clock } from '../../base/clock.ts';
import type { OwnerDeps } from '../../controller/store/owner.ts';
import type { ProviderKind } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import type { Provider } from '../../providers/provider.ts';

/** What a command needs to observe and plan a cluster without a controller. */
export interface PreviewDeps extends OwnerDeps {
  /** Absolute. Relative paths in arguments are resolved against this directory. */
  readonly cwd: string;
  readonly clock: Clock;
  /** The version of skep, e.g. `0.1.0`. */
  readonly version: string;
  /** Aborted by the first SIGINT or SIGTERM. Commands then clean up and return; none calls `process.exit`. */
  readonly signal: AbortSignal;
  /** Creates the provider on demand. The caller closes it. */
  provider(kind: ProviderKind, owner: string, paths: Paths): Promise<Provider>;
}
