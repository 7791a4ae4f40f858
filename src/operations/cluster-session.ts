import type { ClusterName } from '../model/ids.ts';
import type { ClusterView } from '../model/observed.ts';
import type { Paths } from '../model/paths.ts';
import type { StatusFile } from '../model/status/status.ts';
import type { Provider } from '../providers/provider.ts';
import type { ClusterRef } from '../providers/refs.ts';

/** An existing cluster, opened for a command such as a backup or a recovery. */
export interface ClusterSession {
  readonly name: ClusterName;
  readonly paths: Paths;
  readonly status: StatusFile;
  readonly provider: Provider;
  readonly ref: ClusterRef;
  readonly view: ClusterView;
  observe(): Promise<ClusterView>;
}
